/** One Redis database: its keys, and an index of their expiries. */

import type { ByteString } from '../../codec/byte-string.js';
import type { KeyPool } from '../model/eviction.js';
import { ENDLESS, NO_EXPIRY, type Expiry, type Lifetime } from '../model/expiry.js';
import type { Page } from './collections/collection.js';
import type { Collection, Edit, RedisValue } from './effect.js';
import { hashOfName, NameIndex, type Named } from './collections/name-index.js';
import { Tree } from './collections/tree.js';
import { applyEdit, createCollection, isDroppedWhenEmpty, typeOfEdit, usageOf } from './values.js';

export interface RedisEntry extends Lifetime {
  readonly value: RedisValue;
}

export interface RedisDatabase {
  readonly size: number;
  readonly expiringCount: number;
  /** What the keys count under the quota. */
  readonly usedBytes: number;
  /** Later effects may edit a collection in place, unless `RedisData.pin` is called first. */
  get(key: ByteString): RedisEntry | undefined;
  /** `rank` must be below `size`. */
  keyAt(rank: number): ByteString;
  /** The keys, or those with a TTL, for eviction. Undefined if there are none. */
  poolOf(isExpiringOnly: boolean): KeyPool | undefined;
  /** Returns about `count` keys, in the order of a fixed hash. A cursor is below 2^30. */
  page(cursor: number, count: number): Page<ByteString>;
}

export interface StoredEntry extends RedisEntry, Named {
  /** The collection may be edited in place only while this is the database's current epoch. */
  readonly epoch: number;
}

export interface Expiring {
  readonly expiry: Expiry;
  readonly key: ByteString;
}

/** The epoch of a value that others may refer to. */
const SHARED = 0;
/** About what a snapshot stores for a key besides its name and value. */
const STORED_KEY_BYTES = 6;

export class Database implements RedisDatabase {
  #entries = new NameIndex<StoredEntry>();
  /** Ordered by expiry and key. TTLs that have not started are negative, and so come first. */
  readonly #expiring = new Tree<Expiring>();
  #usedBytes = 0;
  /** The part of `#usedBytes` that belongs to keys with a TTL. */
  #expiringBytes = 0;
  #storedBytes = 0;
  #queueCount = 0;
  #epoch = SHARED + 1;
  /** The entry that was found or stored last. A command often edits one key several times. */
  #last: StoredEntry | undefined;

  get size(): number {
    return this.#entries.size;
  }

  get expiringCount(): number {
    return this.#expiring.size;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** About what the keys take in a snapshot. */
  get storedBytes(): number {
    return this.#storedBytes;
  }

  /** Whether a key is of a type in which jobs can wait: a list, a sorted set or a stream. */
  get hasQueues(): boolean {
    return this.#queueCount > 0;
  }

  get hasUnstartedTtls(): boolean {
    return (this.#expiring.at(0)?.expiry ?? NO_EXPIRY) < 0;
  }

  /** The key with the earliest deadline. */
  get firstDeadline(): Expiring | undefined {
    return this.#expiring.size === 0 ? undefined : this.#expiring.firstFrom(isUnstarted);
  }

  get(key: ByteString): StoredEntry | undefined {
    if (this.#last?.name === key) return this.#last;
    return (this.#last = this.#entries.get(key));
  }

  keyAt(rank: number): ByteString {
    return this.#entries.at(rank).name;
  }

  poolOf(isExpiringOnly: boolean): KeyPool | undefined {
    const count = isExpiringOnly ? this.expiringCount : this.size;
    if (count === 0) return undefined;
    const sizeBytes = isExpiringOnly ? this.#expiringBytes : this.#usedBytes;
    const keyAt = (rank: number): ByteString =>
      isExpiringOnly ? this.#expiring.at(rank)!.key : this.keyAt(rank);
    return {
      count,
      sizeBytes,
      heapBytes: sizeBytes,
      sample: (random) => keyAt(Math.floor(random * count)),
      *keys() {
        for (let rank = 0; rank < count; rank++) yield keyAt(rank);
      },
    };
  }

  page(cursor: number, count: number): Page<ByteString> {
    return this.#entries.page(cursor, count, ({ name }) => name);
  }

  /** The entries in the order of a scan. The database must not change meanwhile. */
  entries(): Iterable<StoredEntry> {
    return this.#entries.items();
  }

  /** From now on, each existing collection is forked before its next edit. */
  pin(): void {
    this.#epoch += 1;
  }

  /** Returns the current entries in constant time. Later changes do not show in them. */
  freeze(): Iterable<StoredEntry> {
    const frozen = this.#entries;
    this.#entries = frozen.fork();
    this.pin();
    return frozen.items();
  }

  /** Stores a value. A collection is forked before its next edit, so keys can share one. */
  put(key: ByteString, value: RedisValue, lifetime: Lifetime): void {
    this.#put(key, value, lifetime, SHARED);
  }

  /** Returns false if the key does not exist. */
  setLifetime(key: ByteString, lifetime: Lifetime): boolean {
    const entry = this.get(key);
    if (entry !== undefined) this.#put(entry.name, entry.value, lifetime, entry.epoch);
    return entry !== undefined;
  }

  /** Returns false if the key does not exist. */
  remove(key: ByteString): boolean {
    const old = this.#entries.remove(key);
    if (old === undefined) return false;
    this.#last = undefined;
    this.#count(key, old.value, old.expiry, -1);
    this.#moveExpiry(key, old.expiry, NO_EXPIRY);
    return true;
  }

  /**
   * Returns false if the key did not exist. A value of another type is replaced, although no leader
   * creates such an edit.
   */
  edit(key: ByteString, edit: Edit): boolean {
    const entry = this.get(key);
    const collection = this.#editable(key, entry, edit);
    // A collection that has replaced another value has no TTL.
    const { expiry } = this.get(key)!;
    this.#count(key, collection, expiry, -1);
    applyEdit(collection, edit);
    this.#count(key, collection, expiry, 1);
    if (isDroppedWhenEmpty(collection)) this.remove(key);
    return entry !== undefined;
  }

  /** Turns every waiting TTL into a deadline. */
  startTtls(nowMs: number): void {
    if (!this.hasUnstartedTtls) return;
    const waiting = [...this.#expiring.range(0, this.#expiring.countBefore(isUnstarted))];
    for (const { key, expiry } of waiting) {
      this.setLifetime(key, { expiry: nowMs - expiry, unixMs: this.get(key)!.unixMs });
    }
  }

  #editable(key: ByteString, entry: StoredEntry | undefined, edit: Edit): Collection {
    const type = typeOfEdit(edit);
    if (entry === undefined || typeof entry.value === 'string' || entry.value.type !== type) {
      const created = createCollection(type);
      this.#put(key, created, ENDLESS, this.#epoch);
      return created;
    }
    if (entry.epoch === this.#epoch) return entry.value;
    const fork = entry.value.fork();
    this.#put(entry.name, fork, entry, this.#epoch);
    return fork;
  }

  #put(name: ByteString, value: RedisValue, { expiry, unixMs }: Lifetime, epoch: number): void {
    const hash = hashOfName(name);
    // Only an entry that has a Unix time spends memory on the field.
    this.#last =
      unixMs === undefined
        ? { hash, name, value, expiry, epoch }
        : { hash, name, value, expiry, epoch, unixMs };
    const old = this.#entries.put(this.#last);
    if (old !== undefined) this.#count(name, old.value, old.expiry, -1);
    this.#count(name, value, expiry, 1);
    this.#moveExpiry(name, old?.expiry ?? NO_EXPIRY, expiry);
  }

  /** Adds a key to the sums, or subtracts it. */
  #count(key: ByteString, value: RedisValue, expiry: Expiry, sign: 1 | -1): void {
    const valueBytes = typeof value === 'string' ? value.length : value.storedBytes;
    const usedBytes = sign * usageOf(key, value);
    this.#usedBytes += usedBytes;
    if (expiry !== NO_EXPIRY) this.#expiringBytes += usedBytes;
    this.#storedBytes += sign * (STORED_KEY_BYTES + key.length + valueBytes);
    if (typeof value === 'string' || value.type === 'hash' || value.type === 'set') return;
    this.#queueCount += sign;
  }

  #moveExpiry(key: ByteString, from: Expiry, to: Expiry): void {
    if (from === to) return;
    if (from !== NO_EXPIRY) this.#expiring.remove(this.#rankOf(from, key));
    if (to !== NO_EXPIRY) this.#expiring.insert(this.#rankOf(to, key), { expiry: to, key });
  }

  #rankOf(expiry: Expiry, key: ByteString): number {
    return this.#expiring.countBefore(
      (other) => other.expiry < expiry || (other.expiry === expiry && other.key < key),
    );
  }
}

function isUnstarted({ expiry }: Expiring): boolean {
  return expiry < 0;
}
