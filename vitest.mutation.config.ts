/**
 * The tests that mutation testing runs for one module: the module's own, then fifty seeds of the
 * simulator, and nothing of other processes.
 */

import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { defineConfig } from 'vitest/config';

const moduleName = process.env.OMNIKV_MUTATE_MODULE ?? 'kv';

/** Seconds for each mutant: what only they would find is left to the seeds, or counts as a survivor. */
const TOO_SLOW = [
  'test/logic/wire/total-decode.test.ts',
  'test/logic/omnipaxos/random-faults.test.ts',
  'test/logic/omnipaxos/partition-patterns.test.ts',
  'test/logic/omnipaxos/partial-connectivity.test.ts',
];

const SEEDS = 'fifty-seeds.mutation.ts';

/** The first failure ends a mutant: what is quick is asked first. */
class SeedsLast extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const isSeeds = ({ moduleId }: TestSpecification): boolean => moduleId.endsWith(SEEDS);
    return [...sorted.filter((file) => !isSeeds(file)), ...sorted.filter(isSeeds)];
  }
}

export default defineConfig({
  test: {
    include: [`test/*/${moduleName}/**/*.test.ts`, `test/tools/simulator/${SEEDS}`],
    exclude: TOO_SLOW,
    // A callback that a mutant loses fails its test soon: no test of a module takes a second.
    testTimeout: 10_000,
    isolate: false,
    setupFiles: ['test/support/seed-properties.ts'],
    fileParallelism: false,
    sequence: { sequencer: SeedsLast },
  },
});
