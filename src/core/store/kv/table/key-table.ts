/**
 * Maps keys to rows (the indices of the store's fixed-size records), using extendible hashing
 * (Fagin et al. 1979).
 *
 * With a million keys, the cost of a lookup is its cache misses. A lookup here reads two cache
 * lines, a slot and the row's record, and there is no object per key. A full page splits on the
 * next bit of the hash, so growth never moves more than one page at a time (R8). Pages never merge.
 */

import { assert } from '../../../base/assert.ts';
import { hashKey } from './key-hash.ts';
import type { Rows } from './rows.ts';

export const NO_ROW = -1;

const FIRST_SLOTS = 256;
/** Pages are large so that the directory stays in the CPU cache. A split takes two milliseconds. */
const PAGE_SLOTS = 32_768;
/**
 * At this load, linear probing looks at 2.5 slots on average, and at 8.5 for a key that is not
 * there.
 */
const MAX_FILL = 0.75;
/** The load that `reserve` plans for. It is below MAX_FILL, as keys are not spread evenly. */
const PLANNED_FILL = 0.73;
/**
 * Beyond this depth a page grows instead of splitting: keys that share a hash must not blow up the
 * directory.
 */
const MAX_DEPTH = 16;

interface Page {
  /** How many leading bits of the hash all its keys share. */
  readonly depth: number;
  /**
   * Two numbers per slot: the hash, and the row + 1 (0 if the slot is free). Linear probing starts
   * at the low bits of the hash.
   */
  slots: Int32Array;
  count: number;
}

const NO_KEYS: readonly string[] = [];
/** The most keys that one call prefetches. Any further keys are looked up normally. */
const MAX_AHEAD = 256;

export class KeyTable {
  readonly #rows: Rows;
  readonly #hash: (key: string) => number;
  readonly #pageSlots: number;
  /** The pages, indexed by the leading `#depth` bits of the hash. A shallower page is repeated. */
  #directory: Page[];
  #depth = 1;
  #size = 0;
  /** The slots of the last page that split, reused because allocating dominates a split's cost. */
  #spareSlots: Int32Array | undefined;
  /** Rows that were looked up ahead, and how many of them `find` has already used. */
  #aheadKeys = NO_KEYS;
  #aheadAt = 0;
  readonly #aheadHashes = new Int32Array(MAX_AHEAD);
  readonly #aheadRows = new Int32Array(MAX_AHEAD);

  constructor(
    rows: Rows,
    { hash = (key: string) => hashKey(key, rows.hashSeed), pageSlots = PAGE_SLOTS } = {},
  ) {
    this.#rows = rows;
    this.#hash = hash;
    this.#pageSlots = pageSlots;
    const page = makePage(0, FIRST_SLOTS);
    this.#directory = [page, page];
  }

  get size(): number {
    return this.#size;
  }

  /** The number of distinct pages, which determines the table's memory use. */
  get pageCount(): number {
    return new Set(this.#directory).size;
  }

  /**
   * Prefetches the keys that `find` will be called with next, in this order. A single lookup has
   * two dependent cache misses, for the slot and for the record. Here the misses of different keys
   * are independent, so the CPU overlaps them.
   */
  readAhead(next: readonly string[]): void {
    const keys = next.length <= MAX_AHEAD ? next : next.slice(0, MAX_AHEAD);
    const count = keys.length;
    const hashes = this.#aheadHashes;
    const rows = this.#aheadRows;
    // Use one short loop per cache miss, so that the CPU can run ahead over several keys.
    for (let i = 0; i < count; i++) hashes[i] = this.#hash(keys[i]!);
    const directory = this.#directory;
    const shift = 32 - this.#depth;
    for (let i = 0; i < count; i++) {
      const hash = hashes[i]!;
      rows[i] = rowWithHash(directory[hash >>> shift]!.slots, hash);
    }
    this.#rows.readAhead(rows, count);
    this.#aheadKeys = keys;
    this.#aheadAt = 0;
  }

  find(key: string): number {
    const ahead = this.#takeAhead(key);
    return ahead === NO_ROW ? this.#lookUp(key) : ahead;
  }

  /** The table must not hold the key. */
  add(key: string, row: number): void {
    this.#addHashed(this.#hash(key), row);
  }

  /** Adds the keys of these rows, hashed with `hashKey`. Overlaps cache misses like `readAhead`. */
  addRows(rows: readonly number[]): void {
    const hashes = this.#aheadHashes;
    this.#aheadKeys = NO_KEYS;
    for (let from = 0; from < rows.length; from += MAX_AHEAD) {
      const count = Math.min(MAX_AHEAD, rows.length - from);
      for (let i = 0; i < count; i++) hashes[i] = this.#rows.hashOf(rows[from + i]!);
      this.#readSlotsAhead(count);
      for (let i = 0; i < count; i++) this.#addHashed(hashes[i]!, rows[from + i]!);
    }
  }

  /** Prefetches slots. The values are stored only so that V8 does not optimise the reads away. */
  #readSlotsAhead(count: number): void {
    const [hashes, found, directory] = [this.#aheadHashes, this.#aheadRows, this.#directory];
    const shift = 32 - this.#depth;
    for (let i = 0; i < count; i++) {
      const { slots } = directory[hashes[i]! >>> shift]!;
      found[i] = slots[(hashes[i]! << 1) & (slots.length - 1)]!;
    }
  }

  #addHashed(hash: number, row: number): void {
    let page = this.#pageOf(hash);
    while (page.count >= (page.slots.length / 2) * MAX_FILL) {
      if (page.slots.length < 2 * this.#pageSlots || page.depth === MAX_DEPTH) grow(page);
      else this.#split(page, hash);
      page = this.#pageOf(hash);
    }
    place(page, hash, row);
    this.#size += 1;
  }

  /**
   * Allocates the pages for `keyCount` keys in an empty table. Pages fill at the same rate, so
   * during a load they would otherwise all split at almost the same time and stall the event loop
   * (R8), and every key would move about twice.
   */
  reserve(keyCount: number): void {
    assert(this.#size === 0, 'capacity is reserved before the first key is added');
    const pageCount = keyCount / (this.#pageSlots * PLANNED_FILL);
    if (pageCount <= 1) return;
    this.#depth = Math.min(Math.ceil(Math.log2(pageCount)), MAX_DEPTH);
    this.#directory = Array.from({ length: 2 ** this.#depth }, () => this.#newPage(this.#depth));
  }

  /** The table must hold the key in this row. */
  remove(key: string, row: number): void {
    const hash = this.#hash(key);
    const page = this.#pageOf(hash);
    const mask = page.slots.length - 1;
    let at = (hash << 1) & mask;
    while (page.slots[at + 1] !== row + 1) {
      assert(page.slots[at + 1] !== 0, 'a row is not in the table under its key');
      at = (at + 2) & mask;
    }
    closeGap(page.slots, at);
    page.count -= 1;
    this.#size -= 1;
  }

  /** A row that holds the key is the right one, whatever has changed since the prefetch. */
  #takeAhead(key: string): number {
    const keys = this.#aheadKeys;
    const at = this.#aheadAt;
    if (at >= keys.length || keys[at] !== key) return NO_ROW;
    this.#aheadAt = at + 1;
    if (at + 1 === keys.length) this.#aheadKeys = NO_KEYS;
    const row = this.#aheadRows[at]!;
    return row !== NO_ROW && this.#rows.isKeyOf(row, key) ? row : NO_ROW;
  }

  #lookUp(key: string): number {
    const hash = this.#hash(key);
    const { slots } = this.#pageOf(hash);
    const rows = this.#rows;
    const mask = slots.length - 1;
    for (let at = (hash << 1) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
      const row = slots[at + 1]! - 1;
      if (slots[at] === hash && rows.isKeyOf(row, key)) return row;
    }
    return NO_ROW;
  }

  #pageOf(hash: number): Page {
    return this.#directory[hash >>> (32 - this.#depth)]!;
  }

  /** Splits a page in two. `hash` is the hash of any key that belongs to the page. */
  #split(page: Page, hash: number): void {
    if (page.depth === this.#depth) {
      this.#directory = this.#directory.flatMap((each) => [each, each]);
      this.#depth += 1;
    }
    const depth = page.depth + 1;
    const halves = [this.#newPage(depth), this.#newPage(depth)] as const;
    moveAll(page.slots, (itsHash) => halves[((itsHash >>> (31 - page.depth)) & 1) as 0 | 1]);
    const span = 2 ** (this.#depth - page.depth);
    const from = page.depth === 0 ? 0 : (hash >>> (32 - page.depth)) * span;
    this.#directory.fill(halves[0], from, from + span / 2);
    this.#directory.fill(halves[1], from + span / 2, from + span);
    if (page.slots.length === 2 * this.#pageSlots) this.#spareSlots = page.slots;
  }

  #newPage(depth: number): Page {
    const slots = this.#spareSlots?.fill(0);
    this.#spareSlots = undefined;
    return slots === undefined ? makePage(depth, this.#pageSlots) : { depth, slots, count: 0 };
  }
}

function makePage(depth: number, slotCount: number): Page {
  return { depth, slots: new Int32Array(2 * slotCount), count: 0 };
}

/** The row of the first key with this hash, which is nearly always the right one. */
function rowWithHash(slots: Int32Array, hash: number): number {
  const mask = slots.length - 1;
  let at = (hash << 1) & mask;
  while (slots[at] !== hash && slots[at + 1] !== 0) at = (at + 2) & mask;
  return slots[at + 1]! - 1;
}

function place(page: Page, hash: number, row: number): void {
  const { slots } = page;
  const mask = slots.length - 1;
  let at = (hash << 1) & mask;
  while (slots[at + 1] !== 0) at = (at + 2) & mask;
  slots[at] = hash;
  slots[at + 1] = row + 1;
  page.count += 1;
}

function grow(page: Page): void {
  const larger = makePage(page.depth, page.slots.length);
  moveAll(page.slots, () => larger);
  page.slots = larger.slots;
}

function moveAll(slots: Int32Array, pageOf: (hash: number) => Page): void {
  for (let at = 0; at < slots.length; at += 2) {
    const row = slots[at + 1]! - 1;
    if (row !== NO_ROW) place(pageOf(slots[at]!), slots[at]!, row);
  }
}

/** Frees a slot, and shifts back the keys that probed past it, so no lookup stops at the gap. */
function closeGap(slots: Int32Array, gap: number): void {
  const mask = slots.length - 1;
  for (let at = (gap + 2) & mask; slots[at + 1] !== 0; at = (at + 2) & mask) {
    const home = (slots[at]! << 1) & mask;
    // This key's home slot is after the gap, so its lookup never crosses the gap.
    if (((at - home) & mask) < ((at - gap) & mask)) continue;
    slots[gap] = slots[at]!;
    slots[gap + 1] = slots[at + 1]!;
    gap = at;
  }
  slots[gap + 1] = 0;
}
