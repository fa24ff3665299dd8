/** The dense encoding has six bits for each register, and fills each byte from its lowest bit. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { EditedString } from './edited-string.ts';
import { HEADER_BYTES } from './format.ts';
import { REGISTER_COUNT, type Histogram, type Registers } from './registers.ts';

const BITS = 6;
const MASK = 2 ** BITS - 1;

/** Raises each of `registers` to the counter's value. */
export function mergeDense(bytes: Uint8Array, registers: Registers): void {
  for (let index = 0, at = HEADER_BYTES; index < REGISTER_COUNT; at += 3) {
    let group = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
    for (const end = index + 4; index < end; index++, group >>= BITS) {
      if ((group & MASK) > registers[index]!) registers[index] = group & MASK;
    }
  }
}

/** Adds the registers between two offsets of a counter to a histogram, or subtracts them. */
export function tallyDense(
  stored: ByteString,
  from: number,
  to: number,
  histogram: Histogram,
  sign: 1 | -1,
): void {
  for (let at = from; at < to; at += 3) {
    const group =
      stored.charCodeAt(at) | (stored.charCodeAt(at + 1) << 8) | (stored.charCodeAt(at + 2) << 16);
    for (let shift = 0; shift < 4 * BITS; shift += BITS)
      histogram[(group >> shift) & MASK]! += sign;
  }
}

/** Returns the bytes that follow the header. */
export function packDense(registers: Registers): Uint8Array {
  const bytes = new Uint8Array((REGISTER_COUNT * BITS) / 8);
  for (let index = 0, at = 0; index < REGISTER_COUNT; index += 4) {
    let group = 0;
    for (let each = 0; each < 4; each++) group |= registers[index + each]! << (BITS * each);
    for (const end = at + 3; at < end; at++, group >>= 8) bytes[at] = group;
  }
  return bytes;
}

/** Returns whether the register was below `rank`. */
export function raiseDense(string: EditedString, index: number, rank: number): boolean {
  const at = HEADER_BYTES + ((index * BITS) >> 3);
  const shift = (index * BITS) & 7;
  const isSplit = shift + BITS > 8;
  const word = string.bytes[at]! | (isSplit ? string.bytes[at + 1]! << 8 : 0);
  if (((word >> shift) & MASK) >= rank) return false;
  const raised = (word & ~(MASK << shift)) | (rank << shift);
  const bytes = isSplit ? [raised & 0xff, raised >> 8] : [raised];
  string.replace(at, bytes.length, bytes);
  return true;
}
