/**
 * E8: a hand-over, one message at a time: which follower the leader picks, and when that follower
 * takes over.
 */

import { beforeEach, describe, expect, test } from 'vitest';
import { compareBallots, type Ballot } from '../../../../../src/core/log/omnipaxos/model/ballot.ts';
import {
  acceptDecide,
  ballot,
  ELECTION_TICKS,
  prepare,
  StepNode,
  type BodyOf,
} from '../../../../support/step-node.ts';

const n1 = ballot(1, 1);

function handOver(more: Partial<BodyOf<'handOver'>> = {}): BodyOf<'handOver'> {
  return { kind: 'handOver', ballot: n1, acceptedIdx: 1, ...more };
}

describe('E8: a follower that receives a HandOver', () => {
  let node: StepNode;

  /** The node is in sync with node 1, and has completed a round that reached all peers. */
  beforeEach(() => {
    node = new StepNode().follow(n1, ['a']);
    node.tickFollowed(2 * ELECTION_TICKS + 1, n1);
    node.sent();
  });

  test('takes over at once, in a higher ballot', () => {
    node.receive(1, handOver());
    const [prepared] = node.sentOf('prepare', 1);
    expect(prepared).toMatchObject({ ballot: { pid: 2 }, acceptedRound: n1, acceptedIdx: 1 });
    expect(compareBallots(prepared!.ballot, n1)).toBeGreaterThan(0);
    expect(node.events.map(({ kind }) => kind)).toContain('tookOver');
  });

  test('P2: reveals the new ballot to no server before its own promise is durable', () => {
    node.flushes = 'whenTold';
    node.receive(1, handOver());
    expect(node.hasTakenOver).toBe(true);
    expect(node.allSent()).toEqual([]);
    node.flush();
    expect(node.sentOf('prepare')).toHaveLength(2);
  });

  test('uses a ballot above a promise that its election has not seen yet', () => {
    const n5 = ballot(5, 3);
    node.follow(n5, ['a']).receive(3, handOver({ ballot: n5 }));
    expect(node.omniPaxos.getPromise()).toEqual(ballot(6, 2));
  });

  test('uses a ballot above one that another server follows', () => {
    const reply = { followed: ballot(9, 3), isHappy: true };
    for (let i = 0; i <= ELECTION_TICKS; i++) node.tick().answerHeartbeats([1, 3], () => reply);
    node.receive(1, handOver());
    expect(node.omniPaxos.getPromise()).toEqual(ballot(10, 2));
  });

  test.each<[string, () => void]>([
    ['of another ballot', () => node.receive(1, handOver({ ballot: ballot(2, 1) }))],
    ['by another server', () => node.receive(3, handOver())],
    ['with a log that is shorter', () => node.receive(1, handOver({ acceptedIdx: 2 }))],
    ['after a higher promise', () => node.receive(3, prepare(ballot(2, 3))).receive(1, handOver())],
    [
      'while its own flush has been outstanding for an election timeout (P5)',
      () => {
        node.flushes = 'whenTold';
        node.receive(1, acceptDecide(n1, 1, ['b'])).startFlush();
        node.tickFollowed(ELECTION_TICKS + 1, n1);
        node.receive(1, handOver());
      },
    ],
    [
      'if its last round did not reach a quorum (H15)',
      () => node.tickFollowed(2 * ELECTION_TICKS, n1, []).receive(1, handOver()),
    ],
  ])('does nothing: %s', (_, tell) => {
    tell();
    expect(node.hasTakenOver).toBe(false);
    expect(node.sentOf('prepare')).toEqual([]);
  });

  test('does nothing before its first round has ended (H15)', () => {
    const fresh = new StepNode().follow(n1, ['a']).receive(1, handOver());
    expect(fresh.hasTakenOver).toBe(false);
  });

  test('does nothing while it recovers', () => {
    const restarted = node.restart();
    restarted.tickFollowed(2 * ELECTION_TICKS + 1, n1).receive(1, handOver());
    expect(restarted.hasTakenOver).toBe(false);
  });

  test('checks both quorums if they are flexible (E3)', () => {
    for (const [readQuorumSize, writeQuorumSize] of [
      [2, 4],
      [4, 2],
    ] as const) {
      const flexibleQuorum = { readQuorumSize, writeQuorumSize };
      const five = new StepNode({ peers: [1, 3, 4, 5], protocol: { flexibleQuorum } });
      five.follow(n1, ['a']).tickFollowed(2 * ELECTION_TICKS, n1, [1, 3]);
      expect(five.receive(1, handOver()).hasTakenOver).toBe(false);
      five.tickFollowed(2 * ELECTION_TICKS, n1, [1, 3, 5]);
      expect(five.receive(1, handOver()).hasTakenOver).toBe(true);
    }
  });

  test('ignores a repeated HandOver, whose ballot is outdated by then', () => {
    node.receive(1, handOver()).receive(1, handOver());
    expect(node.sentOf('prepare', 1)).toHaveLength(1);
  });

  test('adopts the entries that it lacks from the promises, like any new leader', () => {
    node.receive(1, handOver());
    const [prepared] = node.sentOf('prepare', 1);
    node.receive(1, {
      kind: 'promise',
      ballot: prepared!.ballot,
      acceptedRound: n1,
      decidedIdx: 1,
      acceptedIdx: 3,
      suffix: { firstIdx: 1, entries: ['b', 'c'] },
    });
    expect(node.log).toEqual(['a', 'b', 'c']);
  });
});

/** Heartbeats stay queued, because without them a leader would lose its quorum. */
function told(node: StepNode) {
  return node.sent().filter(({ kind }) => kind === 'handOver');
}

describe('E8: a leader', () => {
  let node: StepNode;
  let n: Ballot;

  beforeEach(() => {
    node = new StepNode();
    n = node.leadAndBeReady();
    node.sent();
  });

  test('sends HandOver to the follower, and keeps leading', () => {
    expect(node.omniPaxos.handOver(3)).toBe(true);
    expect(node.sentMessages()).toMatchObject([
      { to: 3, body: { kind: 'handOver', ballot: n, acceptedIdx: 0 } },
    ]);
    node.append('a');
    expect(node.sentOf('acceptDecide')).toHaveLength(2);
    expect(node.omniPaxos.status().isServing).toBe(true);
  });

  test('sends HandOver after the pending entries, with the length of its log', () => {
    node.omniPaxos.handOver(3);
    node.append('a', 'b');
    const kinds = node.sentMessages().filter(({ to }) => to === 3);
    expect(kinds.map(({ body }) => body.kind)).toEqual(['acceptDecide', 'handOver']);
    expect(kinds[1]!.body).toMatchObject({ acceptedIdx: 2 });
  });

  test('steps down only when it makes a higher promise', () => {
    node.omniPaxos.handOver(3);
    node.append('a');
    node.receive(3, prepare(ballot(n.n + 1, 3), { acceptedRound: n, acceptedIdx: 1 }));
    expect(node.omniPaxos.status().role).toBe('follower');
    expect(node.sentOf('promise', 3)).toMatchObject([{ acceptedRound: n, acceptedIdx: 1 }]);
  });

  test.each<[string, number, () => unknown]>([
    [
      'that has promised higher',
      3,
      () => node.receive(3, { kind: 'notAccepted', promise: ballot(99, 1) }),
    ],
    ['that is cut off', 3, () => node.input(() => node.omniPaxos.disconnected(3))],
    ['that has not answered for a round', 3, () => node.tickFollowed(2 * ELECTION_TICKS, n, [1])],
    ['that is none', 7, () => undefined],
    ['that is itself', 2, () => undefined],
  ])('does not hand over to a follower %s', (_, pid, before) => {
    before();
    node.sent();
    expect(node.omniPaxos.handOver(pid)).toBe(false);
    expect(node.sentOf('handOver')).toEqual([]);
  });

  test('does not hand over before it is ready, or without its quorum', () => {
    const unready = new StepNode();
    unready.lead();
    expect(unready.omniPaxos.handOver(3)).toBe(false);
    node.tickFollowed(2 * ELECTION_TICKS, n, []);
    expect(node.omniPaxos.handOver(3)).toBe(false);
    expect(new StepNode().omniPaxos.handOver(3)).toBe(false);
  });

  test('of five hands over only to a follower that accepted its log, and only once a quorum has', () => {
    const five = new StepNode({ peers: [1, 3, 4, 5] });
    const n = five.lead();
    five.receive(3, { kind: 'accepted', ballot: n, acceptedIdx: 0 });
    expect(five.omniPaxos.handOver(3)).toBe(false);
    five.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 0 });
    expect(five.omniPaxos.handOver(3)).toBe(true);
    expect(five.omniPaxos.handOver(4)).toBe(false);
    five.tickFollowed(2 * ELECTION_TICKS, n, [3]);
    expect(five.omniPaxos.handOver(3)).toBe(false);
  });

  test('R3: waits until the whole log has been sent, but at most an election timeout', () => {
    const slow = new StepNode({ sizeOf: () => 1024 * 1024 });
    const ballotOfSlow = slow.leadAndBeReady();
    // Two batches are decided with node 1 alone, which fills the window to node 3.
    for (const round of [0, 1]) {
      slow.append(...Array.from({ length: 8 }, (_, i) => `${round}-${i}`));
      slow.receiveAllAccepted(1, ballotOfSlow);
    }
    slow.sent();
    expect(slow.omniPaxos.handOver(3)).toBe(true);
    expect(told(slow)).toEqual([]);
    slow.tickFollowed(ELECTION_TICKS, ballotOfSlow);
    slow.receive(3, { kind: 'accepted', ballot: ballotOfSlow, acceptedIdx: 1 });
    expect(told(slow)).toEqual([]);
    expect(slow.omniPaxos.handOver(3)).toBe(true);
    slow.receiveAllAccepted(3, ballotOfSlow);
    expect(told(slow)).toMatchObject([{ acceptedIdx: 16 }]);
  });
});
