/**
 * Snapshots in the protocol core: entries are trimmed only if a snapshot covers them, and a server
 * that lacks them is offered the snapshot.
 *
 * The core never sees a snapshot's content. It knows only the covered entries and the owner's
 * description.
 */

import { describe, expect, test } from 'vitest';
import type { SnapshotInfo } from '../../../../../src/core/log/omnipaxos/model/messages.ts';
import { numbered } from '../../../../support/scenarios.ts';
import {
  acceptDecide,
  ballot,
  decidedEntries,
  prepare,
  promise,
  StepNode,
  type BodyOf,
} from '../../../../support/step-node.ts';

const n1 = ballot(1, 1);
const n5 = ballot(5, 3);
const log = numbered('entry', 10);

function infoOf(snapshotIdx: number): SnapshotInfo {
  return { snapshotIdx, layout: 1, digest: 77, chunkCount: 2, sizeBytes: 900 };
}

function offerOf(snapshotIdx: number, more: Partial<BodyOf<'snapshotOffer'>> = {}) {
  const decided = { decidedIdx: snapshotIdx, decidedRound: n1 };
  return {
    kind: 'snapshotOffer',
    snapshot: infoOf(snapshotIdx),
    isAnswer: true,
    ...decided,
    ...more,
  } as const;
}

/** The owner has a durable snapshot, which it created or fetched. */
function store(node: StepNode, content: readonly string[]): void {
  node.disk.snapshots.set(content.length, content);
}

function compact(node: StepNode, snapshotIdx: number, compactedIdx = snapshotIdx): StepNode {
  store(node, log.slice(0, snapshotIdx));
  return node.input(() => node.omniPaxos.compact(infoOf(snapshotIdx), compactedIdx));
}

function install(node: StepNode, from: number, offer: BodyOf<'snapshotOffer'>): boolean {
  store(node, log.slice(0, offer.snapshot.snapshotIdx));
  let isInstalled = false;
  node.input(() => (isInstalled = node.omniPaxos.installSnapshot(from, offer)));
  return isInstalled;
}

/** A leader whose log is `log`, decided by itself and node 1; node 3 has the first `acceptedIdx` of it. */
function leaderAheadOf(acceptedIdx: number): { node: StepNode; n: BodyOf<'prepare'>['ballot'] } {
  const node = new StepNode();
  const n = node.leadAndBeReady();
  node.append(...log).receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 10 });
  node.receive(3, { kind: 'accepted', ballot: n, acceptedIdx }).sent();
  expect(node.decidedIdx).toBe(10);
  return { node, n };
}

describe('P9: entries are trimmed only if a snapshot covers them', () => {
  test('the log records the snapshot and trims the entries in one batch', () => {
    const node = new StepNode().follow(n1, log, 8);
    const before = node.storage.batches.length;
    compact(node, 7, 4);
    expect(node.storage.batches.slice(before)).toEqual([
      [
        { kind: 'setDecidedIdx', idx: 8 },
        { kind: 'setSnapshot', snapshotIdx: 7, compactedIdx: 4 },
      ],
    ]);
    expect(node.omniPaxos.getCompactedIdx()).toBe(4);
    expect(node.omniPaxos.readEntries(4)?.map(({ entry }) => entry)).toEqual(log.slice(4));
  });

  test('T3: reads give decided and undecided entries, and nothing below or beyond the log', () => {
    const { omniPaxos } = compact(new StepNode().follow(n1, log, 8), 7, 4);
    expect(omniPaxos.readEntries(7)?.map(({ kind, idx }) => [kind, idx])).toEqual([
      ['decided', 7],
      ['undecided', 8],
      ['undecided', 9],
    ]);
    expect([omniPaxos.read(3), omniPaxos.read(10), omniPaxos.readEntries(3, 6)]).toEqual(
      Array(3).fill(undefined),
    );
    expect(omniPaxos.readDecidedSuffix(4)).toHaveLength(4);
    expect(omniPaxos.readDecidedSuffix(3)).toBeUndefined();
  });

  test('a snapshot of undecided entries, or a trim beyond the snapshot, is rejected and changes nothing', () => {
    const node = new StepNode().follow(n1, log, 8);
    const before = node.omniPaxos.status();
    expect(() => compact(node, 9)).toThrow('with a snapshot of 9');
    expect(() => compact(node, 7, 8)).toThrow('with a snapshot of 7');
    expect(() => compact(node, 7, -1)).toThrow('with a snapshot of 7');
    expect(node.omniPaxos.status()).toEqual(before);
  });

  test('an older snapshot changes nothing, but more entries may be trimmed under the same one', () => {
    const node = compact(new StepNode().follow(n1, log, 8), 7, 2);
    const before = node.storage.batches.length;
    compact(node, 5);
    expect(node.storage.batches).toHaveLength(before);
    expect(compact(node, 7, 6).omniPaxos.getCompactedIdx()).toBe(6);
    expect(compact(node, 8, 1).omniPaxos.getCompactedIdx()).toBe(6);
  });

  test('a newer snapshot is recorded even if it trims no further entry', () => {
    const node = compact(new StepNode().follow(n1, log, 8), 7, 2);
    expect(compact(node, 8, 2).storage.state().snapshotIdx).toBe(8);
  });

  test('a request for a trimmed entry gets a snapshot offer, and one for the next entry gets that entry', () => {
    const node = compact(new StepNode().follow(n1, log, 8), 7, 4);
    node.sent();
    node.receive(3, { kind: 'decidedRequest', fromIdx: 3 });
    expect(node.sentMessages()).toMatchObject([
      { to: 3, body: offerOf(7, { decidedIdx: 8, decidedRound: n1 }) },
    ]);
    node.receive(3, { kind: 'decidedRequest', fromIdx: 4 });
    expect(node.sent()).toMatchObject([{ kind: 'decidedEntries', entries: log.slice(4, 8) }]);
  });

  test('an empty server is offered the snapshot even if the log is complete, because that is faster', () => {
    const node = compact(new StepNode().follow(n1, log, 8), 7, 0);
    node.sent();
    node.receive(3, { kind: 'decidedRequest', fromIdx: 0 });
    expect(node.sent()).toMatchObject([{ kind: 'snapshotOffer', snapshot: { snapshotIdx: 7 } }]);
    node.receive(3, { kind: 'decidedRequest', fromIdx: 1 });
    expect(node.sent()).toMatchObject([{ kind: 'decidedEntries', entries: log.slice(1, 8) }]);
  });

  test('after a restart the owner describes its snapshot again, and nothing is written for it', () => {
    const node = compact(new StepNode().follow(n1, log, 8), 7).restart();
    node.sent();
    node.receive(3, { kind: 'decidedRequest', fromIdx: 3 });
    expect(node.sent()).toEqual([]);
    compact(node, 7);
    expect(node.storage.batches).toEqual([]);
    node.sent();
    node.receive(3, { kind: 'decidedRequest', fromIdx: 3 });
    expect(node.sent()).toMatchObject([{ kind: 'snapshotOffer', snapshot: { snapshotIdx: 7 } }]);
  });

  test('a new snapshot is announced to all peers once, so that they can compare it with theirs', () => {
    const node = new StepNode().follow(n1, log, 8);
    node.sent();
    compact(node, 7, 2);
    compact(node, 7, 5);
    const offers = node.sentMessages();
    expect(offers.map(({ to }) => to)).toEqual([1, 3]);
    expect(offers).toMatchObject([{ body: { isAnswer: false, snapshot: { snapshotIdx: 7 } } }, {}]);
    const other = new StepNode().receive(3, offerOf(7, { isAnswer: false }));
    expect(other.events).toMatchObject([{ kind: 'snapshotOffered', from: 3, isNeeded: false }]);
  });
});

describe('P9: a leader whose log is trimmed keeps leading', () => {
  test('a follower of its ballot that lacks trimmed entries is offered the snapshot', () => {
    const { node, n } = leaderAheadOf(3);
    compact(node, 8, 6).sent();
    node.receive(3, promise(n, { acceptedRound: n, decidedIdx: 3, acceptedIdx: 3 }));
    expect(node.sent()).toMatchObject([
      { kind: 'snapshotOffer', snapshot: { snapshotIdx: 8 }, isAnswer: true },
    ]);
    node.append('more');
    expect(node.sentOf('acceptDecide', 3)).toEqual([]);
    node.receive(3, promise(n, { acceptedRound: n, decidedIdx: 8, acceptedIdx: 8 }));
    const [sent] = node.sentOf('acceptDecide', 3);
    expect(sent).toMatchObject({ firstIdx: 8, entries: [...log.slice(8), 'more'] });
  });

  test('a follower of an earlier ballot that lacks trimmed entries is offered the snapshot', () => {
    const { node, n } = leaderAheadOf(3);
    compact(node, 8, 6).sent();
    node.receive(3, promise(n, { acceptedRound: n1, decidedIdx: 3, acceptedIdx: 7 }));
    expect(node.sent()).toMatchObject([{ kind: 'snapshotOffer', snapshot: { snapshotIdx: 8 } }]);
  });

  test('a follower with all decided entries but no accepted round is synced from its end', () => {
    const { node, n } = leaderAheadOf(3);
    compact(node, 8, 6).sent();
    node.receive(3, promise(n, { decidedIdx: 10, acceptedIdx: 10 }));
    expect(node.sent()).toMatchObject([{ kind: 'acceptSync', firstIdx: 10, entries: [] }]);
  });

  test('a follower that has the entries and missed only their decision needs no snapshot', () => {
    const { node, n } = leaderAheadOf(3);
    compact(node, 8, 6).sent();
    node.receive(3, promise(n, { acceptedRound: n, decidedIdx: 0, acceptedIdx: 7 }));
    expect(node.sent()).toMatchObject([
      { kind: 'acceptDecide', firstIdx: 7, entries: log.slice(7), decidedIdx: 10 },
    ]);
  });

  test('a stalled follower gets the snapshot and then the rest, if the log is trimmed meanwhile', () => {
    const node = new StepNode({ sizeOf: () => 600 * 1024 });
    const n = node.leadAndBeReady();
    node.append(...log).receiveAllAccepted(1, n);
    const sentIdx = node
      .sentOf('acceptDecide', 3)
      .reduce((sum, { entries }) => sum + entries.length, 0);
    expect([node.decidedIdx, sentIdx < 9]).toEqual([10, true]);
    compact(node, 10, 9);
    expect(node.sentOf('snapshotOffer', 3)).toMatchObject([
      { isAnswer: false },
      { isAnswer: true },
    ]);
    node.receive(3, { kind: 'accepted', ballot: n, acceptedIdx: sentIdx }).tick(5);
    expect(node.sent()).toEqual([]);
  });

  test('a Promise to a candidate contains the untrimmed part of the log', () => {
    const node = compact(new StepNode().follow(n1, log, 8), 7, 6);
    node.sent();
    node.receive(3, prepare(n5, { decidedIdx: 2, acceptedIdx: 2 }));
    expect(node.sentOf('promise', 3)).toMatchObject([
      { acceptedIdx: 10, suffix: { firstIdx: 6, entries: log.slice(6) } },
    ]);
  });
});

describe('X4: a snapshot removes only what it covers', () => {
  test('later accepted entries stay, because this disk may have counted towards their quorum', () => {
    const node = new StepNode().follow(n1, log, 4);
    node.receive(3, offerOf(7));
    expect(node.events.at(-1)).toMatchObject({ kind: 'snapshotOffered', from: 3, isNeeded: true });
    expect(install(node, 3, offerOf(7))).toBe(true);
    expect(node.omniPaxos.status()).toMatchObject({
      compactedIdx: 7,
      decidedIdx: 7,
      acceptedIdx: 10,
      acceptedRound: n1,
    });
    expect(
      node
        .restart()
        .omniPaxos.readEntries(7)
        ?.map(({ entry }) => entry),
    ).toEqual(log.slice(7));
  });

  test('later accepted entries also stay if the snapshot was decided in a newer round', () => {
    const node = new StepNode().follow(n1, log, 4);
    install(node, 3, offerOf(7, { decidedRound: n5 })).valueOf();
    expect([node.omniPaxos.getAcceptedIdx(), node.omniPaxos.getPromise()]).toEqual([10, n5]);
    node.sent();
    node.receive(3, prepare(ballot(6, 3), { decidedIdx: 7, acceptedIdx: 7 }));
    expect(node.sentOf('promise', 3)).toMatchObject([
      { acceptedRound: n1, acceptedIdx: 10, suffix: { firstIdx: 7, entries: log.slice(7) } },
    ]);
  });

  test('a snapshot at or below the decided length is ignored', () => {
    const node = new StepNode().follow(n1, log, 8);
    const before = node.storage.batches.length;
    node.receive(3, offerOf(8));
    expect(node.events.at(-1)).toMatchObject({ kind: 'snapshotOffered', isNeeded: false });
    expect([install(node, 3, offerOf(8)), install(node, 3, offerOf(3))]).toEqual([false, false]);
    expect(node.storage.batches).toHaveLength(before);
  });

  test('a shorter log is emptied, and the follower tells the leader where to continue (L4)', () => {
    const node = new StepNode().follow(n1, log.slice(0, 3), 3);
    node.sent();
    install(node, 1, offerOf(9));
    expect(node.omniPaxos.status()).toMatchObject({ decidedIdx: 9, acceptedIdx: 9 });
    expect(node.sentOf('promise', 1)).toMatchObject([{ ballot: n1, acceptedIdx: 9 }]);
    node.receive(1, acceptDecide(n1, 9, ['next'], 10));
    expect([node.decidedIdx, node.log.at(-1)]).toEqual([10, 'next']);
  });

  test('its source is asked for the decided entries after it', () => {
    const node = new StepNode().follow(n1, log.slice(0, 3), 3);
    node.sent();
    install(node, 3, offerOf(8, { decidedIdx: 10 }));
    expect(node.sentOf('decidedRequest', 3)).toEqual([{ kind: 'decidedRequest', fromIdx: 8 }]);
    node.receive(3, decidedEntries(n1, 8, log.slice(8)));
    expect(node.decidedIdx).toBe(10);
  });
});

describe('X1, X2: a snapshot carries its round, as decided entries do', () => {
  test('the round is stored and promised in the same batch', () => {
    const node = new StepNode().follow(n1, log.slice(0, 3), 3);
    const before = node.storage.batches.length;
    install(node, 3, offerOf(8, { decidedRound: n5 }));
    expect(node.storage.batches).toHaveLength(before + 1);
    expect(node.disk.durable).toMatchObject({ promise: n5, decidedRound: n5, acceptedRound: n1 });
  });

  test('a leader ignores a snapshot of its own ballot or an earlier one', () => {
    const { node } = leaderAheadOf(10);
    node.receive(3, offerOf(50, { decidedRound: n1 }));
    expect(node.events.at(-1)).toMatchObject({ kind: 'snapshotOffered', isNeeded: false });
    expect(install(node, 3, offerOf(50, { decidedRound: n1 }))).toBe(false);
    expect(node.omniPaxos.status()).toMatchObject({ role: 'leader', decidedIdx: 10 });
  });

  test('a snapshot of a newer round makes a leader step down', () => {
    const node = new StepNode();
    const n = node.leadAndBeReady();
    install(node, 3, offerOf(9, { decidedRound: ballot(n.n + 3, 3) }));
    expect(node.omniPaxos.status()).toMatchObject({ role: 'follower', phase: 'recover' });
    expect(node.events.map(({ kind }) => kind)).toContain('lostLeadership');
  });
});

describe('L2: a candidate that needs trimmed entries', () => {
  const round = n1;

  test('asks for the entries, is offered the snapshot, and leads once it is installed', () => {
    const node = new StepNode();
    const n = node.takeOver();
    const suffix = { firstIdx: 8, entries: log.slice(8) };
    node.receive(3, promise(n, { acceptedRound: round, decidedIdx: 9, acceptedIdx: 10, suffix }));
    expect(node.sentOf('decidedRequest', 3)).toEqual([{ kind: 'decidedRequest', fromIdx: 0 }]);
    const offer = offerOf(8, { decidedIdx: 9, decidedRound: round });
    node.receive(3, offer);
    expect(node.events.at(-1)).toMatchObject({ kind: 'snapshotOffered', isNeeded: true });
    install(node, 3, offer);
    expect(node.omniPaxos.status()).toMatchObject({ role: 'leader', phase: 'accept' });
    expect(node.log).toEqual(log);
  });

  test('prepares again if it has dropped the source’s promise meanwhile', () => {
    const node = new StepNode();
    const n = node.takeOver();
    const suffix = { firstIdx: 8, entries: log.slice(8) };
    const theirs = { acceptedRound: round, decidedIdx: 9, acceptedIdx: 10, suffix };
    node.receive(3, promise(n, theirs));
    node.input(() => node.omniPaxos.disconnected(3));
    install(node, 3, offerOf(8, { decidedIdx: 9, decidedRound: round }));
    expect(node.omniPaxos.status()).toMatchObject({ role: 'leader', phase: 'prepare' });
    node.sent();
    node.tick(20);
    expect(node.sentOf('prepare', 3)).toMatchObject([{ decidedIdx: 8 }]);
    node.receive(3, promise(n, theirs));
    expect(node.omniPaxos.status()).toMatchObject({ phase: 'accept', acceptedIdx: 10 });
  });
});
