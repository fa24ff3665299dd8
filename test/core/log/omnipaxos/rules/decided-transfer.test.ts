/**
 * Decided transfer: X1, X2, X3, X5, X12, and the first half of H18.
 *
 * Decided entries may come from any node, so these tests also check what a transfer must not
 * change.
 */

import { describe, expect, test } from 'vitest';
import { MAX_INFLIGHT_BYTES } from '../../../../../src/core/base/limits.ts';
import { ZERO_BALLOT } from '../../../../../src/core/log/omnipaxos/model/ballot.ts';
import {
  COMPARING,
  acceptDecide,
  ballot,
  decidedEntries,
  ELECTION_TICKS,
  prepare,
  promise,
  StepNode,
} from '../../../../support/step-node.ts';

const n1 = ballot(1, 1);
const n5 = ballot(5, 3);
const n9 = ballot(9, 3);

function transferFrom(node: StepNode, fromIdx = 0) {
  node.receive(1, { kind: 'decidedRequest', fromIdx });
  return node.sentOf('decidedEntries', 1);
}

describe('X1: a transfer carries the decided round', () => {
  test("which is the source's accepted round, never just its promise", () => {
    const node = new StepNode().follow(n1, ['a', 'b'], 1);
    node.receive(3, prepare(n9)).sent();
    expect(transferFrom(node)).toEqual([
      { kind: 'decidedEntries', firstIdx: 0, entries: ['a'], decidedIdx: 1, decidedRound: n1 },
    ]);
  });

  test('which is the round of an earlier transfer if that is higher, also after a restart', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    node.receive(3, decidedEntries(n5, 1, ['b']));
    expect(transferFrom(node)).toMatchObject([{ entries: ['a', 'b'], decidedRound: n5 }]);
    expect(transferFrom(node.restart(), 1)).toMatchObject([{ decidedRound: n5 }]);
  });

  test('the receiver stores it and raises its promise in the same batch as the entries', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    const before = node.storage.batches.length;
    node.receive(3, decidedEntries(n5, 1, ['b']));
    expect(node.storage.batches).toHaveLength(before + 1);
    const { promise: promised, decidedRound, decidedIdx, acceptedRound } = node.disk.durable;
    expect({ promised, decidedRound, decidedIdx, acceptedRound }).toEqual({
      promised: n5,
      decidedRound: n5,
      decidedIdx: 2,
      acceptedRound: n1,
    });
  });

  test('a receiver that has promised higher keeps its promise', () => {
    const node = new StepNode();
    node.receive(3, prepare(n9)).receive(1, decidedEntries(n1, 0, ['a']));
    expect(node.omniPaxos.getPromise()).toEqual(n9);
    expect(node.decidedIdx).toBe(1);
  });

  test('the receiver then rejects ballots below that round', () => {
    const node = new StepNode();
    node.receive(3, decidedEntries(n5, 0, ['a'])).sent();
    node.receive(1, prepare(n1));
    expect(node.sentOf('notAccepted', 1)).toMatchObject([{ promise: n5 }]);
  });
});

describe('X2: a leader of a lower ballot that installs newer decided entries', () => {
  test('steps down and recovers, so that it cannot spread its stale suffix', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    const newer = ballot(n.n + 3, 3);
    node.append('stale-1', 'stale-2').sent();
    node.receive(3, decidedEntries(newer, 0, ['a'])).sent();
    expect(node.omniPaxos.status()).toMatchObject({ role: 'follower', phase: 'recover' });
    expect(node.events.map(({ kind }) => kind)).toContain('lostLeadership');
    expect([node.log, node.decidedIdx]).toEqual([['a'], 1]);
    node.receive(1, promise(n, { acceptedRound: n, acceptedIdx: 0 }));
    node.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 2 }).tick(20);
    const kinds = node.sent().map(({ kind }) => kind);
    expect(kinds).not.toContain('acceptDecide');
    expect(kinds).toContain('prepareRequest');
  });

  test('steps down in its Prepare phase too', () => {
    const node = new StepNode();
    const n = node.takeOver();
    node.receive(3, decidedEntries(ballot(n.n + 1, 3), 0, ['a'])).sent();
    node.receive(1, promise(n)).receive(3, promise(n));
    expect(node.omniPaxos.status()).toMatchObject({ role: 'follower', decidedIdx: 1 });
    expect(node.sentOf('acceptSync')).toEqual([]);
  });

  test('fails its waiting reads', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    node.input(() => node.omniPaxos.requestRead(4));
    node.receive(3, decidedEntries(ballot(n.n + 1, 3), 0, ['a']));
    expect(node.omniPaxos.takeReadyReads()).toEqual([
      { id: 4, kind: 'failed', code: 'OMNIKV_NOT_LEADER' },
    ]);
  });
});

describe('X3: installing forgets nothing that was accepted', () => {
  test('if the entries agree, the accepted suffix after them stays', () => {
    const node = new StepNode().follow(n1, ['a', 'b', 'c', 'd']);
    node.receive(3, decidedEntries(n1, 0, ['a', 'b']));
    expect([node.log, node.decidedIdx]).toEqual([['a', 'b', 'c', 'd'], 2]);
    expect(node.disk.durable.acceptedRound).toEqual(n1);
  });

  test("the accepted suffix also stays if the transfer's round is newer", () => {
    const node = new StepNode().follow(n1, ['a', 'b', 'c', 'd']);
    node.receive(3, decidedEntries(n5, 0, ['a', 'b']));
    expect([node.log, node.decidedIdx]).toEqual([['a', 'b', 'c', 'd'], 2]);
    expect(node.disk.durable.acceptedRound).toEqual(n1);
  });

  test('the local log is truncated at the first difference, because the rest was never chosen', () => {
    const node = new StepNode().follow(n1, ['a', 'x', 'y', 'z']);
    node.receive(3, decidedEntries(n5, 0, ['a', 'b']));
    expect([node.log, node.decidedIdx]).toEqual([['a', 'b'], 2]);
    expect(node.disk.durable.acceptedRound).toEqual(n1);
  });

  test('a longer transfer extends the log', () => {
    const node = new StepNode().follow(n1, ['a', 'b']);
    node.receive(3, decidedEntries(n1, 0, ['a', 'b', 'c']));
    expect([node.log, node.decidedIdx]).toEqual([['a', 'b', 'c'], 3]);
  });

  test('entries that are decided here already change nothing, nor does a forked chunk', () => {
    const node = new StepNode(COMPARING).follow(n1, ['a', 'b'], 2);
    const before = node.storage.batches.length;
    node.receive(3, decidedEntries(n1, 0, ['a']));
    expect(node.storage.batches).toHaveLength(before);
    node.receive(3, decidedEntries(n1, 0, ['a', 'B', 'c']));
    expect(node.storage.batches).toHaveLength(before);
    expect(node.omniPaxos.forkedPids).toEqual([3]);
  });

  test('a chunk that begins above decidedIdx is not installed', () => {
    const node = new StepNode().follow(n1, ['a', 'b', 'c'], 1);
    node.receive(3, decidedEntries(n5, 2, ['c', 'd']));
    expect([node.log, node.decidedIdx]).toEqual([['a', 'b', 'c'], 1]);
    expect(node.omniPaxos.getPromise()).toEqual(n1);
  });

  test('the accepted entries it kept are shown to the next candidate', () => {
    const node = new StepNode().follow(n1, ['a', 'b', 'c', 'd']);
    node.receive(3, decidedEntries(n5, 0, ['a', 'b'])).sent();
    node.receive(3, prepare(n9, { decidedIdx: 2, acceptedIdx: 2 }));
    expect(node.sentOf('promise', 3)).toMatchObject([
      { acceptedRound: n1, acceptedIdx: 4, suffix: { firstIdx: 2, entries: ['c', 'd'] } },
    ]);
  });
});

describe('X5: only an AcceptSync or a differing transfer truncates a log', () => {
  test('Prepare, AcceptDecide, Decide, heartbeats and matching transfers leave it intact', () => {
    const node = new StepNode().follow(n1, ['a', 'b', 'c']);
    const progress = { ballot: n1, acceptedIdx: 1, decidedIdx: 1 };
    node
      .receive(1, acceptDecide(n1, 0, ['a'], 1))
      .receive(1, { kind: 'decide', ballot: n1, decidedIdx: 1 })
      .receive(1, { kind: 'heartbeatRequest', heartbeatRound: 3, decidedIdx: 1, progress })
      .receive(3, decidedEntries(n1, 1, ['b']))
      .receive(3, prepare(n9));
    expect(node.log).toEqual(['a', 'b', 'c']);
  });
});

describe('a lagging node', () => {
  test('keeps requesting from its decidedIdx until it has all entries', () => {
    const node = new StepNode();
    node.receive(3, { ...decidedEntries(n1, 0, ['a', 'b']), decidedIdx: 5 });
    expect(node.sentOf('decidedRequest', 3)).toMatchObject([{ fromIdx: 2 }]);
    node.receive(3, { ...decidedEntries(n1, 2, ['c', 'd', 'e']), decidedIdx: 5 });
    expect(node.sentOf('decidedRequest', 3)).toEqual([]);
  });

  test('gets a long log in chunks of at most 256 KiB', () => {
    const entries = Array.from({ length: 10 }, (_, i) => `entry-${i}`);
    const node = new StepNode({ sizeOf: () => 100 * 1024 }).follow(n1, entries, 10);
    const [chunk] = transferFrom(node);
    expect(chunk).toMatchObject({ firstIdx: 0, decidedIdx: 10 });
    expect(chunk!.entries).toEqual(entries.slice(0, 2));
  });

  test('a node that cannot reach its leader stays current through a neighbour', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    for (let i = 0; i < 3; i++) {
      node.receive(3, {
        kind: 'heartbeatRequest',
        heartbeatRound: i,
        decidedIdx: 2,
        progress: undefined,
      });
      node.tick(ELECTION_TICKS);
    }
    expect(node.sentOf('decidedRequest', 3).length).toBeGreaterThan(0);
    node.receive(3, decidedEntries(n1, 1, ['b']));
    expect(node.decidedIdx).toBe(2);
    expect(node.omniPaxos.status()).toMatchObject({ phase: 'accept', acceptedRound: n1 });
  });

  test('a source that has nothing newer does not respond', () => {
    expect(transferFrom(new StepNode().follow(n1, ['a'], 1), 1)).toEqual([]);
    expect(transferFrom(new StepNode(), 0)).toEqual([]);
    expect(ZERO_BALLOT.n).toBe(0);
  });
});

describe.each([
  ['a member', {}],
  ['a new server', { pid: 4, peers: [1, 2, 3], protocol: { isJoining: true } }],
])('X12: %s whose disk is slower than its link', (_who, options) => {
  const newNode = (): StepNode =>
    new StepNode({ ...options, flushes: 'whenTold', sizeOf: () => MAX_INFLIGHT_BYTES / 4 });
  const give = (node: StepNode, fromIdx: number, entries = ['a']): StepNode =>
    node.receive(1, { ...decidedEntries(n1, fromIdx, entries), decidedIdx: 100 });

  /** Node 1 responds at once to every request. */
  function serve(node: StepNode): StepNode {
    const [request] = node.sentOf('decidedRequest', 1);
    return request === undefined ? node : serve(give(node, request.fromIdx));
  }

  test('fetches only a bounded amount ahead of its disk, and continues with each flush', () => {
    const node = serve(give(newNode(), 0));
    expect(node.decidedIdx).toBe(4);
    expect(serve(node.flush()).decidedIdx).toBe(8);
  });

  test('sends one request when the disk catches up, however many were deferred', () => {
    const node = serve(give(newNode(), 0));
    for (let i = 0; i < 10 * ELECTION_TICKS; i++) {
      give(node.tick().answerHeartbeats([1, 3]), 100, []);
    }
    expect(node.sentOf('decidedRequest', 1)).toEqual([]);
    expect(node.flush().sentOf('decidedRequest', 1)).toMatchObject([{ fromIdx: 4 }]);
  });
});
