/** Puts and gets against etcd, on two clusters that keep running. `bench:table` runs this script. */

import { readArguments } from '../bench-options.js';
import { loadPuts, runScript } from '../bench-run.js';
import {
  compare,
  targetOf,
  withContestants,
  type Comparison,
  type Contestant,
  type Contestants,
  type Rounds,
} from '../comparison.js';
import { reportTargets } from '../targets.js';

async function compareThroughput(
  { omnikv, etcd }: Contestants,
  rounds: Rounds,
): Promise<Comparison[]> {
  const loads = [
    ['Puts of 8 bytes, 256 callers', { concurrency: 256 }],
    ['Puts of 8 bytes, 1 caller', { concurrency: 1 }],
    ['Linearizable gets of 8 bytes, 256 callers', { concurrency: 256, operation: 'get' }],
    ['Puts of 1 KiB, 256 callers', { concurrency: 256, valueBytes: 1_024 }],
  ] as const;
  const comparisons: Comparison[] = [];
  for (const [what, load] of loads) {
    const on =
      ({ measured, running }: Contestant) =>
      async (): Promise<number> => {
        const options = {
          ...load,
          keyCount: 1_000,
          durationMs: rounds.durationMs,
          warmUpMs: 2_000,
        };
        return (await loadPuts(measured, running, options)).opsPerSecond;
      };
    comparisons.push(await compare(what, '/s', 'etcd', [on(omnikv), on(etcd)], rounds));
  }
  return comparisons;
}

await runScript('throughput', async () => {
  const given = readArguments({ repetitions: '3', duration: '2' });
  const rounds = { count: given.count('repetitions'), durationMs: given.count('duration') * 1_000 };
  const figures = await withContestants((contestants) => compareThroughput(contestants, rounds));
  reportTargets({ targets: figures.map(targetOf), figures }, given.isJson);
});
