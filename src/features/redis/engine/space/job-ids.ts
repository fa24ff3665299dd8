/**
 * Finds the random ids in jobs: UUIDs, and hex strings such as Sidekiq's. A worker's record of a job
 * repeats them, which tells it from another client's write, even on a new connection.
 */

import { readByteString, type ByteString } from '../../../../core/base/codec/byte-string.ts';

const JOB_ID =
  /(?<![\da-f])(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[\da-f]{24,40})(?![\da-f])/g;

/** The ids of a large job precede or follow its payload, so only this much of each end is searched. */
export const SEARCHED_BYTES = 32 * 1_024;
const MIN_ID_BYTES = 24;
const IS_ID_BYTE = Uint8Array.from({ length: 256 }, (_, byte) =>
  Number(/[\da-f-]/.test(String.fromCharCode(byte))),
);
const MAX_IDS = 512;
const MAX_SEARCHED_BYTES = 8 * SEARCHED_BYTES;

export function jobIdsOf(strings: Iterable<ByteString>): ReadonlySet<string> {
  const ids = new Set<string>();
  let searchedBytes = 0;
  for (const string of strings) {
    const ends = endsOf(string);
    for (const [id] of ends.matchAll(JOB_ID)) if (ids.add(id).size === MAX_IDS) return ids;
    searchedBytes += ends.length;
    if (searchedBytes > MAX_SEARCHED_BYTES) break;
  }
  return ids;
}

/**
 * Returns the stretches of the bytes that may contain ids. Every node searches every take, so this
 * skips ahead by the length of an id wherever it can.
 */
export function idCandidatesIn(bytes: Uint8Array): ByteString[] {
  const candidates: ByteString[] = [];
  for (let at = MIN_ID_BYTES - 1; at < bytes.length; at += MIN_ID_BYTES) {
    if (IS_ID_BYTE[bytes[at]!] === 0) continue;
    let from = at;
    while (from > 0 && IS_ID_BYTE[bytes[from - 1]!] === 1) from -= 1;
    while (at < bytes.length && IS_ID_BYTE[bytes[at]!] === 1) at += 1;
    if (at - from >= MIN_ID_BYTES) candidates.push(readByteString(bytes, from, at));
  }
  return candidates;
}

function endsOf(string: ByteString): ByteString {
  if (string.length <= 2 * SEARCHED_BYTES) return string;
  return `${string.slice(0, SEARCHED_BYTES)} ${string.slice(-SEARCHED_BYTES)}`;
}
