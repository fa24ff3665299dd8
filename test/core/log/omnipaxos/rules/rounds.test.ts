/**
 * Heartbeat rounds: when they begin and end, which servers are happy, and what follows from that
 * (E2 to E7).
 */

import { describe, expect, test } from 'vitest';
import { ZERO_BALLOT } from '../../../../../src/core/log/omnipaxos/model/ballot.ts';
import {
  acceptSync,
  ballot,
  ELECTION_TICKS,
  heartbeatReply,
  prepare,
  promise,
  StepNode,
  type BodyOf,
} from '../../../../support/step-node.ts';

const n1 = ballot(1, 1);

type Reply = Partial<BodyOf<'heartbeatReply'>>;

/** What the node reports about itself in a heartbeat. */
function shownBy(node: StepNode) {
  node.sentOf('heartbeatReply');
  node.receive(1, {
    kind: 'heartbeatRequest',
    heartbeatRound: 1,
    decidedIdx: 0,
    progress: undefined,
  });
  const [shown] = node.sentOf('heartbeatReply', 1);
  if (shown === undefined) throw new Error('no reply');
  return { followed: shown.followed, isHappy: shown.isHappy };
}

/** Runs rounds in which each of these peers gives the specified reply. */
function roundsWith(node: StepNode, count: number, replies: ReadonlyMap<number, Reply>) {
  for (let i = 0; i < count * ELECTION_TICKS; i++) {
    node.tick().answerHeartbeats([...replies.keys()], (pid) => replies.get(pid) ?? {});
  }
}

const takeovers = (node: StepNode) => node.events.filter(({ kind }) => kind === 'becameLeader');

describe('E2: a round', () => {
  test('begins every election timeout, even without replies, and has an increasing number', () => {
    const node = new StepNode();
    const first = node.sentOf('heartbeatRequest', 1).map(({ heartbeatRound: round }) => round);
    const begun: [number, number][] = [];
    for (let tick = 1; tick <= 3 * ELECTION_TICKS; tick++) {
      node.tick();
      for (const { heartbeatRound: round } of node.sentOf('heartbeatRequest', 1))
        begun.push([tick, round]);
    }
    expect(first).toEqual([1]);
    expect(begun).toEqual([
      [ELECTION_TICKS, 2],
      [2 * ELECTION_TICKS, 3],
      [3 * ELECTION_TICKS, 4],
    ]);
  });
});

describe('E3: happiness', () => {
  test('a server that has just started is not happy', () => {
    expect(shownBy(new StepNode())).toEqual({ followed: ZERO_BALLOT, isHappy: false });
  });

  test('a server that has just promised is happy from the end of the round', () => {
    const node = new StepNode();
    node.receive(1, prepare(n1)).tick(ELECTION_TICKS);
    expect(shownBy(node)).toEqual({ followed: n1, isHappy: true });
  });

  test('a server that hears a happy leader is happy, even without a promise', () => {
    const node = new StepNode();
    const led = { ballot: n1, followed: n1, isHappy: true };
    roundsWith(node, 2, new Map([[1, led]]));
    expect(shownBy(node)).toEqual({ followed: n1, isHappy: true });
    roundsWith(node, 2, new Map([[1, { ...led, isHappy: false }]]));
    expect(node.hasTakenOver).toBe(true);
  });

  test('a ballot that never led does not count as a leader, whatever its priority', () => {
    const node = new StepNode();
    roundsWith(node, 1, new Map([[1, { ballot: ballot(0, 1, 1, 9), isHappy: true }]]));
    expect(shownBy(node)).toEqual({ followed: ZERO_BALLOT, isHappy: false });
  });

  test('a candidate is happy while it prepares, if a prepare quorum does not contradict it', () => {
    const node = new StepNode();
    const n = node.takeOver();
    roundsWith(node, 3, new Map([[1, {}]]));
    expect(shownBy(node)).toEqual({ followed: n, isHappy: true });
    expect(takeovers(node)).toHaveLength(1);
  });

  test('a leader without a quorum is happy only if a peer is happy with another leader', () => {
    const higher = ballot(9, 3);
    const happiness = (reply: Reply) => {
      const node = new StepNode({ peers: [1, 3, 4, 5] });
      const n = node.leadAndBeReady();
      roundsWith(node, 2, new Map([[3, { followed: n, ...reply }]]));
      return shownBy(node).isHappy;
    };
    expect(happiness({ followed: higher, isHappy: true })).toBe(true);
    expect(happiness({ followed: higher, isHappy: false })).toBe(false);
    expect(happiness({ isHappy: true })).toBe(false);
  });

  test('one happy follower of another leader is enough to make it happy', () => {
    const node = new StepNode({ peers: [1, 3, 4, 5] });
    const n = node.leadAndBeReady();
    const replies: [number, Reply][] = [
      [1, { followed: n }],
      [3, { followed: ballot(9, 3), isHappy: true }],
    ];
    roundsWith(node, 2, new Map(replies));
    expect(shownBy(node).isHappy).toBe(true);
  });
});

describe('a leader that hears of a leader with a higher ballot', () => {
  test('rejects reads and proposals, because the other leader may have decided entries already', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    node.tickFollowed(ELECTION_TICKS, n);
    expect(node.omniPaxos.status().isServing).toBe(true);
    const higher = ballot(n.n + 1, 3);
    const replies: [number, Reply][] = [
      [1, { followed: n, isHappy: true }],
      [3, { ballot: higher, followed: higher, isHappy: true }],
    ];
    roundsWith(node, 2, new Map(replies));
    expect(node.omniPaxos.status()).toMatchObject({ role: 'leader', isServing: false });
    expect(node.omniPaxos.refusal(1)).toBe('OMNIKV_NO_QUORUM');
  });
});

describe('E7: a stranded peer', () => {
  test('makes the leader prepare a higher ballot after two rounds', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    const replies: [number, Reply][] = [
      [1, { followed: n, isHappy: true }],
      [3, { followed: ballot(n.n + 7, 9) }],
    ];
    node.events.length = 0;
    roundsWith(node, 2, new Map(replies));
    expect(takeovers(node)).toHaveLength(1);
  });

  test('does not affect a candidate, which has not begun to lead', () => {
    const node = new StepNode();
    const n = node.takeOver();
    const replies: [number, Reply][] = [
      [1, { followed: n }],
      [3, { followed: ballot(n.n + 7, 9) }],
    ];
    roundsWith(node, 4, new Map(replies));
    expect(takeovers(node)).toHaveLength(1);
  });

  test('is distinguished from a temporarily unhappy follower of this leader', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    roundsWith(node, 4, new Map([[1, { followed: n }] as const, [3, { followed: n }] as const]));
    expect(takeovers(node)).toHaveLength(1);
  });
});

describe('E5: a server without peers', () => {
  test('leads after one tick, and once', () => {
    const node = new StepNode({ peers: [] });
    expect(node.hasTakenOver).toBe(false);
    node.tick();
    expect(node.hasTakenOver).toBe(true);
    node.tick(3 * ELECTION_TICKS);
    expect(takeovers(node)).toHaveLength(1);
  });

  test('takes over once, however long its disk needs for the promise', () => {
    const node = new StepNode({ peers: [], flushes: 'whenTold' });
    node.tick(10 * ELECTION_TICKS);
    expect(takeovers(node)).toHaveLength(1);
    node.flush();
    expect(node.omniPaxos.status().phase).toBe('accept');
  });
});

describe('E5, E6: a shortened round', () => {
  function followerOfOne(peers: readonly number[]) {
    const node = new StepNode({ peers }).follow(n1, ['a']);
    const followed = peers.map((pid): [number, Reply] => [
      pid,
      { ballot: pid === 1 ? n1 : ballot(0, pid), followed: n1, isHappy: true },
    ]);
    roundsWith(node, 2, new Map(followed));
    node.sentOf('heartbeatRequest');
    return node;
  }

  test('waits for every server that is connected', () => {
    const node = followerOfOne([1, 3, 4, 5]);
    node.input(() => node.omniPaxos.disconnected(1));
    const answer = (pid: number) => {
      node.receive(pid, heartbeatReply(pid, round, { followed: n1 }));
      return node.hasTakenOver;
    };
    const round = node.sentOf('heartbeatRequest', 3)[0]!.heartbeatRound;
    expect([answer(3), answer(4), answer(5)]).toEqual([false, false, true]);
  });

  test('waits for a peer that reconnected, but not for a non-member', () => {
    const node = followerOfOne([1, 3, 4]);
    const { omniPaxos } = node;
    for (const pid of [3, 1]) node.input(() => omniPaxos.disconnected(pid));
    for (const pid of [3, 99]) node.input(() => omniPaxos.reconnected(pid));
    const isConnected = omniPaxos.status().peers.map((peer) => peer.isConnected);
    expect(isConnected).toEqual([false, true, true]);
    const round = node.sentOf('heartbeatRequest', 3).at(-1)!.heartbeatRound;
    node.receive(4, heartbeatReply(4, round, { followed: n1 }));
    expect(node.hasTakenOver).toBe(false);
    node.receive(3, heartbeatReply(3, round, { followed: n1 }));
    expect(node.hasTakenOver).toBe(true);
  });

  test('is the last shortened one once a server has taken over', () => {
    const node = followerOfOne([1, 3]);
    node.input(() => node.omniPaxos.disconnected(1));
    node.answerHeartbeats([3], () => ({ followed: n1 }));
    expect(node.hasTakenOver).toBe(true);
    let begun = 0;
    for (let i = 0; i < ELECTION_TICKS; i++) {
      node.answerHeartbeats([3], () => ({ followed: n1 }));
      begun += node.tick().sentOf('heartbeatRequest', 3).length;
    }
    expect(begun).toBeLessThanOrEqual(1);
  });
});

describe('P5: a disk that is always busy but makes progress', () => {
  test('does not make the leader unhappy', () => {
    const node = new StepNode({ sizeOf: () => 1 });
    const n = node.leadAndBeReady();
    node.flushes = 'whenTold';
    node.tickFollowed(ELECTION_TICKS, n).append('first').startFlush();
    for (let i = 0; i < 4 * ELECTION_TICKS; i++) {
      node.append('more').completeFlush().startFlush().tickFollowed(1, n);
    }
    expect(shownBy(node)).toEqual({ followed: n, isHappy: true });
  });
});

describe('H22: a takeover uses a ballot above every one that was seen', () => {
  test('including that of a PrepareRequest with a higher promise, which gets no Prepare', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    node.receive(3, { kind: 'prepareRequest', ballot: ballot(40, 3) });
    expect(node.sentOf('prepare')).toEqual([]);
    node.receive(1, prepare(ballot(n.n + 1, 1))).receive(1, acceptSync(ballot(n.n + 1, 1), 0, []));
    expect(node.takeOver().n).toBeGreaterThan(40);
  });

  test('a Prepare from a server other than its ballot’s owner is not promised', () => {
    const node = new StepNode().receive(3, prepare(n1));
    expect([node.sent(), node.storage.batches]).toEqual([[], []]);
  });

  test('P2: the promises of others do not replace the server’s own, which is not yet durable', () => {
    const node = new StepNode({ flushes: 'whenTold' });
    for (let i = 0; !node.hasTakenOver && i < 4 * ELECTION_TICKS; i++) {
      node.tick().answerHeartbeats([1, 3]);
    }
    const n = node.omniPaxos.getPromise();
    node.receive(1, promise(n)).receive(3, promise(n));
    expect(node.omniPaxos.status().phase).toBe('prepare');
    expect(node.flush().omniPaxos.status().phase).toBe('accept');
  });
});
