/** The random runs of the public class, in which each restart may upgrade a server or take it back. */

import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';

import * as library from '../../../../src/index.ts';
import { releasedBuild, SUPPORTED_COMMIT } from '../../../support/released-build.ts';
import { sweep } from '../../../support/sweep.ts';
import { sweepRuns, type Library } from './fault-run.ts';

let oldLibrary: Library;

beforeAll(async () => {
  oldLibrary = await import(join(await releasedBuild(SUPPORTED_COMMIT), 'dist/esm/index.js'));
}, 600_000);

const length = sweep({ part: 1, whole: 200 });
const firstSeeds = Array.from({ length }, (_, at) => 8_001 + 10 * at);

it.each(firstSeeds)(
  'runs with servers of the previous release have no fork, stall or wrong outcome, from seed %i',
  async (seed) => {
    const counts = await sweepRuns(library, [seed, seed + 9], { oldLibrary });
    if (seed > 8_001) return;
    expect(counts['calls: resolved']).toBeGreaterThan(0);
    expect(counts['calls: OMNIKV_UPGRADE_PENDING']).toBeGreaterThan(0);
  },
);

it('a quorum of omnikv 0.11.0 alone stalls after its first ready leader, which is the control', async () => {
  await expect(sweepRuns(oldLibrary, [36, 36])).rejects.toThrow('a quorum stalls, with 0 entries');
});
