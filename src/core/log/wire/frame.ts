/**
 * The frame format, which delimits messages in a byte stream (N5). All numbers are little-endian.
 * The diagram shows each field with its byte offset above it and its type below it:
 *
 *     0        2         3      4          8            12        12+length   16+length
 *     | magic  | version | kind |  length  | headerCrc  |  body   |  bodyCrc  |
 *       u16      u8        u8      u32        u32           …          u32
 *
 * headerCrc covers bytes 0 to 7, so a reader can verify the length before it trusts it. A frame is
 * written directly into one buffer: `beginFrame` reserves the header, a codec appends the body, and
 * `endFrame` fills in the header and the trailer.
 */

import { assert } from '../../base/assert.ts';
import { ByteWriter } from '../../base/codec/byte-writer.ts';
import { writeU32 } from '../../base/codec/fixed-width.ts';
import { crc32OfRange, joinCrc32 } from '../../base/codec/checksum.ts';

export const FRAME_MAGIC = 0x4b4f; // "OK" in the stream
export const FRAME_VERSION = 1;
export const FRAME_HEADER_BYTES = 12;
export const FRAME_TRAILER_BYTES = 4;

export const FRAME_KIND = {
  hello: 1,
  helloReply: 2,
  peerMessage: 3,
  clientRequest: 4,
  serverReply: 5,
  relayedRequest: 6,
  relayedReply: 7,
  chunkRequest: 8,
  chunk: 9,
  alive: 10,
  pskRequest: 11,
  pskReply: 12,
  announcement: 13,
  busy: 14,
  clock: 15,
  transfer: 16,
  zone: 17,
  loginClaim: 18,
} as const;

export type FrameKind = (typeof FRAME_KIND)[keyof typeof FRAME_KIND];

const HIGHEST_KIND = Math.max(...Object.values(FRAME_KIND));

export function isFrameKind(kind: number): kind is FrameKind {
  return kind >= 1 && kind <= HIGHEST_KIND;
}

/** Starts a frame. `bodyBytes` is an estimate; one that is too low only costs a copy. */
export function beginFrame(bodyBytes: number): ByteWriter {
  const writer = new ByteWriter(frameBuffer(FRAME_HEADER_BYTES + bodyBytes + FRAME_TRAILER_BYTES));
  writer.leave(FRAME_HEADER_BYTES);
  return writer;
}

/** Returns the size of the body written so far. */
export function frameBodyBytes(writer: ByteWriter): number {
  return writer.sizeBytes - FRAME_HEADER_BYTES;
}

/** The last `sizeBytes` bytes of a body, whose checksum is already known. */
export interface CheckedTail {
  readonly sizeBytes: number;
  readonly crc: number;
}

/** Completes and returns the frame. `maxBodyBytes` is the limit that the receiver enforces. */
export function endFrame(
  writer: ByteWriter,
  kind: FrameKind,
  maxBodyBytes: number,
  tail?: CheckedTail,
): Uint8Array {
  const length = frameBodyBytes(writer);
  assert(length <= maxBodyBytes, `a frame body of ${length} bytes, ${maxBodyBytes} allowed`);
  // Reserve the trailer before `finish()`, because reserving may reallocate the buffer.
  writer.leave(FRAME_TRAILER_BYTES);
  const frame = writer.finish();
  frame[0] = FRAME_MAGIC & 0xff;
  frame[1] = FRAME_MAGIC >>> 8;
  frame[2] = FRAME_VERSION;
  frame[3] = kind;
  writeU32(frame, 4, length);
  writeU32(frame, 8, crc32OfRange(frame, 0, 8));
  const bodyEnd = FRAME_HEADER_BYTES + length;
  writeU32(frame, bodyEnd, bodyCrc(frame, bodyEnd, tail));
  return frame;
}

function bodyCrc(frame: Uint8Array, bodyEnd: number, tail: CheckedTail | undefined): number {
  if (tail === undefined) return crc32OfRange(frame, FRAME_HEADER_BYTES, bodyEnd);
  const head = crc32OfRange(frame, FRAME_HEADER_BYTES, bodyEnd - tail.sizeBytes);
  return joinCrc32(head, tail.crc, tail.sizeBytes);
}

const SLAB_BYTES = 64 * 1024;
const MAX_SLAB_FRAME_BYTES = 16 * 1024;

let slab = new Uint8Array(0);
let slabUsed = 0;

/**
 * Allocates small frames from a shared slab, because a separate allocation would dominate the cost
 * of encoding. Frames live only until they are written to a socket, and the slab is freed with the
 * last of them. No part of a slab is reused.
 */
function frameBuffer(sizeBytes: number): Uint8Array {
  if (sizeBytes > MAX_SLAB_FRAME_BYTES) return new Uint8Array(sizeBytes);
  if (slabUsed + sizeBytes > slab.length) {
    slab = new Uint8Array(SLAB_BYTES);
    slabUsed = 0;
  }
  const from = slabUsed;
  slabUsed += sizeBytes;
  return slab.subarray(from, slabUsed);
}
