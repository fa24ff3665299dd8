/**
 * The messages that servers with a `clusterName` exchange beside those of the protocol. They hold
 * no bytes or bigints, so that they survive a network that uses JSON.
 */

import { MAX_CLUSTER_NAME_BYTES } from '../../../base/limits.ts';
import type { Configuration } from '../../../base/membership.ts';
import { utf8ByteLength } from '../../../base/text.ts';
import type { LogIndex } from '../../omnipaxos/model/ballot.ts';
import {
  count,
  inside,
  isPid,
  messageCheck,
  optional,
  pid,
  satisfying,
  type Check,
  type Shape,
} from '../../omnipaxos/model/message-check.ts';
import type { Message } from '../../omnipaxos/model/messages.ts';

/** What a server reports about itself in a `Hello` or a `HelloReply`. */
export interface ServerReport {
  readonly clusterName: string;
  /** A random number that identifies the sender from its start until it exits. */
  readonly runId: number;
  /** Undefined while a joining server knows no configuration. */
  readonly configuration: Configuration | undefined;
  readonly decidedIdx: LogIndex;
  /** The decided index that the sender would still have after a power cut. */
  readonly durableIdx: LogIndex;
}

/** Introduces the sender. A server sends it to each peer once per election timeout. */
export interface Hello extends ServerReport {
  readonly kind: 'hello';
  /** A digest of the sender's last decided entry, unless that cannot be compared. */
  readonly entryDigest: number | undefined;
}

/** Answers the `Hello` of the run `toRunId`. */
export interface HelloReply extends ServerReport {
  readonly kind: 'helloReply';
  readonly toRunId: number;
  /** The highest `durableIdx` that any other run of the receiver's pid has reported, or 0. */
  readonly otherRunIdx: LogIndex;
}

/** Asks for one chunk of a snapshot that the receiver has offered. */
export interface SnapshotRequest {
  readonly kind: 'snapshotRequest';
  readonly snapshotIdx: LogIndex;
  readonly digest: number;
  /** The number of the chunk, from 0. */
  readonly chunk: number;
}

/** Answers a `SnapshotRequest`. */
export interface SnapshotChunk extends Omit<SnapshotRequest, 'kind'> {
  readonly kind: 'snapshotChunk';
  /** The configuration at `snapshotIdx`, or undefined if the members had never changed. */
  readonly configuration: Configuration | undefined;
  readonly base64: string;
}

/** A message that only servers with a `clusterName` send. Other servers ignore it. */
export interface ControlMessage extends Omit<Message<never>, 'body'> {
  readonly body: Hello | HelloReply | SnapshotRequest | SnapshotChunk;
}

/** Any message of a server with a `clusterName`. */
export type ClusterMessage<T> = Message<T> | ControlMessage;

export type ControlBody = ControlMessage['body'];

/** All servers must agree on this size. Even as JSON, a chunk fits one UDP datagram. */
export const CHUNK_BYTES = 45_000;

export function isClusterName(value: unknown): value is string {
  if (typeof value !== 'string' || /[\p{Cc}\p{Cs}]/u.test(value)) return false;
  return value !== '' && utf8ByteLength(value) <= MAX_CLUSTER_NAME_BYTES;
}

export const configurationCheck: Check = optional(
  inside<Configuration>({
    configurationId: count,
    members: satisfying((value) => Array.isArray(value) && value.length > 0 && value.every(isPid)),
    readQuorumSize: count,
    writeQuorumSize: count,
    sinceIdx: count,
    lastPid: pid,
  }),
);

const REPORT: Shape<ServerReport> = {
  clusterName: satisfying(isClusterName),
  runId: count,
  configuration: configurationCheck,
  decidedIdx: count,
  durableIdx: count,
};
const REQUEST: Shape<SnapshotRequest> = { snapshotIdx: count, digest: count, chunk: count };

const SHAPES: { readonly [Body in ControlBody as Body['kind']]: Shape<Body> } = {
  hello: { ...REPORT, entryDigest: optional(count) },
  helloReply: { ...REPORT, toRunId: count, otherRunIdx: count },
  snapshotRequest: REQUEST,
  snapshotChunk: {
    ...REQUEST,
    configuration: configurationCheck,
    base64: satisfying(
      (value) => typeof value === 'string' && value.length <= (CHUNK_BYTES / 3) * 4,
    ),
  },
};

const KINDS: ReadonlySet<unknown> = new Set(Object.keys(SHAPES));

/** Looks only at the kind, so the message may still be malformed. */
export function isControlMessage(message: unknown): message is ControlMessage {
  return KINDS.has((message as Partial<ControlMessage> | undefined)?.body?.kind);
}

/** Returns the path of the first invalid field, or undefined if there is none. */
export const malformedControlField = messageCheck(SHAPES);
