/**
 * Keeps the rows in key order, for scans. Sorting is lazy, so it adds little to a write. A row is
 * the numbered slot of the store that holds one key and its value.
 *
 * A new row is only noted, that is, added to an unsorted list. `sortIn` moves it into place, when
 * the node is idle or before a scan. The order is kept in blocks, so an insertion moves a few
 * hundred rows at most. If many rows are new, as after a start, an incremental bulk sort rebuilds
 * the order.
 *
 * Invariant: every row that has a key is in a block, noted, or waiting in the rebuild. A block
 * holds only rows that have a key, each once.
 */

import { assert } from '../../../base/assert.ts';
import { KeySort, type SortSteps } from './key-sort.ts';
import { RowBlock } from './row-block.ts';
import type { Rows } from './rows.ts';

/** The number of rows in a new block, which leaves it half empty for insertions. */
const FIRST_BLOCK_ROWS = 512;
/**
 * Notes of deleted keys stay until they are sorted. To bound their memory, each new note also
 * processes a few old ones once there are more than twice as many notes as keys, plus this slack.
 */
const NOTE_SLACK = 1_024;
const NOTES_AT_ONCE = 4;
const MIN_REBUILD_ROWS = 4_096;
/** Inserting a row takes about as long as this many rows take in a rebuild. */
const REBUILD_SPEEDUP = 8;
/**
 * The costs of inserting and of appending a row, in the unit of `SortSteps`: rows moved by the bulk
 * sort.
 */
const MOVES_PER_INSERT = 512;
const APPEND_COST = 8;

interface Rebuild {
  readonly steps: SortSteps;
  /**
   * 1 for a row that got a key after the rebuild began. The rebuild skips it, because it is noted.
   */
  readonly isChanged: Uint8Array;
}

export interface KeyBounds {
  /** The lower bound, inclusive. */
  readonly from: string;
  /** The upper bound, exclusive. If undefined, there is none. */
  readonly to: string | undefined;
}

export class OrderedKeys {
  readonly #rows: Rows;
  /** The noted rows, unsorted. No block is empty. */
  #noted: RowBlock[] = [];
  #notedCount = 0;
  /** Sorted blocks of sorted rows, none empty. */
  #blocks: RowBlock[] = [];
  /** The block and the position of the last insertion. */
  readonly #lastPlace = { index: 0, at: 0 };
  #addedCount = 0;
  #rebuild: Rebuild | undefined;
  /** How many of the noted rows arrived during the last rebuild. */
  #leftoverCount = 0;

  constructor(rows: Rows) {
    this.#rows = rows;
  }

  /** Notes that the row has just received a key that is new to the store. */
  added(row: number, storedCount: number): void {
    let block = this.#noted.at(-1);
    if (block === undefined || block.isFull) this.#noted.push((block = new RowBlock()));
    block.push(row);
    this.#notedCount += 1;
    this.#addedCount += 1;
    const isChanged = this.#rebuild?.isChanged;
    if (isChanged !== undefined && row < isChanged.length) isChanged[row] = 1;
    if (this.#notedCount > 2 * storedCount + NOTE_SLACK) this.#advance(NOTES_AT_ONCE);
  }

  /** Removes the row from the order. Call this while the row still has its key. */
  removing(row: number): void {
    const key = this.#keyOf(row);
    const index = this.#blockIndex(key);
    const block = this.#blocks[index];
    if (block === undefined) return;
    const at = this.#lowerBound(block, key);
    if (block.at(at) !== row) return;
    block.removeAt(at);
    if (block.count === 0) this.#blocks.splice(index, 1);
    else if (!this.#mergeWithNext(index)) this.#mergeWithNext(index - 1);
  }

  /** Merges two sparse blocks, so that the keys left by a mass delete do not keep a block each. */
  #mergeWithNext(index: number): boolean {
    const [block, next] = [this.#blocks[index], this.#blocks[index + 1]];
    if (block === undefined || next === undefined) return false;
    if (block.count + next.count > FIRST_BLOCK_ROWS) return false;
    for (const row of next) block.push(row);
    this.#blocks.splice(index + 1, 1);
    return true;
  }

  /** The number of blocks, which determines the memory use. */
  get blockCount(): number {
    return this.#blocks.length + this.#noted.length;
  }

  /** How many rows were ever added. */
  get addedCount(): number {
    return this.#addedCount;
  }

  /**
   * Does about the work of inserting this many noted rows. False when the order is complete.
   *
   * A rebuild also pauses once `isSliceOver` returns true. Its counted work says little about its
   * time, because V8 may do milliseconds of garbage collection for each block that is allocated.
   */
  sortIn(atMost: number, isSliceOver?: () => boolean): boolean {
    if (atMost > 0 && this.#isRebuildFaster()) this.#beginRebuild();
    this.#advance(atMost, isSliceOver);
    return this.#rebuild !== undefined || this.#notedCount > 0;
  }

  #advance(atMost: number, isSliceOver?: () => boolean): void {
    let left = atMost;
    while (left > 0 && this.#rebuild !== undefined) {
      const step = this.#rebuild.steps.next();
      if (step.done === true) {
        this.#rebuild = undefined;
        this.#leftoverCount = this.#notedCount;
      } else if (isSliceOver?.() === true) return;
      else left -= step.value / MOVES_PER_INSERT;
    }
    for (; left > 0 && this.#notedCount > 0; left--) {
      const row = this.#takeNoted();
      const key = this.#rows.keyOf(row);
      if (key !== undefined) this.#insert(row, key);
    }
    this.#leftoverCount = Math.min(this.#leftoverCount, this.#notedCount);
  }

  *ascending(bounds: KeyBounds): Generator<number, void> {
    this.sortIn(Infinity);
    for (let b = this.#blockIndex(bounds.from); b < this.#blocks.length; b++) {
      const block = this.#blocks[b]!;
      for (let at = this.#lowerBound(block, bounds.from); at < block.count; at++) {
        const row = block.at(at);
        if (bounds.to !== undefined && this.#rows.compareKey(row, bounds.to) >= 0) return;
        yield row;
      }
    }
  }

  *descending(bounds: KeyBounds): Generator<number, void> {
    this.sortIn(Infinity);
    let b = this.#blocks.length - 1;
    if (bounds.to !== undefined) b = Math.min(b, this.#blockIndex(bounds.to));
    for (; b >= 0; b--) {
      const block = this.#blocks[b]!;
      const end = bounds.to === undefined ? block.count : this.#lowerBound(block, bounds.to);
      for (let at = end - 1; at >= 0; at--) {
        const row = block.at(at);
        if (this.#rows.compareKey(row, bounds.from) < 0) return;
        yield row;
      }
    }
  }

  /**
   * Rows that arrived during a rebuild do not start another, or a scan could wait forever under
   * load (R11).
   */
  #isRebuildFaster(): boolean {
    const newCount = this.#notedCount - 2 * this.#leftoverCount;
    const leastCount = Math.max(MIN_REBUILD_ROWS, this.#rows.rowCount / REBUILD_SPEEDUP);
    return this.#rebuild === undefined && newCount > leastCount;
  }

  #beginRebuild(): void {
    this.#noted = [];
    this.#notedCount = 0;
    this.#blocks = [];
    const isChanged = new Uint8Array(this.#rows.rowCount);
    this.#rebuild = { isChanged, steps: this.#rebuildSteps(new KeySort(this.#rows), isChanged) };
  }

  *#rebuildSteps(sort: KeySort, isChanged: Uint8Array): SortSteps {
    const order = yield* sort.steps();
    // Each step allocates at most one block.
    for (let from = 0; from < order.length; from += FIRST_BLOCK_ROWS) {
      const to = Math.min(from + FIRST_BLOCK_ROWS, order.length);
      for (let at = from; at < to; at++) {
        const row = order[at]!;
        if (isChanged[row] === 0 && !this.#rows.isFree(row)) this.#append(row);
      }
      yield (to - from) * APPEND_COST;
    }
  }

  #append(row: number): void {
    let block = this.#blocks.at(-1);
    if (block === undefined || block.count >= FIRST_BLOCK_ROWS) {
      this.#blocks.push((block = new RowBlock()));
    }
    block.push(row);
  }

  #insert(row: number, key: string): void {
    if (this.#blocks.length === 0) {
      this.#append(row);
      return;
    }
    const place = this.#lastPlace;
    if (!this.#belongsAtLastPlace(key)) {
      place.index = Math.min(this.#blockIndex(key), this.#blocks.length - 1);
      place.at = this.#lowerBound(this.#blocks[place.index]!, key);
    }
    const { index, at } = place;
    const block = this.#blocks[index]!;
    // The row lost its key and got another one while its first note was waiting.
    if (at < block.count && block.at(at) === row) return;
    block.insert(at, row);
    if (block.isFull) this.#blocks.splice(index + 1, 0, block.split());
  }

  /**
   * The newest note is taken first. If keys arrive in ascending order, as those of an import do, each
   * one thus belongs where the previous one was inserted. The blocks may have changed since then.
   */
  #belongsAtLastPlace(key: string): boolean {
    const { index, at } = this.#lastPlace;
    const block = this.#blocks[index];
    if (block === undefined || at >= block.count) return false;
    const before =
      at > 0 ? block.at(at - 1) : index > 0 ? this.#blocks[index - 1]!.last : undefined;
    if (before !== undefined && this.#rows.compareKey(before, key) >= 0) return false;
    return this.#rows.compareKey(block.at(at), key) >= 0;
  }

  #takeNoted(): number {
    const block = this.#noted.at(-1);
    assert(block !== undefined, 'a noted row is in a block');
    this.#notedCount -= 1;
    const row = block.pop();
    if (block.count === 0) this.#noted.pop();
    return row;
  }

  /**
   * The first block whose last key is not below this one; the number of blocks if there is none.
   */
  #blockIndex(key: string): number {
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const block = this.#blocks[middle]!;
      if (this.#rows.compareKey(block.last, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The position of the first row whose key is not below this one. */
  #lowerBound(block: RowBlock, key: string): number {
    let low = 0;
    let high = block.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#rows.compareKey(block.at(middle), key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #keyOf(row: number): string {
    const key = this.#rows.keyOf(row);
    assert(key !== undefined, 'a row has no key');
    return key;
  }
}
