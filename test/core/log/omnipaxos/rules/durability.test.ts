/**
 * What must be durable before which message or decision: P0 to P6, A2, A3, D17.
 *
 * Flushes begin and end when the test says so. Each test fails if its rule is removed.
 */

import { describe, expect, test } from 'vitest';
import { ZERO_BALLOT } from '../../../../../src/core/log/omnipaxos/model/ballot.ts';
import { Disk } from '../../../../support/controlled-storage.ts';
import { Invariants } from '../../../../support/invariants.ts';
import {
  acceptDecide,
  acceptSync,
  ballot,
  decidedEntries,
  ELECTION_TICKS,
  heartbeatReply,
  prepare,
  promise,
  StepNode,
} from '../../../../support/step-node.ts';

const n1 = ballot(1, 1);
const n2 = ballot(2, 3);

function followerOf(n = n1, log: string[] = []) {
  const node = new StepNode().follow(n, log);
  node.flushes = 'whenTold';
  return node;
}

function leader() {
  const node = new StepNode();
  const n = node.leadAndBeReady();
  node.flushes = 'whenTold';
  return { node, n };
}

/** Ticks, with unhappy peers and no flush, until the node has taken over. */
function takeOverUnflushed(node: StepNode) {
  for (let i = 0; i < 3 * ELECTION_TICKS; i++) {
    node.tick().answerHeartbeats([1, 3]);
    const event = node.events.find(({ kind }) => kind === 'becameLeader');
    if (event?.kind === 'becameLeader') return event.ballot;
  }
  throw new Error('no takeover');
}

describe('P1: Promise', () => {
  test('is sent only after the promise is durable', () => {
    const node = new StepNode({ flushes: 'whenTold' });
    node.receive(1, prepare(n1)).startFlush();
    expect(node.sent()).toEqual([]);
    node.completeFlush();
    expect(node.sentOf('promise')).toMatchObject([{ ballot: n1 }]);
    expect(node.disk.durable.promise).toEqual(n1);
  });
});

describe('P0: a message waits for the writes before it', () => {
  test('a duplicate Prepare, whose answer writes nothing, waits for the first write', () => {
    const node = new StepNode({ flushes: 'whenTold' });
    node.receive(1, prepare(n1)).startFlush();
    node.receive(1, prepare(n1));
    expect(node.sent()).toEqual([]);
    node.completeFlush();
    expect(node.sentOf('promise').length).toBeGreaterThan(0);
  });

  test('an Accepted for a duplicate AcceptDecide waits for the first write', () => {
    const node = followerOf();
    node.receive(1, acceptDecide(n1, 0, ['a'])).startFlush();
    node.receive(1, acceptDecide(n1, 0, ['a']));
    expect(node.sent()).toEqual([]);
    node.completeFlush();
    expect(node.sentOf('accepted').at(-1)).toMatchObject({ acceptedIdx: 1 });
  });

  test('what is written during an fdatasync is not made durable by it', () => {
    const node = followerOf();
    node.receive(1, acceptDecide(n1, 0, ['a'])).startFlush();
    node.receive(1, acceptDecide(n1, 1, ['b'])).completeFlush();
    expect(node.sentOf('accepted').map(({ acceptedIdx }) => acceptedIdx)).toEqual([1]);
    node.flush();
    expect(node.sentOf('accepted').at(-1)).toMatchObject({ acceptedIdx: 2 });
  });

  test('the content of a waiting Promise is not recomputed when it is sent', () => {
    const node = followerOf(n1, ['a']);
    node.receive(3, prepare(n2)).startFlush();
    node.receive(3, acceptSync(n2, 0, ['x', 'y'])).completeFlush();
    expect(node.sentOf('promise', 3)).toMatchObject([
      { ballot: n2, acceptedRound: n1, acceptedIdx: 1 },
    ]);
  });

  test('the leader counts only the entries that a flush contained, not those appended during it', () => {
    const { node, n } = leader();
    node.append('a').startFlush().append('b').completeFlush();
    node.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 2 });
    expect(node.decidedIdx).toBe(1);
  });
});

describe('P2: a new leader', () => {
  test('sends no Prepare, and reveals its ballot in no message, before its own promise is durable', () => {
    const node = new StepNode({ flushes: 'whenTold' });
    const n = takeOverUnflushed(node);
    node.receive(1, {
      kind: 'heartbeatRequest',
      heartbeatRound: 1,
      decidedIdx: 0,
      progress: undefined,
    });
    const shown = node.allSent().map(({ body }) => JSON.stringify(body));
    for (const body of shown) expect(body).not.toContain(JSON.stringify(n));
    node.flush();
    expect(node.sentOf('prepare').map((body) => body.ballot)).toEqual([n, n]);
  });

  test('does not count its own promise before it is durable', () => {
    const node = new StepNode({ flushes: 'whenTold' });
    const n = takeOverUnflushed(node);
    node.receive(1, promise(n));
    expect(node.omniPaxos.status().phase).toBe('prepare');
    node.flush();
    expect(node.omniPaxos.status().phase).toBe('accept');
  });

  test('does not continue in its old ballot after a restart', () => {
    const { node, n } = leader();
    const restarted = node.flush().restart();
    expect(restarted.omniPaxos.status()).toMatchObject({ role: 'follower', promise: n });
    restarted.receive(1, {
      kind: 'heartbeatRequest',
      heartbeatRound: 1,
      decidedIdx: 0,
      progress: undefined,
    });
    expect(restarted.sentOf('heartbeatReply')).toMatchObject([{ ballot: { n: 0 } }]);
  });
});

describe('P3: Accepted', () => {
  test('is sent only after the entries of an AcceptDecide are durable', () => {
    const node = followerOf();
    node.receive(1, acceptDecide(n1, 0, ['a', 'b'])).startFlush();
    expect(node.sent()).toEqual([]);
    node.completeFlush();
    expect(node.sentOf('accepted')).toMatchObject([{ ballot: n1, acceptedIdx: 2 }]);
  });

  test('is sent only after the accepted round of an AcceptSync is durable, even an empty one', () => {
    const node = new StepNode({ flushes: 'whenTold' });
    node.receive(1, prepare(n1)).flush().sent();
    node.receive(1, acceptSync(n1, 0, [])).startFlush();
    expect(node.sent()).toEqual([]);
    node.completeFlush();
    expect(node.sentOf('accepted')).toMatchObject([{ ballot: n1, acceptedIdx: 0 }]);
    expect(node.disk.durable.acceptedRound).toEqual(n1);
  });
});

describe('P13: an Accepted that waits while decided entries cut the log', () => {
  /** Node 2 accepts x, y and z in n1. Before that is durable, it learns that b was decided in n2. */
  function overtaken() {
    const node = followerOf(n1, ['a']);
    node.receive(1, acceptDecide(n1, 1, ['x', 'y', 'z']));
    return node.receive(3, decidedEntries(n2, 0, ['a', 'b']));
  }

  test('leaves after the flush, and the check of P3 accepts it only because of the later round', () => {
    const node = overtaken();
    expect(node.sentOf('accepted')).toEqual([]);
    const accepted = node
      .flush()
      .sentMessages()
      .find(({ body }) => body.kind === 'accepted')!;
    expect(accepted.body).toEqual({ kind: 'accepted', ballot: n1, acceptedIdx: 4 });
    expect(node.disk.durable).toMatchObject({ log: ['a', 'b'], acceptedRound: n1, promise: n2 });
    const quorumAt = () => ({ isMember: () => true, acceptQuorumSize: 2, endIdx: Infinity });
    const { pid, disk, storage, omniPaxos } = node;
    const observed = { pid, disk, storage, omniPaxos, incarnation: 1 };
    const check = () =>
      new Invariants<string>({ quorumAt, nodes: () => [] }).onSend(observed, accepted);
    expect(check).not.toThrow();
    disk.durable.decidedRound = n1;
    expect(check).toThrow('P3');
  });

  test('claims no more than one that had left before the cut', () => {
    const node = followerOf(n1, ['a']);
    const early = node
      .receive(1, acceptDecide(n1, 1, ['x', 'y', 'z']))
      .flush()
      .sentOf('accepted');
    node.receive(3, decidedEntries(n2, 0, ['a', 'b'])).flush();
    const late = overtaken().flush();
    expect(late.sentOf('accepted')).toEqual(early);
    expect(late.storage.state()).toEqual(node.storage.state());
  });

  test.each([
    [0, ['a'], n1],
    [1, ['a', 'x', 'y', 'z'], n1],
    [2, ['a', 'b'], n2],
  ])('a crash that keeps %i batches never cuts without the promise', (keepCount, log, promised) => {
    const node = overtaken().restart({ keepCount });
    expect([node.log, node.omniPaxos.getPromise()]).toEqual([log, promised]);
  });
});

describe('P4: AcceptSync', () => {
  test('is written as one batch: truncation, suffix, accepted round and decidedIdx', () => {
    const node = followerOf(n1, ['a', 'x', 'y']);
    node.receive(3, prepare(n2)).flush();
    const before = node.storage.batches.length;
    node.receive(3, acceptSync(n2, 1, ['b', 'c'], 2));
    expect(node.storage.batches).toHaveLength(before + 1);
    node.flush();
    expect(node.disk.durable).toMatchObject({ acceptedRound: n2, decidedIdx: 2 });
    expect(node.disk.durable.log).toEqual(['a', 'b', 'c']);
  });

  test('covers all that the leader adopted, however long, because accepting a round implies all of it', () => {
    const node = new StepNode({ sizeOf: () => 3 * 1024 * 1024 });
    const suffix = { firstIdx: 0, entries: ['a', 'b'] };
    const n = node.lead(new Map([[1, { acceptedRound: n1, acceptedIdx: 2, suffix }]]));
    node.sent();
    node.receive(3, promise(n));
    expect(node.sentOf('acceptSync', 3)).toMatchObject([{ firstIdx: 0, entries: ['a', 'b'] }]);
  });
});

describe('P5: the leader and its own disk', () => {
  test('sends AcceptDecide before its own flush', () => {
    const { node } = leader();
    node.append('a');
    expect(node.storage.durablePosition).toBeLessThan(node.storage.batches.length);
    expect(node.sentOf('acceptDecide')).toHaveLength(2);
  });

  test('counts its own accept only after its own flush', () => {
    const { node, n } = leader();
    node.append('a').receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 1 });
    expect(node.decidedIdx).toBe(0);
    node.flush();
    expect(node.decidedIdx).toBe(1);
  });

  test('lets the followers decide alone', () => {
    const { node, n } = leader();
    node.append('a');
    for (const pid of [1, 3]) node.receive(pid, { kind: 'accepted', ballot: n, acceptedIdx: 1 });
    expect(node.decidedIdx).toBe(1);
  });

  test('a cluster of one decides nothing before its own flush (M3)', () => {
    const node = new StepNode({ peers: [] });
    node.tick(2 * ELECTION_TICKS);
    node.flushes = 'whenTold';
    node.append('a').tick();
    expect([node.log, node.decidedIdx]).toEqual([['a'], 0]);
    node.flush();
    expect(node.decidedIdx).toBe(1);
  });

  test('a leader reports itself unhappy if only its flush hangs for two election timeouts', () => {
    const { node, n } = leader();
    const isHappy = () => {
      node.receive(1, {
        kind: 'heartbeatRequest',
        heartbeatRound: 9,
        decidedIdx: 0,
        progress: undefined,
      });
      return node.sentOf('heartbeatReply').at(-1)?.isHappy;
    };
    node.tickFollowed(ELECTION_TICKS, n).append('a').startFlush();
    for (const pid of node.peers) node.receiveLastAccepted(pid, n);
    node.tickFollowed(ELECTION_TICKS, n);
    expect(isHappy()).toBe(true);
    node.tickFollowed(2 * ELECTION_TICKS, n);
    expect(isHappy()).toBe(false);
    node.completeFlush().tickFollowed(ELECTION_TICKS + 1, n);
    expect(isHappy()).toBe(true);
  });

  test('a server does not take over while its own flush has hung for an election timeout', () => {
    const node = followerOf();
    node.receive(1, acceptDecide(n1, 0, ['a'])).startFlush();
    for (let i = 0; i < 6 * ELECTION_TICKS; i++) node.tick().answerHeartbeats([1, 3]);
    expect(node.events.map(({ kind }) => kind)).not.toContain('becameLeader');
    node.completeFlush();
    for (let i = 0; i < 2 * ELECTION_TICKS; i++) node.tick().answerHeartbeats([1, 3]);
    expect(node.events.map(({ kind }) => kind)).toContain('becameLeader');
  });
});

describe('P6: decidedIdx', () => {
  test('is written with the next batch that holds entries', () => {
    const node = followerOf();
    node.receive(1, acceptDecide(n1, 0, ['a', 'b']));
    node.receive(1, { kind: 'decide', ballot: n1, decidedIdx: 2 }).flush();
    node.receive(1, acceptDecide(n1, 2, ['c'])).flush();
    expect(node.disk.durable.decidedIdx).toBe(2);
    expect(node.restart().decidedIdx).toBe(2);
  });

  test('is clamped to the length of the recovered log after a restart', () => {
    const disk = new Disk<string>();
    Object.assign(disk.durable, { promise: n1, acceptedRound: n1, log: ['a'], decidedIdx: 5 });
    disk.durable.isUsed = true;
    expect(new StepNode({ disk }).decidedIdx).toBe(1);
  });

  test("never exceeds the server's own accepted length", () => {
    const node = followerOf();
    node.receive(1, acceptDecide(n1, 0, ['a'], 7));
    expect(node.decidedIdx).toBe(1);
    node.receive(1, { kind: 'decide', ballot: n1, decidedIdx: 9 });
    expect(node.decidedIdx).toBe(1);
  });
});

describe('A2: one input, one batch', () => {
  test.each([
    ['Prepare', (node: StepNode) => node.receive(3, prepare(n2))],
    ['AcceptDecide', (node: StepNode) => node.receive(1, acceptDecide(n1, 0, ['a', 'b'], 1))],
  ])('%s', (_name, input) => {
    const node = followerOf();
    const before = node.storage.batches.length;
    input(node);
    expect(node.storage.batches).toHaveLength(before + 1);
  });

  test('appendAll', () => {
    const { node } = leader();
    const before = node.storage.batches.length;
    node.append('a', 'b', 'c');
    expect(node.storage.batches).toHaveLength(before + 1);
  });
});

describe('A3: fail recovery', () => {
  test('existing storage starts in Recover, and asks every peer for a Prepare', () => {
    const node = followerOf(n1, ['a']).restart();
    expect(node.omniPaxos.status()).toMatchObject({ phase: 'recover', promise: n1 });
    const asked = node.sentMessages().filter(({ body }) => body.kind === 'prepareRequest');
    expect(asked.map(({ to }) => to)).toEqual([1, 3]);
  });

  test('failRecovery is idempotent, and does not affect a node in sync with its leader', () => {
    const node = followerOf(n1, ['a']).restart();
    node.input(() => {
      node.omniPaxos.failRecovery();
      node.omniPaxos.failRecovery();
    });
    node
      .receive(1, prepare(n1))
      .receive(1, acceptDecide(n1, 1, ['b'], 2))
      .flush();
    expect(node.omniPaxos.status()).toMatchObject({ phase: 'accept', decidedIdx: 2 });
  });

  test('fresh storage starts without a promise', () => {
    const { phase, promise: promised } = new StepNode().omniPaxos.status();
    expect([phase, promised]).toEqual(['none', ZERO_BALLOT]);
  });
});

describe('D17: a storage error', () => {
  test('stops the instance, which accepts no input and sends nothing', () => {
    const node = followerOf();
    node.receive(1, acceptDecide(n1, 0, ['a']));
    node.storage.failFlush();
    node.startFlush().storage.completeFlush();
    const { omniPaxos } = node;
    const message = { configurationId: 1, from: 1, to: 2, body: heartbeatReply(1, 1) };
    expect(() => omniPaxos.takeOutgoingMessages()).toThrow('EIO');
    expect(() => omniPaxos.handleIncoming(message)).toThrow('EIO');
    expect(() => omniPaxos.append('b')).toThrow('EIO');
    expect(() => omniPaxos.tick()).toThrow('EIO');
  });
});
