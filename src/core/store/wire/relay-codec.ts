/**
 * Encodes and decodes the peer messages that are not part of OmniPaxos: client requests that a node
 * relays, their responses (X7), snapshot chunks (X9), busy and transfer notices (G13, E15) and readings of
 * the leader's clock (clock-codec.ts). A node relays a request to the leader for a client that cannot
 * reach it.
 *
 * Encoding, with `|` between consecutive fields:
 *
 *     relayed request: hops left (0 or 1), plus 2 if a serial follows | the serial of the client's
 *                      certificate | a request as a client sends it
 *     relayed reply:   a response as a server sends it
 *     chunk request:   snapshotIdx | digest | chunk number
 *     chunk:           the same fields | 0 if the sender lacks the chunk, otherwise 1 | the chunk
 *     busy notice:     milliseconds
 *     transfer notice: 1 for a receipt, 2 for that of a slow frame, 3 for a piece
 *
 * The relaying node assigns its own request ids. The limits of client frames apply, because only
 * valid client requests are relayed.
 */

import {
  MAX_CLIENT_FRAME_BYTES,
  MAX_REDIS_FRAME_BYTES,
  MAX_SENT_CHUNK_BYTES,
} from '../../base/limits.ts';
import type { ClientRequest, ServerReply } from './client-messages.ts';
import type { ByteReader } from '../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../base/codec/byte-writer.ts';
import {
  isReplicaRequest,
  readRequest,
  writeRequest,
  type ReplicaRequest,
} from './client-request-codec.ts';
import { clockMessageField, type ClockMessage } from './clock-codec.ts';
import { DecodeFailure } from '../../base/codec/decode-failure.ts';
import { decodeAll, type Decoded } from '../../base/codec/decoded.ts';
import { oneOf } from '../../base/codec/fields.ts';
import { beginFrame, endFrame, FRAME_KIND } from '../../log/wire/frame.ts';
import { REQUESTS } from './requests.ts';
import { readReply, writeReply } from './server-reply-codec.ts';

export type RelayFrameKind =
  | typeof FRAME_KIND.relayedRequest
  | typeof FRAME_KIND.relayedReply
  | typeof FRAME_KIND.chunkRequest
  | typeof FRAME_KIND.chunk
  | typeof FRAME_KIND.clock
  | typeof FRAME_KIND.transfer
  | typeof FRAME_KIND.busy;

export function isRelayFrameKind(kind: number): kind is RelayFrameKind {
  if (kind >= FRAME_KIND.busy && kind <= FRAME_KIND.transfer) return true;
  return kind >= FRAME_KIND.relayedRequest && kind <= FRAME_KIND.chunk;
}

/** Identifies a chunk of a snapshot, independently of which node stores it. */
interface ChunkName {
  readonly snapshotIdx: number;
  readonly digest: number;
  readonly number: number;
}

export interface ChunkRequest extends ChunkName {
  readonly kind: 'chunkRequest';
}

/** `bytes` is undefined if the sender does not have this snapshot, or no longer has it. */
export interface ChunkMessage extends ChunkName {
  readonly kind: 'chunk';
  readonly bytes: Uint8Array | undefined;
}

/** The leader will not answer heartbeats for up to `forMs`. A notice replaces the one before (G13). */
export interface BusyNotice {
  readonly kind: 'busy';
  readonly forMs: number;
}

/**
 * A receipt says that its sender is receiving data, behind which heartbeats may wait (E15). A slow
 * receipt adds that one frame is taking long. A piece stands for a part of a frame that an injected
 * rate limit holds back (N11).
 */
export interface TransferNotice {
  readonly kind: 'transfer';
  readonly form: 'receipt' | 'slowReceipt' | 'piece';
}

const transferForm = oneOf<TransferNotice['form']>(
  { receipt: 1, slowReceipt: 2, piece: 3 },
  'form of transfer notice',
);

/** With 1, the receiver may forward the request to the leader. With 0, it must be the leader. */
export type HopsLeft = 0 | 1;

export type RelayMessage =
  | { readonly kind: 'request'; readonly hopsLeft: HopsLeft; readonly request: ClientRequest }
  | { readonly kind: 'reply'; readonly reply: ServerReply };

export type ReceivedRelay =
  | { readonly kind: 'request'; readonly hopsLeft: HopsLeft; readonly request: ReplicaRequest }
  | { readonly kind: 'reply'; readonly reply: ServerReply };

export type SideMessage =
  | RelayMessage
  | ChunkRequest
  | ChunkMessage
  | BusyNotice
  | TransferNotice
  | ClockMessage;
export type ReceivedSideMessage =
  | ReceivedRelay
  | ChunkRequest
  | ChunkMessage
  | BusyNotice
  | TransferNotice
  | ClockMessage;

const HAS_SERIAL = 2;
const TYPICAL_BYTES = 112;
/** Allows for the hop count, the serial, and an id and a deadline longer than the client's own. */
const SPARE_BYTES = 32;
const MAX_BODY_BYTES = MAX_REDIS_FRAME_BYTES + SPARE_BYTES;

export function encodeRelay(message: SideMessage): Uint8Array {
  const isChunk = message.kind === 'chunk' && message.bytes !== undefined;
  const writer = beginFrame(isChunk ? message.bytes.length + TYPICAL_BYTES : TYPICAL_BYTES);
  switch (message.kind) {
    case 'reply':
      writeReply(writer, message.reply);
      return endFrame(writer, FRAME_KIND.relayedReply, MAX_BODY_BYTES);
    case 'request': {
      const { serial } = message.request;
      writer.u8(message.hopsLeft + (serial === undefined ? 0 : HAS_SERIAL));
      if (serial !== undefined) writer.uint(serial);
      writeRequest(writer, message.request, MAX_CLIENT_FRAME_BYTES + SPARE_BYTES);
      return endFrame(writer, FRAME_KIND.relayedRequest, MAX_BODY_BYTES);
    }
    case 'busy':
      writer.uint(message.forMs);
      return endFrame(writer, FRAME_KIND.busy, MAX_BODY_BYTES);
    case 'transfer':
      transferForm.write(writer, message.form);
      return endFrame(writer, FRAME_KIND.transfer, MAX_BODY_BYTES);
    case 'clockNotice':
    case 'clockQuery':
    case 'clockReport':
      clockMessageField.write(writer, message);
      return endFrame(writer, FRAME_KIND.clock, MAX_BODY_BYTES);
    case 'chunkRequest':
      writeChunkName(writer, message);
      return endFrame(writer, FRAME_KIND.chunkRequest, MAX_BODY_BYTES);
    case 'chunk':
      writeChunkName(writer, message);
      writer.bool(message.bytes !== undefined);
      if (message.bytes !== undefined) writer.bytes(message.bytes);
      return endFrame(writer, FRAME_KIND.chunk, MAX_SENT_CHUNK_BYTES + TYPICAL_BYTES);
  }
}

function writeChunkName(writer: ByteWriter, { snapshotIdx, digest, number }: ChunkName): void {
  writer.uint(snapshotIdx);
  writer.uint(digest);
  writer.uint(number);
}

function readChunkName(reader: ByteReader): ChunkName {
  return { snapshotIdx: reader.uint(), digest: reader.uint(), number: reader.uint() };
}

export function decodeRelay(
  frameKind: RelayFrameKind,
  body: Uint8Array,
): Decoded<ReceivedSideMessage> {
  return decodeAll<ReceivedSideMessage>(body, (reader) => {
    if (frameKind === FRAME_KIND.relayedReply) return { kind: 'reply', reply: readReply(reader) };
    if (frameKind === FRAME_KIND.busy) return { kind: 'busy', forMs: reader.uint() };
    if (frameKind === FRAME_KIND.transfer)
      return { kind: 'transfer', form: transferForm.read(reader) };
    if (frameKind === FRAME_KIND.clock) return clockMessageField.read(reader);
    if (frameKind === FRAME_KIND.chunkRequest) {
      return { kind: 'chunkRequest', ...readChunkName(reader) };
    }
    if (frameKind === FRAME_KIND.chunk) {
      const name = readChunkName(reader);
      const bytes = reader.bool() ? reader.view(MAX_SENT_CHUNK_BYTES, 'chunk') : undefined;
      return { kind: 'chunk', ...name, bytes };
    }
    const first = reader.u8();
    const hopsLeft = first & ~HAS_SERIAL;
    if (hopsLeft !== 0 && hopsLeft !== 1) throw new DecodeFailure(`${hopsLeft} hops left`);
    const serial = first === hopsLeft ? undefined : reader.uint();
    const request = readRequest(reader);
    const { kind } = request.body;
    if (!isReplicaRequest(request) || !REQUESTS[kind].isRelayable) {
      throw new DecodeFailure(`a relayed ${kind}`);
    }
    return {
      kind: 'request',
      hopsLeft,
      request: serial === undefined ? request : { ...request, serial },
    };
  });
}
