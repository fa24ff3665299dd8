/**
 * Where every entry of the log stands: one extent per append that is still visible, not per entry.
 *
 * Extents are sorted and contiguous; extent i ends where i + 1 begins, the last one at the length
 * of the log. 28 bytes each. Their numbers are names, by which others find theirs: when the front of
 * the log goes, the others keep their numbers.
 */

import { assert } from '../../assert.js';

/** The record that holds an extent's entries; `entriesOffset` counts from the record's start. */
export interface RecordPlace {
  readonly seq: number;
  readonly offset: number;
  readonly sizeBytes: number;
  readonly entriesOffset: number;
}

const FIRST_CAPACITY = 256;
/** `seq` of an extent that is not in a segment yet. */
const UNPLACED = 0;

export class EntryIndex {
  /** The length of the log. */
  #acceptedIdx = 0;
  /** Extents [#first, #next) are there. */
  #first = 0;
  #next = 0;
  /** The extent whose fields stand at 0. */
  #base = 0;
  #firstIdx = new Float64Array(FIRST_CAPACITY);
  #seq = new Float64Array(FIRST_CAPACITY);
  /** Three per extent: offset, sizeBytes, entriesOffset. */
  #places = new Uint32Array(3 * FIRST_CAPACITY);

  /** The oldest extent that is there. */
  get firstExtent(): number {
    return this.#first;
  }

  /** The number that the next extent gets. */
  get nextExtent(): number {
    return this.#next;
  }

  /** Cuts the log at `fromIdx`. Gives the extent of the entries, if there are any. */
  append(fromIdx: number, entryCount: number): number | undefined {
    while (this.#next > this.#first && this.firstIdx(this.#next - 1) >= fromIdx) this.#next -= 1;
    this.#acceptedIdx = fromIdx + entryCount;
    if (entryCount === 0) return undefined;
    const extent = this.#next;
    this.#next += 1;
    if (extent - this.#base === this.#firstIdx.length) this.#makeRoom();
    this.#firstIdx[extent - this.#base] = fromIdx;
    this.#seq[extent - this.#base] = UNPLACED;
    return extent;
  }

  /** Drops extents that end at or below `compactedIdx`. A shorter log goes on at `snapshotIdx`. */
  compact(compactedIdx: number, snapshotIdx: number): void {
    while (this.#first < this.#next && this.endIdx(this.#first) <= compactedIdx) this.#first += 1;
    this.#acceptedIdx = Math.max(this.#acceptedIdx, snapshotIdx);
  }

  setPlace(extent: number, place: RecordPlace): void {
    assert(this.#has(extent), 'only an extent of the index has a place');
    const at = extent - this.#base;
    this.#seq[at] = place.seq;
    this.#places[3 * at] = place.offset;
    this.#places[3 * at + 1] = place.sizeBytes;
    this.#places[3 * at + 2] = place.entriesOffset;
  }

  place(extent: number): RecordPlace {
    const seq = this.seqOf(extent);
    assert(seq !== undefined, 'a place is asked for once it is known');
    const at = extent - this.#base;
    return {
      seq,
      offset: this.#places[3 * at]!,
      sizeBytes: this.#places[3 * at + 1]!,
      entriesOffset: this.#places[3 * at + 2]!,
    };
  }

  /** The segment that holds the extent; undefined: none yet. */
  seqOf(extent: number): number | undefined {
    const seq = this.#has(extent) ? this.#seq[extent - this.#base] : UNPLACED;
    return seq === UNPLACED ? undefined : seq;
  }

  firstIdx(extent: number): number {
    return this.#firstIdx[extent - this.#base]!;
  }

  /** Where the extent ends. */
  endIdx(extent: number): number {
    return extent + 1 < this.#next ? this.firstIdx(extent + 1) : this.#acceptedIdx;
  }

  /** The extent that holds `idx`: the last one that begins at or before it. */
  find(idx: number): number {
    let low = this.#first;
    let high = this.#next - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.firstIdx(middle) <= idx) low = middle;
      else high = middle - 1;
    }
    assert(this.#has(low) && this.firstIdx(low) <= idx, 'every entry lies in an extent');
    return low;
  }

  #has(extent: number): boolean {
    return extent >= this.#first && extent < this.#next;
  }

  /** Forgets what stands before the first extent; grows if that is not much. */
  #makeRoom(): void {
    const from = this.#first - this.#base;
    const capacity = this.#firstIdx.length;
    const newCapacity = 2 * from > capacity ? capacity : 2 * capacity;
    this.#firstIdx = moved(this.#firstIdx.subarray(from), new Float64Array(newCapacity));
    this.#seq = moved(this.#seq.subarray(from), new Float64Array(newCapacity));
    this.#places = moved(this.#places.subarray(3 * from), new Uint32Array(3 * newCapacity));
    this.#base = this.#first;
  }
}

function moved<A extends Float64Array | Uint32Array>(from: A, to: A): A {
  to.set(from);
  return to;
}
