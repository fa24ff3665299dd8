/**
 * The Redis databases. The native strings of database 0 are not stored here, but in the native
 * table, and a key is in at most one of the two.
 */

import type { ByteString } from '../../codec/byte-string.js';
import { isDue } from '../model/expiry.js';
import {
  MAX_EXPIRED_PER_ENTRY,
  REDIS_DATABASES,
  SUBSCRIPTIONS_DATABASE,
} from '../model/format-constants.js';
import { Database, type RedisDatabase } from './database.js';

export type { RedisDatabase, RedisEntry } from './database.js';

export class RedisData {
  readonly #databases = Array.from({ length: SUBSCRIPTIONS_DATABASE + 1 }, () => new Database());
  /** Every native request reads these sums, so they are kept until a database may have changed. */
  #totals: Totals | undefined;

  /** The result is valid until the next entry is applied. */
  database(index: number): RedisDatabase {
    return this.#databases[index]!;
  }

  /** The number of keys. Like the next two sums, it leaves out the gateways' subscriptions. */
  get keyCount(): number {
    return this.#sums.keyCount;
  }

  get expiringCount(): number {
    return this.#sums.expiringCount;
  }

  /** What the keys count under the quota. */
  get usedBytes(): number {
    return this.#sums.usedBytes;
  }

  get hasUnstartedTtls(): boolean {
    return this.#sums.hasUnstartedTtls;
  }

  /** The earliest deadline in log time, or Infinity. */
  get nextDeadlineMs(): number {
    return this.#sums.nextDeadlineMs;
  }

  /** Ensures, in constant time, that no collection fetched so far is ever edited in place again. */
  pin(): void {
    for (const database of this.#databases) database.pin();
  }

  /** Returns a database for an immediate change. */
  writable(index: number): Database {
    this.#totals = undefined;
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
      for (const db of this.#databases.keys()) this.writable(db).startTtls(nowMs);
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

  get #sums(): Totals {
    return (this.#totals ??= totalsOf(this.#databases));
  }
}

interface Totals {
  keyCount: number;
  expiringCount: number;
  usedBytes: number;
  hasUnstartedTtls: boolean;
  nextDeadlineMs: number;
}

function totalsOf(databases: readonly Database[]): Totals {
  const totals: Totals = {
    keyCount: 0,
    expiringCount: 0,
    usedBytes: 0,
    hasUnstartedTtls: false,
    nextDeadlineMs: Infinity,
  };
  for (let db = 0; db < databases.length; db++) {
    const database = databases[db]!;
    if (database.size === 0) continue;
    const deadlineMs = database.firstDeadline?.expiry ?? Infinity;
    totals.nextDeadlineMs = Math.min(totals.nextDeadlineMs, deadlineMs);
    totals.hasUnstartedTtls ||= database.hasUnstartedTtls;
    if (db >= REDIS_DATABASES) continue;
    totals.keyCount += database.size;
    totals.expiringCount += database.expiringCount;
    totals.usedBytes += database.usedBytes;
  }
  return totals;
}
