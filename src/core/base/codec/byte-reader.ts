/**
 * Reads the encoding of `ByteWriter` from untrusted bytes (N10).
 *
 * Malformed input throws `DecodeFailure`, which `decodeAll` catches. A length is checked against
 * its limit and against the remaining bytes before anything is allocated. Only the shortest form of
 * a number is accepted, so that each value has one encoding. No format is recursive, so input
 * cannot overflow the stack.
 */

import { fastViewOf, readByteString, type ByteString } from './byte-string.ts';
import { readUtf8 } from './utf8.ts';
import { DecodeFailure } from './decode-failure.ts';
import { readU64 } from './fixed-width.ts';
import { readRecurringString } from './recent-strings.ts';
import type { SlabCopies } from './slab-copies.ts';

/**
 * What `bytes()` returns. Views are the cheapest, but keep the whole source alive. Copies in shared
 * slabs are cheaper than separate copies, and keep their slab alive.
 */
export type BytesAs = 'copies' | 'views' | Pick<SlabCopies, 'copy'>;

export class ByteReader {
  readonly source: Uint8Array;
  readonly bytesAs: BytesAs;
  #position = 0;
  #buffer: Uint8Array | undefined;

  constructor(source: Uint8Array, bytesAs: BytesAs = 'copies') {
    this.source = source;
    this.bytesAs = bytesAs;
  }

  get remainingBytes(): number {
    return this.source.length - this.#position;
  }

  u8(): number {
    if (this.#position >= this.source.length) throw new DecodeFailure('ends too early');
    return this.source[this.#position++]!;
  }

  bool(): boolean {
    const byte = this.u8();
    if (byte > 1) throw new DecodeFailure('a boolean that is neither 0 nor 1');
    return byte === 1;
  }

  /** Reads a LEB128 integer of at most 2^53 - 1 (N10). */
  uint(): number {
    let byte = this.u8();
    if (byte < 0x80) return byte;
    let value = byte & 0x7f;
    let scale = 128;
    for (let length = 2; length <= 8; length++) {
      byte = this.u8();
      if (byte < 0x80) {
        if (byte === 0) throw new DecodeFailure('a number that is not in its shortest form');
        // The first seven bytes hold 49 of the 53 bits, so the eighth may hold only four.
        if (length === 8 && byte > 0x0f) break;
        return value + byte * scale;
      }
      value += (byte & 0x7f) * scale;
      scale *= 128;
    }
    throw new DecodeFailure('a number above 2^53 - 1');
  }

  /** Like `uint`, but the next read begins at the same position. */
  peekUint(): number {
    const from = this.#position;
    const value = this.uint();
    this.#position = from;
    return value;
  }

  /** Reads an integer of at most `max`. `what` names the field in the error message. */
  uintUpTo(max: number, what: string): number {
    const value = this.uint();
    if (value > max) throw new DecodeFailure(`${what} ${value} is above ${max}`);
    return value;
  }

  u64(): bigint {
    this.#expectBytes(8);
    this.#position += 8;
    return readU64(this.source, this.#position - 8);
  }

  /** Returns a copy, so the caller can keep the bytes without keeping the frame alive. */
  fixedBytes(count: number): Uint8Array {
    this.#expectBytes(count);
    const from = this.#position;
    this.#position += count;
    return Uint8Array.prototype.slice.call(this.source, from, this.#position);
  }

  bytes(maxBytes: number, what: string): Uint8Array {
    const { bytesAs } = this;
    if (bytesAs === 'views') return this.view(maxBytes, what);
    const count = this.uintUpTo(maxBytes, `${what} length`);
    if (bytesAs === 'copies') return this.fixedBytes(count);
    this.skip(count);
    return bytesAs.copy(this.source, this.#position - count, this.#position);
  }

  /** Like `bytes()`, but always returns a view of the source. */
  view(maxBytes: number, what: string): Uint8Array {
    const count = this.uintUpTo(maxBytes, `${what} length`);
    this.skip(count);
    return this.source.subarray(this.#position - count, this.#position);
  }

  text(maxBytes: number, what: string): string {
    const length = this.uintUpTo(maxBytes, `${what} length`);
    this.#expectBytes(length);
    const text = readUtf8(this.source, this.#position, this.#position + length);
    if (text === undefined) throw new DecodeFailure(`${what} is not UTF-8`);
    this.#position += length;
    return text;
  }

  byteString(maxBytes: number, what: string): ByteString {
    const length = this.uintUpTo(maxBytes, what);
    this.skip(length);
    this.#buffer ??= fastViewOf(this.source);
    return readByteString(this.#buffer, this.#position - length, this.#position);
  }

  /** Like `byteString()`, for a string that was probably read a moment ago. */
  recurringByteString(maxBytes: number, what: string): ByteString {
    const length = this.uintUpTo(maxBytes, what);
    this.skip(length);
    this.#buffer ??= fastViewOf(this.source);
    return readRecurringString(this.#buffer, this.#position - length, this.#position);
  }

  /** The read position in `source`, for callers that create their own views. */
  get offset(): number {
    return this.#position;
  }

  skip(count: number): void {
    this.#expectBytes(count);
    this.#position += count;
  }

  expectEnd(): void {
    if (this.remainingBytes > 0) {
      throw new DecodeFailure(`${this.remainingBytes} bytes too many`);
    }
  }

  #expectBytes(count: number): void {
    if (count > this.remainingBytes) {
      throw new DecodeFailure(`${count} bytes announced, ${this.remainingBytes} left`);
    }
  }
}
