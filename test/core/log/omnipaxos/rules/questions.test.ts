/**
 * Which requests a follower sends, to which server, and when it sends none: L5, L6, H5, H19. The
 * messages are hand-made.
 */

import { describe, expect, test } from 'vitest';
import type { Ballot } from '../../../../../src/core/log/omnipaxos/model/ballot.ts';
import {
  acceptDecide,
  acceptSync,
  ballot,
  decidedEntries,
  ELECTION_TICKS,
  prepare,
  RESEND_TICKS,
  StepNode,
} from '../../../../support/step-node.ts';

const n1 = ballot(1, 1);
const n2 = ballot(2, 3);

function showProgress(node: StepNode, from: number, n: Ballot, acceptedIdx: number, decided = 0) {
  const progress = { ballot: n, acceptedIdx, decidedIdx: decided };
  node.receive(from, { kind: 'heartbeatRequest', heartbeatRound: 1, decidedIdx: 0, progress });
}

function showDecided(node: StepNode, from: number, decidedIdx: number) {
  const progress = undefined;
  node.receive(from, { kind: 'heartbeatRequest', heartbeatRound: 1, decidedIdx, progress });
}

function reconnect(node: StepNode, pid: number) {
  node.sent();
  node.input(() => node.omniPaxos.reconnected(pid));
  return node.sentMessages().map(({ to, body }) => ({ to, kind: body.kind }));
}

/** A server that learned its promise from a decided transfer, and saw no Prepare for it. */
function promisedByTransfer() {
  const node = new StepNode();
  node.receive(1, decidedEntries(n2, 0, ['a'])).sent();
  return node;
}

describe('a server that lacks nothing sends no request', () => {
  test('if it is new, however long there is no leader', () => {
    const node = new StepNode().tick(5 * RESEND_TICKS);
    expect(node.sent()).toEqual([]);
  });

  test('if it is in sync after a transfer brought the missing entries', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    node.receive(3, decidedEntries(n1, 1, ['b'])).tick(3 * RESEND_TICKS);
    expect(node.sent()).toEqual([]);
  });

  test('if the leader’s own log length shows that there is no gap', () => {
    const node = new StepNode().follow(n1, ['a']);
    node.receive(1, acceptDecide(n1, 3, ['d'])).sent();
    showProgress(node, 1, n1, 1);
    node.tick(3 * RESEND_TICKS);
    expect(node.sent()).toEqual([]);
  });

  test('if it has decided as much as the others report', () => {
    const node = new StepNode().follow(n1, ['a', 'b'], 2);
    for (let i = 0; i < 4; i++) {
      showDecided(node, 3, 2);
      node.tick(ELECTION_TICKS);
    }
    expect(node.sentOf('decidedRequest')).toEqual([]);
  });

  test('if it saw a longer decided log only a moment ago, because the leader may be about to send it', () => {
    const node = new StepNode().follow(n1, ['a'], 1).tick(2 * ELECTION_TICKS);
    showDecided(node, 3, 2);
    node.tick(ELECTION_TICKS - 1);
    showDecided(node, 3, 2);
    expect(node.sentOf('decidedRequest')).toEqual([]);
    node.tick();
    showDecided(node, 3, 2);
    expect(node.sentOf('decidedRequest')).toHaveLength(1);
  });

  test('if it rejects a lower ballot that has decided no more than it has', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    node.receive(3, prepare(n2)).sent();
    node.receive(1, acceptDecide(n1, 1, ['b'], 1));
    expect(node.sent()).toEqual([{ kind: 'notAccepted', promise: n2 }]);
  });

  test('a duplicate AcceptDecide is acknowledged again, and writes nothing', () => {
    const node = new StepNode().follow(n1).receive(1, acceptDecide(n1, 0, ['a']));
    const before = node.storage.batches.length;
    node.sent();
    node.receive(1, acceptDecide(n1, 0, ['a']));
    expect(node.sent()).toEqual([{ kind: 'accepted', ballot: n1, acceptedIdx: 1 }]);
    expect(node.storage.batches).toHaveLength(before);
  });

  test('a chunk that adds nothing or leaves a gap causes no response and no event', () => {
    const node = new StepNode().follow(n1, ['a', 'b'], 2);
    node.events.length = 0;
    node.sent();
    node.receive(3, { ...decidedEntries(n2, 0, ['a', 'b']), decidedIdx: 9 });
    node.receive(3, { ...decidedEntries(n2, 3, ['d']), decidedIdx: 9 });
    expect([node.sent(), node.events]).toEqual([[], []]);
    expect(node.omniPaxos.getPromise()).toEqual(n1);
  });
});

describe('L6: a follower asks at once', () => {
  test('for a Prepare if a heartbeat shows a leader of a higher ballot', () => {
    const node = new StepNode().follow(n1, ['a', 'b']);
    showProgress(node, 3, n2, 2, 2);
    expect(node.sentMessages()).toMatchObject([
      { to: 3, body: { kind: 'prepareRequest', ballot: n1 } },
    ]);
    expect(node.decidedIdx).toBe(0);
  });

  test('for nothing if the heartbeat is of a lower ballot, which moves no index either', () => {
    const node = new StepNode().follow(n2, ['a', 'b']);
    showProgress(node, 1, n1, 9, 2);
    node.tick(ELECTION_TICKS);
    showProgress(node, 1, n1, 9, 2);
    expect([node.sent(), node.decidedIdx]).toEqual([[], 0]);
  });

  test('for an AcceptSync if an AcceptDecide of the promised ballot arrives before it', () => {
    const node = new StepNode();
    node.receive(3, prepare(n2)).sent();
    node.receive(3, acceptDecide(n2, 0, ['a']));
    expect(node.sentOf('promise', 3)).toMatchObject([{ ballot: n2 }]);
  });

  test('and repeats the request after one resend timeout, not sooner', () => {
    const node = new StepNode().follow(n1, ['a']);
    const ask = () => node.receive(3, acceptSync(n2, 0, ['x'])).sentOf('prepareRequest', 3).length;
    const asked = [ask(), ask()];
    node.tick(RESEND_TICKS - 1);
    asked.push(ask());
    node.tick();
    asked.push(ask());
    expect(asked).toEqual([1, 0, 0, 1]);
  });
});

describe('H19: reconnected', () => {
  test('a server without a promise sends nothing', () => {
    expect(reconnect(new StepNode(), 1)).toEqual([]);
  });

  test('a follower in sync reports its position to its leader, and sends nothing to others', () => {
    const node = new StepNode().follow(n1, ['a'], 1).tick(1);
    expect(reconnect(node, 3)).toEqual([]);
    node.input(() => node.omniPaxos.reconnected(1));
    expect(node.sentMessages()).toMatchObject([{ to: 1 }]);
    node.input(() => node.omniPaxos.reconnected(1));
    expect(node.sent()).toEqual([
      {
        kind: 'promise',
        ballot: n1,
        acceptedRound: n1,
        decidedIdx: 1,
        acceptedIdx: 1,
        suffix: { firstIdx: 1, entries: [] },
      },
    ]);
  });

  test('a follower between Promise and AcceptSync repeats its Promise, and asks other peers for a Prepare', () => {
    const node = new StepNode();
    node.receive(3, prepare(n2));
    expect(reconnect(node, 3)).toEqual([{ to: 3, kind: 'promise' }]);
    expect(reconnect(node, 1)).toEqual([{ to: 1, kind: 'prepareRequest' }]);
  });

  test('a server that knows its promise only from a transfer asks for a Prepare, as it has seen none', () => {
    const node = promisedByTransfer();
    expect(reconnect(node, 3)).toEqual([{ to: 3, kind: 'prepareRequest' }]);
    expect(reconnect(node, 1)).toEqual([{ to: 1, kind: 'prepareRequest' }]);
  });

  test('a restarted server asks only the peer that reconnected', () => {
    const node = new StepNode().follow(n1, ['a']).restart();
    expect(reconnect(node, 3)).toEqual([{ to: 3, kind: 'prepareRequest' }]);
  });
});

describe('the events for the owner', () => {
  test('a leader is reported once, when the log is in sync with it', () => {
    const node = new StepNode();
    node.receive(1, prepare(n1));
    expect(node.events).toEqual([]);
    node.receive(1, acceptSync(n1, 0, ['a'])).receive(1, acceptDecide(n1, 1, ['b'], 2));
    expect(node.events).toEqual([{ kind: 'leaderKnown', ballot: n1 }]);
    node.follow(n2, ['a', 'b'], 2);
    expect(node.events.at(-1)).toEqual({ kind: 'leaderKnown', ballot: n2 });
  });

  test('a transfer is reported with its source and its end', () => {
    const node = new StepNode().follow(n1, ['a'], 1);
    node.events.length = 0;
    node.receive(3, decidedEntries(n1, 0, ['a', 'b', 'c']));
    node.receive(3, { ...decidedEntries(n1, 3, ['d']), decidedIdx: 9 });
    expect(node.events).toEqual([
      { kind: 'decidedTransfer', from: 3, toIdx: 3, isLast: true },
      { kind: 'decidedTransfer', from: 3, toIdx: 4, isLast: false },
    ]);
  });

  test('a restarted server is in sync again as soon as it hears its leader', () => {
    const node = new StepNode().follow(n1, ['a']).restart();
    expect(node.omniPaxos.status()).toMatchObject({ phase: 'recover', leaderPid: undefined });
    node.receive(1, { kind: 'decide', ballot: n1, decidedIdx: 1 });
    expect(node.omniPaxos.status()).toMatchObject({ phase: 'accept', leaderPid: 1, decidedIdx: 1 });
  });
});
