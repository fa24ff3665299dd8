/**
 * Faulty input from a program or the network is either accepted, or rejected with a named error and
 * no change of state (Z9). It never stops the instance.
 */

import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it, test } from 'vitest';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { malformedField } from '../../../../src/core/log/omnipaxos/model/message-check.ts';
import type { Message, MessageBody } from '../../../../src/core/log/omnipaxos/model/messages.ts';
import { StepNode, ballot } from '../../../support/step-node.ts';
import { peerMessage } from '../../store/wire/arbitraries.ts';

const n = ballot(1, 1);
const slice = { firstIdx: 2, entries: ['c'] };
const progress = { ballot: n, acceptedIdx: 2, decidedIdx: 1 };

/** One of each kind, as it may arrive at a follower of ballot 1 that has two entries. */
const BODIES: Readonly<Record<MessageBody<string>['kind'], object>> = {
  prepare: { ballot: n, acceptedRound: n, decidedIdx: 1, acceptedIdx: 2 },
  promise: { ballot: n, acceptedRound: n, decidedIdx: 1, acceptedIdx: 2, suffix: slice },
  prepareRequest: { ballot: n },
  acceptSync: { ballot: n, decidedIdx: 1, ...slice },
  acceptDecide: { ballot: n, decidedIdx: 1, ...slice },
  decide: { ballot: n, decidedIdx: 1 },
  accepted: { ballot: n, acceptedIdx: 2 },
  notAccepted: { promise: n },
  proposalForward: { entries: ['c'] },
  decidedRequest: { fromIdx: 0 },
  decidedEntries: { decidedIdx: 1, decidedRound: n, firstIdx: 1, entries: [] },
  snapshotOffer: {
    snapshot: { snapshotIdx: 1, layout: 1, digest: 7, chunkCount: 1, sizeBytes: 9 },
    isAnswer: true,
    decidedIdx: 1,
    decidedRound: n,
  },
  readRequest: { ballot: n, readRound: 1 },
  readConfirmation: { ballot: n, readRound: 1 },
  handOver: { ballot: n, acceptedIdx: 2 },
  heartbeatRequest: { heartbeatRound: 1, decidedIdx: 1, progress },
  heartbeatReply: {
    heartbeatRound: 1,
    ballot: n,
    followed: n,
    isHappy: true,
    accepted: { ballot: n, acceptedIdx: 2 },
  },
};
const MESSAGES = Object.entries(BODIES).map(([kind, fields]) => {
  return { configurationId: 1, from: 1, to: 2, body: { kind, ...fields } };
});

const NONSENSE = [undefined, null, 'x', '1', -1, 0.5, Number.NaN, Infinity, 2 ** 53, 7n, {}, []];
const OPTIONAL = ['progress', 'accepted'];

type Fields = Readonly<Record<string, unknown>>;

/** Yields the message with each field in turn, at any depth, replaced by each invalid value. */
function* mutantsOf(fields: Fields): Generator<Fields> {
  for (const [name, value] of Object.entries(fields)) {
    for (const nonsense of NONSENSE) {
      const isLegal =
        (OPTIONAL.includes(name) && nonsense === undefined) ||
        (name === 'entries' && Array.isArray(nonsense));
      if (!isLegal) yield { ...fields, [name]: nonsense };
    }
    const others = Object.entries(fields).filter(([other]) => other !== name);
    if (!OPTIONAL.includes(name)) yield Object.fromEntries(others);
    if (typeof value !== 'object' || value === null || Array.isArray(value)) continue;
    for (const mutant of mutantsOf(value as Fields)) yield { ...fields, [name]: mutant };
  }
}

const follower = () => new StepNode().follow(n, ['a', 'b'], 1);

function leader(): StepNode {
  const node = new StepNode();
  node.leadAndBeReady();
  return node.append('a');
}

function give(node: StepNode, message: unknown): unknown {
  try {
    node.omniPaxos.handleIncoming(message as Message<string>);
    return undefined;
  } catch (error) {
    return error;
  }
}

const refusal = expect.objectContaining({ code: 'OMNIKV_INVALID_INPUT' }) as unknown;

describe.each([
  ['follower', follower],
  ['leader', leader],
])('a %s', (_role, makeNode) => {
  it.each(MESSAGES)('Z9: rejects a malformed $body.kind without changing its state', (message) => {
    const node = makeNode();
    node.allSent();
    const before = { status: node.omniPaxos.status(), log: node.omniPaxos.readEntries(0) };
    for (const mutant of mutantsOf(message)) {
      expect(give(node, mutant), inspect(mutant, { depth: 5 })).toEqual(refusal);
    }
    expect({ status: node.omniPaxos.status(), log: node.omniPaxos.readEntries(0) }).toEqual(before);
    expect(node.allSent()).toEqual([]);
    expect(give(node.tick(), message)).toBeUndefined();
  });

  it('survives any input from the network', async () => {
    const node = makeNode();
    const envelope = fc.record({
      configurationId: fc.constant(1),
      from: fc.constantFrom(1, 3),
      to: fc.constant(2),
      body: fc.oneof(
        fc.anything(),
        fc.record({ kind: fc.constantFrom(...Object.keys(BODIES), 'zzz', '__proto__') }),
      ),
    });
    await fc.assert(
      fc.property(fc.oneof(fc.anything(), envelope), (message) => {
        const error = give(node, message);
        if (error !== undefined) expect(error).toEqual(refusal);
      }),
    );
    node.tick();
  });
});

describe('message validation', () => {
  it('accepts everything that the wire can carry', async () => {
    await fc.assert(
      fc.property(peerMessage, (message) => {
        // A message must not contain a ballot of a later configuration than its own (E1).
        const later = { ...message, configurationId: Number.MAX_SAFE_INTEGER };
        expect(malformedField(later, () => undefined)).toBeUndefined();
      }),
    );
  });

  it('names the first invalid field', () => {
    const message = { configurationId: 1, from: 1, to: 2, body: { kind: 'zzz' } };
    expect(() => follower().omniPaxos.handleIncoming(message as never)).toThrow('body.kind');
    const body = { kind: 'decide', ballot: ballot(1, 1, 2), decidedIdx: 1 };
    expect(give(follower(), { ...message, body })).toMatchObject({
      message: expect.stringContaining('body.ballot.configurationId') as string,
    });
  });

  it('rejects a message with an entry that cannot be stored, and stores none of the others', () => {
    const sizeOf = (entry: string): number => {
      if (entry === 'bad') throw new OmnikvError('OMNIKV_INVALID_ENTRY', 'bad');
      return entry.length;
    };
    const node = new StepNode({ sizeOf }).follow(n, ['a'], 1);
    const body = {
      kind: 'acceptDecide',
      ballot: n,
      decidedIdx: 1,
      firstIdx: 1,
      entries: ['b', 'bad'],
    };
    expect(give(node, { configurationId: 1, from: 1, to: 2, body })).toEqual(refusal);
    expect(node.receive(1, { ...body, entries: ['b'] } as never).log).toEqual(['a', 'b']);
  });
});

describe('invalid input from the owner', () => {
  test.each<[string, (node: StepNode['omniPaxos']) => unknown]>([
    ['appendAll of nothing', (node) => node.appendAll(undefined as never)],
    ['appendAll of a string', (node) => node.appendAll('ab' as never)],
    ['durable of NaN', (node) => node.durable(Number.NaN)],
    ['durable of a negative position', (node) => node.durable(-1)],
    ['durable of what was never submitted', (node) => node.durable(1_000_000)],
    ['durable of nothing', (node) => node.durable(undefined as never)],
  ])('%s is rejected, and the instance keeps running', (_name, input) => {
    const node = leader();
    expect(() => input(node.omniPaxos)).toThrow(refusal);
    expect(node.append('b').log).toEqual(['a', 'b']);
  });

  test('a pid that cannot be a peer is ignored', () => {
    const node = leader();
    node.allSent();
    for (const pid of [2, 0, -1, Number.NaN, undefined as never]) {
      node.omniPaxos.reconnected(pid);
      node.omniPaxos.disconnected(pid);
      expect(node.omniPaxos.handOver(pid)).toBe(false);
    }
    expect(node.allSent()).toEqual([]);
  });

  test('an invalid range reads as undefined', () => {
    const { omniPaxos } = leader();
    for (const idx of [-1, 0.5, Number.NaN, 99, '0' as never]) {
      expect(omniPaxos.read(idx)).toBeUndefined();
      expect(omniPaxos.readEntries(idx)).toBeUndefined();
      expect(omniPaxos.readDecidedSuffix(idx)).toBeUndefined();
    }
    expect(omniPaxos.readEntries(0, Number.NaN)).toBeUndefined();
  });
});
