/**
 * Splits a stream of untrusted bytes into frames (N5, N10).
 *
 * After the first error, every call returns that same error: a stream is never resynchronised. The
 * size limit is checked before any memory is allocated, and memory is allocated only for bytes that
 * have arrived. A frame that is announced but never sent therefore costs nothing.
 *
 * A frame within a single chunk is returned as a view, which keeps the whole chunk (up to 64 KiB)
 * alive. Decoders therefore copy any data that outlives the call; see `peer-codec.ts` for entries.
 * A frame that spans chunks is gathered in a buffer of its own size. Large chunks wait until half of
 * the frame has arrived, so they are copied once. For small chunks the buffer grows by doubling, so
 * the work stays linear. Bytes that have been returned are never overwritten.
 */

import { crc32OfRange } from '../../base/codec/checksum.ts';
import { readU32 } from '../../base/codec/fixed-width.ts';
import type { ProtocolError } from '../../base/codec/decoded.ts';
import { protocolError } from '../../base/codec/decoded.ts';
import type { FrameKind } from './frame.ts';
import {
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  FRAME_TRAILER_BYTES,
  FRAME_VERSION,
  isFrameKind,
} from './frame.ts';

export type FrameResult =
  | { readonly kind: 'frame'; readonly frameKind: FrameKind; readonly body: Uint8Array }
  | { readonly kind: 'error'; readonly error: ProtocolError };

const EMPTY = new Uint8Array(0);
const UNKNOWN = -1;
/** Smaller chunks do not wait, because their objects would take a large share of the memory. */
const MIN_WAITING_CHUNK_BYTES = 4 * 1024;

export class FrameReader {
  #maxBodyBytes: number;
  /** The unconsumed bytes are `buffer[start, end)`, followed by the waiting chunks. */
  #buffer: Uint8Array = EMPTY;
  #start = 0;
  #end = 0;
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** True if this reader allocated `buffer`, and may therefore append to it after `end`. */
  #isGathered = false;
  /** The size of the current frame including header and trailer, once its header is validated. */
  #frameBytes = UNKNOWN;
  #failure: Extract<FrameResult, { kind: 'error' }> | undefined;

  constructor(maxBodyBytes: number) {
    this.#maxBodyBytes = maxBodyBytes;
  }

  /** Changes the limit, starting with the next frame. It is small during the handshake (N6). */
  setMaxBodyBytes(maxBodyBytes: number): void {
    this.#maxBodyBytes = maxBodyBytes;
  }

  get bufferedBytes(): number {
    return this.#end - this.#start + this.#waitingBytes;
  }

  /** The full size of the partly received frame, or 0 until its header has arrived. */
  get openFrameBytes(): number {
    return this.#frameBytes === UNKNOWN ? 0 : this.#frameBytes;
  }

  push(chunk: Uint8Array): void {
    if (this.#failure !== undefined || chunk.length === 0) return;
    if (this.bufferedBytes === 0) this.#begin(chunk);
    else {
      this.#waiting.push(chunk);
      this.#waitingBytes += chunk.length;
    }
  }

  /**
   * Returns the next frame, the error that ended the stream, or undefined if more bytes are needed.
   */
  next(): FrameResult | undefined {
    if (this.#failure !== undefined) return this.#failure;
    if (this.#frameBytes === UNKNOWN) {
      if (!this.#gather(FRAME_HEADER_BYTES)) return undefined;
      const error = this.#checkHeader();
      if (error !== undefined) return this.#fail(error);
    }
    if (!this.#gather(this.#frameBytes)) return undefined;
    const from = this.#start + FRAME_HEADER_BYTES;
    const to = this.#start + this.#frameBytes - FRAME_TRAILER_BYTES;
    if (crc32OfRange(this.#buffer, from, to) !== readU32(this.#buffer, to)) {
      return this.#fail('frame body: wrong checksum');
    }
    const body = this.#buffer.subarray(from, to);
    const frameKind = this.#buffer[this.#start + 3] as FrameKind;
    this.#start += this.#frameBytes;
    this.#frameBytes = UNKNOWN;
    // Release a fully consumed chunk so that it can be garbage collected.
    if (this.#start === this.#end) this.#begin(this.#takeWaiting(Infinity));
    return { kind: 'frame', frameKind, body };
  }

  #checkHeader(): string | undefined {
    const buffer = this.#buffer;
    const start = this.#start;
    const magic = buffer[start]! | (buffer[start + 1]! << 8);
    if (magic !== FRAME_MAGIC) return 'not a frame: wrong magic number';
    if (crc32OfRange(buffer, start, start + 8) !== readU32(buffer, start + 8)) {
      return 'frame header: wrong checksum';
    }
    const version = buffer[start + 2]!;
    if (version !== FRAME_VERSION) return `frame version ${version} is not known`;
    const kind = buffer[start + 3]!;
    if (!isFrameKind(kind)) return `frame kind ${kind} is not known`;
    const length = readU32(buffer, start + 4);
    if (length > this.#maxBodyBytes) {
      return `a frame of ${length} bytes, ${this.#maxBodyBytes} allowed`;
    }
    this.#frameBytes = FRAME_HEADER_BYTES + length + FRAME_TRAILER_BYTES;
    return undefined;
  }

  /** Moves waiting bytes into the buffer, and returns true once it has `count` unconsumed bytes. */
  #gather(count: number): boolean {
    if (this.#end - this.#start >= count) return true;
    if (this.#waitingBytes === 0) return false;
    const arrivedBytes = Math.min(count, this.bufferedBytes);
    if (!this.#isGathered || arrivedBytes > this.#buffer.length) {
      const mayWait = this.#waitingBytes >= this.#waiting.length * MIN_WAITING_CHUNK_BYTES;
      if (mayWait && 2 * arrivedBytes < count) return false;
      const rest = this.#buffer.subarray(this.#start, this.#end);
      this.#begin(new Uint8Array(Math.min(count, 2 * arrivedBytes)));
      this.#buffer.set(rest);
      this.#end = rest.length;
      this.#isGathered = true;
    }
    while (this.#end < arrivedBytes) {
      const bytes = this.#takeWaiting(arrivedBytes - this.#end);
      this.#buffer.set(bytes, this.#end);
      this.#end += bytes.length;
    }
    return arrivedBytes === count;
  }

  /** Removes the first waiting chunk, or the beginning of it. */
  #takeWaiting(maxBytes: number): Uint8Array {
    if (this.#waitingBytes === 0) return EMPTY;
    const chunk = this.#waiting[0]!;
    this.#waitingBytes -= Math.min(chunk.length, maxBytes);
    if (chunk.length <= maxBytes) return this.#waiting.shift()!;
    this.#waiting[0] = chunk.subarray(maxBytes);
    return chunk.subarray(0, maxBytes);
  }

  #fail(reason: string): FrameResult {
    this.#failure = { kind: 'error', error: protocolError(reason) };
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#begin(EMPTY);
    return this.#failure;
  }

  #begin(buffer: Uint8Array): void {
    this.#buffer = buffer;
    this.#start = 0;
    this.#end = buffer.length;
    this.#isGathered = false;
  }
}
