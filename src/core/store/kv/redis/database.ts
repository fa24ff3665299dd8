/** One Redis database: its keys, and an index of their expiries. */

import type { ByteString } from '../../../base/codec/byte-string.ts';
import type { KeyPool } from '../model/eviction.ts';
import { ENDLESS, NO_EXPIRY, type Expiry, type Lifetime } from '../model/expiry.ts';
import { MAX_SLOT_VALUE_BYTES } from '../table/row-values.ts';
import { ValueBuffer } from '../table/value-buffer.ts';
import type { Page } from './collections/collection.ts';
import { hashOfBytes, hashOfName, nameOf, pageOf } from './collections/name-index.ts';
import { ExpiryIndex, type Expiring } from './directory/expiry-index.ts';
import { FrozenKeys } from './directory/frozen-keys.ts';
import { KeyDirectory, type QueuePage, type StoredKey } from './directory/key-directory.ts';
import {
  expiryBytesOf,
  SizeSum,
  sizesOfKey,
  sizesOfRecord,
  type KeySizes,
} from './directory/key-sizes.ts';
import {
  entryOfRecord,
  isQueueType,
  KEY_AT,
  MAX_RECORD_KEY_BYTES,
  smallContentOf,
  type RecordHead,
  type RedisEntry,
  type StoredEntry,
} from './directory/record.ts';
import type { Collection, CollectionType, Edit, RedisValue } from './model/effect.ts';
import {
  applyEdits,
  createCollection,
  fieldExpiriesOf,
  isDroppedWhenEmpty,
  smallFormatOf,
  typeOfEdit,
} from './model/values.ts';
import { SmallKeyReader } from './packed-keys.ts';

export interface RedisDatabase {
  readonly size: number;
  readonly expiringCount: number;
  /** The hashes that have a field with a TTL. */
  readonly expiringHashCount: number;
  /** What the keys count under the quota. */
  readonly usedBytes: number;
  /** Later effects may edit a collection in place, unless `RedisData.pin` is called first. */
  get(key: ByteString): RedisEntry | undefined;
  /** Returns the key for a number from 0 up to 1. The database must have one. */
  sample(random: number): ByteString;
  /** The keys, or those with a TTL, for eviction. Undefined if there are none. */
  poolOf(isExpiringOnly: boolean): KeyPool | undefined;
  /** Returns about `count` keys, in the order of a fixed hash. A cursor is below 2^30. */
  page(cursor: number, count: number): Page<ByteString>;
  /** Like `page`, for the lists, sorted sets and streams. */
  queuePage(cursor: number, maxCost: number): QueuePage;
  /** The expiries of the keys that have one. */
  expiries(): Iterable<Expiring>;
}

/** The epoch of a value that others may refer to. */
const SHARED = 0;
/** The sums do not count the copies of these keys on the heap, which take up to about 1 MiB. */
const MAX_CHANGED_KEYS = 64;

const loaded = new ValueBuffer(MAX_SLOT_VALUE_BYTES);

export class Database implements RedisDatabase {
  #keys = new KeyDirectory();
  readonly #expiring = new ExpiryIndex();
  /** The hashes with expiring fields, by the lowest expiry of a field. */
  readonly #hashes = new ExpiryIndex();
  readonly #sum = new SizeSum();
  readonly #expiringSum = new SizeSum();
  #size = 0;
  #queueCount = 0;
  #epoch = SHARED + 1;
  /**
   * The changed entries that the directory lacks. A queue edits the same few keys for every job, so the
   * directory gets them only when there are too many, or when it is read as a whole.
   */
  #changed = new Map<ByteString, StoredEntry>();
  /** The entry that was found or stored last. A command often edits one key several times. */
  #open: StoredEntry | undefined;
  /** The open entry, while the sums lack its sizes. A series of edits then computes them only once. */
  #unsummed: StoredEntry | undefined;

  get size(): number {
    return this.#size;
  }

  get expiringCount(): number {
    return this.#expiring.tree.size;
  }

  get expiringHashCount(): number {
    return this.#hashes.tree.size;
  }

  get usedBytes(): number {
    return this.sizes.sizeBytes;
  }

  /** The sums over all keys. */
  get sizes(): KeySizes {
    this.#completeSums();
    return this.#sum;
  }

  /** Whether a key is of a type in which jobs can wait: a list, a sorted set or a stream. */
  get hasQueues(): boolean {
    return this.#queueCount > 0;
  }

  get hasUnstartedTtls(): boolean {
    return this.#expiring.front.unstartedCount + this.#hashes.front.unstartedCount > 0;
  }

  /** The key with the earliest deadline. */
  get firstDeadline(): Expiring | undefined {
    return this.#expiring.front.first;
  }

  /** The hash with the earliest deadline of a field, among those whose TTLs have all started. */
  get firstFieldDeadline(): Expiring | undefined {
    return this.#hashes.front.first;
  }

  get(key: ByteString): StoredEntry | undefined {
    if (this.#open?.name === key) return this.#open;
    if (this.#size === 0) return undefined;
    // A lookup in a `Map`, even an empty one, makes V8 copy a new string into the old generation.
    const changed = this.#changed.size === 0 ? undefined : this.#changed.get(key);
    const entry = changed ?? this.#keys.get({ hash: hashOfName(key), name: key }, this.#epoch);
    if (entry === undefined) return undefined;
    this.#completeSums();
    return (this.#open = entry);
  }

  sample(random: number): ByteString {
    const keys = this.#flush();
    return keys.namedAt(keys.order.sample(random)).name;
  }

  poolOf(isExpiringOnly: boolean): KeyPool | undefined {
    const count = isExpiringOnly ? this.expiringCount : this.size;
    if (count === 0) return undefined;
    this.#completeSums();
    const { sizeBytes, memoryBytes, heapBytes } = isExpiringOnly ? this.#expiringSum : this.#sum;
    const expiring = this.#expiring.tree;
    return {
      count,
      sizeBytes,
      memoryBytes,
      heapBytes,
      sample: (random) =>
        isExpiringOnly ? expiring.at(Math.floor(random * count))!.name : this.sample(random),
      sampleOnHeap: (random) => {
        const isMostlyExpiries =
          heapBytes <= 2 * expiryBytesOf(expiring.size, expiring.contentBytes);
        return isMostlyExpiries
          ? expiring.at(Math.floor(random * expiring.size))?.name
          : this.#flush().sampleObject(random)?.name;
      },
      keys: () => (isExpiringOnly ? expiring.range(nameOf) : this.#names()),
    };
  }

  page(cursor: number, count: number): Page<ByteString> {
    return pageOf(this.#flush().names(cursor), count, nameOf);
  }

  /** Like `page`, but returns only the strings among the keys that it passes. */
  stringPage(cursor: number, count: number): Page<ByteString> {
    return this.#flush().stringPage(cursor, count);
  }

  queuePage(cursor: number, maxCost: number): QueuePage {
    if (!this.hasQueues) return { items: [], cursor: 0, cost: 0 };
    return this.#flush().queuePage(cursor, maxCost);
  }

  expiries(): Iterable<Expiring> {
    return this.#expiring.list();
  }

  /** The keys in the order of a scan. The database must not change meanwhile. */
  storedKeys(): Iterable<StoredKey> {
    return this.#flush().storedKeys();
  }

  /** From now on, each existing collection is forked before its next edit. */
  pin(): void {
    this.#epoch += 1;
  }

  /** Returns the current keys in constant time. Later changes do not show in them. */
  freeze(): FrozenKeys {
    this.pin();
    return new FrozenKeys(this.#flush());
  }

  /** Stores a value. A collection is forked before its next edit, so keys can share one. */
  put(key: ByteString, value: RedisValue, lifetime: Lifetime): void {
    this.#put(key, this.get(key), value, lifetime, SHARED);
  }

  /** Stores consecutive small keys of a snapshot. */
  load(pieces: Uint8Array): void {
    const { bytes } = loaded;
    for (const head = new SmallKeyReader(pieces); head.next();) {
      const sizeBytes = head.writeRecord(bytes);
      const hash = hashOfBytes(bytes, KEY_AT, KEY_AT + head.keyLength);
      const { type, expiry } = head;
      if (this.#flush().append(hash, loaded, sizeBytes)) {
        this.#count(type, sizesOfRecord(head), expiry, 1);
        if (expiry !== NO_EXPIRY) this.#expiring.move(head.key, NO_EXPIRY, expiry);
      } else {
        const name = head.key;
        this.put(name, entryOfRecord(bytes, 0, sizeBytes, { hash, name }, SHARED).value, head);
      }
    }
  }

  /** Returns false if the key does not exist. */
  setLifetime(key: ByteString, lifetime: Lifetime): boolean {
    const entry = this.get(key);
    if (entry !== undefined) this.#put(key, entry, entry.value, lifetime, entry.epoch);
    return entry !== undefined;
  }

  /** Returns false if the key does not exist. */
  remove(key: ByteString): boolean {
    const old = this.get(key);
    if (old === undefined) return false;
    this.#keys.remove(old);
    this.#changed.delete(key);
    this.#open = undefined;
    this.#countEntry(old, -1);
    this.#expiring.move(key, old.expiry, NO_EXPIRY);
    this.#hashes.move(key, lowestFieldExpiryOf(old.value), NO_EXPIRY);
    // The index of a directory never shrinks. A frozen view keeps the old directory, and has its keys.
    if (this.#size === 0 && this.#keys.wasLarge) this.#keys = new KeyDirectory();
    return true;
  }

  /**
   * Returns false if the key did not exist. A value of another type is replaced, although no leader
   * creates such an edit. The edits must be of one type, and there must be at least one.
   */
  edit(key: ByteString, edits: readonly Edit[]): boolean {
    const old = this.get(key);
    if (old === undefined && edits.length === 1 && this.#addPacked(key, edits[0]!)) return false;
    const type = typeOfEdit(edits[0]!);
    if (old === undefined || typeof old.value === 'string' || old.value.type !== type) {
      this.#put(key, old, createCollection(type), ENDLESS, this.#epoch);
    } else if (old.epoch !== this.#epoch) this.#put(key, old, old.value.fork(), old, this.#epoch);
    const { hash, value, expiry, unixMs, epoch } = this.#open!;
    const collection = value as Collection;
    if (this.#unsummed === undefined) {
      // A name from a command's lookup is a slice, which would keep the command's whole batch alive.
      this.#openChanged({ hash, name: key, value, expiry, unixMs, epoch });
      this.#addToSums(sizesOfKey(key, collection, expiry), expiry, -1);
      this.#unsummed = this.#open;
    }
    const oldLowest = lowestFieldExpiryOf(collection);
    applyEdits(collection, edits);
    this.#hashes.move(key, oldLowest, lowestFieldExpiryOf(collection));
    if (isDroppedWhenEmpty(collection)) this.remove(key);
    return old !== undefined;
  }

  /** Turns up to `maxCount` waiting TTLs of keys into deadlines, and returns their number. */
  startTtls(nowMs: number, maxCount = Infinity): number {
    const count = Math.min(this.#expiring.front.unstartedCount, maxCount);
    if (count === 0) return 0;
    for (const { key, expiry } of [...this.#expiring.list(count)]) {
      this.setLifetime(key, { expiry: nowMs - expiry, unixMs: this.get(key)!.unixMs });
    }
    return count;
  }

  /** Turns up to `maxCount` waiting TTLs of fields into deadlines, and returns their number. */
  startFieldTtls(nowMs: number, maxCount: number): number {
    let count = 0;
    while (count < maxCount && this.#hashes.front.unstartedCount > 0) {
      const key = this.#hashes.tree.at(0)!.name;
      const edits = fieldExpiriesOf(this.get(key)!.value)!
        .unstarted(maxCount - count)
        .map(([field, { expiry, unixMs }]): Edit => {
          return { kind: 'hashExpire', field, expiry: nowMs - expiry, unixMs };
        });
      this.edit(key, edits);
      count += edits.length;
    }
    return count;
  }

  /**
   * An import or an undo creates very many keys from one leaf each, and rarely touches them again. Such a
   * leaf becomes a record without a collection in between. Returns false for any other edit.
   */
  #addPacked(name: ByteString, edit: Edit): boolean {
    if (edit.kind !== 'hashPutAll' && edit.kind !== 'listAppend') return false;
    const type = edit.kind === 'hashPutAll' ? 'hash' : 'list';
    const format = smallFormatOf(type);
    const keyLength = name.length;
    if (keyLength > MAX_RECORD_KEY_BYTES || (type === 'hash' && !format.hasUniqueNames(edit.value)))
      return false;
    const { leaf, size, contentBytes } = format.measure(edit.value)!;
    const head: RecordHead = {
      type,
      size,
      contentBytes,
      keyLength,
      expiry: NO_EXPIRY,
      unixMs: undefined,
      hasFieldExpiries: false,
    };
    this.#flush().putRecord({ hash: hashOfName(name), name }, head, leaf);
    this.#count(type, sizesOfRecord(head), NO_EXPIRY, 1);
    return true;
  }

  /** Returns the directory, with all changes. */
  #flush(): KeyDirectory {
    this.#completeSums();
    if (this.#changed.size === 0) return this.#keys;
    for (const entry of this.#changed.values()) this.#keys.put(entry);
    this.#changed = new Map();
    return this.#keys;
  }

  #openChanged(entry: StoredEntry): void {
    if (this.#changed.size === MAX_CHANGED_KEYS) this.#flush();
    this.#changed.set(entry.name, entry);
    this.#open = entry;
  }

  *#names(): Generator<ByteString, void> {
    for (const { name } of this.#flush().names()) yield name;
  }

  /** `old` is what `get` has just returned for the key. */
  #put(
    key: ByteString,
    old: StoredEntry | undefined,
    value: RedisValue,
    { expiry, unixMs }: Lifetime,
    epoch: number,
  ): void {
    if (old !== undefined) this.#countEntry(old, -1);
    const entry = { hash: old?.hash ?? hashOfName(key), name: key, value, expiry, unixMs, epoch };
    this.#openChanged(entry);
    this.#countEntry(entry, 1);
    // The directory must release a large value at once, because the sums no longer count it.
    if (old !== undefined && smallContentOf(key, old.value) === undefined) this.#keys.put(entry);
    this.#expiring.move(key, old?.expiry ?? NO_EXPIRY, expiry);
    this.#hashes.move(key, lowestFieldExpiryOf(old?.value), lowestFieldExpiryOf(value));
  }

  #countEntry({ name, value, expiry }: StoredEntry, sign: 1 | -1): void {
    this.#completeSums();
    const type = typeof value === 'string' ? 'string' : value.type;
    this.#count(type, sizesOfKey(name, value, expiry), expiry, sign);
  }

  /** Adds a key to the sums, or subtracts it. */
  #count(type: CollectionType | 'string', sizes: KeySizes, expiry: Expiry, sign: 1 | -1): void {
    this.#size += sign;
    this.#addToSums(sizes, expiry, sign);
    if (isQueueType(type)) this.#queueCount += sign;
  }

  #addToSums(sizes: KeySizes, expiry: Expiry, sign: 1 | -1): void {
    this.#sum.add(sizes, sign);
    if (expiry !== NO_EXPIRY) this.#expiringSum.add(sizes, sign);
  }

  #completeSums(): void {
    if (this.#unsummed === undefined) return;
    const { name, value, expiry } = this.#unsummed;
    this.#unsummed = undefined;
    this.#addToSums(sizesOfKey(name, value, expiry), expiry, 1);
  }
}

function lowestFieldExpiryOf(value: RedisValue | undefined): Expiry {
  return fieldExpiriesOf(value)?.lowest ?? NO_EXPIRY;
}
