/** The invariants of nodes and clients (7 to 13). Each must fire on a hand-made violation. */

import { describe, expect, it } from 'vitest';

import { AssertionError } from '../../../src/core/base/assert.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import { KvStateMachine, type CommandReply } from '../../../src/core/store/kv/index.ts';
import {
  MAX_CHUNK_BYTES,
  MAX_TRANSFER_BYTES,
  MAX_UNDECIDED_BYTES,
} from '../../../src/core/base/limits.ts';
import { checkMessageSize } from '../../../src/lab/simulator/invariants/queue-limits.ts';
import type { MessageBody } from '../../../src/core/log/omnipaxos/model/messages.ts';
import { INVARIANTS } from '../../../src/lab/simulator/invariants/invariant-violation.ts';
import {
  ballot,
  brokenBy,
  CONFIGURE,
  HandCluster,
  increment,
  number,
  REGISTER,
  send,
} from './hand-node.ts';

const N1 = ballot(1, 1);
const N2 = ballot(2, 2);
const LOG = [CONFIGURE, REGISTER, increment(1), increment(2)];

describe(`7: ${INVARIANTS[7]}`, () => {
  const replyOf = (index: number): CommandReply => {
    const machine = new KvStateMachine();
    return LOG.slice(0, index + 1).map((command, idx) => machine.apply(idx, command))[index]!;
  };

  it('fires on applying an entry that is undecided, out of order, or different', () => {
    const cluster = new HandCluster().agree(N1, LOG).look();
    const { invariants } = cluster;
    const node = cluster.node(1);
    cluster.apply(node, LOG.slice(0, 2));
    const next = replyOf(2);
    expect(brokenBy(() => invariants.onApplied(node, 3, LOG[3]!, next))).toBe(7);
    expect(brokenBy(() => invariants.onApplied(node, 2, LOG[3]!, next))).toBe(7);
    const other = new HandCluster();
    expect(brokenBy(() => other.apply(other.node(1), LOG.slice(0, 1)))).toBe(7);
  });

  it('fires on a response that replaying the log does not give', () => {
    const cluster = new HandCluster().agree(N1, LOG).look();
    const node = cluster.node(1);
    cluster.apply(node, LOG.slice(0, 2));
    expect(brokenBy(() => cluster.invariants.onApplied(node, 2, LOG[2]!, number(7n, 2)))).toBe(7);
  });

  it('fires on data that differs at the end', () => {
    const cluster = new HandCluster().agree(N1, LOG).look();
    for (const node of cluster.nodes) cluster.apply(node, LOG);
    const odd = new KvStateMachine();
    [...LOG.slice(0, 3), increment(1)].forEach((command, idx) => odd.apply(idx, command));
    cluster.node(2).stateMachine = odd;
    expect(brokenBy(() => cluster.invariants.atEnd())).toBe(7);
  });
});

describe(`8: ${INVARIANTS[8]}`, () => {
  const suffix = { firstIdx: 0, entries: [] };
  const shown = { acceptedRound: N1, decidedIdx: 0, acceptedIdx: 4 };
  const heartbeat = { heartbeatRound: 1, ballot: ballot(0, 1), followed: N2, isHappy: true };
  const early: readonly MessageBody<Uint8Array>[] = [
    { kind: 'promise', ballot: N1, ...shown, acceptedIdx: 0, acceptedRound: ballot(0, 0), suffix },
    { kind: 'promise', ballot: ballot(0, 0), ...shown, suffix },
    { kind: 'accepted', ballot: N1, acceptedIdx: 4 },
    { kind: 'prepare', ballot: N1, ...shown },
    { kind: 'acceptSync', ballot: N1, decidedIdx: 0, ...suffix },
    { kind: 'acceptDecide', ballot: N1, decidedIdx: 0, ...suffix },
    { kind: 'decide', ballot: N1, decidedIdx: 0 },
    { kind: 'notAccepted', promise: N1 },
    { kind: 'readRequest', ballot: N1, readRound: 1 },
    { kind: 'heartbeatReply', ...heartbeat, ballot: N1, accepted: undefined },
    { kind: 'heartbeatReply', ...heartbeat, followed: N1, accepted: undefined },
    { kind: 'heartbeatReply', ...heartbeat, accepted: { ballot: N1, acceptedIdx: 1 } },
    {
      kind: 'heartbeatRequest',
      heartbeatRound: 1,
      decidedIdx: 0,
      progress: { ballot: N1, acceptedIdx: 0, decidedIdx: 0 },
    },
  ];

  it.each(early.map((body) => [body.kind, body] as const))(
    'fires on %s before the flush, but not after it',
    (_kind, body) => {
      const cluster = new HandCluster();
      cluster.node(1).accept(N1, LOG);
      expect(send(cluster, 1, body)).toBe(8);
      const patient = new HandCluster();
      patient.node(1).accept(N1, LOG).flush();
      expect(send(patient, 1, body)).toBeUndefined();
    },
  );

  it('fires on a Promise that contains an entry which is not on disk', () => {
    const cluster = new HandCluster();
    const node = cluster.node(1).accept(N1, LOG).flush();
    const entry = node.shadow.visible.entries[2]!;
    const body = { kind: 'promise', ballot: N1, ...shown } as const;
    const spoilt = { firstIdx: 1, entries: [entry] };
    expect(send(cluster, 1, { ...body, suffix: spoilt })).toBe(8);
  });

  it('fires on a position that was never submitted', () => {
    const node = new HandCluster().node(1).promise(N1);
    expect(brokenBy(() => node.shadow.toldDurable(2))).toBe(8);
  });

  it('fires on a disk that lacks data reported as durable, or cannot be opened', () => {
    let isLost = false;
    const cluster = new HandCluster({
      openCopy: ({ shadow }) => {
        if (isLost) throw new OmnikvError('OMNIKV_CORRUPT_DATA', 'a hole in the log');
        const { promise, acceptedRound, decidedRound } = shadow.durable;
        const state = { promise, acceptedRound, decidedRound };
        return {
          state: { ...state, decidedIdx: 0, acceptedIdx: 0, snapshotIdx: 0, compactedIdx: 0 },
          entries: [],
        };
      },
    });
    const node = cluster.node(1).promise(N1).flush();
    expect(brokenBy(() => cluster.invariants.afterEvent(node))).toBeUndefined();
    node.accept(N1, LOG);
    expect(brokenBy(() => cluster.invariants.afterEvent(node))).toBeUndefined();
    node.flush();
    expect(brokenBy(() => cluster.invariants.afterEvent(node))).toBe(8);
    const crashTwice = (): number | undefined =>
      brokenBy(() => {
        cluster.invariants.onCrash(node);
        cluster.invariants.onCrash(node);
      });
    expect(crashTwice()).toBe(8);
    isLost = true;
    expect(crashTwice()).toBe(8);
    node.isDamaged = true;
    expect(crashTwice()).toBeUndefined();
  });
});

describe(`9: ${INVARIANTS[9]}`, () => {
  it('fires on a missing stored reply', () => {
    const cluster = new HandCluster().agree(N1, LOG).look();
    const node = cluster.node(1);
    cluster.apply(node, LOG.slice(0, 2));
    node.stateMachine.findReply = () => undefined;
    expect(brokenBy(() => cluster.apply(node, LOG.slice(2, 3)))).toBe(9);
  });

  it('fires on equal data with different request tables', () => {
    const cluster = new HandCluster().agree(N1, LOG).look();
    for (const node of cluster.nodes) cluster.apply(node, LOG);
    const odd = new KvStateMachine();
    const limits = { kind: 'configure', sessionLimit: 5, oneShotLimit: 4 } as const;
    [limits, ...LOG.slice(1)].forEach((command, idx) => odd.apply(idx, command));
    cluster.node(2).stateMachine = odd;
    expect(brokenBy(() => cluster.invariants.atEnd())).toBe(9);
  });
});

describe(`10: ${INVARIANTS[10]}`, () => {
  it('fires on a non-linearizable history, but not on one that was too hard to check', () => {
    const invalid = { kind: 'invalid', key: 'k', window: [] } as const;
    const undecided = { kind: 'undecided', reason: 'out of steps' } as const;
    const judge = (verdict: typeof invalid | typeof undecided) => {
      const { invariants } = new HandCluster();
      return brokenBy(() => invariants.atEnd({ verdict }));
    };
    expect([judge(invalid), judge(undecided)]).toEqual([10, undefined]);
  });

  it('fires on a read that misses entries decided before it began', () => {
    const { invariants, nodes } = new HandCluster();
    expect(brokenBy(() => invariants.onReadAnswered(nodes[0]!, 3, 3))).toBeUndefined();
    expect(brokenBy(() => invariants.onReadAnswered(nodes[0]!, 3, 2))).toBe(10);
  });
});

describe(`11: ${INVARIANTS[11]}`, () => {
  it('fires on a response to an unapplied request, or on a wrong response', () => {
    const cluster = new HandCluster().agree(N1, LOG).look();
    const node = cluster.node(1);
    cluster.apply(node, LOG.slice(0, 3));
    const { invariants } = cluster;
    const acknowledge = (sequence: number, value: bigint, version: number): number | undefined =>
      brokenBy(() => invariants.onAcknowledged(node, increment(sequence), number(value, version)));
    expect(acknowledge(1, 1n, 2)).toBeUndefined();
    expect(acknowledge(1, 2n, 2)).toBe(11);
    expect(acknowledge(2, 2n, 3)).toBe(11);
    const promisesNothing = () => invariants.onAcknowledged(node, increment(5), { kind: 'gap' });
    expect(brokenBy(promisesNothing)).toBeUndefined();
    cluster.apply(cluster.node(2), LOG);
    expect(acknowledge(2, 2n, 3)).toBe(11);
  });

  it('allows two registrations for a session that was evicted and registered again, but no third', () => {
    const others = [1, 2, 3, 4].map((nonce) => {
      return { kind: 'register', nonce: new Uint8Array(16).fill(nonce) } as const;
    });
    const log = [CONFIGURE, REGISTER, ...others, REGISTER];
    const cluster = new HandCluster().agree(N1, log).look();
    const node = cluster.node(1);
    cluster.apply(node, log);
    const registered = (sessionId: number): number | undefined =>
      brokenBy(() => {
        cluster.invariants.onAcknowledged(node, REGISTER, { kind: 'registered', sessionId });
      });
    expect(registered(1)).toBeUndefined();
    expect(registered(6)).toBeUndefined();
    expect(registered(2)).toBe(11);
  });

  it('fires on a write that only one disk holds at the end', () => {
    const cluster = new HandCluster({ openCopy: undefined }).agree(N1, LOG).look();
    cluster.apply(cluster.node(1), LOG);
    cluster.invariants.onAcknowledged(cluster.node(1), increment(2), number(2n, 3));
    cluster.node(2).shadow.durable.entries.length = 3;
    expect(brokenBy(() => cluster.invariants.atEnd())).toBeUndefined();
    cluster.node(3).shadow.durable.entries.length = 2;
    expect(brokenBy(() => cluster.invariants.atEnd())).toBe(11);
  });

  it('fires on a restart that finds half a batch, or data that was never written', () => {
    const node = new HandCluster().node(1).accept(N1, LOG.slice(0, 2)).flush();
    const { state } = node;
    node.accept(N1, LOG.slice(2));
    const { entries } = node.shadow.visible;
    const half = { ...state, acceptedIdx: 3 };
    expect(brokenBy(() => node.restart(half, entries.slice(0, 3)))).toBe(11);
    const longer = { ...node.state, acceptedIdx: 5 };
    expect(brokenBy(() => node.restart(longer, [...entries, entries[0]!]))).toBe(11);
    expect(node.shadow.lossIn(node.state, entries)).toBeUndefined();
  });
});

describe(`12: ${INVARIANTS[12]}`, () => {
  it('fires on too many proposals, sessions or undecided bytes', () => {
    const pending = new HandCluster();
    pending.node(1).promise(N1).replica.pendingCount = 1e6;
    expect(brokenBy(() => pending.look())).toBe(12);
    const sessions = new HandCluster().agree(N1, LOG).look();
    sessions.apply(sessions.node(1), LOG);
    Object.defineProperty(sessions.node(1).stateMachine, 'sessionCount', { value: 5 });
    sessions.node(1).promise(N2);
    expect(brokenBy(() => sessions.look())).toBe(12);
    const bytes = new HandCluster();
    const entries = [new Uint8Array(MAX_UNDECIDED_BYTES), new Uint8Array(1)];
    const node = bytes.node(1).promise(N1);
    node.write({ kind: 'appendOnPrefix', fromIdx: 0, entries });
    expect(brokenBy(() => bytes.look())).toBeUndefined();
    node.leads = N1;
    node.write({ kind: 'appendOnPrefix', fromIdx: 2, entries: [new Uint8Array(1)] });
    expect(brokenBy(() => bytes.look())).toBe(12);
  });

  it('fires on an oversized message, unless a single entry causes it', () => {
    const cluster = new HandCluster();
    cluster.node(1).promise(N1).flush();
    const large = new Uint8Array(MAX_CHUNK_BYTES + 1);
    const body = { kind: 'acceptDecide', ballot: N1, firstIdx: 0, decidedIdx: 0 } as const;
    expect(send(cluster, 1, { ...body, entries: [large] })).toBeUndefined();
    expect(send(cluster, 1, { ...body, entries: [large, large] })).toBe(12);
    const forward = { kind: 'proposalForward', entries: Array(9).fill(large) } as const;
    expect(send(cluster, 1, forward)).toBe(12);
  });

  it('fires on a transfer chunk only above the limit for chunks (X11)', () => {
    const half = new Uint8Array(MAX_TRANSFER_BYTES / 2);
    const body = { kind: 'decidedEntries', firstIdx: 0, decidedIdx: 3, decidedRound: N1 } as const;
    const check = (...entries: Uint8Array[]) =>
      brokenBy(() => checkMessageSize(1, { ...body, entries }));
    expect(check(half, half)).toBeUndefined();
    expect(check(half, half, new Uint8Array(1))).toBe(12);
  });
});

describe(`13: ${INVARIANTS[13]}`, () => {
  const exit = (error: unknown, isExpected: boolean): number | undefined => {
    const { invariants, nodes } = new HandCluster();
    return brokenBy(() => invariants.onExit(nodes[0]!, error, isExpected));
  };

  it('fires on an exit without a fault', () => {
    expect(exit(new OmnikvError('OMNIKV_IO', 'EIO'), false)).toBe(13);
    expect(exit(new OmnikvError('OMNIKV_IO', 'EIO'), true)).toBeUndefined();
    const eio = Object.assign(new Error('EIO: i/o error'), { code: 'EIO' });
    expect(exit(new OmnikvError('OMNIKV_IO', 'EIO', { cause: eio }), true)).toBeUndefined();
  });

  it('fires on a bug, however its error is wrapped', () => {
    const failed = new AssertionError('a decided entry is never cut');
    expect(exit(failed, true)).toBe(13);
    expect(exit(new OmnikvError('OMNIKV_IO', 'stopped', { cause: failed }), true)).toBe(13);
    expect(exit(new TypeError('undefined is not a function'), true)).toBe(13);
    const range = Object.assign(new RangeError('offset'), { code: 'ERR_OUT_OF_RANGE' });
    expect(exit(new OmnikvError('OMNIKV_IO', 'stopped', { cause: range }), true)).toBe(13);
  });
});

describe('a violation whose exception was swallowed', () => {
  it('is thrown again by the next check', () => {
    const cluster = new HandCluster();
    expect(send(cluster, 1, { kind: 'notAccepted', promise: N1 })).toBe(8);
    expect(brokenBy(() => cluster.look())).toBe(8);
    const shadowed = new HandCluster();
    shadowed.node(2).promise(N2);
    expect(brokenBy(() => shadowed.node(2).promise(N1))).toBe(3);
    const exit = new OmnikvError('OMNIKV_IO', 'stopped');
    expect(brokenBy(() => shadowed.invariants.onExit(shadowed.node(2), exit, true))).toBe(3);
    expect(brokenBy(() => shadowed.invariants.atEnd())).toBe(3);
    expect(shadowed.invariants.violation?.title).toBe(INVARIANTS[3]);
  });
});
