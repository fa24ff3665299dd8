/**
 * Sorts all rows (the store's numbered slots, one for each key) by key, in steps of bounded size.
 * This is a most-significant-digit radix sort: it orders a range by a 32-bit word that holds the
 * next few characters of each key, and then sorts each run of equal words by the following
 * characters.
 *
 * Keys may change between two steps. The sort compares only the words that it has cached, so a row
 * whose key changed ends up in an arbitrary place without disturbing the order of the other rows.
 */

import type { Rows } from './rows.ts';

/**
 * A word holds four characters below U+00FF, or two of any kind. 0 stands for the end of the key.
 */
const NARROW_BITS = 8;
const WIDE_BITS = 16;
const WORD_BITS = 32;
const BUCKETS = 256;
/** Insertion sort is faster for ranges up to this length. */
const SHORT_RANGE = 48;
const STEP_ROWS = 4_096;
/** Reading a key usually misses the cache, so it costs about as much as moving this many rows. */
const KEY_READ_COST = 8;
const STEP_KEY_READS = STEP_ROWS / KEY_READ_COST;

/**
 * A range that is in the order of its words. Runs of equal words from `from` on are still unsorted.
 */
interface Range {
  from: number;
  readonly to: number;
  /** The offset in the keys of the first character after the words. */
  readonly nextOffset: number;
  readonly characterBits: number;
}

/** Each step yields its cost, in rows moved. */
export type SortSteps<Result = void> = Generator<number, Result>;

export class KeySort {
  readonly #rows: Rows;
  readonly #order: Int32Array;
  readonly #words: Uint32Array;
  readonly #spareOrder: Int32Array;
  readonly #spareWords: Uint32Array;
  readonly #buckets = new Int32Array(BUCKETS);
  /** The bits in which the words of the current range differ. */
  #differingBits = 0;

  /** Covers the rows that exist now. Free rows come first in the result. */
  constructor(rows: Rows) {
    this.#rows = rows;
    this.#order = new Int32Array(rows.rowCount);
    this.#words = new Uint32Array(rows.rowCount);
    this.#spareOrder = new Int32Array(rows.rowCount);
    this.#spareWords = new Uint32Array(rows.rowCount);
  }

  *steps(): SortSteps<Int32Array> {
    const order = this.#order;
    yield* inSteps(0, order.length, 1, (from, to) => {
      for (let row = from; row < to; row++) order[row] = row;
    });
    const ranges = [yield* this.#sortLong(0, order.length, 0)];
    while (ranges.length > 0) {
      yield this.#sortShortRuns(ranges);
      const range = ranges.at(-1);
      if (range === undefined || range.from === range.to) continue;
      const { from } = range;
      const to = this.#endOfRun(range);
      if (to - from <= SHORT_RANGE) continue;
      range.from = to;
      if (!this.#hasEnded(from, range))
        ranges.push(yield* this.#sortLong(from, to, range.nextOffset));
    }
    return order;
  }

  /**
   * Works depth first until it meets a long run or has done the work of one step. Returns the cost.
   */
  #sortShortRuns(ranges: Range[]): number {
    let cost = 0;
    while (ranges.length > 0 && cost < STEP_ROWS) {
      const range = ranges[ranges.length - 1]!;
      const { from } = range;
      if (from === range.to) {
        ranges.pop();
        continue;
      }
      const to = this.#endOfRun(range);
      if (to - from > SHORT_RANGE) break;
      range.from = to;
      cost += 1;
      if (to - from === 1 || this.#hasEnded(from, range)) continue;
      ranges.push(this.#sortShort(from, to, range.nextOffset));
      cost += (to - from) * KEY_READ_COST;
    }
    return cost;
  }

  /** Searches with doubling strides, because a run may be millions of rows long. */
  #endOfRun({ from, to }: Range): number {
    const words = this.#words;
    let last = from;
    for (let stride = 1; stride > 0;) {
      if (last + stride < to && words[last + stride] === words[from]) {
        last += stride;
        stride *= 2;
      } else stride >>= 1;
    }
    return last + 1;
  }

  #hasEnded(at: number, { characterBits }: Range): boolean {
    return (this.#words[at]! & ((1 << characterBits) - 1)) === 0;
  }

  #sortShort(from: number, to: number, offset: number): Range {
    const isNarrow = this.#readWords(from, to, offset, NARROW_BITS);
    if (!isNarrow) this.#readWords(from, to, offset, WIDE_BITS);
    const order = this.#order;
    const words = this.#words;
    for (let next = from + 1; next < to; next++) {
      const row = order[next]!;
      const word = words[next]!;
      let at = next;
      for (; at > from && words[at - 1]! > word; at--) {
        order[at] = order[at - 1]!;
        words[at] = words[at - 1]!;
      }
      order[at] = row;
      words[at] = word;
    }
    return rangeOf(from, to, offset, isNarrow ? NARROW_BITS : WIDE_BITS);
  }

  *#sortLong(from: number, to: number, offset: number): SortSteps<Range> {
    const isNarrow = yield* this.#readAllWords(from, to, offset, NARROW_BITS);
    if (!isNarrow) yield* this.#readAllWords(from, to, offset, WIDE_BITS);
    for (let shift = 0; shift < WORD_BITS; shift += 8) {
      if (byteOf(this.#differingBits, shift) !== 0) yield* this.#sortByByte(from, to, shift);
    }
    return rangeOf(from, to, offset, isNarrow ? NARROW_BITS : WIDE_BITS);
  }

  *#readAllWords(from: number, to: number, offset: number, bits: number): SortSteps<boolean> {
    this.#differingBits = 0;
    for (let at = from; at < to; at += STEP_KEY_READS) {
      const end = Math.min(at + STEP_KEY_READS, to);
      if (!this.#readWords(at, end, offset, bits)) return false;
      this.#differingBits |= this.#words[at]! ^ this.#words[from]!;
      yield (end - at) * KEY_READ_COST;
    }
    return true;
  }

  /** Returns false if a character does not fit into `bits`. */
  #readWords(from: number, to: number, offset: number, bits: number): boolean {
    const words = this.#words;
    const endOffset = offset + WORD_BITS / bits;
    let differingBits = 0;
    for (let at = from; at < to; at++) {
      const row = this.#order[at]!;
      let word = 0;
      for (let i = offset; i < endOffset; i++) {
        const rank = rankOf(this.#rows.keyUnitAt(row, i));
        if (rank >> bits !== 0) return false;
        word = (word << bits) | rank;
      }
      words[at] = word;
      differingBits |= word ^ words[from]!;
    }
    this.#differingBits |= differingBits;
    return true;
  }

  /** A stable counting sort by one byte of the words. */
  *#sortByByte(from: number, to: number, shift: number): SortSteps {
    const buckets = this.#buckets.fill(0);
    yield* inSteps(from, to, 1, (start, end) => this.#count(start, end, shift));
    for (let bucket = 0, at = from; bucket < BUCKETS; bucket++) {
      const count = buckets[bucket]!;
      buckets[bucket] = at;
      at += count;
    }
    yield* inSteps(from, to, 1, (start, end) => this.#scatter(start, end, shift));
    yield* inSteps(from, to, 1 / 8, (start, end) => {
      this.#order.set(this.#spareOrder.subarray(start, end), start);
      this.#words.set(this.#spareWords.subarray(start, end), start);
    });
  }

  #count(from: number, to: number, shift: number): void {
    for (let at = from; at < to; at++) this.#buckets[byteOf(this.#words[at]!, shift)]! += 1;
  }

  #scatter(from: number, to: number, shift: number): void {
    for (let at = from; at < to; at++) {
      const word = this.#words[at]!;
      const target = this.#buckets[byteOf(word, shift)]!++;
      this.#spareOrder[target] = this.#order[at]!;
      this.#spareWords[target] = word;
    }
  }
}

/** Calls `work` for one piece of the range in each step. */
function* inSteps(
  from: number,
  to: number,
  costPerRow: number,
  work: (from: number, to: number) => void,
): SortSteps {
  for (let at = from; at < to; at += STEP_ROWS) {
    const end = Math.min(at + STEP_ROWS, to);
    work(at, end);
    yield (end - at) * costPerRow;
  }
}

function rangeOf(from: number, to: number, offset: number, characterBits: number): Range {
  return { from, to, nextOffset: offset + WORD_BITS / characterBits, characterBits };
}

function byteOf(word: number, shift: number): number {
  return (word >>> shift) & 0xff;
}

/**
 * Maps a UTF-16 unit, or -1 for the end of a key, to 16 bits in the order of UTF-8. High surrogates
 * move after all other units. A low surrogate is only ever compared with another one.
 */
function rankOf(unit: number): number {
  if (unit < 0xd800) return unit + 1;
  return unit < 0xdc00 ? unit + 0x2001 : unit - 0x7ff;
}
