/**
 * Decodes byte strings that tend to recur, such as the keys in a series of effects, or the fields of
 * a queue's jobs. A small cache returns the same string for the same bytes, which saves an allocation.
 * The result always equals that of `readByteString`.
 */

import { readByteString, type ByteString } from './byte-string.ts';

const MAX_LENGTH = 128;
const SLOT_BITS = 10;
/** Keys usually share a prefix and differ at the end. */
const HASHED_LAST_BYTES = 8;

const recent: ByteString[] = Array.from({ length: 1 << SLOT_BITS }, () => '');
/** The bytes of those strings, because V8 reads an array faster than a string. */
const recentBytes = new Uint8Array(MAX_LENGTH << SLOT_BITS);

export function readRecurringString(bytes: Uint8Array, from: number, to: number): ByteString {
  const length = to - from;
  if (length > MAX_LENGTH) return readByteString(bytes, from, to);
  let hash = length;
  for (let at = Math.max(from, to - HASHED_LAST_BYTES); at < to; at++) {
    hash = (31 * hash + bytes[at]!) | 0;
  }
  const slot = Math.imul(hash, 0x9e3779b1) >>> (32 - SLOT_BITS);
  const known = recent[slot]!;
  const knownAt = slot * MAX_LENGTH;
  if (known.length === length) {
    let at = length - 1;
    while (at >= 0 && recentBytes[knownAt + at] === bytes[from + at]) at--;
    if (at < 0) return known;
  }
  const decoded = readByteString(bytes, from, to);
  for (let at = 0; at < length; at++) recentBytes[knownAt + at] = bytes[from + at]!;
  return (recent[slot] = decoded);
}
