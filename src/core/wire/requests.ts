/**
 * The table of request kinds: how each is encoded, routed, relayed and dispatched.
 *
 * To add a kind, add its body to `ClientRequestBody`. The compiler then asks for its row here, and
 * for its implementation in the component that the row names as `handler`.
 */

import { assert } from '../assert.js';
import type { ByteReader } from '../codec/byte-reader.js';
import type { ByteWriter } from '../codec/byte-writer.js';
import { DecodeFailure } from '../codec/decode-failure.js';
import { bool, noFields, oneOf, optional, pid, record, uint, type Field } from '../codec/fields.js';
import { OmnikvError } from '../errors.js';
import { readKey, writeKey } from '../kv/model/value-codec.js';
import { members, readCommand, writeCommand } from '../kv/operations/command-codec.js';
import { MAX_KEY_BYTES, MAX_SCAN_LIMIT } from '../limits.js';
import type { FlexibleQuorum } from '../membership.js';
import { utf8ByteLength } from '../text.js';
import type {
  AnswerBody,
  ClientCommand,
  ClientRequestBody,
  Consistency,
  Reconfiguration,
  ScanRange,
} from './client-messages.js';
import {
  DIGEST_VERSION,
  HAND_OVER_VERSION,
  MEMBERS_VERSION,
  PROTOCOL_VERSIONS,
  RELAY_VERSION,
  SNAPSHOT_VERSION,
} from './handshake-codec.js';

export type RequestKind = ClientRequestBody['kind'];
export type RequestOf<Kind extends RequestKind> = Extract<ClientRequestBody, { kind: Kind }>;

/**
 * The component of a node that serves a request. The replica's `proposer` appends it to the log,
 * the replica's `reader` answers it from the state machine, and the `gateway` does everything else.
 */
export type Handler = 'proposer' | 'reader' | 'gateway';

export type RequestSpec<Body> = {
  /** The byte that identifies the kind on the wire. 8 is reserved for the relay marker. */
  readonly code: number;
  /** The first protocol version with this kind. An older node would close the connection. */
  readonly sinceVersion: number;
  /** The node that can answer. `byConsistency` means the leader, unless the read is local. */
  readonly route: 'leader' | 'anyNode' | (Body extends HasConsistency ? 'byConsistency' : never);
  /** The kind of a successful response. */
  readonly reply: AnswerBody['kind'];
  /** Writes the fields that follow the code. */
  write(writer: ByteWriter, body: Body): void;
  /** Reads the fields that follow the code. Throws `DecodeFailure`. */
  read(reader: ByteReader): Body;
} & Dispatch;

interface HasConsistency {
  readonly consistency: Consistency;
}

/**
 * A node may forward a relayable request for a client that cannot reach the leader (X7). Relayed
 * requests arrive at the replica, so a kind that the gateway serves cannot be relayable.
 */
type Dispatch =
  | { readonly handler: Exclude<Handler, 'gateway'>; readonly isRelayable: boolean }
  | { readonly handler: 'gateway'; readonly isRelayable: false };

export type RequestTable = { readonly [Kind in RequestKind]: RequestSpec<RequestOf<Kind>> };

const consistency = oneOf<Consistency>({ linearizable: 1, local: 2 }, 'consistency');

/**
 * A bound may be a little longer than a key: the one after the longest key is that key and a zero
 * byte.
 */
const MAX_BOUND_BYTES = MAX_KEY_BYTES + 4;

function bound(what: string): Field<string> {
  return {
    write: (writer, text) => {
      const sizeBytes = text.length > MAX_BOUND_BYTES ? text.length : utf8ByteLength(text);
      if (sizeBytes < 0 || sizeBytes > MAX_BOUND_BYTES) {
        throw new OmnikvError(
          'OMNIKV_INVALID_KEY',
          'A bound of a scan is well-formed text of at most the length of a key.',
        );
      }
      writer.text(text);
    },
    read: (reader) => reader.text(MAX_BOUND_BYTES, what),
  };
}

const limit: Field<number> = {
  write: (writer, count) => {
    assert(count <= MAX_SCAN_LIMIT, `a scan of ${count}, ${MAX_SCAN_LIMIT} allowed`);
    writer.uint(count);
  },
  read: (reader) => reader.uintUpTo(MAX_SCAN_LIMIT, 'scan limit'),
};

const range = record<ScanRange>({
  prefix: bound('prefix'),
  from: optional(bound('bound')),
  to: optional(bound('bound')),
  limit,
  isReverse: bool,
  isKeysOnly: bool,
});

const reconfiguration = record<Reconfiguration>({
  ends: uint,
  members,
  flexibleQuorum: optional(record<FlexibleQuorum>({ readQuorumSize: uint, writeQuorumSize: uint })),
});

export const REQUESTS = {
  execute: {
    code: 1,
    sinceVersion: PROTOCOL_VERSIONS.lowest,
    route: 'leader',
    isRelayable: true,
    handler: 'proposer',
    reply: 'executed',
    write: (writer, body) => writeCommand(writer, body.command),
    read: (reader) => ({ kind: 'execute', command: readClientCommand(reader) }),
  },
  get: {
    code: 2,
    sinceVersion: PROTOCOL_VERSIONS.lowest,
    route: 'byConsistency',
    isRelayable: true,
    handler: 'reader',
    reply: 'value',
    write: (writer, body) => {
      consistency.write(writer, body.consistency);
      writeKey(writer, body.key);
    },
    read: (reader) => ({
      kind: 'get',
      consistency: consistency.read(reader),
      key: readKey(reader),
    }),
  },
  scan: {
    code: 3,
    sinceVersion: PROTOCOL_VERSIONS.lowest,
    route: 'byConsistency',
    isRelayable: true,
    handler: 'reader',
    reply: 'items',
    write: (writer, body) => {
      consistency.write(writer, body.consistency);
      range.write(writer, body.range);
    },
    read: (reader) => ({
      kind: 'scan',
      consistency: consistency.read(reader),
      range: range.read(reader),
    }),
  },
  status: {
    code: 4,
    sinceVersion: PROTOCOL_VERSIONS.lowest,
    route: 'anyNode',
    isRelayable: false,
    handler: 'gateway',
    reply: 'status',
    write: noFields,
    read: () => ({ kind: 'status' }),
  },
  ping: {
    code: 5,
    sinceVersion: PROTOCOL_VERSIONS.lowest,
    route: 'anyNode',
    isRelayable: false,
    handler: 'gateway',
    reply: 'pong',
    write: noFields,
    read: () => ({ kind: 'ping' }),
  },
  handOver: {
    code: 6,
    sinceVersion: HAND_OVER_VERSION,
    route: 'leader',
    isRelayable: false,
    handler: 'gateway',
    reply: 'handedOver',
    write: (writer, body) => pid.write(writer, body.to),
    read: (reader) => ({ kind: 'handOver', to: pid.read(reader) }),
  },
  reloadFaults: {
    code: 7,
    sinceVersion: RELAY_VERSION,
    route: 'anyNode',
    isRelayable: false,
    handler: 'gateway',
    reply: 'faultsReloaded',
    write: noFields,
    read: () => ({ kind: 'reloadFaults' }),
  },
  snapshot: {
    code: 9,
    sinceVersion: SNAPSHOT_VERSION,
    route: 'leader',
    isRelayable: false,
    handler: 'reader',
    reply: 'snapshotMade',
    write: noFields,
    read: () => ({ kind: 'snapshot' }),
  },
  reconfigure: {
    code: 13,
    sinceVersion: MEMBERS_VERSION,
    route: 'leader',
    isRelayable: false,
    handler: 'gateway',
    reply: 'reconfiguring',
    write: (writer, body) => reconfiguration.write(writer, body),
    read: (reader) => ({ kind: 'reconfigure', ...reconfiguration.read(reader) }),
  },
  digest: {
    code: 14,
    sinceVersion: DIGEST_VERSION,
    route: 'anyNode',
    isRelayable: false,
    handler: 'gateway',
    reply: 'pong',
    write: (writer, body) => writer.uint(body.atIdx),
    read: (reader) => ({ kind: 'digest', atIdx: reader.uint() }),
  },
} as const satisfies RequestTable;

/** The requests that the given component serves. */
export type RequestFor<H extends Handler> = RequestOf<
  {
    [Kind in RequestKind]: (typeof REQUESTS)[Kind]['handler'] extends H ? Kind : never;
  }[RequestKind]
>;

/** The successful response to a request of the given kind. */
export type AnswerTo<Kind extends RequestKind> = Extract<
  AnswerBody,
  { kind: (typeof REQUESTS)[Kind]['reply'] }
>;

export function isHandledBy<H extends Handler>(
  body: ClientRequestBody,
  handler: H,
): body is RequestFor<H> {
  return REQUESTS[body.kind].handler === handler;
}

/** Whether only the leader can answer. Any other node responds with a redirect. */
export function isForLeader(body: ClientRequestBody): boolean {
  const { route } = REQUESTS[body.kind];
  if (route !== 'byConsistency') return route === 'leader';
  return (body as HasConsistency).consistency === 'linearizable';
}

/** Every other command is proposed by the nodes themselves, and must not come from a client (C3). */
function readClientCommand(reader: ByteReader): ClientCommand {
  const command = readCommand(reader);
  if (command.kind === 'request' || command.kind === 'oneShot' || command.kind === 'register') {
    return command;
  }
  throw new DecodeFailure(`a client may not ask for ${command.kind}`);
}
