/**
 * How a long log is transferred: P4, L2, L3, L4. Each entry counts as 1 MiB, so that a few make a
 * long log.
 */

import { describe, expect, test } from 'vitest';
import { checkMessageSize } from '../../../../../src/lab/simulator/invariants/queue-limits.ts';
import {
  ballot,
  decidedEntries,
  ELECTION_TICKS,
  prepare,
  promise,
  RESEND_TICKS,
  StepNode,
} from '../../../../support/step-node.ts';

const MiB = 1024 * 1024;
const sizeOf = () => MiB;
const n1 = ballot(1, 1);
const decidedLog = Array.from({ length: 20 }, (_, i) => `decided-${i}`);
const undecided = ['undecided-1', 'undecided-2'];

/** A node whose log has 20 MiB decided and 2 MiB undecided. */
function nodeWithLongLog() {
  const node = new StepNode({ sizeOf });
  node.receive(3, decidedEntries(n1, 0, decidedLog));
  node.follow(n1, [...decidedLog, ...undecided], 20);
  return node;
}

/** Promises of a server whose decided log the candidate lacks. */
const longPromise = {
  acceptedRound: n1,
  decidedIdx: 20,
  acceptedIdx: 22,
  suffix: { firstIdx: 20, entries: undecided },
};

function chunkOf(fromIdx: number, count: number, round = n1) {
  const entries = decidedLog.slice(fromIdx, fromIdx + count);
  return { ...decidedEntries(round, fromIdx, entries), decidedIdx: 20 };
}

describe('L2: a Promise', () => {
  test('carries only the entries after its sender’s decidedIdx if the full suffix is too long', () => {
    const node = nodeWithLongLog();
    node.receive(3, prepare(ballot(5, 3)));
    expect(node.sentOf('promise', 3)).toMatchObject([longPromise]);
  });

  test('that is longer than a chunk is not a violation in the simulator (L1)', () => {
    const node = nodeWithLongLog();
    node.receive(3, prepare(ballot(5, 3)));
    const [body] = node.sentOf('promise', 3);
    const entries = body!.suffix.entries.map(() => new Uint8Array(MiB));
    expect(entries).toHaveLength(2);
    checkMessageSize(2, { ...body!, suffix: { firstIdx: 20, entries } });
  });

  test('a candidate fetches the omitted entries from the sender of that Promise before it adopts', () => {
    const node = new StepNode({ sizeOf });
    const n = node.takeOver();
    node.receive(1, promise(n, longPromise));
    expect(node.omniPaxos.status().phase).toBe('prepare');
    expect(node.sentOf('decidedRequest', 1)).toMatchObject([{ fromIdx: 0 }]);
    node.receive(1, chunkOf(0, 12));
    expect(node.sentOf('decidedRequest', 1)).toMatchObject([{ fromIdx: 12 }]);
    expect(node.omniPaxos.status().phase).toBe('prepare');
    node.receive(1, chunkOf(12, 8));
    expect(node.omniPaxos.status()).toMatchObject({ phase: 'accept', decidedIdx: 20 });
    expect(node.log).toEqual([...decidedLog, ...undecided]);
  });

  test('a lost chunk is asked for again', () => {
    const node = new StepNode({ sizeOf });
    const n = node.takeOver();
    node.receive(1, promise(n, longPromise)).sent();
    // The chunk may be in flight, so it is requested again only after a later heartbeat is answered
    // (L8).
    node.receive(1, promise(n, longPromise));
    expect(node.sentOf('decidedRequest', 1)).toEqual([]);
    node.tickFollowed(ELECTION_TICKS + RESEND_TICKS, n).receive(1, promise(n, longPromise));
    expect(node.sentOf('decidedRequest', 1)).toMatchObject([{ fromIdx: 0 }]);
  });

  test('a source that keeps delivering chunks is kept, however long it takes', () => {
    const node = new StepNode({ sizeOf });
    const n = node.takeOver();
    node.receive(1, promise(n, longPromise));
    for (let idx = 0; idx < 20; idx++) {
      node.tick(ELECTION_TICKS - 1).receive(1, chunkOf(idx, 1));
    }
    expect(node.log).toEqual([...decidedLog, ...undecided]);
  });

  test.each([
    {
      how: 'gives no chunk for an election timeout',
      end: (node: StepNode) => node.tick(ELECTION_TICKS),
    },
    {
      how: 'closes its link',
      end: (node: StepNode) => node.input(() => node.omniPaxos.disconnected(1)),
    },
  ])(
    'if the source $how, its Promise is dropped and the remaining ones are compared again',
    ({ end }) => {
      const node = new StepNode({ sizeOf });
      const n = node.takeOver();
      node.receive(1, promise(n, longPromise));
      end(node);
      node.sent();
      node.receive(3, promise(n));
      expect(node.omniPaxos.status()).toMatchObject({ phase: 'accept', decidedIdx: 0 });
      // decidedIdx is the maximum over the promises that were used.
      expect(node.log).toEqual([]);
    },
  );

  test('with too few promises left, the candidate keeps preparing', () => {
    const node = new StepNode({ sizeOf });
    const n = node.takeOver();
    node.receive(1, promise(n, longPromise));
    node.input(() => node.omniPaxos.disconnected(1));
    expect(node.omniPaxos.status().phase).toBe('prepare');
    node.sent();
    node.tick(RESEND_TICKS);
    const prepared = node.sentMessages().filter(({ body }) => body.kind === 'prepare');
    expect(prepared.map(({ to }) => to)).toEqual([1, 3]);
  });
});

describe('L3: a candidate that has fetched for an election timeout', () => {
  test('reports itself unhappy, but does not start another takeover', () => {
    const node = new StepNode({ sizeOf });
    const n = node.takeOver();
    node.receive(1, promise(n, longPromise));
    // A chunk now and then: slow, but never silent for an election timeout.
    for (let i = 0; i < 8; i++) {
      for (let k = 0; k < ELECTION_TICKS / 2; k++) {
        node.tick().answerHeartbeats([1, 3], () => ({ followed: n }));
      }
      node.receive(1, chunkOf(i, 1));
    }
    expect(node.omniPaxos.status().phase).toBe('prepare');
    node.receive(3, {
      kind: 'heartbeatRequest',
      heartbeatRound: 1,
      decidedIdx: 0,
      progress: undefined,
    });
    expect(node.sentOf('heartbeatReply', 3).at(-1)).toMatchObject({ isHappy: false });
    expect(node.events.filter(({ kind }) => kind === 'becameLeader')).toHaveLength(1);
  });
});

describe('L4, P4: AcceptSync', () => {
  function leaderWithLongLog() {
    const node = nodeWithLongLog();
    const n = node.lead(new Map([[1, { acceptedRound: n1, acceptedIdx: 22, decidedIdx: 20 }]]));
    node.sent();
    return { node, n };
  }

  test('is not sent to a follower that lacks more than fits in it: decided entries are sent first', () => {
    const { node, n } = leaderWithLongLog();
    node.receive(3, promise(n));
    const bodies = node.sent();
    expect(bodies.map(({ kind }) => kind)).toEqual(['decidedEntries']);
    expect(bodies).toMatchObject([{ firstIdx: 0, decidedIdx: 20 }]);
  });

  test('answers the fresh Promise that follows the transfer', () => {
    const { node, n } = leaderWithLongLog();
    node.receive(3, promise(n)).sent();
    node.receive(3, promise(n, { decidedIdx: 20, acceptedIdx: 20 }));
    expect(node.sentOf('acceptSync', 3)).toMatchObject([{ firstIdx: 20, entries: undecided }]);
  });

  test('a follower that caught up by transfer sends a new Promise', () => {
    const node = new StepNode({ sizeOf });
    const n = ballot(5, 3);
    node.receive(3, prepare(n)).sent();
    node.receive(3, chunkOf(0, 20));
    expect(node.sentOf('promise', 3)).toMatchObject([
      { ballot: n, decidedIdx: 20, acceptedIdx: 20 },
    ]);
  });

  test('covers the log up to its length at the end of Prepare, in one message', () => {
    const { node, n } = leaderWithLongLog();
    node.append('later-1', 'later-2', 'later-3').sent();
    node.receive(3, promise(n, { decidedIdx: 20, acceptedIdx: 20 }));
    node.receiveAllAccepted(3, n);
    const toThree = node.sentMessages().filter(({ to }) => to === 3);
    const bodies = toThree.map(({ body }) => body);
    const [sync] = bodies;
    expect(sync).toMatchObject({ kind: 'acceptSync', firstIdx: 20 });
    const end = sync?.kind === 'acceptSync' ? sync.firstIdx + sync.entries.length : 0;
    expect(end).toBeGreaterThanOrEqual(22);
    const rest = bodies.slice(1).flatMap((b) => (b.kind === 'acceptDecide' ? b.entries : []));
    expect(rest).toEqual(['later-1', 'later-2', 'later-3'].slice(end - 22));
  });

  test('is empty for a follower whose decided log is longer than what was adopted', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    node.append('a', 'b').receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 2 }).sent();
    node.receive(3, promise(n, { acceptedRound: n1, decidedIdx: 2, acceptedIdx: 3 }));
    expect(node.sentOf('acceptSync', 3)).toMatchObject([{ firstIdx: 2, entries: [] }]);
  });
});

describe('R3: chunks and windows', () => {
  test('AcceptDecide goes out in chunks of at most 1 MiB, up to a window of 8', () => {
    const node = new StepNode({ sizeOf: () => MiB / 2 });
    const n = node.leadAndBeReady();
    const sixteen = Array.from({ length: 16 }, (_, i) => `entry-${i}`);
    // Prompt responses open the window.
    for (let round = 0; round < 2; round++) node.append(...sixteen).receiveAllAccepted(1, n);
    node.sent();
    node.append(...sixteen);
    const chunks = node.sentOf('acceptDecide', 1);
    expect(chunks).toHaveLength(8);
    for (const { entries } of chunks) expect(entries.length).toBeLessThanOrEqual(2);
    expect(chunks.map(({ firstIdx }) => firstIdx - 32)).toEqual([0, 2, 4, 6, 8, 10, 12, 14]);
  });

  test('an unresponsive follower gets no more than its window, and delays no other', () => {
    const node = new StepNode({ sizeOf });
    const n = node.leadAndBeReady();
    let sentBytes = 0;
    const eight = Array.from({ length: 8 }, (_, i) => `entry-${i}`);
    // It did answer once, so its window is open.
    node
      .append(...eight)
      .receiveAllAccepted(1, n)
      .receiveAllAccepted(3, n)
      .sent();
    for (let round = 1; round <= 3; round++) {
      node.append(...eight).receiveAllAccepted(1, n);
      const entries = node.sentOf('acceptDecide', 3).flatMap((body) => body.entries);
      sentBytes += entries.length * MiB;
    }
    expect(node.decidedIdx).toBe(32);
    expect(sentBytes).toBe(8 * MiB);
    node.receive(3, { kind: 'accepted', ballot: n, acceptedIdx: 12 });
    expect(node.sentOf('acceptDecide', 3)).toHaveLength(4);
  });

  test('after a follower reports a gap, the window restarts at one chunk and doubles with each response', () => {
    const node = new StepNode({ sizeOf });
    const n = node.leadAndBeReady();
    node.append(...decidedLog.slice(0, 8)).sent();
    node.receive(3, promise(n, { acceptedRound: n }));
    const answers = [0, 1, 3].map((acceptedIdx) => {
      node.receive(3, { kind: 'accepted', ballot: n, acceptedIdx });
      return node.sentOf('acceptDecide', 3).map(({ firstIdx }) => firstIdx);
    });
    expect(answers).toEqual([[0], [1, 2], [3, 4, 5, 6]]);
  });

  test('resending continues after an Accepted that only repeats known progress', () => {
    const node = new StepNode({ sizeOf });
    const n = node.leadAndBeReady();
    node.append(...decidedLog.slice(0, 8));
    node.receiveAllAccepted(3, n).sent();
    // A Promise that was overtaken by the Accepted.
    node.receive(3, promise(n, { acceptedRound: n, acceptedIdx: 6 }));
    expect(node.sentOf('acceptDecide', 3)).toMatchObject([{ firstIdx: 6 }]);
    node.receive(3, { kind: 'accepted', ballot: n, acceptedIdx: 7 });
    expect(node.sentOf('acceptDecide', 3)).toMatchObject([{ firstIdx: 7 }]);
  });
});

describe('R10: the send window', () => {
  const eight = decidedLog.slice(0, 8);
  /** The responses arrive this many ticks after the entries. */
  const answerAfter = (node: StepNode, ticks: number, n: ReturnType<typeof ballot>): number[] => {
    const counts: number[] = [];
    for (let round = 0; round < 5; round++) {
      counts.push(node.sent().filter(({ kind }) => kind === 'acceptDecide').length);
      node.tickFollowed(ticks, n);
      node.receiveLastAccepted(3, n);
    }
    return counts;
  };

  test('doubles with each response that arrives in time', () => {
    const node = new StepNode({ sizeOf, peers: [3] });
    const n = node.leadAndBeReady();
    node.append(...eight);
    expect(answerAfter(node, 2, n)).toEqual([1, 2, 4, 1, 0]);
  });

  test('shrinks to what the link carries in a quarter of an election timeout', () => {
    const node = new StepNode({ sizeOf, peers: [3] });
    const n = node.leadAndBeReady();
    node.append(...eight);
    expect(answerAfter(node, ELECTION_TICKS, n)).toEqual([1, 1, 1, 1, 1]);
  });

  test('limits what the leader appends to its log, and the remaining proposals wait', () => {
    const node = new StepNode({ sizeOf });
    const n = node.leadAndBeReady();
    node.append(...eight);
    expect(node.log).toHaveLength(1);
    expect(node.omniPaxos.canReplicateMore).toBe(false);
    node.receiveAllAccepted(1, n);
    expect(node.log).toEqual(eight);
    expect(node.omniPaxos.canReplicateMore).toBe(true);
  });

  test('holds back no proposals at a leader that has lost its quorum (H11)', () => {
    const node = new StepNode({ sizeOf });
    const n = node.leadAndBeReady();
    node.append(...eight);
    node.tickFollowed(2 * ELECTION_TICKS, n, []);
    expect(node.omniPaxos.refusal(1)).toBe('OMNIKV_NO_QUORUM');
    expect(node.omniPaxos.canReplicateMore).toBe(true);
  });
});
