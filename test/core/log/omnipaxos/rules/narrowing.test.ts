/** Half of the members narrow their configuration, and end it without the others: M18 to M20. */

import { describe, expect, test } from 'vitest';
import { textStopSigns } from '../../../../support/changing-cluster.ts';
import { checkedTick } from '../../../../support/checked-tick.ts';
import { acceptDecide, ballot, prepare, promise, StepNode } from '../../../../support/step-node.ts';

const LONG = 10_000;
const old = ballot(1, 1);

/** Node 3 of four, which has accepted `a` and `b` from node 1, and knows that `a` is decided. */
function survivor(protocol = {}): StepNode {
  const options = { pid: 3, peers: [1, 2, 4], protocol: { stopSigns: textStopSigns, ...protocol } };
  return new StepNode(options).follow(old, ['a', 'b'], 1);
}

function narrow(node: StepNode, survivors = [3, 4], forTicks = LONG): StepNode {
  return node.input(() => node.omniPaxos.narrow(survivors, forTicks));
}

/** Node 3 leads with node 4, which alone has `c`. */
function narrowedLeader(forTicks = LONG) {
  const node = narrow(survivor(), [3, 4], forTicks);
  const n = node.takeOver([4]);
  const suffix = { firstIdx: 2, entries: ['c'] };
  node.receive(4, promise(n, { acceptedRound: old, acceptedIdx: 3, suffix }));
  return { node: node.receiveLastAccepted(4, n), n };
}

describe('M18: the survivors as a quorum', () => {
  test('decide every entry that one of them has accepted', () => {
    const { node } = narrowedLeader();
    expect([node.log, node.decidedIdx]).toEqual([['a', 'b', 'c'], 3]);
  });

  test('need the promise and the vote of each survivor, and count no other member', () => {
    const node = narrow(survivor());
    const n = node.takeOver([4]);
    node.receive(1, promise(n)).receive(2, promise(n));
    expect(node.sentOf('acceptSync')).toEqual([]);
    node.receive(4, promise(n));
    for (const pid of [1, 2]) node.receive(pid, { kind: 'accepted', ballot: n, acceptedIdx: 2 });
    expect(node.decidedIdx).toBe(1);
    expect(node.receiveLastAccepted(4, n).decidedIdx).toBe(2);
  });

  test.each([
    [[3], {}, '1 of 4 members may lack acknowledged writes'],
    [[3, 4], { flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 2 } }, '2 of 4 members'],
    [[3, 4], { flexibleQuorum: { readQuorumSize: 2, writeQuorumSize: 3 } }, '2 of 4 members'],
    [[1, 2], {}, 'include 3'],
    [[3, 3], {}, 'distinct members'],
    [[3, 5], {}, 'distinct members'],
    [[], {}, 'include 3'],
    [[1, 2, 3, 4], {}, 'no member would be abandoned'],
  ])('cannot be %j with %j', (survivors, protocol, reason) => {
    const node = survivor(protocol);
    expect(() => narrow(node, survivors)).toThrow(reason);
    expect(node.receive(1, acceptDecide(old, 2, ['c'])).log).toEqual(['a', 'b', 'c']);
  });

  test('stay the same until a restart, even after the narrowing has ended', () => {
    const node = narrow(survivor(), [4, 3], 1).tick();
    expect(() => narrow(node, [2, 3])).toThrow('already accepted other survivors: 3, 4');
    expect(narrow(node).omniPaxos.status().survivors).toEqual([3, 4]);
    expect(narrow(node.restart(), [2, 3]).omniPaxos.status().survivors).toEqual([2, 3]);
  });
});

describe('M19: a narrowing', () => {
  test('writes nothing, and ends with a restart', () => {
    const node = survivor();
    const batchCount = node.storage.batches.length;
    expect(narrow(node).storage.batches).toHaveLength(batchCount);
    expect(node.restart().omniPaxos.status().survivors).toBeUndefined();
  });

  test('ends when its time is over, and the server then follows any member again', () => {
    const node = narrow(survivor(), [3, 4], 100);
    const n = ballot(7, 1);
    for (let i = 0; i < 99; i++) node.input(() => checkedTick(node.omniPaxos));
    expect(node.receive(1, prepare(n)).sentOf('promise')).toEqual([]);
    node.input(() => checkedTick(node.omniPaxos));
    expect(node.receive(1, prepare(n)).sentOf('promise')).toHaveLength(1);
  });

  test('deposes the leader when it begins and when it ends, and not when it is prolonged', () => {
    const { node, n } = narrowedLeader();
    expect(narrow(node, [3, 4], 1).omniPaxos.status().role).toBe('leader');
    expect(node.tick().omniPaxos.status().role).toBe('follower');
    node.sent();
    expect(node.takeOver().n).toBeGreaterThan(n.n);
    expect(narrow(node).omniPaxos.status().role).toBe('follower');
  });
});

describe('M20: a narrowed leader', () => {
  test('appends no entry, confirms no read, and is not reported as serving', () => {
    const { node } = narrowedLeader();
    const { omniPaxos } = node;
    expect(omniPaxos.appendNow(['clock'])).toBe(false);
    node.append('own').receive(4, { kind: 'proposalForward', entries: ['forwarded'] });
    node.input(() => omniPaxos.requestRead(1)).tick(5);
    expect(node.log).toEqual(['a', 'b', 'c']);
    expect(omniPaxos.takeReadyReads()).toEqual([
      { kind: 'failed', id: 1, code: 'OMNIKV_NO_QUORUM' },
    ]);
    expect(omniPaxos.getCurrentLeader()).toBeUndefined();
    expect(omniPaxos.status()).toMatchObject({
      isServing: false,
      election: { isHappy: false, hasQuorum: false },
      peers: [{ pid: 1 }, { pid: 2 }, { pid: 4 }],
    });
    expect(node.events.map(({ kind }) => kind)).not.toContain('ready');
  });

  test.each([[[3]], [[2, 3, 4]], [[3, 4, 5]]])('rejects a stop sign that names %j', (members) => {
    const { node } = narrowedLeader();
    expect(() => node.omniPaxos.reconfigure({ members })).toThrow('are being abandoned');
  });

  test('serves in the next configuration, once all survivors have the stop sign', () => {
    const { node, n } = narrowedLeader();
    const { omniPaxos } = node;
    node.tickFollowed(31, n, [4]).input(() => omniPaxos.reconfigure({ members: [3, 4] }));
    expect(omniPaxos.getConfiguration()?.members).toEqual([1, 2, 3, 4]);
    node.receiveLastAccepted(4, n);
    expect(omniPaxos.getConfiguration()).toMatchObject({ members: [3, 4], writeQuorumSize: 2 });
    node.receive(4, { kind: 'accepted', ballot: omniPaxos.getPromise(), acceptedIdx: 4 }, 2);
    expect(omniPaxos.status()).toMatchObject({ isServing: true });
    expect(omniPaxos.appendNow(['d'])).toBe(true);
  });

  test('decides a stop sign that it finds, and enters that configuration with ordinary quorums', () => {
    const quorums = { readQuorumSize: 2, writeQuorumSize: 2 };
    const next = { configurationId: 2, members: [1, 2, 3], sinceIdx: 3, lastPid: 4, ...quorums };
    const found = textStopSigns.entryOf({ ends: 1, next });
    const node = narrow(survivor().receive(1, acceptDecide(old, 2, [found])));
    const n = node.takeOver([4]);
    node.receive(4, promise(n)).receiveLastAccepted(4, n);
    expect(node.omniPaxos.getConfiguration()).toEqual(next);
    expect(node.omniPaxos.status().survivors).toBeUndefined();
    expect(() => narrow(node, [3])).toThrow('1 of 3 members');
  });
});
