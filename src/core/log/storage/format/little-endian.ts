/**
 * Reads and writes the little-endian integers of all on-disk formats.
 *
 * A u64 is a Number here, handled as two 32-bit halves. `readU64` may return a value above 2^53 -
 * 1, which the decoder must reject with `Number.isSafeInteger` (N10). Offsets are not checked:
 * callers check lengths first.
 */

import { hasEqualBytes } from '../../../base/bytes.ts';
import { readU32, writeU32 } from '../../../base/codec/fixed-width.ts';

export { readU32, writeU32 };

export function writeU16(bytes: Uint8Array, offset: number, value: number): void {
  bytes[offset] = value;
  bytes[offset + 1] = value >>> 8;
}

export function writeU64(bytes: Uint8Array, offset: number, value: number): void {
  writeU32(bytes, offset, (value % 2 ** 32) | 0);
  writeU32(bytes, offset + 4, Math.floor(value / 2 ** 32));
}

export function readU16(bytes: Uint8Array, offset: number): number {
  return bytes[offset]! | (bytes[offset + 1]! << 8);
}

export function readU64(bytes: Uint8Array, offset: number): number {
  return readU32(bytes, offset) + readU32(bytes, offset + 4) * 2 ** 32;
}

const MAX_LOOP_BYTES = 256;

/** Whether [from, to) holds nothing but zero bytes. */
export function isZero(bytes: Uint8Array, from: number, to: number): boolean {
  // A long range, such as the unused end of a segment, is zero if its first byte is, and each byte equals the next.
  if (to - from > MAX_LOOP_BYTES && to <= bytes.length) {
    const [head, tail] = [bytes.subarray(from, to - 1), bytes.subarray(from + 1, to)];
    return bytes[from] === 0 && hasEqualBytes(head, tail);
  }
  for (let i = from; i < to; i++) if (bytes[i] !== 0) return false;
  return true;
}

export function align8(size: number): number {
  return (size + 7) & ~7;
}
