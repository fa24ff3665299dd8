/**
 * Writes values into a buffer that doubles in size when it is full.
 *
 * Unsigned integers up to 2^53 - 1 are written as LEB128 in their shortest form, so that equal
 * values have equal bytes. A u64 is eight bytes, little-endian. Passing a value that cannot be
 * written exactly is a bug in the caller: it fails an assertion and is never truncated (R5). Only
 * `u8` does not check its value.
 */

import { assert } from '../assert.ts';
import { writeByteString, type ByteString } from './byte-string.ts';
import { copyBytes } from './copy-bytes.ts';
import { utf8SizeBytes, writeUtf8 } from './utf8.ts';
import { writeU64 } from './fixed-width.ts';

const MAX_UINT_BYTES = 8;
/** Up to this length a loop is faster than `TextEncoder`, and the length takes one byte. */
const SHORT_TEXT = 64;
/** A few short fields usually follow a long one, and must not double the buffer again. */
const SPARE_SHARE = 1 / 256;

export class ByteWriter {
  #buffer: Uint8Array;
  #size = 0;

  /** The writer owns `buffer` until it finishes or replaces the buffer with a larger one. */
  constructor(buffer: Uint8Array) {
    this.#buffer = buffer;
  }

  get sizeBytes(): number {
    return this.#size;
  }

  /** Returns a view of the written bytes. The writer must not be used afterwards. */
  finish(): Uint8Array {
    return this.#size === this.#buffer.length ? this.#buffer : this.#buffer.subarray(0, this.#size);
  }

  /**
   * Like `finish`, for a writer that began with the shared buffer `scratch`. The result can be kept: it
   * is a copy, unless the writer has replaced that buffer with one that is nearly full.
   */
  finishApartFrom(scratch: Uint8Array): Uint8Array {
    const isNearlyFull = this.#buffer.length - this.#size <= this.#size * SPARE_SHARE;
    return this.#buffer !== scratch && isNearlyFull ? this.finish() : this.copy();
  }

  /** Returns a copy of the bytes written since offset `from`. The writer remains usable. */
  copy(from = 0): Uint8Array {
    return this.#buffer.slice(from, this.#size);
  }

  /**
   * Like `copy()`, but returns a view. The view is valid until the writer is rewound or the bytes
   * are modified.
   */
  view(from: number): Uint8Array {
    return this.#buffer.subarray(from, this.#size);
  }

  /** Discards everything after the first `sizeBytes` bytes. */
  rewind(sizeBytes: number): void {
    assert(sizeBytes <= this.#size, 'ByteWriter: rewound forward');
    this.#size = sizeBytes;
  }

  /** Skips `count` bytes, which the caller fills in later. */
  leave(count: number): void {
    this.#reserve(count);
    this.#size += count;
  }

  /** Like `leave`, and returns the whole buffer. The caller fills the bytes before its next call. */
  claim(count: number): Uint8Array {
    this.leave(count);
    return this.#buffer;
  }

  u8(value: number): void {
    this.#reserve(1);
    this.#buffer[this.#size++] = value;
  }

  bool(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  uint(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, 'ByteWriter: not an unsigned integer');
    this.#reserve(MAX_UINT_BYTES);
    const buffer = this.#buffer;
    let at = this.#size;
    let large = value;
    // Bitwise operators would truncate a number of more than 31 bits.
    while (large > 0x7fffffff) {
      buffer[at++] = (large % 128) | 0x80;
      large = Math.floor(large / 128);
    }
    let rest = large | 0;
    while (rest >= 0x80) {
      buffer[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    buffer[at] = rest;
    this.#size = at + 1;
  }

  /** Writes eight bytes, without losing precision anywhere in the u64 range (Z2). */
  u64(value: bigint): void {
    assert(value >= 0n && value <= 0xffff_ffff_ffff_ffffn, 'ByteWriter: not an unsigned 64-bit');
    this.#reserve(8);
    writeU64(this.#buffer, this.#size, value);
    this.#size += 8;
  }

  /** Writes bytes without a length prefix. The reader must know the length. */
  fixedBytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#buffer.set(bytes, this.#size);
    this.#size += bytes.length;
  }

  /** Like `fixedBytes`, for `bytes[from, to)`. */
  range(bytes: Uint8Array, from: number, to: number): void {
    this.#reserve(to - from);
    copyBytes(bytes, from, to, this.#buffer, this.#size);
    this.#size += to - from;
  }

  /** Writes the length, followed by the bytes. */
  bytes(bytes: Uint8Array): void {
    this.uint(bytes.length);
    this.fixedBytes(bytes);
  }

  /** Writes the byte length, followed by UTF-8. The caller must reject lone surrogates first. */
  text(text: string): void {
    if (text.length <= SHORT_TEXT && this.#tryAscii(text)) return;
    const sizeBytes = utf8SizeBytes(text);
    assert(sizeBytes !== undefined, 'ByteWriter: text with a lone surrogate');
    this.uint(sizeBytes);
    this.#reserve(sizeBytes);
    writeUtf8(text, sizeBytes, this.#buffer, this.#size);
    this.#size += sizeBytes;
  }

  /** Writes the length, followed by one byte for each character. */
  byteString(bytes: ByteString): void {
    this.uint(bytes.length);
    this.#reserve(bytes.length);
    writeByteString(bytes, this.#buffer, this.#size);
    this.#size += bytes.length;
  }

  /** Writes a short string, as most keys are, in one pass. Returns false if it is not ASCII. */
  #tryAscii(text: string): boolean {
    const { length } = text;
    this.#reserve(1 + length);
    const buffer = this.#buffer;
    const from = this.#size + 1;
    for (let i = 0; i < length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) return false;
      buffer[from + i] = unit;
    }
    buffer[from - 1] = length;
    this.#size = from + length;
    return true;
  }

  #reserve(count: number): void {
    if (this.#size + count > this.#buffer.length) this.#grow(this.#size + count);
  }

  #grow(needed: number): void {
    const grown = new Uint8Array(
      Math.max(needed + Math.floor(needed * SPARE_SHARE), 2 * this.#buffer.length),
    );
    grown.set(this.#buffer.subarray(0, this.#size));
    this.#buffer = grown;
  }
}
