/**
 * The Redis databases. The native strings of database 0 are not stored here, but in the native
 * table, and a key is in at most one of the two.
 */

import type { ByteString } from '../../codec/byte-string.js';
import { isDue } from '../model/expiry.js';
import {
  MAX_EXPIRED_PER_ENTRY,
  REDIS_DATABASES,
  SETTINGS_DATABASE,
} from '../model/format-constants.js';
import { Database, type RedisDatabase, type StoredEntry } from './database.js';

export type { RedisDatabase, RedisEntry } from './database.js';

/** About what a change copies of the trees that a frozen view shares. */
const COPIED_BYTES_PER_CHANGE = 512;
/** A key's item in the index of expiries, and its deadline. */
const EXPIRY_MEMORY_BYTES = 88;
/** What a key takes in the directory beyond its cost under the quota. */
const KEY_MEMORY_BYTES = 16;

export interface FrozenRedisData {
  /** The entries of each database. They can be iterated once. */
  readonly databases: readonly Iterable<StoredEntry>[];
  /** Estimates the memory that is held only for this view. */
  keptBytes(): number;
}

export class RedisData {
  readonly #databases = Array.from({ length: SETTINGS_DATABASE + 1 }, () => new Database());
  /** Every native request reads these sums, so they are kept until a database may have changed. */
  #totals: Totals | undefined;
  #changeCount = 0;

  /** The result is valid until the next entry is applied. */
  database(index: number): RedisDatabase {
    return this.#databases[index]!;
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

  /** Estimates the memory, all of which is on the heap. */
  get memoryBytes(): number {
    return this.#sums().memoryBytes;
  }

  /** About what the keys take in a snapshot. */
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

  /** The earliest deadline in log time, or Infinity. */
  get nextDeadlineMs(): number {
    return this.#sums().nextDeadlineMs;
  }

  /** Ensures, in constant time, that no collection fetched so far is ever edited in place again. */
  pin(): void {
    for (const database of this.#databases) database.pin();
  }

  /** The entries of each database, which must not change meanwhile. */
  entries(): readonly Iterable<StoredEntry>[] {
    return this.#databases.map((database) => database.entries());
  }

  /** Returns a view that later changes do not affect, in constant time. */
  freeze(): FrozenRedisData {
    const { memoryBytes } = this;
    const changeCount = this.#changeCount;
    return {
      databases: this.#databases.map((database) => database.freeze()),
      keptBytes: () => {
        const droppedBytes = Math.max(0, memoryBytes - this.memoryBytes);
        const copiedBytes = (this.#changeCount - changeCount) * COPIED_BYTES_PER_CHANGE;
        return Math.min(memoryBytes, droppedBytes + copiedBytes);
      },
    };
  }

  /** Returns a database for an immediate change. */
  writable(index: number): Database {
    this.#totals = undefined;
    this.#changeCount += 1;
    return this.#databases[index]!;
  }

  clear(index: number): void {
    this.#totals = undefined;
    this.#databases[index] = new Database();
  }

  swap(a: number, b: number): void {
    [this.#databases[a], this.#databases[b]] = [this.writable(b), this.writable(a)];
  }

  /**
   * Applies a clock entry: starts new TTLs, and removes the first keys that are due (V5), in the
   * order of deadline, database and key.
   */
  advance(nowMs: number, onExpired: (db: number, key: ByteString) => void): void {
    if (this.hasUnstartedTtls) {
      for (const database of this.#databases) database.startTtls(nowMs);
      this.#totals = undefined;
    }
    for (let count = 0; count < MAX_EXPIRED_PER_ENTRY; count++) {
      const deadlineMs = this.nextDeadlineMs;
      if (!isDue(deadlineMs, nowMs)) return;
      const db = this.#databases.findIndex((each) => each.firstDeadline?.expiry === deadlineMs);
      const { key } = this.#databases[db]!.firstDeadline!;
      this.writable(db).remove(key);
      onExpired(db, key);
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
  storedBytes: number;
  hasUnstartedTtls: boolean;
  nextDeadlineMs: number;
}

function totalsOf(databases: readonly Database[]): Totals {
  const totals: Totals = {
    keyCount: 0,
    expiringCount: 0,
    usedBytes: 0,
    memoryBytes: 0,
    storedBytes: 0,
    hasUnstartedTtls: false,
    nextDeadlineMs: Infinity,
  };
  for (let db = 0; db < databases.length; db++) {
    const database = databases[db]!;
    if (database.size === 0) continue;
    const deadlineMs = database.firstDeadline?.expiry ?? Infinity;
    totals.nextDeadlineMs = Math.min(totals.nextDeadlineMs, deadlineMs);
    totals.hasUnstartedTtls ||= database.hasUnstartedTtls;
    totals.memoryBytes += database.usedBytes + database.size * KEY_MEMORY_BYTES;
    totals.memoryBytes += database.expiringCount * EXPIRY_MEMORY_BYTES;
    totals.storedBytes += database.storedBytes;
    if (db >= REDIS_DATABASES) continue;
    totals.keyCount += database.size;
    totals.expiringCount += database.expiringCount;
    totals.usedBytes += database.usedBytes;
  }
  return totals;
}
