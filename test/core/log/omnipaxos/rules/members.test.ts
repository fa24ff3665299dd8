/**
 * Membership changes: a stop sign ends a configuration, and the next one begins after it.
 *
 * There is one test for each shortcut that would lose data or stall a cluster permanently.
 */

import { describe, expect, test } from 'vitest';
import { DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT } from '../../../../../src/core/base/limits.ts';
import type { Configuration } from '../../../../../src/core/base/membership.ts';
import { FIRST_N, type Ballot } from '../../../../../src/core/log/omnipaxos/model/ballot.ts';
import { checkNextMembers } from '../../../../../src/core/log/omnipaxos/reconfiguration.ts';
import { textStopSigns } from '../../../../support/changing-cluster.ts';
import {
  acceptDecide,
  ballot,
  decidedEntries,
  ELECTION_TICKS,
  prepare,
  promise,
  RESEND_TICKS,
  StepNode,
  type StepNodeOptions,
} from '../../../../support/step-node.ts';

const n1 = ballot(1, 1);

function configurationOf(configurationId: number, members: readonly number[]): Configuration {
  const majority = Math.floor(members.length / 2) + 1;
  const quorums = { readQuorumSize: majority, writeQuorumSize: majority };
  return { configurationId, members, ...quorums, sinceIdx: 2, lastPid: Math.max(3, ...members) };
}

function stopSign(members: readonly number[], ends = 1): string {
  return textStopSigns.entryOf({ ends, next: configurationOf(ends + 1, members) });
}

function newNode(options: StepNodeOptions = {}): StepNode {
  return new StepNode({ ...options, protocol: { stopSigns: textStopSigns, ...options.protocol } });
}

function joiningNode(): StepNode {
  return newNode({ pid: 4, peers: [1, 2, 3], protocol: { isJoining: true } });
}

/** Node 2 leads {1, 2, 3} and serves; one entry is decided everywhere, and all have been heard. */
function servingLeader(): { readonly node: StepNode; readonly n: Ballot } {
  const node = newNode();
  const n = node.leadAndBeReady();
  node.append('first').receiveAllAccepted(1, n).receiveAllAccepted(3, n);
  node.tickFollowed(3 * ELECTION_TICKS, n).sent();
  return { node, n };
}

function reconfigure(node: StepNode, members: readonly number[]): StepNode {
  return node.input(() => node.omniPaxos.reconfigure({ members }));
}

function currentId(node: StepNode): number | undefined {
  return node.omniPaxos.getConfiguration()?.configurationId;
}

describe('A6, M1, M4: a configuration begins when its stop sign is decided', () => {
  test('and not earlier, because an undecided stop sign may be truncated', () => {
    const node = newNode().follow(n1, ['a', stopSign([2, 3])], 1);
    expect(currentId(node)).toBe(1);
    node.receive(1, { kind: 'decide', ballot: n1, decidedIdx: 2 });
    expect(currentId(node)).toBe(2);
  });

  test('it is stored in one batch with the decided length, before anything else that belongs to it', () => {
    const node = newNode({ flushes: 'whenTold' }).follow(n1, ['a', stopSign([2, 3])], 1);
    const before = node.storage.batches.length;
    node.receive(1, { kind: 'decide', ballot: n1, decidedIdx: 2 });
    expect(node.storage.batches[before]).toMatchObject([
      { kind: 'setDecidedIdx', idx: 2 },
      { kind: 'setDecidedRound', ballot: n1 },
      { kind: 'setConfiguration', configuration: { configurationId: 2 } },
    ]);
    node.flush();
    expect(currentId(node.restart())).toBe(2);
  });

  test('after a power cut before that batch, the node restarts in the old one and learns it again', () => {
    const node = newNode({ flushes: 'whenTold' }).follow(n1, ['a', stopSign([2, 3])], 1);
    node.receive(1, { kind: 'decide', ballot: n1, decidedIdx: 2 });
    const again = node.restart();
    expect(currentId(again)).toBe(1);
    again.receive(3, { ...decidedEntries(n1, 1, [stopSign([2, 3])]) });
    expect(currentId(again)).toBe(2);
  });

  test('H23: a stop sign that was never chosen has no effect, even if a snapshot covers its index', () => {
    const node = newNode().follow(n1, ['a', stopSign([2])], 1);
    const snapshot = { snapshotIdx: 2, layout: 1, digest: 77, chunkCount: 1, sizeBytes: 9 };
    const decided = { decidedIdx: 2, decidedRound: ballot(5, 3) };
    node.disk.snapshots.set(2, ['a', 'b']);
    node.input(() => {
      const offer = { kind: 'snapshotOffer', snapshot, isAnswer: true, ...decided } as const;
      expect(node.omniPaxos.installSnapshot(3, offer)).toBe(true);
    });
    expect([currentId(node), node.decidedIdx]).toEqual([1, 2]);
    expect(currentId(node.restart())).toBe(1);
  });

  test('H23: a stop sign that ends another configuration does nothing', () => {
    const node = newNode().follow(n1, ['a', stopSign([2, 3], 7)], 2);
    expect([currentId(node), node.decidedIdx]).toEqual([1, 2]);
  });
});

describe('M9: nothing follows a stop sign in its configuration', () => {
  test('later proposals wait, and the leader does not report itself as serving', () => {
    const { node } = servingLeader();
    reconfigure(node, [1, 2]).append('too late');
    expect(node.log).toHaveLength(2);
    const { isServing, phase } = node.omniPaxos.status();
    expect([isServing, phase]).toEqual([false, 'prepare']);
  });

  test('a leader that has adopted the stop sign from another appends nothing either', () => {
    const node = newNode().follow(ballot(1, 1), ['a', stopSign([1, 2])], 1);
    const n = node.takeOver();
    node.receive(3, promise(n));
    expect(node.omniPaxos.status().role).toBe('leader');
    node.append('too late');
    expect(node.log).toHaveLength(2);
  });

  test('a second change is rejected while one is in progress', () => {
    const { node } = servingLeader();
    reconfigure(node, [1, 2]);
    expect(() => reconfigure(node, [2, 3])).toThrow('another membership change');
    expect(node.log).toHaveLength(2);
  });

  test('only reconfigure can create a stop sign', () => {
    const { node } = servingLeader();
    expect(() => node.append(stopSign([2]))).toThrow('only be proposed with reconfigure');
    node.receive(1, { kind: 'proposalForward', entries: [stopSign([2])] });
    expect(node.log).toEqual(['first']);
  });
});

describe('M2, M5, M6: what a leader checks before it proposes a change', () => {
  test('a leader that has just started admits no node that has learned nothing', () => {
    const leading = (node: StepNode): StepNode => {
      for (let i = 0; node.omniPaxos.getCurrentLeader()?.isReady !== true; i++) {
        expect(i).toBeLessThan(2 * ELECTION_TICKS);
        node.tick(1);
      }
      return node;
    };
    const again = leading(
      leading(newNode({ peers: [] }))
        .append('a', 'b')
        .restart(),
    );
    again.receive(4, { kind: 'decidedRequest', fromIdx: 0 });
    expect(() => reconfigure(again, [2, 4])).toThrow('4');
    again.receive(4, { kind: 'decidedRequest', fromIdx: again.decidedIdx });
    reconfigure(again, [2, 4]);
  });

  test('ids only grow, because a node that was offline may remember an old one', () => {
    const withoutThree = configurationOf(2, [1, 2]);
    const standing = { isServing: true, isEnding: false, acceptedIdx: 9, hasLearned: () => true };
    const check = (members: readonly number[]) => () =>
      checkNextMembers({ members }, withoutThree, standing);
    expect(check([1, 2, 3])).toThrow('cannot add 3: new ids must be above 3');
    expect(check([1, 2, 4])).not.toThrow();
  });

  test('a new member was heard from recently, and has caught up with the decided log', () => {
    const { node, n } = servingLeader();
    expect(() => reconfigure(node, [1, 2, 4])).toThrow('are unreachable or have not caught up: 4');
    node.receive(4, { kind: 'decidedRequest', fromIdx: 0 });
    expect(() => reconfigure(node, [1, 2, 4])).toThrow('have not caught up: 4');
    node.receive(4, { kind: 'decidedRequest', fromIdx: 1 });
    node.tickFollowed(3 * ELECTION_TICKS, n);
    expect(() => reconfigure(node, [1, 2, 4])).toThrow('unreachable');
    node.receive(4, { kind: 'decidedRequest', fromIdx: 1 });
    reconfigure(node, [1, 2, 4]);
    expect(textStopSigns.of(node.log.at(-1)!)?.next).toMatchObject({
      configurationId: 2,
      members: [1, 2, 4],
      sinceIdx: 2,
      lastPid: 4,
    });
  });

  test('the log is not empty, because its first entry belongs to the owner (C3)', () => {
    const node = newNode();
    const n = node.leadAndBeReady();
    node.tickFollowed(2 * ELECTION_TICKS, n);
    expect(() => reconfigure(node, [1, 2])).toThrow('the log is empty');
  });

  test('a follower rejects the change, and keeps running', () => {
    const node = newNode().follow(n1, ['a'], 1);
    expect(() => reconfigure(node, [1, 2])).toThrow('only a serving leader');
    node.receive(1, acceptDecide(n1, 1, ['b'], 2));
    expect(node.decidedIdx).toBe(2);
  });
});

describe('M7: a non-member does not vote, but serves decided entries', () => {
  test('a joining node promises nothing, follows the log, and votes once it is named', () => {
    const node = joiningNode();
    node.receive(1, prepare(n1)).tick(2);
    const kinds = new Set(node.sent().map(({ kind }) => kind));
    expect([...kinds]).toEqual(['decidedRequest']);
    node.receive(1, decidedEntries(n1, 0, ['a', stopSign([1, 2, 4])])).sent();
    expect(currentId(node)).toBe(2);
    const n = ballot(5, 1, 2);
    node.receive(1, prepare(n, { decidedIdx: 2, acceptedIdx: 2 }), 2);
    expect(node.sentOf('promise', 1)).toMatchObject([{ ballot: n, acceptedIdx: 2 }]);
  });

  test('a joining node asks the members in turn, so that each knows its progress', () => {
    const node = joiningNode();
    const asked = [1, 2, 3].map((member) => {
      const [to] = node
        .tick()
        .sentMessages()
        .map((message) => message.to);
      node.receive(member, decidedEntries(n1, 0, []));
      return to;
    });
    expect(asked).toEqual([1, 2, 3]);
  });

  test('a joining node learns the decided length on a new connection, and requests the entries', () => {
    const { node } = servingLeader();
    node.input(() => node.omniPaxos.reconnected(4));
    const [news] = node.sentOf('decidedEntries', 4);
    expect(news).toMatchObject({ entries: [], decidedIdx: 1 });
    const joining = joiningNode();
    joining.input(() => joining.omniPaxos.reconnected(2)).receive(2, news!);
    expect(joining.sentOf('decidedRequest', 2)).toMatchObject([{ fromIdx: 0 }]);
  });

  test('a joining node sends one request at a time, and tries another member if it gets no response', () => {
    const node = joiningNode().tick(3);
    expect(node.sentMessages().map(({ to }) => to)).toEqual([1]);
    node.tick(DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT);
    expect(node.sentMessages().map(({ to }) => to)).toEqual([2]);
  });

  test('unresponsive members do not keep a joining node from reporting its progress to the leader', () => {
    const node = joiningNode();
    let heardAgo = 0;
    for (let tick = 0; tick < 40 * RESEND_TICKS; tick++) {
      heardAgo += 1;
      for (const { to } of node.tick(1).sentMessages()) {
        if (to !== 3) continue;
        heardAgo = 0;
        node.receive(3, decidedEntries(n1, node.decidedIdx, ['more']));
      }
      if (tick > 8 * RESEND_TICKS) expect(heardAgo).toBeLessThanOrEqual(2 * RESEND_TICKS);
    }
  });

  test('a joining node whose known members are all gone asks its configured peers', () => {
    const node = joiningNode();
    node.receive(1, decidedEntries(n1, 0, ['a', stopSign([7])])).sent();
    const asked = node.tick(10 * RESEND_TICKS).sentMessages();
    expect(new Set(asked.map(({ to }) => to))).toEqual(new Set([7, 1, 2, 3]));
  });

  test('after a snapshot, a joining node continues at once with its source, which keeps the log for that', () => {
    const node = joiningNode();
    node.disk.snapshots.set(2, ['a', 'b']);
    const snapshot = { snapshotIdx: 2, layout: 1, digest: 1, chunkCount: 1, sizeBytes: 9 };
    const round = { decidedIdx: 5, decidedRound: n1 };
    const offer = { kind: 'snapshotOffer', snapshot, isAnswer: true, ...round } as const;
    node.input(() => node.omniPaxos.installSnapshot(1, offer));
    expect(node.sentOf('decidedRequest', 1)).toEqual([{ kind: 'decidedRequest', fromIdx: 2 }]);
  });

  test('a removed node accepts nothing more', () => {
    const node = newNode().follow(n1, ['a', stopSign([1, 3])], 2);
    node.sent();
    node.receive(1, acceptDecide(n1, 2, ['b'], 2));
    node.receive(1, prepare(ballot(9, 1, 2)), 2);
    expect(node.log).toHaveLength(2);
    expect(node.sent().map(({ kind }) => kind)).not.toContain('promise');
    node.receive(4, { kind: 'decidedRequest', fromIdx: 0 }, 0);
    expect(node.sentOf('decidedEntries', 4)).toMatchObject([{ firstIdx: 0, decidedIdx: 2 }]);
  });
});

describe('X8, X10: decided entries cross configurations', () => {
  test('a chunk ends right after a stop sign, so that no receiver misses one', () => {
    const node = newNode().follow(n1, ['a', stopSign([2, 3])], 2);
    const n = ballot(4, 3, 2);
    node.receive(3, prepare(n, { decidedIdx: 2, acceptedIdx: 2 }), 2);
    node.receive(
      3,
      { kind: 'acceptSync', ballot: n, firstIdx: 2, entries: ['b', 'c'], decidedIdx: 4 },
      2,
    );
    expect(node.decidedIdx).toBe(4);
    node.sent();
    node.receive(1, { kind: 'decidedRequest', fromIdx: 0 });
    expect(node.sentOf('decidedEntries', 1)).toMatchObject([
      { firstIdx: 0, entries: ['a', stopSign([2, 3])], decidedIdx: 4 },
    ]);
  });

  test('a server that is asked for entries beyond its log requests them from the sender', () => {
    const node = newNode().follow(n1, ['a'], 1);
    node.sent();
    node.receive(3, { kind: 'decidedRequest', fromIdx: 5 });
    expect(node.sentOf('decidedRequest', 3)).toEqual([{ kind: 'decidedRequest', fromIdx: 1 }]);
  });

  test('a server sends its decided length to an older configuration, and requests entries from a newer one', () => {
    const node = newNode().follow(n1, ['a', stopSign([2, 3])], 2);
    node.tick(20).sent();
    node.receive(1, prepare(ballot(3, 1)), 1);
    node.receive(1, prepare(ballot(3, 1)), 1);
    expect(node.sentOf('decidedEntries', 1)).toMatchObject([{ entries: [], decidedIdx: 2 }]);
    node.receive(3, prepare(ballot(3, 3, 3)), 3);
    expect(node.sentOf('decidedRequest', 3)).toEqual([{ kind: 'decidedRequest', fromIdx: 2 }]);
  });

  test('a server that missed a change keeps asking, although the new members send only their length (L8)', () => {
    const node = newNode()
      .follow(n1, ['a'], 1)
      .tickFollowed(2 * ELECTION_TICKS, n1);
    const decidedRound = ballot(4, 3, 2);
    const news = { firstIdx: 3, entries: [], decidedIdx: 3, decidedRound };
    node.sent();
    for (let i = 0; i < 3; i++) {
      // The response is of no use to the node, just like a missing one.
      node.tick(ELECTION_TICKS).receive(3, { kind: 'decidedEntries', ...news }, 2);
      expect(node.sentOf('decidedRequest', 3)).toEqual([{ kind: 'decidedRequest', fromIdx: 1 }]);
    }
  });

  test('a leader accepts a decided length, because the voters of its stop sign may have left', () => {
    const { node } = servingLeader();
    reconfigure(node, [2, 3]);
    expect(currentId(node)).toBe(1);
    const decidedRound = node.omniPaxos.getPromise();
    const news = { firstIdx: 2, entries: [], decidedIdx: 2, decidedRound };
    node.receive(3, { kind: 'decidedEntries', ...news }, 2);
    expect(currentId(node)).toBe(2);
  });
});

describe('M10: a promise of a newer configuration', () => {
  /**
   * A chunk has ended before the stop sign, so the node is in configuration 1 but has promised a
   * ballot of configuration 2.
   */
  function ahead(): StepNode {
    const node = newNode().follow(n1, ['a'], 1);
    node.receive(3, { ...decidedEntries(ballot(4, 3, 2), 1, ['b']), decidedIdx: 3 }, 2);
    expect([currentId(node), node.omniPaxos.getPromise().configurationId]).toEqual([1, 2]);
    return node;
  }

  test('keeps its server from standing for election in the old one, also after a restart', () => {
    for (const node of [ahead(), ahead().restart()]) {
      expect(() => node.takeOver()).toThrow('did not take over');
    }
  });

  test('lets its server stand for election once it has entered the new one', () => {
    const node = ahead().receive(3, decidedEntries(ballot(4, 3, 2), 2, [stopSign([2])]), 2);
    expect(currentId(node)).toBe(2);
    node.tick(2 * ELECTION_TICKS);
    expect(node.omniPaxos.status()).toMatchObject({ role: 'leader', isServing: true });
  });
});

describe('the leader of the configuration that ends', () => {
  test('informs the others, and continues in the next one at once', () => {
    const { node, n } = servingLeader();
    reconfigure(node, [1, 2]).sent();
    node.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 2 });
    const messages = node.sentMessages();
    const decides = messages.filter(({ body }) => body.kind === 'decide');
    expect(decides.map(({ to, configurationId }) => [to, configurationId])).toEqual([
      [1, 1],
      [3, 1],
    ]);
    const prepares = messages.filter(({ body }) => body.kind === 'prepare');
    expect(prepares).toMatchObject([{ to: 1, configurationId: 2 }]);
    expect(messages.indexOf(decides[0]!)).toBeLessThan(messages.indexOf(prepares[0]!));
  });

  test('sends a new member the missing entries before a Prepare that it could not yet understand', () => {
    const { node, n } = servingLeader();
    node.receive(4, { kind: 'decidedRequest', fromIdx: 1 });
    reconfigure(node, [1, 2, 4]).sent();
    node.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 2 });
    const toNew = node.sentMessages().filter(({ to }) => to === 4);
    expect(toNew).toMatchObject([
      { body: { kind: 'decidedEntries', firstIdx: 1, entries: [node.log[1]] } },
      { body: { kind: 'prepare' }, configurationId: 2 },
      { body: { kind: 'acceptSync', firstIdx: 2 }, configurationId: 2 },
    ]);
  });

  test('M13: sends entries right after its Prepare, without waiting for promises or its own disk', () => {
    const { node, n } = servingLeader();
    reconfigure(node, [1, 2]).sent();
    node.flushes = 'whenTold';
    node.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 2 });
    node.append('second');
    const toOther = node.sentMessages().filter(({ configurationId }) => configurationId === 2);
    const kinds = ['decidedRequest', 'heartbeatRequest'];
    const protocol = toOther.map(({ body }) => body).filter(({ kind }) => !kinds.includes(kind));
    const first = ballot(FIRST_N, 2, 2);
    expect(protocol).toMatchObject([
      { kind: 'prepare', ballot: first },
      { kind: 'acceptSync', ballot: first, firstIdx: 2, entries: [] },
      { kind: 'acceptDecide', ballot: first, firstIdx: 2, entries: ['second'] },
    ]);
  });

  test('M13: waits for promises if it adopted the stop sign, because another leader may have decided it too', () => {
    const node = newNode().follow(n1, ['a', stopSign([1, 2])], 1);
    const n = node.takeOver();
    const theirs = { acceptedRound: n1, decidedIdx: 1, acceptedIdx: 2 };
    node.receive(3, promise(n, theirs)).sent();
    node.receive(3, { kind: 'accepted', ballot: n, acceptedIdx: 2 });
    expect(currentId(node)).toBe(2);
    node.append('second');
    const kinds = node.sentMessages().filter(({ to }) => to === 1);
    const next = kinds.filter(({ configurationId }) => configurationId === 2);
    expect(next.map(({ body }) => body.kind)).not.toContain('acceptSync');
    expect(next.find(({ body }) => body.kind === 'prepare')?.body).toMatchObject({
      ballot: { configurationId: 2, n: n.n + 1 },
    });
  });

  test('fails its reads, because the next configuration may have decided more (Q5)', () => {
    const { node, n } = servingLeader();
    node.input(() => node.omniPaxos.requestRead(8));
    reconfigure(node, [1, 3]).receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 2 });
    node.input(() => node.omniPaxos.requestRead(9));
    expect(node.omniPaxos.takeReadyReads()).toEqual([
      { id: 8, kind: 'failed', code: 'OMNIKV_NOT_LEADER' },
      { id: 9, kind: 'failed', code: 'OMNIKV_NOT_LEADER' },
    ]);
  });
});
