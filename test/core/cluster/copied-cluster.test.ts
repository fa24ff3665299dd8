/** Whether copies of nodes that were taken at different times may start as one cluster. */

import { describe, expect, it } from 'vitest';

import { findInconsistency } from '../../../src/core/cluster/processes/copied-cluster.ts';

const ballot = (n: number, pid: number) => ({ configurationId: 1, n, priority: 0, pid });

/** `[round, accepted, decided]`, led by node 3; node 3 has promised each of its rounds. */
function states(...nodes: readonly (readonly [number, number, number])[]) {
  return new Map(
    nodes.map(([n, acceptedIdx, decidedIdx], index) => {
      const round = ballot(n, 3);
      const rounds = { promise: round, acceptedRound: round, decidedRound: round };
      return [
        index + 1,
        { ...rounds, acceptedIdx, decidedIdx, snapshotIdx: 0, compactedIdx: 0 },
      ] as const;
    }),
  );
}

describe('copies of three nodes', () => {
  it.each([
    ['of one moment', states([4, 9, 9], [4, 9, 8], [4, 9, 9])],
    ['one is far behind, as if it had been down', states([1, 2, 2], [4, 9, 9], [4, 9, 9])],
    ['two of them have the decided entries', states([4, 7, 7], [4, 9, 9], [4, 9, 7])],
    ['a new leader has synced only one follower', states([4, 9, 9], [5, 9, 9], [5, 9, 9])],
    ['never started', states([0, 0, 0], [0, 0, 0], [0, 0, 0])],
  ])('are consistent: %s', (_what, copies) => {
    expect(findInconsistency(copies, 2)).toBeUndefined();
  });

  it('are inconsistent if two of them could overwrite what the third has decided', () => {
    const copies = states([4, 7, 7], [4, 9, 9], [4, 8, 7]);
    expect(findInconsistency(copies, 2)).toBe('node 3 could lead with 8 of 9 decided entries');
    // If an election needs all three nodes, the longest log always wins.
    expect(findInconsistency(copies, 3)).toBeUndefined();
  });

  it('are inconsistent if a node would lead again in a ballot that others have seen', () => {
    const copies = states([5, 9, 9], [5, 9, 9], [4, 9, 9]);
    expect(findInconsistency(copies, 2)).toBe('node 3 has forgotten a ballot in which it led');
  });

  it('are consistent if a leader has forgotten the first ballot after a membership change (M13)', () => {
    const copies = states([4, 9, 9], [4, 9, 9], [4, 9, 9]);
    const first = { ...ballot(1, 3), configurationId: 2 };
    copies.set(1, { ...copies.get(1)!, promise: first, acceptedRound: first });
    expect(findInconsistency(copies, 2)).toBeUndefined();
    const later = { ...first, n: 2 };
    copies.set(1, { ...copies.get(1)!, promise: later, acceptedRound: later });
    expect(findInconsistency(copies, 2)).toContain('has forgotten a ballot');
  });
});
