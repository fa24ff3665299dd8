/**
 * The string in which Redis keeps a HyperLogLog. Its header has `HYLL`, the encoding, three unused
 * bytes, and a cached count of 64 bits, the least significant byte first. The registers follow.
 */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { CommandError } from '../../model/errors.ts';
import { REGISTER_COUNT } from './registers.ts';

export const HEADER_BYTES = 16;
export const DENSE_BYTES = HEADER_BYTES + (REGISTER_COUNT * 6) / 8;
export const ENCODING_OFFSET = 4;
export const DENSE = 0;
const SPARSE = 1;
const COUNT_OFFSET = 8;
/** The highest bit of the cached count says that it is out of date. */
export const STALE_OFFSET = 15;
export const STALE_BIT = 0x80;

/** A sparse counter with one run of 16,384 zeros. */
export const EMPTY_COUNTER: ByteString = `${'HYLL\x01'.padEnd(HEADER_BYTES, '\0')}\x7f\xff`;

export function isDense(value: ByteString): boolean {
  return value.charCodeAt(ENCODING_OFFSET) === DENSE;
}

/** Throws unless the string has a valid header, and the right length if it is dense. */
export function checkHeader(value: ByteString): void {
  const isValid = isDense(value)
    ? value.length === DENSE_BYTES
    : value.charCodeAt(ENCODING_OFFSET) === SPARSE && value.length >= HEADER_BYTES;
  if (isValid && value.startsWith('HYLL')) return;
  throw new CommandError('WRONGTYPE Key is not a valid HyperLogLog string value.');
}

export function corrupted(): CommandError {
  return new CommandError('INVALIDOBJ Corrupted HLL object detected');
}

/** Returns undefined if the count is out of date. */
export function cachedCountOf(value: ByteString): bigint | undefined {
  if (value.charCodeAt(STALE_OFFSET) & STALE_BIT) return undefined;
  let count = 0n;
  for (let at = HEADER_BYTES - 1; at >= COUNT_OFFSET; at--) {
    count = (count << 8n) | BigInt(value.charCodeAt(at));
  }
  return count;
}
