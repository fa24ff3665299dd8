/** The bug bank has the controls for the outcomes of calls. fault-runs.e2e.test.ts mixes in the previous release. */

import { expect, it } from 'vitest';

import * as library from '../../../../src/index.ts';
import { sweep } from '../../../support/sweep.ts';
import { sweepRuns } from './fault-run.ts';

const firstSeeds = Array.from({ length: sweep({ part: 1, whole: 200 }) }, (_, at) => 1 + 40 * at);

it.each(firstSeeds)(
  'random runs have no fork, no stalled quorum and no wrong outcome of a call, from seed %i',
  async (seed) => {
    const counts = await sweepRuns(library, [seed, seed + 39]);
    if (seed > 1) return;
    expect(Object.keys(counts).toSorted()).toEqual([
      'bare quorums with an empty log',
      'calls: OMNIKV_NOT_LEADER',
      'calls: OMNIKV_NO_QUORUM',
      'calls: OMNIKV_UNKNOWN_OUTCOME',
      'calls: resolved',
      'emptied first members',
      'emptied joiners',
      'installed snapshots',
      'installed trims',
      'refusals of the emptied server',
      'runs with a change of members',
    ]);
  },
);

it('the runs notice a fork after the servers have returned with older storages, which is the control', async () => {
  await expect(sweepRuns(library, [3, 3], { restoresCopies: true })).rejects.toThrow('forks');
});
