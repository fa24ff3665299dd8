/**
 * Finds the random ids in jobs: UUIDs, and hex strings such as Sidekiq's. A worker's record of a job
 * repeats them, which tells it from another client's write, even on a new connection.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';

const JOB_ID =
  /(?<![\da-f])(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[\da-f]{24,40})(?![\da-f])/g;

/** The ids of a large job precede or follow its payload, so only this much of each end is searched. */
export const SEARCHED_BYTES = 32 * 1_024;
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

function endsOf(string: ByteString): ByteString {
  if (string.length <= 2 * SEARCHED_BYTES) return string;
  return `${string.slice(0, SEARCHED_BYTES)} ${string.slice(-SEARCHED_BYTES)}`;
}
