/**
 * What an entry costs to replay beyond its size, in bytes of ordinary entries that take about as long.
 *
 * From feature level 6 on, this work brings the next snapshot nearer (D44). Snapshots store its sum, so
 * these figures belong to the format (O3). They depend on the content of the state, never on its layout.
 */

const COPIED_BYTES_PER_WORK = 128;
/** A patch of a longer string copies about this much on average. */
const MAX_PATCH_COPY_BYTES = 16 * 1_024;
/** A shorter copy takes less time than the rest of its entry. */
const MIN_COPY_BYTES = 1_024;
const WORK_PER_ELEMENT = 16;
/** What a small element counts under the quota. */
const BYTES_PER_ELEMENT = 128;

export function workOfCopy(sizeBytes: number): number {
  return sizeBytes < MIN_COPY_BYTES ? 0 : Math.floor(sizeBytes / COPIED_BYTES_PER_WORK);
}

/** `length` is that of the patched string. */
export function workOfPatch(length: number, movesRest: boolean): number {
  return workOfCopy(movesRest ? length : Math.min(length, MAX_PATCH_COPY_BYTES));
}

/** One edit has removed about `count` elements, which counted `freedBytes` under the quota. */
export function workOfRemoval(freedBytes: number, count = Infinity): number {
  return (
    WORK_PER_ELEMENT * Math.min(count, Math.floor(freedBytes / BYTES_PER_ELEMENT)) +
    workOfCopy(freedBytes)
  );
}

/** An effect passes all rows of the native table, including free ones, and moves `keyCount` keys. */
export function workOfPass(rowCount: number, keyCount = 0): number {
  return Math.floor(rowCount / 2) + WORK_PER_ELEMENT * keyCount;
}
