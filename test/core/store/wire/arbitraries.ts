/** Arbitrary values of every wire type, up to the limits of what can be encoded. */

import * as fc from 'fast-check';

import {
  type ClientCommand,
  type Command,
  type CommandReply,
  type OperationReply,
} from '../../../../src/core/store/kv/operations/command.ts';
import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import type { VersionedValue, Value } from '../../../../src/core/store/kv/model/value.ts';
import type { Membership } from '../../../../src/core/base/membership.ts';
import { MAX_KEY_BYTES, MAX_PID, MAX_SCAN_LIMIT } from '../../../../src/core/base/limits.ts';
import type { Ballot } from '../../../../src/core/log/omnipaxos/model/ballot.ts';
import type { Message, MessageBody } from '../../../../src/core/log/omnipaxos/model/messages.ts';
import { ERROR_IDS } from '../../../../src/core/base/errors.ts';
import type {
  ClientRequest,
  ClientRequestBody,
  Hello,
  HelloReply,
  RelayMessage,
  SideMessage,
  ScanRange,
  ServerReply,
  ServerReplyBody,
} from '../../../../src/core/store/wire/index.ts';
import { accessReply, accessRequest, accessResponse } from './access-arbitraries.ts';

export const bytes = (constraints?: fc.IntArrayConstraints): fc.Arbitrary<Uint8Array> =>
  fc.uint8Array(constraints).map((array) => new Uint8Array(array));

/** Favours the places where the encoding changes its length. */
export const uint = fc.oneof(
  fc.maxSafeNat(),
  fc.nat(300),
  fc
    .tuple(fc.integer({ min: 0, max: 53 }), fc.integer({ min: -1, max: 1 }))
    .map(([bits, delta]) => Math.min(Math.max(0, 2 ** bits + delta), Number.MAX_SAFE_INTEGER)),
);
export const pid = fc.oneof(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 1, max: MAX_PID }));
export const u64 = fc.oneof(
  fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
  fc.constantFrom(0n, 2n ** 32n, 2n ** 53n, 2n ** 63n, 2n ** 64n - 1n),
);
export const text = fc.string({ unit: 'grapheme', maxLength: 100 });
/** Short enough never to be shortened. */
const message = fc.string({ unit: 'grapheme', maxLength: 30 });
export const key = fc
  .oneof(
    fc.string({ unit: 'grapheme', minLength: 1, maxLength: 40 }),
    fc.constantFrom('k', '\ufeffwith a mark', '\0', 'é'.repeat(MAX_KEY_BYTES / 2), '__proto__'),
  )
  .filter((candidate) => candidate !== '');

export const value: fc.Arbitrary<Value> = fc.oneof(
  u64.map((number) => ({ kind: 'u64' as const, value: number })),
  text.map((string) => ({ kind: 'text' as const, value: string })),
  bytes({ maxLength: 200 }).map((array) => ({ kind: 'bytes' as const, value: array })),
);
const nonce = bytes({ minLength: 16, maxLength: 16 });

const operation: fc.Arbitrary<Operation> = fc.oneof(
  fc.record({
    kind: fc.constant('put' as const),
    key,
    value,
    condition: fc.option(
      fc.oneof(
        fc.constant({ kind: 'absent' as const }),
        uint.map((version) => ({ kind: 'version' as const, version })),
      ),
      { nil: undefined },
    ),
  }),
  fc.record({
    kind: fc.constant('delete' as const),
    keys: fc.array(key, { minLength: 1, maxLength: 8 }),
  }),
  fc.record({ kind: fc.constant('increment' as const), key, by: u64 }),
  fc.record({
    kind: fc.constant('compareAndSet' as const),
    key,
    expected: value,
    replacement: value,
  }),
);

const clientCommand: fc.Arbitrary<ClientCommand> = fc.oneof(
  fc.record({ kind: fc.constant('register' as const), nonce }),
  fc.record({ kind: fc.constant('request' as const), sessionId: uint, sequence: uint, operation }),
  fc.record({ kind: fc.constant('oneShot' as const), nonce, floorIdx: uint, operation }),
);
export const command: fc.Arbitrary<Command> = fc.oneof(
  clientCommand,
  fc.record({
    kind: fc.constant('effects' as const),
    index: uint,
    sessionId: uint,
    sequence: uint,
    effects: fc.uint8Array(),
    results: fc.uint8Array(),
  }),
  fc.record({ kind: fc.constant('configure' as const), sessionLimit: uint, oneShotLimit: uint }),
  fc.record({
    kind: fc.constant('stopSign' as const),
    ends: uint,
    next: fc.record({
      configurationId: uint,
      members: fc.array(pid, { maxLength: 5 }),
      readQuorumSize: uint,
      writeQuorumSize: uint,
      sinceIdx: uint,
      lastPid: pid,
    }),
  }),
);

const versioned: fc.Arbitrary<VersionedValue> = fc.record({ value, version: uint });
const optionalVersioned = fc.option(versioned, { nil: undefined });
const operationReply: fc.Arbitrary<OperationReply> = fc.oneof(
  accessReply,
  fc.record({ kind: fc.constantFrom('stored' as const, 'swapped' as const), version: uint }),
  fc.record({ kind: fc.constant('deleted' as const), count: uint }),
  fc.record({ kind: fc.constant('number' as const), value: u64, version: uint }),
  fc.record({ kind: fc.constant('conditionFailed' as const), actual: optionalVersioned }),
  fc.record({ kind: fc.constantFrom('notANumber' as const, 'overflow' as const) }),
);
const commandReply: fc.Arbitrary<CommandReply> = fc.oneof(
  fc.record({
    kind: fc.constantFrom(
      'configured' as const,
      'stale' as const,
      'gap' as const,
      'sessionExpired' as const,
      'requestExpired' as const,
    ),
  }),
  fc.record({ kind: fc.constant('registered' as const), sessionId: uint }),
  fc.record({ kind: fc.constant('executed' as const), reply: operationReply }),
);

const consistency = fc.constantFrom('linearizable' as const, 'local' as const);
const bound = fc.option(text, { nil: undefined });
const range: fc.Arbitrary<ScanRange> = fc.record({
  prefix: text,
  from: bound,
  to: bound,
  limit: fc.integer({ min: 0, max: MAX_SCAN_LIMIT }),
  isReverse: fc.boolean(),
  isKeysOnly: fc.boolean(),
});
const requestBody: fc.Arbitrary<ClientRequestBody> = fc.oneof(
  accessRequest,
  fc.record({ kind: fc.constant('execute' as const), command: clientCommand }),
  fc.record({ kind: fc.constant('get' as const), key, consistency }),
  fc.record({ kind: fc.constant('scan' as const), range, consistency }),
  fc.record({ kind: fc.constant('metrics' as const) }),
  fc.record({ kind: fc.constantFrom('status' as const, 'ping' as const, 'reloadFaults' as const) }),
  fc.record({ kind: fc.constant('handOver' as const), to: fc.oneof(pid, fc.constant(0)) }),
  fc.record({ kind: fc.constant('snapshot' as const) }),
  fc.record({
    kind: fc.constant('getMany' as const),
    keys: fc.array(key, { maxLength: 4 }),
    consistency,
    omitsValues: fc.boolean(),
  }),
  fc.record({
    kind: fc.constant('rows' as const),
    fromRow: uint,
    limit: fc.nat(10_000),
    prefix: key,
  }),
  fc.record({ kind: fc.constant('locks' as const), prefix: key, consistency }),
  fc.record({
    kind: fc.constant('watch' as const),
    selector: fc.record({ key, isPrefix: fc.boolean() }),
    since: uint,
    waitMs: uint,
  }),
  fc.record({ kind: fc.constant('ticket' as const), ticket: uint, waitMs: uint }),
  fc.record(
    {
      kind: fc.constant('redisRead' as const),
      batch: fc.uint8Array(),
      isShort: fc.constant(true as const),
      ballot: fc.string(),
    },
    { requiredKeys: ['kind', 'batch'] },
  ),
  fc.record({ kind: fc.constantFrom('confirmLeader' as const, 'logTime' as const) }),
  fc.record({ kind: fc.constant('followedBallot' as const) }),
  fc.record({ kind: fc.constant('redisMore' as const), id: uint }),
  fc.record(
    {
      kind: fc.constant('redisEvents' as const),
      since: uint,
      waitMs: uint,
      wantsKeys: fc.boolean(),
      wantsMessages: fc.boolean(),
      isExtended: fc.constant(true as const),
    },
    { requiredKeys: ['kind', 'since', 'waitMs', 'wantsKeys', 'wantsMessages'] },
  ),
  fc.record({ kind: fc.constant('digest' as const), atIdx: uint }),
  fc.record({
    kind: fc.constant('reconfigure' as const),
    ends: uint,
    members: fc.array(pid, { maxLength: 9 }),
    flexibleQuorum: fc.option(fc.record({ readQuorumSize: uint, writeQuorumSize: uint }), {
      nil: undefined,
    }),
  }),
);
export const clientRequest: fc.Arbitrary<ClientRequest> = fc.record({
  id: uint,
  deadlineMs: uint,
  body: requestBody,
  isRelayable: fc.boolean(),
});

const replyBody: fc.Arbitrary<ServerReplyBody> = fc.oneof(
  accessResponse,
  fc.record({ kind: fc.constant('executed' as const), reply: commandReply }),
  fc.record({ kind: fc.constant('value' as const), found: optionalVersioned, appliedIdx: uint }),
  fc.record({
    kind: fc.constant('items' as const),
    items: fc.array(fc.record({ key, value, version: uint }), { maxLength: 8 }),
    appliedIdx: uint,
    hasMore: fc.boolean(),
  }),
  fc.record({ kind: fc.constant('status' as const), json: text }),
  fc.record({ kind: fc.constant('metrics' as const), text }),
  fc.record({ kind: fc.constant('pong' as const) }),
  fc.record({
    kind: fc.constant('values' as const),
    found: fc.array(
      fc.option(fc.record({ version: uint, value, ttlMs: fc.option(uint, { nil: undefined }) }), {
        nil: undefined,
      }),
      { maxLength: 4 },
    ),
    appliedIdx: uint,
  }),
  fc.record({
    kind: fc.constant('rows' as const),
    keys: fc.array(key, { maxLength: 4 }),
    nextRow: uint,
    rowCount: uint,
    keyCount: uint,
  }),
  fc.record(
    {
      kind: fc.constant('redisPart' as const),
      bytes: fc.uint8Array(),
      nextId: uint,
      busyMs: fc.integer({ min: 1 }),
      isUnconfirmed: fc.constant(true as const),
    },
    { requiredKeys: ['kind', 'bytes', 'nextId'] },
  ),
  fc.record({
    kind: fc.constant('followedBallot' as const),
    ballot: fc.option(fc.string(), { nil: undefined }),
  }),
  fc.record({ kind: fc.constant('logTime' as const), appliedIdx: uint, nowMs: uint, wallMs: uint }),
  fc.record({
    kind: fc.constant('confirmedLeader' as const),
    leadership: fc.option(
      fc.record({
        ballot: fc.string(),
        followers: fc.array(fc.integer({ min: 1 })),
        neededCount: uint,
      }),
      { nil: undefined },
    ),
  }),
  fc.record({ kind: fc.constant('changes' as const), changes: fc.uint8Array(), next: uint }),
  fc.record({
    kind: fc.constant('ticket' as const),
    state: fc.record({ kind: fc.constant('held' as const), fence: uint }),
  }),
  fc.record({
    kind: fc.constant('refused' as const),
    code: fc.constantFrom(...ERROR_IDS),
    message,
    leader: pid,
  }),
  fc.record({ kind: fc.constant('unknown' as const), message }),
  fc.record({ kind: fc.constant('handedOver' as const), leader: pid }),
  fc.record({ kind: fc.constantFrom('faultsReloaded' as const, 'reconfiguring' as const) }),
  fc.record({ kind: fc.constant('snapshotMade' as const), node: pid, snapshotIdx: uint }),
);
export const serverReply: fc.Arbitrary<ServerReply> = fc.record({ id: uint, body: replyBody });

const isOfClient = ({ body }: ClientRequest): boolean =>
  body.kind === 'execute' || body.kind === 'get' || body.kind === 'scan';
export const relayedRequest: fc.Arbitrary<RelayMessage> = fc.record({
  kind: fc.constant('request' as const),
  hopsLeft: fc.constantFrom(0 as const, 1 as const),
  request: clientRequest.filter(isOfClient),
});
export const transferNotice: fc.Arbitrary<SideMessage> = fc.record({
  kind: fc.constant('transfer' as const),
  form: fc.constantFrom('receipt', 'slowReceipt', 'piece'),
});
export const busyNotice: fc.Arbitrary<SideMessage> = fc.record({
  kind: fc.constant('busy' as const),
  forMs: uint,
});

const leaderReading = {
  ballot: fc.record({ configurationId: uint, n: uint, priority: uint, pid: fc.nat(9) }),
  logMs: uint,
};
const cover = fc.record({
  decidedIdx: uint,
  lastEntry: fc.option(fc.record({ logMs: uint, wallMs: uint }), { nil: undefined }),
});
const agedReading = fc.record({ ...leaderReading, ageMs: uint, isLive: fc.boolean(), cover });
export const clockMessage: fc.Arbitrary<SideMessage> = fc.oneof(
  fc.record({
    kind: fc.constant('clockNotice' as const),
    reading: fc.record(leaderReading),
    isServing: fc.boolean(),
  }),
  fc.record({ kind: fc.constant('clockQuery' as const), queryId: uint }),
  fc.record({
    kind: fc.constant('clockReport' as const),
    reading: fc.option(agedReading, { nil: undefined }),
    queryId: uint,
  }),
);

const chunkName = { snapshotIdx: uint, digest: uint, number: uint };
export const chunkRequest: fc.Arbitrary<SideMessage> = fc.record({
  kind: fc.constant('chunkRequest' as const),
  ...chunkName,
});
export const chunk: fc.Arbitrary<SideMessage> = fc.record({
  kind: fc.constant('chunk' as const),
  ...chunkName,
  bytes: fc.option(fc.uint8Array({ maxLength: 300 }), { nil: undefined }),
});
export const relayedReply: fc.Arbitrary<RelayMessage> = fc.record({
  kind: fc.constant('reply' as const),
  reply: serverReply,
});

const ballot: fc.Arbitrary<Ballot> = fc.record({
  configurationId: uint,
  n: uint,
  priority: uint,
  pid: fc.oneof(pid, fc.constant(0)),
});
const entries = fc.array(bytes({ maxLength: 60 }), { maxLength: 6 });
const slice = { firstIdx: uint, entries };
const messageBody: fc.Arbitrary<MessageBody<Uint8Array>> = fc.oneof(
  fc.record({
    kind: fc.constant('prepare' as const),
    ballot,
    acceptedRound: ballot,
    decidedIdx: uint,
    acceptedIdx: uint,
  }),
  fc.record({
    kind: fc.constant('promise' as const),
    ballot,
    acceptedRound: ballot,
    decidedIdx: uint,
    acceptedIdx: uint,
    suffix: fc.record(slice),
  }),
  fc.record({ kind: fc.constant('prepareRequest' as const), ballot }),
  fc.record({
    kind: fc.constantFrom('acceptSync' as const, 'acceptDecide' as const),
    ballot,
    decidedIdx: uint,
    ...slice,
  }),
  fc.record({ kind: fc.constant('decide' as const), ballot, decidedIdx: uint }),
  fc.record({
    kind: fc.constantFrom('accepted' as const, 'handOver' as const),
    ballot,
    acceptedIdx: uint,
  }),
  fc.record({ kind: fc.constant('notAccepted' as const), promise: ballot }),
  fc.record({ kind: fc.constant('proposalForward' as const), entries }),
  fc.record({ kind: fc.constant('decidedRequest' as const), fromIdx: uint }),
  fc.record({
    kind: fc.constant('snapshotOffer' as const),
    snapshot: fc.record({
      snapshotIdx: uint,
      layout: uint,
      digest: uint,
      chunkCount: uint,
      sizeBytes: uint,
    }),
    isAnswer: fc.boolean(),
    decidedIdx: uint,
    decidedRound: ballot,
  }),
  fc.record({
    kind: fc.constant('decidedEntries' as const),
    decidedIdx: uint,
    decidedRound: ballot,
    ...slice,
  }),
  fc.record({
    kind: fc.constantFrom('readRequest' as const, 'readConfirmation' as const),
    ballot,
    readRound: uint,
  }),
  fc.record({
    kind: fc.constant('heartbeatRequest' as const),
    heartbeatRound: uint,
    decidedIdx: uint,
    progress: fc.option(fc.record({ ballot, acceptedIdx: uint, decidedIdx: uint }), {
      nil: undefined,
    }),
  }),
  fc.record({
    kind: fc.constant('heartbeatReply' as const),
    heartbeatRound: uint,
    ballot,
    followed: ballot,
    isHappy: fc.boolean(),
    accepted: fc.option(fc.record({ ballot, acceptedIdx: uint }), { nil: undefined }),
  }),
);
const summary = fc.record({
  acceptedRound: ballot,
  acceptedIdx: uint,
  decidedRound: ballot,
  decidedIdx: uint,
  firstIdx: uint,
  digests: fc.array(fc.nat(2 ** 31 - 1), { maxLength: 8 }),
});

export const peerMessage: fc.Arbitrary<Message<Uint8Array>> = fc.record(
  { configurationId: uint, from: pid, to: pid, body: messageBody, summary },
  { requiredKeys: ['configurationId', 'from', 'to', 'body'] },
);

const clusterId = bytes({ minLength: 16, maxLength: 16 });
const version = fc.nat(255);
export const hello: fc.Arbitrary<Hello> = fc.record({
  lowestVersion: version,
  highestVersion: version,
  clusterId,
  from: pid,
  to: pid,
  role: fc.constantFrom('peer' as const, 'client' as const),
  configurationId: uint,
});
const membership: fc.Arbitrary<Membership> = fc.record({
  members: fc.array(pid, { minLength: 1, maxLength: 9 }),
  configurationId: uint,
  readQuorumSize: pid,
  writeQuorumSize: pid,
});
const acceptance = {
  kind: fc.constant('accepted' as const),
  clusterId,
  pid,
  appliedIdx: uint,
  leader: pid,
};
export const helloReply: fc.Arbitrary<HelloReply> = fc.oneof(
  fc.record({ ...acceptance, version: fc.nat(4), membership: fc.constant(undefined) }),
  fc.record({
    ...acceptance,
    version: fc.integer({ min: 5, max: 255 }),
    membership: fc.option(membership, { nil: undefined }),
  }),
  fc.record({
    kind: fc.constant('rejected' as const),
    reason: fc.constantFrom(
      'unsupportedVersion' as const,
      'wrongCluster' as const,
      'wrongTarget' as const,
      'unknownPeer' as const,
      'tooManyConnections' as const,
      'shuttingDown' as const,
    ),
    message,
  }),
);
