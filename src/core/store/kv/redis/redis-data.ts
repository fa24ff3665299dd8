/**
 * The Redis databases. The native strings of database 0 are not stored here, but in the native
 * table, and a key is in at most one of the two.
 */

import type { ByteString } from '../../../base/codec/byte-string.ts';
import { isDue, type Expiry } from '../model/expiry.ts';
import {
  FIRST_STAGING_DATABASE,
  MAX_EXPIRED_PER_ENTRY,
  REDIS_DATABASES,
  REPLACEMENT_DATABASE,
  SETTINGS_DATABASE,
} from '../model/format-constants.ts';
import type { StringValue } from '../model/paged-string.ts';
import { Database, type RedisDatabase } from './database.ts';
import type { StoredKey } from './directory/key-directory.ts';
import type { Collection } from './model/effect.ts';
import { fieldExpiriesOf } from './model/values.ts';
import { nativeKeyOf } from './native-keys.ts';

export type { RedisDatabase } from './database.ts';
export type { RedisEntry } from './directory/record.ts';

/** The estimated bytes that a change copies from the trees that a frozen view shares. */
const COPIED_BYTES_PER_CHANGE = 512;

const UNUSED: RedisDatabase = new Database();

export interface FrozenRedisData {
  /** The keys of each database. They can be iterated once. */
  readonly databases: readonly Iterable<StoredKey>[];
  /** Estimates the memory that is held only for this view. */
  keptBytes(): number;
  thaw(): void;
}

export class RedisData {
  /** The sums visit every database, so those of a replacement are created only when they are written. */
  readonly #databases = Array.from({ length: SETTINGS_DATABASE + 1 }, () => new Database());
  /** Every native request reads these sums, so they are kept until a database may have changed. */
  #totals: Totals | undefined;
  #changeCount = 0;
  /** A new object replaces this one whenever a stored setting may have changed. */
  settingsRevision: object = {};
  readonly #staged: StagedStrings | undefined;

  /** The caller writes, expires and stores `staged`. This class shows and drops it with its database. */
  constructor(staged?: StagedStrings) {
    this.#staged = staged;
  }

  /** The result is valid until the next entry is applied. */
  database(index: number): RedisDatabase {
    const database = this.#databases[index] ?? UNUSED;
    const staged = index === FIRST_STAGING_DATABASE ? this.#staged : undefined;
    return staged === undefined || staged.size === 0
      ? database
      : withStagedStrings(database, staged);
  }

  /** The number of keys. Like the next two sums, it leaves out the hidden databases. */
  get keyCount(): number {
    return this.#sums().keyCount;
  }

  get expiringCount(): number {
    return this.#sums().expiringCount;
  }

  /** What the keys count under the quota. */
  get usedBytes(): number {
    return this.#sums().usedBytes;
  }

  /** Estimates the memory. */
  get memoryBytes(): number {
    return this.#sums().memoryBytes;
  }

  /** The part of `memoryBytes` that is on the JavaScript heap. */
  get heapBytes(): number {
    return this.#sums().heapBytes;
  }

  /** The estimated size of the keys in a snapshot. */
  get storedBytes(): number {
    return this.#sums().storedBytes;
  }

  get hasUnstartedTtls(): boolean {
    return this.#sums().hasUnstartedTtls;
  }

  /** See `Database.hasQueues`. */
  get hasQueues(): boolean {
    return this.#databases.some((database, db) => db < REDIS_DATABASES && database.hasQueues);
  }

  /** The earliest deadline of a key or a field in log time, or Infinity. */
  get nextDeadlineMs(): number {
    const { keyDeadlineMs, fieldDeadlineMs } = this.#sums();
    return Math.min(keyDeadlineMs, fieldDeadlineMs);
  }

  /** Ensures, in constant time, that no collection fetched so far is ever edited in place again. */
  pin(): void {
    for (const database of this.#databases) database.pin();
  }

  /** The keys of each database, which must not change meanwhile. */
  storedKeys(): readonly Iterable<StoredKey>[] {
    return this.#databases.map((database) => database.storedKeys());
  }

  /** Returns a view that later changes do not affect, in constant time. */
  freeze(): FrozenRedisData {
    const { memoryBytes } = this;
    const changeCount = this.#changeCount;
    const views = this.#databases.map((each) => (each.size === 0 ? undefined : each.freeze()));
    return {
      databases: views.map((view) => view ?? []),
      keptBytes: () => {
        const droppedBytes = Math.max(0, memoryBytes - this.memoryBytes);
        const copiedBytes = (this.#changeCount - changeCount) * COPIED_BYTES_PER_CHANGE;
        const savedBytes = views.reduce((sum, view) => sum + (view?.keptBytes ?? 0), 0);
        return Math.min(memoryBytes, Math.max(savedBytes, droppedBytes + copiedBytes));
      },
      thaw: () => {
        for (const view of views) view?.thaw();
      },
    };
  }

  /** Returns a database for an immediate change. */
  writable(index: number): Database {
    if (index === SETTINGS_DATABASE) this.settingsRevision = {};
    this.#totals = undefined;
    this.#changeCount += 1;
    while (index >= this.#databases.length) this.#databases.push(new Database());
    return this.#databases[index]!;
  }

  clear(index: number): void {
    // A leader never clears an empty database, so an empty staged table is dropped with the
    // replacement's notes instead.
    const isSpent = index === REPLACEMENT_DATABASE && this.#staged?.size === 0;
    if (index === FIRST_STAGING_DATABASE || isSpent) this.#staged?.take();
    this.renew(index);
  }

  /** Like `clear`, but leaves the staged strings. */
  renew(index: number): void {
    if (index === SETTINGS_DATABASE) this.settingsRevision = {};
    this.#totals = undefined;
    if (index < this.#databases.length) this.#databases[index] = new Database();
  }

  swap(a: number, b: number): void {
    [this.#databases[a], this.#databases[b]] = [this.writable(b), this.writable(a)];
  }

  /**
   * Applies a clock entry: starts new TTLs, and removes the first keys that are due (V5), in the
   * order of deadline, database and key.
   */
  advance(nowMs: number, onExpired: (db: number, key: ByteString) => void): void {
    this.startKeyTtls(nowMs, Infinity);
    for (let count = 0; count < MAX_EXPIRED_PER_ENTRY; count++) {
      const deadlineMs = this.#sums().keyDeadlineMs;
      if (!isDue(deadlineMs, nowMs)) return;
      const db = this.#databases.findIndex((each) => each.firstDeadline?.expiry === deadlineMs);
      const { key } = this.#databases[db]!.firstDeadline!;
      this.writable(db).remove(key);
      // The staged keys of a replacement end with its lease (G50).
      if (db === REPLACEMENT_DATABASE) this.#databases.length = REPLACEMENT_DATABASE;
      if (db === REPLACEMENT_DATABASE) this.#staged?.take();
      onExpired(db, key);
    }
  }

  /** Starts `count` TTLs ahead of `advance`, and returns false if more may be left. */
  startKeyTtls(nowMs: number, count: number): boolean {
    if (!this.hasUnstartedTtls) return true;
    let startedCount = 0;
    for (const database of this.#databases)
      startedCount += database.startTtls(nowMs, count - startedCount);
    if (startedCount > 0) this.#totals = undefined;
    return startedCount < count;
  }

  /** Does `count` steps of `advanceFields` in advance, and returns false if more may be left. */
  startFieldTtls(nowMs: number, count: number): boolean {
    if (!this.hasUnstartedTtls) return true;
    let startedCount = 0;
    for (const database of this.#databases)
      startedCount += database.startFieldTtls(nowMs, count - startedCount);
    if (startedCount > 0) this.#totals = undefined;
    this.#changeCount += startedCount;
    return startedCount < count;
  }

  /** Like `advance`, for the fields of hashes (V19). `isGone` says that the hash has no field left. */
  advanceFields(
    nowMs: number,
    onEnded: (db: number, key: ByteString, isGone: boolean, fieldCount: number) => void,
  ): void {
    this.startFieldTtls(nowMs, Infinity);
    for (let left = MAX_EXPIRED_PER_ENTRY; left > 0;) {
      const { fieldDeadlineMs } = this.#sums();
      if (!isDue(fieldDeadlineMs, nowMs)) return;
      const db = this.#databases.findIndex(
        (each) => each.firstFieldDeadline?.expiry === fieldDeadlineMs,
      );
      const database = this.#databases[db]!;
      const { key } = database.firstFieldDeadline!;
      const expiries = () => fieldExpiriesOf(database.get(key)?.value);
      if (isDue(expiries()!.nextDeadline, nowMs)) {
        const sizeOf = () => (database.get(key)?.value as Collection | undefined)?.size ?? 0;
        const oldSize = sizeOf();
        this.writable(db).edit(key, [{ kind: 'hashEnd', beforeMs: nowMs }]);
        onEnded(db, key, expiries() === undefined, oldSize - sizeOf());
      }
      const fields = expiries()?.ended(left) ?? [];
      for (const field of fields) this.writable(db).edit(key, [{ kind: 'hashRemove', field }]);
      left -= Math.max(1, fields.length);
    }
  }

  #sums(): Totals {
    return (this.#totals ??= totalsOf(this.#databases));
  }
}

interface Totals {
  keyCount: number;
  expiringCount: number;
  usedBytes: number;
  memoryBytes: number;
  heapBytes: number;
  storedBytes: number;
  hasUnstartedTtls: boolean;
  keyDeadlineMs: number;
  fieldDeadlineMs: number;
}

function totalsOf(databases: readonly Database[]): Totals {
  const totals: Totals = {
    keyCount: 0,
    expiringCount: 0,
    usedBytes: 0,
    memoryBytes: 0,
    heapBytes: 0,
    storedBytes: 0,
    hasUnstartedTtls: false,
    keyDeadlineMs: Infinity,
    fieldDeadlineMs: Infinity,
  };
  for (let db = 0; db < databases.length; db++) {
    const database = databases[db]!;
    if (database.size === 0) continue;
    const deadlineMs = database.firstDeadline?.expiry ?? Infinity;
    totals.keyDeadlineMs = Math.min(totals.keyDeadlineMs, deadlineMs);
    const fieldMs = database.firstFieldDeadline?.expiry ?? Infinity;
    totals.fieldDeadlineMs = Math.min(totals.fieldDeadlineMs, fieldMs);
    totals.hasUnstartedTtls ||= database.hasUnstartedTtls;
    const { memoryBytes, heapBytes, storedBytes } = database.sizes;
    totals.memoryBytes += memoryBytes;
    totals.heapBytes += heapBytes;
    totals.storedBytes += storedBytes;
    if (db >= REDIS_DATABASES) continue;
    totals.keyCount += database.size;
    totals.expiringCount += database.expiringCount;
    totals.usedBytes += database.usedBytes;
  }
  return totals;
}

/**
 * From feature level 8 on, the staging area of database 0 keeps its native strings in a second native
 * table, so that an exchange can swap the two tables. Commands still see one database.
 */
interface StagedStrings {
  readonly size: number;
  readonly usedBytes: number;
  readonly expiries: { readonly size: number };
  stringOf(key: string): StringValue | undefined;
  expiryOf(key: string): Expiry;
  unixTimeOf(key: string): number | undefined;
  /** Empties the table in constant time. */
  take(): unknown;
}

/** The view counts and finds the strings. It does not list them, because no command needs that. */
function withStagedStrings(rest: RedisDatabase, strings: StagedStrings): RedisDatabase {
  return {
    size: rest.size + strings.size,
    expiringCount: rest.expiringCount + strings.expiries.size,
    expiringHashCount: rest.expiringHashCount,
    get usedBytes() {
      return rest.usedBytes + strings.usedBytes;
    },
    get: (key) => {
      const name = nativeKeyOf(0, key);
      const value = name === undefined ? undefined : strings.stringOf(name);
      if (name === undefined || value === undefined) return rest.get(key);
      return { value, expiry: strings.expiryOf(name), unixMs: strings.unixTimeOf(name) };
    },
    sample: (random) => rest.sample(random),
    poolOf: (isExpiringOnly) => rest.poolOf(isExpiringOnly),
    page: (cursor, count) => rest.page(cursor, count),
    queuePage: (cursor, maxCost) => rest.queuePage(cursor, maxCost),
    expiries: () => rest.expiries(),
  };
}
