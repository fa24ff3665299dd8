import { expect, it } from 'vitest';

import { nodeStatusOf } from '../../../../src/features/machine/embedded/cluster-status.ts';

function survivor(pid: number, n: number, appliedIdx: number, acceptedIdx: number) {
  const acceptedRound = { configurationId: 1, n, priority: 0, pid };
  return { pid, appliedIdx, isServing: false, log: { acceptedRound, acceptedIdx } };
}

it.each([
  ['has fetched decided entries beyond the log of a later round', 10, 2],
  ['has the later round, if its log reaches as far as any that is applied', 50, 1],
])('the newest survivor is the one that %s', (_, acceptedIdx, newest) => {
  const [one, two] = [survivor(1, 3, 10, acceptedIdx), survivor(2, 2, 50, 50)];
  expect(nodeStatusOf(one, [1, 2, 3, 4, 5], [two]).newest).toBe(newest);
});
