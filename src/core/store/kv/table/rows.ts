/**
 * Stores the key, value and version of each row in a fixed-size record. A row is just an index.
 *
 * With millions of small values, V8's overhead per object and the garbage collector's time to visit
 * them would limit the store. Records avoid both. Pages never move, except for the first while it
 * is small, so growth copies little (R8). A record is half a cache line. Its layout, with `|`
 * between consecutive fields:
 *
 *     version (f64) | number (u64) | key length (u8) | key in Latin-1 (15 bytes)
 *
 * Longer keys, keys with other characters, values that are not numbers, and expiries are stored
 * outside the records ("beside" them, in the names below).
 *
 * The row that a key gets and every byte of a record depend only on the log, so two nodes with the
 * same log have equal records, including free ones. Snapshots contain the records verbatim, so this
 * layout is an on-disk format.
 */

import { assert } from '../../../base/assert.ts';
import { stringHeapBytes } from '../model/heap-size.ts';
import type { VersionedValue } from '../model/value.ts';
import { Arena } from './arena.ts';
import { copyRecord, FrozenRows, type RowsPart, type RowSource } from './frozen-rows.ts';
import { RECORD_BYTES, FREE, KEY_LENGTH_AT } from '../model/record.ts';
import { DEFAULT_HASH_SEED, hashKey, hashKeyBytes } from './key-hash.ts';
import { RowValues } from './row-values.ts';
import type { SlabCopies } from '../../../base/codec/slab-copies.ts';
import { shortAscii } from '../../../base/codec/short-ascii.ts';
import { compareKeys, utf8SizeBytes } from '../../../base/codec/utf8.ts';
import { NO_EXPIRY, type Expiry } from '../model/expiry.ts';
import type { StoredValue } from '../model/paged-string.ts';

const RECORD_WORDS = RECORD_BYTES / 8;
const KEY_AT = 17;
export const MAX_INLINE_KEY = RECORD_BYTES - KEY_AT;
/** The value of the key length field for a key that is stored outside the record. */
const KEY_BESIDE = 254;
const NO_ROW = -1;

/**
 * A page is 4 MiB, and the OS commits only the part that is written. Large pages keep the page list
 * in the CPU cache.
 */
const PAGE_BITS = 17;
const PAGE_ROWS = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_ROWS - 1;
/** The first page starts with this many rows, so that a small store is cheap to create. */
const FIRST_ROWS = 64;

const BESIDE_BITS = 10;
const BESIDE_ROWS = 1 << BESIDE_BITS;
const BESIDE_MASK = BESIDE_ROWS - 1;

/** Typed views of the same records. */
interface Page {
  readonly bytes: Uint8Array;
  readonly ints: Int32Array;
  readonly versions: Float64Array;
  readonly numbers: BigUint64Array;
}

/** A view of the past, which is notified before a row changes. */
export interface RowKeeper {
  keep(row: number): void;
}

export class Rows implements RowSource {
  readonly hashSeed;
  readonly #pages: Page[] = [];
  /** The keys that do not fit their records, in pages that are allocated on first use. */
  readonly #keys: ((string | undefined)[] | undefined)[] = [];
  /** Other classes may only read this, because frozen views must be notified of every change. */
  readonly values = new RowValues();
  #firstFree = NO_ROW;
  #count = 0;
  /** The views of running snapshots and digests, and those for watches. */
  #frozen: readonly RowKeeper[] | undefined;
  #readAheadCount = 0;
  #keysLength = 0;
  #keyHeapBytes = 0;
  #keyBytes = 0;
  /** The expiries, in pages that are allocated when one of their rows first gets one (V8). */
  readonly #expiries: (Float64Array | undefined)[] = [];
  /** The Unix times of expiries, or 0, by the number of their page. Most stores have none. */
  readonly #unixTimes = new Map<number, Float64Array>();
  #unixTimeCount = 0;
  readonly #arena = new Arena();
  /**
   * The index of the exchange that made these rows the live table. Reads and snapshots raise each
   * version to it, so that the exchange need not visit the rows (O16).
   */
  minVersion = 0;

  constructor(hashSeed = DEFAULT_HASH_SEED) {
    this.hashSeed = hashSeed;
  }

  /** The UTF-8 size of all keys. */
  get keyBytes(): number {
    return this.#keyBytes;
  }

  /** What the keys that do not fit their records take on the heap. */
  get keyHeapBytes(): number {
    return this.#keyHeapBytes;
  }

  /** The size of what is stored outside the records: keys in characters, and values in bytes. */
  get besideLength(): number {
    return this.#keysLength + this.values.sizeBytes;
  }

  add(key: string, value: StoredValue, version: number): number {
    const row = this.#firstFree === NO_ROW ? this.#addRows(1) : this.#takeFree();
    this.#setKey(row, key);
    this.#keyBytes += this.#keyBytesOf(row);
    this.set(row, value, version);
    return row;
  }

  set(row: number, value: StoredValue, version: number): void {
    this.#keep(row);
    const page = this.#pageOf(row);
    const word = (row & PAGE_MASK) * RECORD_WORDS;
    page.versions[word] = version;
    if (value.kind !== 'u64') {
      page.numbers[word + 1] = 0n;
      this.values.set(row, value);
      return;
    }
    page.numbers[word + 1] = value.value;
    this.values.remove(row);
  }

  expiryOf(row: number): Expiry {
    return this.#expiries[row >> BESIDE_BITS]?.[row & BESIDE_MASK] ?? NO_EXPIRY;
  }

  setExpiry(row: number, expiry: Expiry): void {
    this.#keep(row);
    const page = (this.#expiries[row >> BESIDE_BITS] ??= this.#arena.allocate(
      Float64Array,
      BESIDE_ROWS,
    ));
    page[row & BESIDE_MASK] = expiry;
  }

  /** How many rows have a Unix time. */
  get unixTimeCount(): number {
    return this.#unixTimeCount;
  }

  unixTimeOf(row: number): number {
    if (this.#unixTimeCount === 0) return 0;
    return this.#unixTimes.get(row >> BESIDE_BITS)?.[row & BESIDE_MASK] ?? 0;
  }

  setUnixTime(row: number, unixMs: number): void {
    const oldMs = this.unixTimeOf(row);
    if (unixMs === oldMs) return;
    this.#keep(row);
    const number = row >> BESIDE_BITS;
    const page = this.#unixTimes.get(number) ?? this.#arena.allocate(Float64Array, BESIDE_ROWS);
    this.#unixTimes.set(number, page);
    page[row & BESIDE_MASK] = unixMs;
    this.#unixTimeCount += Number(unixMs > 0) - Number(oldMs > 0);
  }

  mayHaveExpiry(firstRow: number, endRow: number): boolean {
    const pages = this.#expiries.slice(firstRow >> BESIDE_BITS, ((endRow - 1) >> BESIDE_BITS) + 1);
    return pages.some((page) => page !== undefined);
  }

  versionOf(row: number): number {
    return Math.max(this.minVersion, this.#firstWordOf(row));
  }

  /** The stored version, or for a free row the next free one. */
  #firstWordOf(row: number): number {
    return this.#pageOf(row).versions[(row & PAGE_MASK) * RECORD_WORDS]!;
  }

  /** See `RowValues.get`. */
  get(row: number, copies?: SlabCopies): VersionedValue {
    const page = this.#pageOf(row);
    const word = (row & PAGE_MASK) * RECORD_WORDS;
    const value = this.values.get(row, copies) ?? { kind: 'u64', value: page.numbers[word + 1]! };
    return { value, version: Math.max(this.minVersion, page.versions[word]!) };
  }

  /** The number of prefetched records. It exists so that the compiler cannot drop the reads. */
  get readAheadCount(): number {
    return this.#readAheadCount;
  }

  /** Prefetches the records of the first `rowCount` rows. A negative row is skipped. */
  readAhead(rows: Int32Array, rowCount: number): void {
    let count = 0;
    const pages = this.#pages;
    for (let i = 0; i < rowCount; i++) {
      const row = rows[i]!;
      if (row < 0) continue;
      const { bytes } = pages[row >> PAGE_BITS]!;
      if (bytes[(row & PAGE_MASK) * RECORD_BYTES + KEY_LENGTH_AT] !== FREE) count += 1;
    }
    this.#readAheadCount += count;
  }

  /** Whether the row holds this key. False if the row is free. */
  isKeyOf(row: number, key: string): boolean {
    const { bytes } = this.#pageOf(row);
    const from = (row & PAGE_MASK) * RECORD_BYTES;
    const length = bytes[from + KEY_LENGTH_AT]!;
    if (length > MAX_INLINE_KEY) return length === KEY_BESIDE && this.keyBeside(row) === key;
    if (length !== key.length) return false;
    for (let i = 0; i < length; i++) {
      if (bytes[from + KEY_AT + i] !== key.charCodeAt(i)) return false;
    }
    return true;
  }

  /** How the row's key compares with this one by UTF-8 bytes: negative, zero or positive. */
  compareKey(row: number, key: string): number {
    const { bytes } = this.#pageOf(row);
    const from = (row & PAGE_MASK) * RECORD_BYTES;
    const length = bytes[from + KEY_LENGTH_AT]!;
    if (length === KEY_BESIDE) return compareKeys(this.keyBeside(row)!, key);
    const shared = Math.min(length, key.length);
    for (let i = 0; i < shared; i++) {
      // A character above U+00FF sorts after every Latin-1 character, in UTF-16 as in UTF-8.
      const difference = bytes[from + KEY_AT + i]! - key.charCodeAt(i);
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }

  /** The UTF-16 unit at this offset of the row's key; -1 after its end, or if the row is free. */
  keyUnitAt(row: number, offset: number): number {
    const { bytes } = this.#pageOf(row);
    const from = (row & PAGE_MASK) * RECORD_BYTES;
    const length = bytes[from + KEY_LENGTH_AT]!;
    if (length <= MAX_INLINE_KEY) return offset < length ? bytes[from + KEY_AT + offset]! : -1;
    const key = this.keyBeside(row) ?? '';
    return offset < key.length ? key.charCodeAt(offset) : -1;
  }

  /** Undefined if the row is free. */
  keyOf(row: number): string | undefined {
    const { bytes } = this.#pageOf(row);
    const from = (row & PAGE_MASK) * RECORD_BYTES;
    const length = bytes[from + KEY_LENGTH_AT]!;
    if (length === FREE) return undefined;
    if (length === KEY_BESIDE) return this.keyBeside(row);
    return shortAscii(bytes, from + KEY_AT, length);
  }

  /** Frees the row. The caller must already have removed its expiry. */
  remove(row: number): void {
    this.#keep(row);
    this.#keyBytes -= this.#keyBytesOf(row);
    const { bytes, versions } = this.#pageOf(row);
    const from = (row & PAGE_MASK) * RECORD_BYTES;
    bytes.fill(0, from, from + RECORD_BYTES);
    bytes[from + KEY_LENGTH_AT] = FREE;
    versions[from / 8] = this.#firstFree;
    this.values.remove(row);
    if (this.keyBeside(row) !== undefined) this.#setKeyBeside(row, undefined);
    this.#firstFree = row;
  }

  /** The size of the row's key and of its string or binary value. */
  contentBytesOf(row: number): number {
    return this.#keyBytesOf(row) + this.values.sizeOf(row);
  }

  get rowCount(): number {
    return this.#count;
  }

  /** The free row that the next key gets; -1 if there is none. */
  get firstFreeRow(): number {
    return this.#firstFree;
  }

  /** Returns a view of the rows as they are now, which stays valid until it is thawed. */
  freeze(): FrozenRows {
    const frozen = new FrozenRows(this);
    this.addKeeper(frozen);
    return frozen;
  }

  addKeeper(keeper: RowKeeper): void {
    this.#frozen = [...(this.#frozen ?? []), keeper];
  }

  thaw(frozen: RowKeeper): void {
    const others = this.#frozen?.filter((other) => other !== frozen);
    this.#frozen = others?.length === 0 ? undefined : others;
  }

  copyRecord(row: number, records: Int32Array, at: number): void {
    copyRecord(this.#pageOf(row).ints, row & PAGE_MASK, records, at);
  }

  copyRecords(firstRow: number, records: Uint8Array): void {
    for (let at = 0; at < records.length;) {
      const row = firstRow + at / RECORD_BYTES;
      const from = (row & PAGE_MASK) * RECORD_BYTES;
      const found = this.#pageOf(row).bytes.subarray(from, from + records.length - at);
      records.set(found, at);
      at += found.length;
    }
  }

  keyBeside(row: number): string | undefined {
    return this.#keys[row >> BESIDE_BITS]?.[row & BESIDE_MASK];
  }

  mayHaveBeside(firstRow: number, endRow: number): boolean {
    const pages = this.#keys.slice(firstRow >> BESIDE_BITS, ((endRow - 1) >> BESIDE_BITS) + 1);
    return pages.some((page) => page !== undefined) || this.values.mayHave(firstRow, endRow);
  }

  /** Adds the rows of a part, which begins where these end. The caller sets their expiries. */
  load({ firstRow, records, beside }: RowsPart): void {
    assert(firstRow === this.#count, 'rows are loaded in their order');
    this.#addRows(records.length / RECORD_BYTES);
    this.#pageOf(firstRow).bytes.set(records, (firstRow & PAGE_MASK) * RECORD_BYTES);
    for (const { row, key, value } of beside) {
      if (key !== undefined) this.#setKeyBeside(row, key);
      if (value !== undefined) this.values.setEncoded(row, value);
    }
    for (let row = firstRow; row < this.#count; row++) this.#keyBytes += this.#keyBytesOf(row);
  }

  /**
   * Adds the next row of `old` as it would be after its key was removed. With `keepsKey`, the row keeps
   * its key instead, and has the value 0.
   */
  addEmptied(old: Rows, keepsKey: boolean): void {
    const row = this.#addRows(1);
    if (keepsKey) {
      this.#setKey(row, old.keyOf(row)!);
      this.#keyBytes += this.#keyBytesOf(row);
      return;
    }
    const { bytes, versions } = this.#pageOf(row);
    const from = (row & PAGE_MASK) * RECORD_BYTES;
    const wasFree = old.isFree(row);
    bytes[from + KEY_LENGTH_AT] = FREE;
    versions[from / 8] = wasFree ? old.#firstWordOf(row) : this.#firstFree;
    if (!wasFree) this.#firstFree = row;
  }

  /** Sets the head of the free list. Call this before loading rows. */
  setFirstFree(row: number): void {
    this.#firstFree = row;
  }

  isFree(row: number): boolean {
    return this.#pageOf(row).bytes[(row & PAGE_MASK) * RECORD_BYTES + KEY_LENGTH_AT] === FREE;
  }

  /** The hash of the row's key. The row must not be free. */
  hashOf(row: number): number {
    const { bytes } = this.#pageOf(row);
    const from = (row & PAGE_MASK) * RECORD_BYTES;
    const length = bytes[from + KEY_LENGTH_AT]!;
    if (length === KEY_BESIDE) return hashKey(this.keyBeside(row)!, this.hashSeed);
    return hashKeyBytes(bytes, from + KEY_AT, length, this.hashSeed);
  }

  #keep(row: number): void {
    if (this.#frozen === undefined) return;
    for (const frozen of this.#frozen) frozen.keep(row);
  }

  #takeFree(): number {
    const row = this.#firstFree;
    this.#keep(row);
    this.#firstFree = this.#firstWordOf(row);
    return row;
  }

  /** Allocates rows, and returns the first. They must not extend past the end of one page. */
  #addRows(count: number): number {
    const firstRow = this.#count;
    this.#count += count;
    const last = this.#count - 1;
    if (last >> PAGE_BITS === this.#pages.length) {
      this.#pages.push(makePage(firstRow === 0 ? FIRST_ROWS : PAGE_ROWS));
    }
    while (last < PAGE_ROWS && last >= this.#pages[0]!.versions.length / RECORD_WORDS) {
      this.#pages[0] = grown(this.#pages[0]!);
    }
    while (last >> BESIDE_BITS >= this.#keys.length) {
      this.#keys.push(undefined);
      this.#expiries.push(undefined);
    }
    return firstRow;
  }

  #keyBytesOf(row: number): number {
    const { bytes } = this.#pageOf(row);
    const from = (row & PAGE_MASK) * RECORD_BYTES;
    const length = bytes[from + KEY_LENGTH_AT]!;
    if (length === FREE) return 0;
    if (length === KEY_BESIDE) return utf8SizeBytes(this.keyBeside(row)!)!;
    // A record holds Latin-1, in which a character from U+0080 on takes two bytes of UTF-8.
    let sizeBytes = length;
    for (let i = 0; i < length; i++) sizeBytes += bytes[from + KEY_AT + i]! >> 7;
    return sizeBytes;
  }

  #setKey(row: number, key: string): void {
    const { bytes } = this.#pageOf(row);
    const from = (row & PAGE_MASK) * RECORD_BYTES;
    if (isInline(key)) {
      bytes[from + KEY_LENGTH_AT] = key.length;
      for (let i = 0; i < key.length; i++) bytes[from + KEY_AT + i] = key.charCodeAt(i);
      return;
    }
    bytes[from + KEY_LENGTH_AT] = KEY_BESIDE;
    this.#setKeyBeside(row, key);
  }

  #setKeyBeside(row: number, key: string | undefined): void {
    const page = (this.#keys[row >> BESIDE_BITS] ??= Array.from({ length: BESIDE_ROWS }));
    this.#keysLength += (key?.length ?? 0) - (page[row & BESIDE_MASK]?.length ?? 0);
    this.#keyHeapBytes += stringHeapBytes(key) - stringHeapBytes(page[row & BESIDE_MASK]);
    page[row & BESIDE_MASK] = key;
  }

  #pageOf(row: number): Page {
    const page = this.#pages[row >> PAGE_BITS];
    assert(page !== undefined, 'a row is one that was added');
    return page;
  }
}

function isInline(key: string): boolean {
  if (key.length > MAX_INLINE_KEY) return false;
  for (let i = 0; i < key.length; i++) if (key.charCodeAt(i) > 0xff) return false;
  return true;
}

function makePage(rowCount: number): Page {
  const buffer = new ArrayBuffer(rowCount * RECORD_BYTES);
  return {
    bytes: new Uint8Array(buffer),
    ints: new Int32Array(buffer),
    versions: new Float64Array(buffer),
    numbers: new BigUint64Array(buffer),
  };
}

function grown({ bytes }: Page): Page {
  const page = makePage((2 * bytes.length) / RECORD_BYTES);
  page.bytes.set(bytes);
  return page;
}
