/**
 * The keys, with their values, versions and expiries. Each key is stored in a numbered slot, called
 * its row.
 *
 * A version is the log index of the entry that last wrote the value. The store copies the bytes
 * that it is given, and never changes a value that it has returned.
 */

import { MAX_ROWS_PER_PAGE, MAX_SCAN_BYTES, MAX_SCAN_LIMIT } from '../../base/limits.ts';
import { valueSizeBytes, type Value, type VersionedValue } from './model/value.ts';
import type { RowsPart } from './table/frozen-rows.ts';
import type { StateHead } from './frozen-state.ts';
import { KeyTable, NO_ROW } from './table/key-table.ts';
import { OrderedKeys } from './table/ordered-keys.ts';
import { poolOfAllRows, poolOfExpiringRows } from './table/row-pools.ts';
import { Rows } from './table/rows.ts';
import { PastTable, TableDifference } from './table/table-difference.ts';
import type { SlabCopies } from '../../base/codec/slab-copies.ts';
import { compareKeys, utf8SizeBytes } from '../../base/codec/utf8.ts';
import type { RowPage, RowRange, ScanRange, ScanResult, StoredItem } from './model/scan.ts';
import type { KeyPool } from './model/eviction.ts';
import type { KeySpace } from './model/key-space.ts';
import {
  expiryOfTtl,
  NO_EXPIRY,
  type Expiry,
  type Lifetime,
  type TtlChange,
} from './model/expiry.ts';
import { KEY_OVERHEAD_BYTES, MAX_EXPIRED_PER_ENTRY } from './model/format-constants.ts';
import { NO_OBSERVER, reportDifference, type StateObserver } from './state-observer.ts';
import { ExpiryQueue } from './table/expiry-queue.ts';
import type { StoredValue, StringValue } from './model/paged-string.ts';
import { bytesOfValue } from './redis/native-keys.ts';

/** With fewer keys than this, the whole store fits the CPU cache. */
const LARGE_SIZE = 32_768;
/** A load adds this many keys to a table that grows as needed, which takes only a few milliseconds. */
const UNRESERVED_KEYS = 32_768;
/** `flushKeepingRows` yields after this many rows. */
const FLUSHED_ROWS = 1_024;

/** The placeholder for the value in a keys-only scan. */
const NO_VALUE: Value = { kind: 'bytes', value: new Uint8Array(0) };
/** An upper bound for an item's size in a response, without its key and value. */
const ITEM_OVERHEAD_BYTES = 32;

export class Store implements KeySpace {
  #rows: Rows;
  #table: KeyTable;
  #keys: OrderedKeys;
  #expiries: ExpiryQueue;
  observer: StateObserver = NO_OBSERVER;
  /** The part of `usedBytes` that belongs to keys with a TTL. */
  #expiringBytes = 0;
  /** While a snapshot with free rows loads: its number of rows, and those with a key so far. */
  #unreserved: { readonly rowCount: number; readonly taken: readonly number[] } | undefined;

  constructor(hashSeed?: number) {
    this.#rows = new Rows(hashSeed);
    this.#table = new KeyTable(this.#rows);
    this.#keys = new OrderedKeys(this.#rows);
    this.#expiries = new ExpiryQueue(this.#rows);
  }

  get expiries(): ExpiryQueue {
    return this.#expiries;
  }

  /** What the keys count under the quota (O14). */
  get usedBytes(): number {
    return this.size * KEY_OVERHEAD_BYTES + this.#rows.keyBytes + this.#rows.values.sizeBytes;
  }

  /** Returns undefined if there is no such key. */
  poolOf(isExpiringOnly: boolean): KeyPool | undefined {
    if ((isExpiringOnly ? this.expiries.size : this.size) === 0) return undefined;
    return isExpiringOnly
      ? poolOfExpiringRows(this.#rows, this.expiries, this.#expiringBytes)
      : poolOfAllRows(this.#rows, this.size, this.usedBytes);
  }

  /** Whether lookups are likely to miss the CPU cache. */
  get isLarge(): boolean {
    return this.size >= LARGE_SIZE;
  }

  get size(): number {
    return this.#table.size;
  }

  /** See `RowValues.get` for `copies`. */
  get(key: string, copies?: SlabCopies): VersionedValue | undefined {
    const row = this.#table.find(key);
    return row === NO_ROW ? undefined : this.#rows.get(row, copies);
  }

  /** The key's value as Redis commands see it. A large one is a view, valid until the store changes. */
  stringOf(key: string): StringValue | undefined {
    const row = this.#table.find(key);
    if (row === NO_ROW) return undefined;
    const { values } = this.#rows;
    const bytes = values.smallStringOf(row) ?? values.largeStringOf(row);
    return bytes ?? bytesOfValue(this.#rows.get(row).value);
  }

  /** The size of the key's text or bytes, or 0. */
  valueBytesOf(key: string): number {
    const row = this.#table.find(key);
    return row === NO_ROW ? 0 : this.#rows.values.sizeOf(row);
  }

  has(key: string): boolean {
    return this.#table.find(key) !== NO_ROW;
  }

  expiryOf(key: string): Expiry {
    if (this.expiries.size === 0) return NO_EXPIRY;
    const row = this.#table.find(key);
    return row === NO_ROW ? NO_EXPIRY : this.#rows.expiryOf(row);
  }

  /** See `Lifetime.unixMs`. */
  unixTimeOf(key: string): number | undefined {
    if (this.#rows.unixTimeCount === 0) return undefined;
    const row = this.#table.find(key);
    return row === NO_ROW ? undefined : this.#rows.unixTimeOf(row) || undefined;
  }

  set(key: string, value: Value, version: number, ttl: TtlChange): void {
    const oldSize = this.size;
    const row = this.#setValue(key, value, version);
    if (ttl !== 'keep') this.#setExpiry(row, expiryOfTtl(ttl));
    this.observer.onPut(version, key, value, this.size > oldSize, typeof ttl === 'number');
  }

  setWithLifetime(key: string, value: StoredValue, version: number, lifetime: Lifetime): void {
    this.#setExpiry(this.#setValue(key, value, version), lifetime.expiry, lifetime.unixMs);
    this.observer.onPut(version, key, value);
  }

  /** Returns the key's row. */
  #setValue(key: string, value: StoredValue, version: number): number {
    let row = this.#table.find(key);
    if (row === NO_ROW) {
      row = this.#rows.add(key, value, version);
      this.#table.add(key, row);
      this.#keys.added(row, this.size);
      return row;
    }
    const { values } = this.#rows;
    const oldBytes = values.sizeBytes;
    this.#rows.set(row, value, version);
    if (this.expiries.size > 0 && this.#rows.expiryOf(row) !== NO_EXPIRY)
      this.#expiringBytes += values.sizeBytes - oldBytes;
    return row;
  }

  touch(key: string, ttlMs: number | undefined): boolean {
    return this.setLifetime(key, { expiry: expiryOfTtl(ttlMs) });
  }

  /** Returns false if the key does not exist. */
  setLifetime(key: string, { expiry, unixMs }: Lifetime): boolean {
    const row = this.#table.find(key);
    if (row === NO_ROW) return false;
    const oldExpiry = this.#rows.expiryOf(row);
    this.#setExpiry(row, expiry, unixMs);
    this.observer.onTouch?.(key, oldExpiry, expiry);
    return true;
  }

  remove(key: string, index: number, isExpired = false): boolean {
    const row = this.#table.find(key);
    if (row === NO_ROW) return false;
    this.#removeRow(row, key);
    this.observer.onDelete(index, key, isExpired);
    return true;
  }

  /** Moves all rows into a new store in constant time, and reports nothing. */
  take(): Store {
    const taken = new Store(this.#rows.hashSeed);
    this.#swap(taken);
    return taken;
  }

  /** Swaps all keys with `other` in constant time. Those that arrive get the version `index`. */
  exchange(other: Store, index: number): void {
    this.#swap(other);
    this.#rows.minVersion = index;
    const after = new PastTable(this.#rows, this.#table);
    this.#reportReplaced(other, index, (key) => after.has(key), after);
  }

  /** Drops all rows in constant time. The caller must then write each key for which `isRewritten` is true. */
  flush(index: number, isRewritten: (key: string) => boolean): void {
    this.#reportReplaced(this.take(), index, isRewritten);
  }

  /**
   * The flush below feature level 8. It leaves the free rows that removing each key in row order would
   * leave, as the digests in `test/fixtures/level-8/swaps.json.gz` expect (O5). The caller must write
   * or remove the rewritten keys, which keep only their rows. The generator yields counts of
   * rows done.
   */
  *flushKeepingRows(
    index: number,
    rewritten: ReadonlyMap<string, unknown>,
  ): Generator<number, void> {
    const old = this.take();
    this.#reportReplaced(old, index, (key) => rewritten.has(key));
    this.#rows.setFirstFree(old.#rows.firstFreeRow);
    for (let row = 0; row < old.#rows.rowCount; row++) {
      const key = rewritten.size === 0 ? undefined : old.#rows.keyOf(row);
      const keepsKey = key !== undefined && rewritten.has(key);
      this.#rows.addEmptied(old.#rows, keepsKey);
      if (keepsKey) {
        this.#table.add(key, row);
        this.#keys.added(row, this.size);
      }
      if ((row + 1) % FLUSHED_ROWS === 0) yield FLUSHED_ROWS;
    }
  }

  /** A frozen view stays with its rows, so a running snapshot keeps the table that it froze. */
  #swap(other: Store): void {
    [this.#rows, other.#rows] = [other.#rows, this.#rows];
    [this.#table, other.#table] = [other.#table, this.#table];
    [this.#keys, other.#keys] = [other.#keys, this.#keys];
    [this.#expiries, other.#expiries] = [other.#expiries, this.#expiries];
    [this.#expiringBytes, other.#expiringBytes] = [other.#expiringBytes, this.#expiringBytes];
  }

  #reportReplaced(
    old: Store,
    index: number,
    isRewritten: (key: string) => boolean,
    after?: PastTable,
  ): void {
    const tables = { before: new PastTable(old.#rows, old.#table), after, isRewritten };
    const heldBytes = after === undefined ? old.usedBytes : 0;
    reportDifference(this.observer, new TableDifference(index, heldBytes, tables));
  }

  /**
   * Applies a clock entry, which advances the replicated time to `nowMs`: starts new TTLs, and
   * removes the first keys that are due (V5).
   */
  advance(nowMs: number, index: number): void {
    this.expiries.start(nowMs);
    for (let count = 0; count < MAX_EXPIRED_PER_ENTRY; count++) {
      const row = this.expiries.firstDue(nowMs);
      if (row === undefined) return;
      const key = this.#rows.keyOf(row)!;
      this.#removeRow(row, key);
      this.observer.onDelete(index, key, true);
    }
  }

  /** At most `limit` items and about MAX_SCAN_BYTES, but at least one item if there is any. */
  scan(bounds: ScanRange, copies?: SlabCopies): ScanResult {
    const from = laterKey(bounds.prefix, bounds.from ?? '');
    const limit = Math.min(bounds.limit, MAX_SCAN_LIMIT);
    const range = { from, to: bounds.to };
    const rows = bounds.isReverse
      ? this.#keys.descending({ from, to: earlierKey(bounds.to, afterPrefix(bounds.prefix)) })
      : this.#keys.ascending(range);
    const items: StoredItem[] = [];
    let sizeBytes = 0;
    for (const row of rows) {
      const key = this.#rows.keyOf(row)!;
      if (!key.startsWith(bounds.prefix)) break;
      const value = bounds.isKeysOnly ? NO_VALUE : this.#rows.get(row, copies).value;
      sizeBytes += (utf8SizeBytes(key) ?? 0) + valueSizeBytes(value) + ITEM_OVERHEAD_BYTES;
      if (items.length >= limit || (items.length > 0 && sizeBytes > MAX_SCAN_BYTES)) {
        return { items, hasMore: true };
      }
      items.push({ key, value, version: this.#rows.versionOf(row) });
    }
    return { items, hasMore: false };
  }

  /**
   * A page may be empty although more follow, because the rows of deleted keys stay as free rows,
   * and a prefix may match none of the examined keys.
   */
  listRows({ fromRow, limit, prefix }: RowRange): RowPage {
    const { rowCount } = this.#rows;
    const endRow = Math.min(rowCount, fromRow + MAX_ROWS_PER_PAGE);
    const keys: string[] = [];
    let sizeBytes = 0;
    let row = fromRow;
    for (let count = 0; row < endRow && count < limit && sizeBytes < MAX_SCAN_BYTES; row++) {
      const key = this.#rows.keyOf(row);
      if (key === undefined) continue;
      count += 1;
      if (!key.startsWith(prefix)) continue;
      keys.push(key);
      sizeBytes += utf8SizeBytes(key)!;
    }
    const nextRow = row < rowCount ? row : 0;
    if (prefix !== '') return { keys, nextRow, rowCount: 0, keyCount: 0 };
    return { keys, nextRow, rowCount, keyCount: this.size };
  }

  /** How many keys were added to this store. Emptying or replacing the table changes the count. */
  get addedKeyCount(): number {
    return this.#keys.addedCount;
  }

  /** Sorts some new keys ahead of a scan. Returns false if none is left. Affects no result. */
  sortKeys(atMost: number, isSliceOver?: () => boolean): boolean {
    return this.#keys.sortIn(atMost, isSliceOver);
  }

  /** Yields all items in key order, which is the same on all nodes. */
  *entries(): Generator<StoredItem, void> {
    for (const row of this.#keys.ascending({ from: '', to: undefined })) {
      yield { key: this.#rows.keyOf(row)!, ...this.#rows.get(row) };
    }
  }

  /** See `KeyTable.readAhead`. */
  readAhead(keys: readonly string[]): void {
    this.#table.readAhead(keys);
  }

  get rows(): Rows {
    return this.#rows;
  }

  /** Prepares for loading a snapshot with these rows. Call this before the first `load`. */
  expect({ rowCount, firstFreeRow }: Pick<StateHead, 'rowCount' | 'firstFreeRow'>): void {
    // The head does not say how many rows are free, and after a peak of keys nearly all may be.
    if (firstFreeRow < 0) this.#table.reserve(rowCount);
    else this.#unreserved = { rowCount, taken: [] };
    this.#rows.setFirstFree(firstFreeRow);
  }

  /** Adds one part of a snapshot's rows. Parts must be loaded in order. */
  load(part: RowsPart): void {
    const rows = this.#rows;
    rows.load(part);
    const taken: number[] = [];
    for (let row = part.firstRow; row < rows.rowCount; row++)
      if (!rows.isFree(row)) taken.push(row);
    this.#reserveFor(taken, part.firstRow);
    this.#table.addRows(taken);
    for (const row of taken) this.#keys.added(row, this.size);
    part.expiries?.forEach((expiry, at) => this.#moveExpiry(part.firstRow + at, expiry));
    part.unixTimes?.forEach((unixMs, at) => rows.setUnixTime(part.firstRow + at, unixMs));
  }

  /** Sizes the table for all remaining rows once a snapshot has turned out to have many keys. */
  #reserveFor(taken: readonly number[], firstRow: number): void {
    if (this.#unreserved === undefined) return;
    const { rowCount, taken: earlier } = this.#unreserved;
    if (earlier.length + taken.length <= UNRESERVED_KEYS) {
      const isLast = this.#rows.rowCount >= rowCount;
      this.#unreserved = isLast ? undefined : { rowCount, taken: earlier.concat(taken) };
      return;
    }
    this.#unreserved = undefined;
    this.#table = new KeyTable(this.#rows);
    this.#table.reserve(earlier.length + rowCount - firstRow);
    this.#table.addRows(earlier);
  }

  /** A Unix time belongs to one expiry, so every new expiry replaces it (V16). */
  #setExpiry(row: number, expiry: Expiry, unixMs = 0): void {
    this.#moveExpiry(row, expiry);
    if (unixMs > 0 || this.#rows.unixTimeCount > 0) this.#rows.setUnixTime(row, unixMs);
  }

  #moveExpiry(row: number, expiry: Expiry): void {
    const { expiries } = this;
    const oldCount = expiries.size;
    expiries.set(row, expiry);
    if (expiries.size === oldCount) return;
    const sizeBytes = KEY_OVERHEAD_BYTES + this.#rows.contentBytesOf(row);
    this.#expiringBytes += (expiries.size - oldCount) * sizeBytes;
  }

  #removeRow(row: number, key: string): void {
    this.#setExpiry(row, NO_EXPIRY);
    this.#keys.removing(row);
    this.#table.remove(key, row);
    this.#rows.remove(row);
    if (this.size > 0 || this.#keys.addedCount < LARGE_SIZE) return;
    // The indexes never shrink, so an emptied store gets new ones.
    this.#table = new KeyTable(this.#rows);
    this.#keys = new OrderedKeys(this.#rows);
  }
}

function laterKey(a: string, b: string): string {
  return compareKeys(a, b) >= 0 ? a : b;
}

function earlierKey(a: string | undefined, b: string | undefined): string | undefined {
  if (a === undefined) return b;
  if (b === undefined) return a;
  return compareKeys(a, b) <= 0 ? a : b;
}

/** The first key after all keys with this prefix; undefined if no key can follow them. */
function afterPrefix(prefix: string): string | undefined {
  const points = Array.from(prefix, (character) => character.codePointAt(0)!);
  while (points.length > 0) {
    const last = points.pop()!;
    if (last === 0x10ffff) continue;
    // Skip the surrogates between U+D7FF and U+E000, which are not code points of any key.
    points.push(last === 0xd7ff ? 0xe000 : last + 1);
    return String.fromCodePoint(...points);
  }
  return undefined;
}
