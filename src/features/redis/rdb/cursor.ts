/**
 * Reads the numbers and strings of RDB from a file or from memory. The input is not trusted: every
 * length is compared with the bytes that remain before anything is allocated for it.
 */

import {
  arrayOfBytes,
  fastViewOf,
  readByteString,
  type ByteString,
} from '../../../core/base/codec/byte-string.ts';
import { check, TruncatedError, type Meter } from './format.ts';
import { decompress } from './lzf.ts';

export interface ByteSource {
  readonly sizeBytes: number;
  /** Returns fewer than `length` bytes only at the end. The result stays valid. */
  read(position: number, length: number): Uint8Array;
}

/** A string that was skipped, because it is longer than the caller accepts. */
export interface Oversized {
  readonly skippedBytes: number;
}

const WINDOW_BYTES = 64 * 1_024;
const READ_WORK = 1;
const FIRST_SPECIAL = 0xc0;
const COMPRESSED = 0xc3;
const SCRATCH = new DataView(new ArrayBuffer(8));
const NO_BYTES = new Uint8Array(0);

export class Cursor {
  /** The caller may move it back to a position that it has passed. */
  position = 0;
  readonly meter: Meter;
  readonly #source: ByteSource | undefined;
  readonly #sizeBytes: number;
  #window: Uint8Array;
  #windowPosition = 0;

  constructor(source: ByteSource | Uint8Array, meter: Meter) {
    const isInMemory = source instanceof Uint8Array;
    this.meter = meter;
    this.#source = isInMemory ? undefined : source;
    this.#sizeBytes = isInMemory ? source.length : source.sizeBytes;
    this.#window = isInMemory ? fastViewOf(source) : NO_BYTES;
  }

  get remainingBytes(): number {
    return this.#sizeBytes - this.position;
  }

  skip(sizeBytes: number): void {
    if (sizeBytes > this.remainingBytes) throw new TruncatedError();
    this.meter.charge(READ_WORK);
    this.position += sizeBytes;
  }

  u8(): number {
    const at = this.#take(1);
    return this.#window[at]!;
  }

  /** Reads an unsigned little-endian number of at most 6 bytes. */
  uint(sizeBytes: number): number {
    const from = this.#take(sizeBytes);
    let number = 0;
    for (let at = from + sizeBytes - 1; at >= from; at--) number = number * 256 + this.#window[at]!;
    return number;
  }

  /** Reads a signed little-endian number of at most 4 bytes. */
  int(sizeBytes: number): number {
    const unusedBits = 32 - 8 * sizeBytes;
    return (this.uint(sizeBytes) << unusedBits) >> unusedBits;
  }

  uint32BigEndian(): number {
    return this.#scratch(4).getUint32(0);
  }

  int64(): bigint {
    return this.#scratch(8).getBigInt64(0, true);
  }

  double(): number {
    return this.#scratch(8).getFloat64(0, true);
  }

  /** Reads bytes without a prefix. */
  raw(sizeBytes: number): ByteString {
    const at = this.#take(sizeBytes);
    this.meter.charge(2 + (sizeBytes >> 6));
    this.meter.allocate(sizeBytes);
    return readByteString(this.#window, at, at + sizeBytes);
  }

  /** Reads a length, which is rounded beyond 2^53. */
  length(): number {
    return Number(this.#length(this.u8()));
  }

  exactLength(): bigint {
    return BigInt(this.#length(this.u8()));
  }

  /** Reads a string in any of its encodings. */
  string(maxBytes: number): ByteString | Oversized {
    const first = this.u8();
    if (first >= FIRST_SPECIAL) {
      const special = this.#special(first, maxBytes);
      return special instanceof Uint8Array ? readByteString(special) : special;
    }
    const sizeBytes = Number(this.#length(first));
    return sizeBytes > maxBytes ? this.#oversized(sizeBytes, sizeBytes) : this.raw(sizeBytes);
  }

  /** Like `string`, but returns a cursor on its bytes. */
  nested(maxBytes: number): Cursor | Oversized {
    const first = this.u8();
    const bytes =
      first >= FIRST_SPECIAL ? this.#special(first, maxBytes) : this.#plain(first, maxBytes);
    this.meter.charge(10 * READ_WORK);
    if (typeof bytes === 'string') return new Cursor(arrayOfBytes(bytes), this.meter);
    return bytes instanceof Uint8Array ? new Cursor(bytes, this.meter) : bytes;
  }

  skipString(): void {
    this.string(-1);
  }

  #plain(first: number, maxBytes: number): Uint8Array | Oversized {
    const sizeBytes = Number(this.#length(first));
    return sizeBytes > maxBytes ? this.#oversized(sizeBytes, sizeBytes) : this.#view(sizeBytes);
  }

  /** Reads a string that is stored as an integer, or is compressed. */
  #special(first: number, maxBytes: number): ByteString | Uint8Array | Oversized {
    if (first < COMPRESSED) return String(this.int(1 << (first - FIRST_SPECIAL)));
    check(first === COMPRESSED, 'a string has an invalid encoding');
    const storedBytes = this.length();
    const sizeBytes = this.length();
    if (sizeBytes > maxBytes) return this.#oversized(sizeBytes, storedBytes);
    check(storedBytes <= 2 * sizeBytes, 'a compressed string is too long');
    this.meter.charge(20 * READ_WORK);
    return decompress(this.#view(storedBytes), sizeBytes, this.meter);
  }

  #oversized(skippedBytes: number, storedBytes: number): Oversized {
    this.skip(storedBytes);
    return { skippedBytes };
  }

  #length(first: number): number | bigint {
    if (first < 0x40) return first;
    if (first < 0x80) return ((first & 0x3f) << 8) | this.u8();
    if (first === 0x80) return this.uint32BigEndian();
    check(first === 0x81, 'a length has an invalid encoding');
    return this.#scratch(8).getBigUint64(0);
  }

  #view(sizeBytes: number): Uint8Array {
    const at = this.#take(sizeBytes);
    return this.#window.subarray(at, at + sizeBytes);
  }

  #scratch(sizeBytes: number): DataView {
    const from = this.#take(sizeBytes);
    for (let at = 0; at < sizeBytes; at++) SCRATCH.setUint8(at, this.#window[from + at]!);
    return SCRATCH;
  }

  /** Advances, and returns where the bytes are in the window, which this call may replace. */
  #take(sizeBytes: number): number {
    const { position } = this;
    this.skip(sizeBytes);
    const at = position - this.#windowPosition;
    if (at >= 0 && at + sizeBytes <= this.#window.length) return at;
    this.#window = fastViewOf(this.#source!.read(position, Math.max(sizeBytes, WINDOW_BYTES)));
    this.#windowPosition = position;
    if (this.#window.length < sizeBytes) throw new TruncatedError();
    return 0;
  }
}
