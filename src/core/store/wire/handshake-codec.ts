/**
 * The handshake: the first frame in each direction, which identifies both ends and negotiates the
 * protocol version (N6).
 *
 * Encoding, with `|` between consecutive fields:
 *
 *     hello: lowest version | highest version | cluster id (16 bytes) | from | to | role |
 *            configuration id
 *     reply: 1 accepted | version | cluster id | pid | applied index | leader (0 if unknown) |
 *              member count (0 if omitted) | members | configuration id |
 *              read quorum size | write quorum size
 *            2 rejected | reason | message
 *
 * The server validates the hello and the dialler validates the reply. Only the reply contains the
 * membership, but two peers dial each other, so both get to check it (M12).
 */

import { assert } from '../../base/assert.ts';
import { notKnown } from '../../base/codec/decode-failure.ts';
import { MAX_HANDSHAKE_BYTES, MAX_PID } from '../../base/limits.ts';
import type { Membership } from '../../base/membership.ts';
import type { ConfigurationId, LogIndex, Pid } from '../../log/omnipaxos/model/ballot.ts';
import type { ByteReader } from '../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../base/codec/byte-writer.ts';
import type { Decoded } from '../../base/codec/decoded.ts';
import { decodeAll } from '../../base/codec/decoded.ts';
import { oneOf, pid, record, u8, uint, uintUpTo, type Field } from '../../base/codec/fields.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../log/wire/frame.ts';
import { MAX_MESSAGE_BYTES, writeMessage } from '../../base/codec/message-text.ts';
import { LEVEL_9 } from '../kv/model/format-constants.ts';

/** The inclusive range of protocol versions. `OLDEST_SUPPORTED_RELEASE` speaks the lowest. */
export const PROTOCOL_VERSIONS = { lowest: 17, highest: 18 } as const;

/** The first supported protocol version whose nodes can apply the entries of a feature level. */
export function versionOfLevel(level: number): number {
  return level <= LEVEL_9 ? PROTOCOL_VERSIONS.lowest : PROTOCOL_VERSIONS.highest;
}

export const CLUSTER_ID_BYTES = 16;

export type ConnectionRole = 'peer' | 'client';

export interface Hello {
  readonly lowestVersion: number;
  readonly highestVersion: number;
  readonly clusterId: Uint8Array;
  /** The pid of the dialling node, or 0 for a client. */
  readonly from: Pid;
  /** The pid of the node that the dialler expects to reach. A client may send 0 for any node. */
  readonly to: Pid;
  readonly role: ConnectionRole;
  /** Informational only: the server does not check it. A client sends 0. */
  readonly configurationId: ConfigurationId;
}

export type RejectionReason =
  | 'unsupportedVersion'
  | 'wrongCluster'
  | 'wrongTarget'
  | 'unknownPeer'
  | 'tooManyConnections'
  | 'shuttingDown'
  | 'certificate'
  | 'removed'
  | 'revoked'
  | 'tryAgain';

export interface Acceptance {
  readonly kind: 'accepted';
  readonly version: number;
  readonly clusterId: Uint8Array;
  readonly pid: Pid;
  /**
   * The node's applied index. Requests with an idempotency key (one-shots) on this connection use
   * it as a lower bound on the log index at which they can be applied.
   */
  readonly appliedIdx: LogIndex;
  /** A hint at the current leader, or 0 if the node knows of none. */
  readonly leader: Pid;
  /** Sent only to peers. */
  readonly membership?: Membership | undefined;
}

export interface Rejection {
  readonly kind: 'rejected';
  readonly reason: RejectionReason;
  readonly message: string;
}

export type HelloReply = Acceptance | Rejection;

const REPLY = { accepted: 1, rejected: 2 } as const satisfies Record<HelloReply['kind'], number>;
const reason = oneOf<RejectionReason>(
  {
    unsupportedVersion: 1,
    wrongCluster: 2,
    wrongTarget: 3,
    unknownPeer: 4,
    tooManyConnections: 5,
    shuttingDown: 6,
    certificate: 7,
    removed: 8,
    revoked: 9,
    tryAgain: 10,
  },
  'the reason of a rejection',
);
const TYPICAL_BYTES = 64;

const clusterId: Field<Uint8Array> = {
  write: (writer, bytes) => {
    assert(bytes.length === CLUSTER_ID_BYTES, 'a cluster id has 16 bytes');
    writer.fixedBytes(bytes);
  },
  read: (reader) => reader.fixedBytes(CLUSTER_ID_BYTES),
};

const hello = record<Hello>({
  lowestVersion: u8,
  highestVersion: u8,
  clusterId,
  from: pid,
  to: pid,
  role: oneOf<ConnectionRole>({ peer: 1, client: 2 }, 'role'),
  configurationId: uint,
});

const acceptance = record<Omit<Acceptance, 'kind' | 'membership'>>({
  version: u8,
  clusterId,
  pid,
  appliedIdx: uint,
  leader: uintUpTo(MAX_PID, 'leader'),
});

export function encodeHello(value: Hello): Uint8Array {
  const writer = beginFrame(TYPICAL_BYTES);
  hello.write(writer, value);
  return endFrame(writer, FRAME_KIND.hello, MAX_HANDSHAKE_BYTES);
}

export function decodeHello(body: Uint8Array): Decoded<Hello> {
  return decodeAll(body, (reader) => hello.read(reader));
}

export function encodeHelloReply(reply: HelloReply): Uint8Array {
  const writer = beginFrame(TYPICAL_BYTES);
  writer.u8(REPLY[reply.kind]);
  if (reply.kind === 'accepted') {
    acceptance.write(writer, reply);
    writeMembership(writer, reply.membership);
  } else {
    reason.write(writer, reply.reason);
    writeMessage(writer, reply.message);
  }
  return endFrame(writer, FRAME_KIND.helloReply, MAX_HANDSHAKE_BYTES);
}

export function decodeHelloReply(body: Uint8Array): Decoded<HelloReply> {
  return decodeAll(body, readHelloReply);
}

function readHelloReply(reader: ByteReader): HelloReply {
  const kind = reader.u8();
  if (kind === REPLY.accepted) {
    const said = acceptance.read(reader);
    const membership = readMembership(reader);
    return { kind: 'accepted', ...said, membership };
  }
  if (kind !== REPLY.rejected) throw notKnown(`handshake reply ${kind}`);
  return {
    kind: 'rejected',
    reason: reason.read(reader),
    message: reader.text(MAX_MESSAGE_BYTES, 'message'),
  };
}

function writeMembership(writer: ByteWriter, membership: Membership | undefined): void {
  writer.uint(membership?.members.length ?? 0);
  if (membership === undefined) return;
  for (const member of membership.members) writer.uint(member);
  writer.uint(membership.configurationId);
  writer.uint(membership.readQuorumSize);
  writer.uint(membership.writeQuorumSize);
}

function readMembership(reader: ByteReader): Membership | undefined {
  const count = reader.uintUpTo(MAX_HANDSHAKE_BYTES, 'members');
  if (count === 0) return undefined;
  return {
    members: Array.from({ length: count }, () => reader.uintUpTo(MAX_PID, 'member')),
    configurationId: reader.uint(),
    readQuorumSize: reader.uintUpTo(MAX_PID, 'quorum size'),
    writeQuorumSize: reader.uintUpTo(MAX_PID, 'quorum size'),
  };
}
