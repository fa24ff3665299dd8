/**
 * The handshake: the first frame in each direction, which identifies both ends and negotiates the
 * protocol version (N6).
 *
 * Encoding, with `|` between consecutive fields:
 *
 *     hello: lowest version | highest version | cluster id (16 bytes) | from | to | role |
 *            configuration id
 *     reply: 1 accepted | version | cluster id | pid | applied index | leader (0 if unknown) |
 *              since version 5: member count (0 if omitted) | members | configuration id |
 *              read quorum size | write quorum size
 *            2 rejected | reason | message
 *
 * The server validates the hello and the dialler validates the reply. Only the reply contains the
 * membership, but two peers dial each other, so both get to check it (M12).
 */

import { assert } from '../../base/assert.js';
import { notKnown } from '../../base/codec/decode-failure.js';
import { MAX_HANDSHAKE_BYTES, MAX_PID } from '../../base/limits.js';
import type { Membership } from '../../base/membership.js';
import type { ConfigurationId, LogIndex, Pid } from '../omnipaxos/model/ballot.js';
import type { ByteReader } from '../../base/codec/byte-reader.js';
import type { ByteWriter } from '../../base/codec/byte-writer.js';
import type { Decoded } from '../../base/codec/decoded.js';
import { decodeAll } from '../../base/codec/decoded.js';
import { oneOf, pid, record, u8, uint, uintUpTo, type Field } from '../../base/codec/fields.js';
import { beginFrame, endFrame, FRAME_KIND } from './frame.js';
import { MAX_MESSAGE_BYTES, writeMessage } from '../../base/codec/message-text.js';
import {
  COORDINATION_LEVEL,
  LARGE_DATA_LEVEL,
  NETWORK_LEVEL,
  OPERATOR_LEVEL,
  RECOVERY_LEVEL,
  REDIS_LEVEL,
  TABLE_SWAP_LEVEL,
} from '../kv/model/format-constants.js';

/**
 * The inclusive range of protocol versions that this build supports. Each version adds:
 * - 3: leadership transfer (E8)
 * - 4: relayed requests (X7) and link faults
 * - 5: the membership in the handshake reply (M12)
 * - 6: snapshots (P9) and membership changes (M6)
 * - 7: the digest request (D38)
 * - 8: feature level 2, watches and multi-key reads
 * - 9: feature level 3, and the requests and frames of clusters on several hosts
 * - 10: feature level 4, and the requests and frames for Redis commands that the leader executes
 * - 11: feature level 5, and the requests for large Redis commands, replies and messages
 * - 12: feature level 6
 * - 13: feature level 7, and the request that ends an upgrade
 * - 14: the login that a client claims
 * - 15: feature level 8, and the query that a clock report answers (V17)
 * - 16: reads that the client confirms (Q8)
 */
export const PROTOCOL_VERSIONS = { lowest: 2, highest: 16 } as const;
export const HAND_OVER_VERSION = 3;
export const RELAY_VERSION = 4;
const MEMBERSHIP_VERSION = 5;
export const SNAPSHOT_VERSION = 6;
/** The first version whose log and handshake support membership changes. */
export const MEMBERS_VERSION = 6;
export const DIGEST_VERSION = 7;
export const COORDINATION_VERSION = 8;
export const NETWORK_VERSION = 9;
export const REDIS_VERSION = 10;
export const LARGE_DATA_VERSION = 11;
export const RECOVERY_VERSION = 12;
export const OPERATOR_VERSION = 13;
export const LOGIN_CLAIM_VERSION = 14;
export const RESCUE_VERSION = 14;
export const ARCHIVE_DISK_VERSION = 15;
export const NAMED_QUERY_VERSION = 15;
export const KEPT_FLUSHES_VERSION = 15;
const TABLE_SWAP_VERSION = 15;
export const CONFIRMED_READ_VERSION = 16;

/**
 * The first protocol version whose nodes can apply the entries of a feature level, which is the
 * version of the log's format.
 */
export function versionOfLevel(level: number): number {
  if (level >= TABLE_SWAP_LEVEL) return TABLE_SWAP_VERSION;
  if (level >= OPERATOR_LEVEL) return OPERATOR_VERSION;
  if (level >= RECOVERY_LEVEL) return RECOVERY_VERSION;
  if (level >= LARGE_DATA_LEVEL) return LARGE_DATA_VERSION;
  if (level >= REDIS_LEVEL) return REDIS_VERSION;
  if (level >= NETWORK_LEVEL) return NETWORK_VERSION;
  return level === COORDINATION_LEVEL ? COORDINATION_VERSION : PROTOCOL_VERSIONS.lowest;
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
  /** Sent only to peers, and only since protocol version 5. */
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
    if (reply.version >= MEMBERSHIP_VERSION) writeMembership(writer, reply.membership);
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
    const membership = said.version >= MEMBERSHIP_VERSION ? readMembership(reader) : undefined;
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
