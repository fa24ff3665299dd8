/**
 * The id of a stream entry: two unsigned 64-bit numbers, the milliseconds and a sequence number.
 * An id is held as 16 big-endian bytes in a string, so that `<` and `===` compare ids.
 */

import type { ByteString } from '../../../../base/codec/byte-string.ts';

export type StreamId = ByteString;

export const ID_BYTES = 16;
const HALF_BYTES = ID_BYTES / 2;
const WORD = 2 ** 32;

export const MIN_ID: StreamId = '\0'.repeat(ID_BYTES);
export const MAX_ID: StreamId = '\xff'.repeat(ID_BYTES);

/** Each part is a safe integer, or a bigint of at most 64 bits. */
export function idOf(ms: number | bigint, sequence: number | bigint): StreamId {
  return bytesOfHalf(ms) + bytesOfHalf(sequence);
}

export function hasSameTime(a: StreamId, b: StreamId): boolean {
  return a.startsWith(b.slice(0, HALF_BYTES));
}

/** Formats an id, or the id of an entry, as `MS-SEQUENCE`. */
export function formatId(id: StreamId): string {
  return `${halfAt(id, 0)}-${halfAt(id, HALF_BYTES)}`;
}

/** Returns undefined for the highest id. */
export function nextId(id: StreamId): StreamId | undefined {
  return step(id, 1, MAX_ID, MIN_ID);
}

/** Returns undefined for the lowest id. */
export function previousId(id: StreamId): StreamId | undefined {
  return step(id, -1, MIN_ID, MAX_ID);
}

/** The trailing bytes that equal those of `limit` overflow into those of `wrapped`. */
function step(id: StreamId, by: 1 | -1, limit: StreamId, wrapped: StreamId): StreamId | undefined {
  let at = ID_BYTES - 1;
  while (at >= 0 && id[at] === limit[at]) at -= 1;
  if (at < 0) return undefined;
  return id.slice(0, at) + String.fromCharCode(id.charCodeAt(at) + by) + wrapped.slice(at + 1);
}

function bytesOfHalf(half: number | bigint): ByteString {
  const high = typeof half === 'number' ? Math.floor(half / WORD) : Number(half >> 32n);
  const low = typeof half === 'number' ? half % WORD : Number(half & 0xffff_ffffn);
  return bytesOfWord(high) + bytesOfWord(low);
}

function bytesOfWord(word: number): ByteString {
  return String.fromCharCode(word >>> 24, (word >>> 16) & 255, (word >>> 8) & 255, word & 255);
}

function halfAt(id: StreamId, at: number): number | bigint {
  const high = wordAt(id, at);
  const low = wordAt(id, at + 4);
  return high < 2 ** 21 ? high * WORD + low : (BigInt(high) << 32n) + BigInt(low);
}

function wordAt(id: StreamId, at: number): number {
  let word = 0;
  for (let i = at; i < at + 4; i++) word = word * 256 + id.charCodeAt(i);
  return word;
}
