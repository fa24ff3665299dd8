/**
 * Maps log indices to the records that hold the entries.
 *
 * The index has one extent (a run of entries, 28 bytes) for each append that is still visible.
 * Extents are sorted and contiguous: extent i ends where i + 1 begins, and the last one ends at the
 * length of the log. Callers refer to extents by number, so compaction never renumbers them.
 */

import { assert } from '../../../base/assert.ts';

/** The record that holds an extent's entries; `entriesOffset` counts from the record's start. */
export interface RecordPlace {
  readonly seq: number;
  readonly offset: number;
  readonly sizeBytes: number;
  readonly entriesOffset: number;
}

const FIRST_CAPACITY = 256;
/** The `seq` of an extent that has not been assigned to a segment yet. */
const UNPLACED = 0;

export class EntryIndex {
  /** The length of the log. */
  #acceptedIdx = 0;
  /** The live extents are [#first, #next). */
  #first: number;
  #next: number;
  /** The number of the extent that is stored at position 0 of the arrays. */
  #base: number;
  #firstIdx = new Float64Array(FIRST_CAPACITY);
  #seq = new Float64Array(FIRST_CAPACITY);
  /** Three values per extent: offset, sizeBytes and entriesOffset. */
  #places = new Uint32Array(3 * FIRST_CAPACITY);

  /** Extent numbers begin at `firstExtent`, and grow with every append until the process exits. */
  constructor(firstExtent = 0) {
    this.#first = firstExtent;
    this.#next = firstExtent;
    this.#base = firstExtent;
  }

  /** The number of the oldest live extent. */
  get firstExtent(): number {
    return this.#first;
  }

  /** The number that the next extent gets. */
  get nextExtent(): number {
    return this.#next;
  }

  /** Truncates the log at `fromIdx` and appends. Returns the new extent, if `entryCount` > 0. */
  append(fromIdx: number, entryCount: number): number | undefined {
    while (this.#next > this.#first && this.firstIdx(this.#next - 1) >= fromIdx) this.#next -= 1;
    this.#acceptedIdx = fromIdx + entryCount;
    if (entryCount === 0) return undefined;
    const extent = this.#next;
    this.#next += 1;
    if (extent - this.#base === this.#firstIdx.length) this.#reallocate();
    this.#firstIdx[extent - this.#base] = fromIdx;
    this.#seq[extent - this.#base] = UNPLACED;
    return extent;
  }

  /**
   * Drops the extents that end at or below `compactedIdx`. If the log is shorter than
   * `snapshotIdx`, its length becomes `snapshotIdx`.
   */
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
    assert(seq !== undefined, 'the extent has not been assigned to a segment');
    const at = extent - this.#base;
    return {
      seq,
      offset: this.#places[3 * at]!,
      sizeBytes: this.#places[3 * at + 1]!,
      entriesOffset: this.#places[3 * at + 2]!,
    };
  }

  /** The number of the segment that holds the extent, or undefined if it has none yet. */
  seqOf(extent: number): number | undefined {
    const seq = this.#has(extent) ? this.#seq[extent - this.#base] : UNPLACED;
    return seq === UNPLACED ? undefined : seq;
  }

  firstIdx(extent: number): number {
    return this.#firstIdx[extent - this.#base]!;
  }

  /** The index after the extent's last entry. */
  endIdx(extent: number): number {
    return extent + 1 < this.#next ? this.firstIdx(extent + 1) : this.#acceptedIdx;
  }

  /** The extent that holds `idx`: the last one that begins at or before it. */
  find(idx: number): number {
    let low = this.#first;
    let high = this.#next - 1;
    while (low < high) {
      // Extent numbers outgrow 32 bits, so a shift would wrap.
      const middle = Math.ceil((low + high) / 2);
      if (this.firstIdx(middle) <= idx) low = middle;
      else high = middle - 1;
    }
    assert(this.#has(low) && this.firstIdx(low) <= idx, 'every entry belongs to an extent');
    return low;
  }

  #has(extent: number): boolean {
    return extent >= this.#first && extent < this.#next;
  }

  /** Reclaims the slots of dropped extents, and doubles the arrays unless that frees over half. */
  #reallocate(): void {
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
