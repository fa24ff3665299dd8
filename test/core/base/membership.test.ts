/** What two servers must agree on, and how the first difference is reported (M12). */

import { describe, expect, it } from 'vitest';

import { differenceOf, membershipOf } from '../../../src/core/base/membership.ts';

const three = { configurationId: 1, pid: 1, peers: [3, 2] };

describe('a membership (M12)', () => {
  it('is the same on every server, in whatever order its peers are listed', () => {
    const other = { configurationId: 1, pid: 3, peers: [1, 2] };
    expect(membershipOf(three)).toEqual(membershipOf(other));
    expect(differenceOf(membershipOf(three), membershipOf(other))).toBeUndefined();
  });

  it.each([
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
  ])('of %i servers has quorums of %i by default', (count, majority) => {
    const peers = Array.from({ length: count - 1 }, (_, i) => i + 2);
    const membership = membershipOf({ configurationId: 1, pid: 1, peers });
    expect([membership.readQuorumSize, membership.writeQuorumSize]).toEqual([majority, majority]);
    const spelt = { readQuorumSize: majority, writeQuorumSize: majority };
    const written = membershipOf({ configurationId: 1, pid: 1, peers, flexibleQuorum: spelt });
    expect(written).toEqual(membership);
  });

  it.each([
    [{ configurationId: 2 }, ['configuration_id', '1', '2']],
    [{ peers: [2] }, ['members', '1, 2, 3', '1, 2']],
    [
      { flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 1 } },
      ['flexible_quorum', '2 to lead and 2 to accept', '3 to lead and 1 to accept'],
    ],
    [
      { flexibleQuorum: { readQuorumSize: 2, writeQuorumSize: 3 } },
      ['flexible_quorum', '2 to lead and 2 to accept', '2 to lead and 3 to accept'],
    ],
  ])('that differs in %j is detected, and both values are reported', (change, expected) => {
    const difference = differenceOf(membershipOf(three), membershipOf({ ...three, ...change }));
    expect([difference?.key, difference?.ours, difference?.theirs]).toEqual(expected);
  });
});
