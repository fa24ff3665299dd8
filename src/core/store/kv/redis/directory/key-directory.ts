/**
 * Holds the keys of one database in the order of a scan. A small key is a record in a slab, and any
 * other an object on the heap. Both are stored under a row: a number that is local to this node.
 */

import { assert } from '../../../../base/assert.ts';
import { compareBytes, type ByteString } from '../../../../base/codec/byte-string.ts';
import { RowBlock } from '../../table/row-block.ts';
import { MAX_SLOT_VALUE_BYTES, RowValues } from '../../table/row-values.ts';
import { ValueBuffer } from '../../table/value-buffer.ts';
import type { Named, Page } from '../collections/name-index.ts';
import type { CollectionOf, RedisValue } from '../model/effect.ts';
import { isCollection, isString } from '../model/values.ts';
import type { Stream } from '../stream/stream.ts';
import { END, HashOrder } from './hash-order.ts';
import {
  bodyOffsetOf,
  compareKey,
  entryOfRecord,
  headOfEntry,
  isQueueType,
  keyOfRecord,
  readHead,
  smallContentOf,
  typeOfRecord,
  writeRecord,
  type QueueType,
  type RecordHead,
  type StoredEntry,
} from './record.ts';

/** A key's object, or a view of its record, which is valid until the directory changes. */
export type StoredKey = StoredEntry | Uint8Array;

export interface DirectoryWatcher {
  /** `position` is negative if the key is new. */
  beforeChange(key: Named, position: number): void;
}

export interface RecordSink {
  /** The bytes are valid only during the call. Returns false if the sink cannot take this record. */
  addRecord(bytes: Uint8Array, at: number, sizeBytes: number): boolean;
}

/** A key in which jobs can wait. */
export interface QueueCandidate {
  readonly key: ByteString;
  readonly type: QueueType;
  readonly length: number;
  readonly stream: Stream | undefined;
}

export interface QueuePage extends Page<QueueCandidate> {
  /** The number of the page's keys and of their consumer groups. */
  readonly cost: number;
}

const LARGE_ROW_COUNT = 1_024;
const PAGE_BITS = 8;
const PAGE_MASK = (1 << PAGE_BITS) - 1;

const gathered = new ValueBuffer(2 * MAX_SLOT_VALUE_BYTES);

export class KeyDirectory {
  readonly order = new HashOrder((row, name) => this.#compare(row, name));
  /** The same order for the lists, sorted sets and streams alone, so that a search for queues skips all other keys. */
  readonly #queueOrder = new HashOrder((row, name) => this.#compare(row, name));
  readonly #records = new RowValues();
  /** The keys that have no record, in pages by row. A `Map` would be too small, and pause to grow. */
  readonly #objects: ((StoredEntry | undefined)[] | undefined)[] = [];
  /** How many objects each page has. */
  readonly #objectCounts: number[] = [];
  readonly #freeRows: RowBlock[] = [];
  #rowCount = 0;
  #watchers: readonly DirectoryWatcher[] = [];
  /** Every key that is stored gets this generation. */
  #generation = 0;

  get wasLarge(): boolean {
    return this.#rowCount >= LARGE_ROW_COUNT;
  }

  get recordBytes(): number {
    return this.#records.sizeBytes;
  }

  /** Returns the lowest generation of the keys that are stored from now on. */
  watch(watcher: DirectoryWatcher): number {
    this.#watchers = [...this.#watchers, watcher];
    return (this.#generation += 1);
  }

  unwatch(watcher: DirectoryWatcher): void {
    this.#watchers = this.#watchers.filter((other) => other !== watcher);
  }

  /** An entry that is copied from a record gets this epoch. */
  get(key: Named, epoch: number): StoredEntry | undefined {
    const position = this.order.find(key.hash, key.name);
    if (position < 0) return undefined;
    const row = this.order.rowAt(position);
    const records = this.#records;
    const sizeBytes = records.sizeOf(row);
    if (sizeBytes === 0) return this.#objectOf(row);
    const at = records.offsetOf(row);
    return entryOfRecord(records.slabOf(row), at, at + sizeBytes, key, epoch);
  }

  namedAt(position: number): Named {
    const row = this.order.rowAt(position);
    const records = this.#records;
    if (records.sizeOf(row) === 0) return this.#objectOf(row);
    const name = keyOfRecord(records.slabOf(row), records.offsetOf(row));
    return { hash: this.order.hashAt(position), name };
  }

  storedAt(position: number): StoredKey {
    const row = this.order.rowAt(position);
    return this.#records.encodedOf(row)?.bytes ?? this.#objectOf(row);
  }

  /**
   * Hands the records from a position on to the sink. It stops before a key that has no record, is of
   * `endGeneration` or later, or has at least `endHash`. Returns the last position that the sink took, or END.
   */
  offerRecords(from: number, endHash: number, endGeneration: number, sink: RecordSink): number {
    const { order } = this;
    const { rows, bytes, offsets, sizes } = gathered;
    for (let at = from, last = END; ;) {
      let count = 0;
      for (let next = at; next !== END && count < rows.length; next = order.after(next)) {
        if (order.hashAt(next) >= endHash || order.generationAt(next) >= endGeneration) break;
        rows[count++] = order.rowAt(next);
      }
      count = this.#records.gather(gathered, count);
      if (count === 0) return last;
      for (let index = 0; index < count; index++, at = order.after(at)) {
        if (!sink.addRecord(bytes, offsets[index]!, sizes[index]!)) return last;
        last = at;
      }
    }
  }

  /** Returns a key that has no record, for a number from 0 up to 1. Undefined if there is none. */
  sampleObject(random: number): StoredEntry | undefined {
    const counts = this.#objectCounts;
    let rank = Math.floor(random * counts.reduce((sum, count) => sum + count, 0));
    const at = counts.findIndex((count) => (rank -= count) < 0);
    return this.#objects[at]?.filter((entry) => entry !== undefined).at(rank);
  }

  /** Yields the keys from a hash on. The directory must not change meanwhile. */
  *names(fromHash = 0): Generator<Named, void> {
    const { order } = this;
    const found = order.find(fromHash, '');
    for (let at = found < 0 ? order.atOrAfter(~found) : found; at !== END; at = order.after(at)) {
      yield this.namedAt(at);
    }
  }

  /** Like a page of a scan that passes about `count` keys, but returns only the strings. */
  stringPage(fromHash: number, count: number): Page<ByteString> {
    const { order } = this;
    const items: ByteString[] = [];
    const found = order.find(fromHash, '');
    let left = count;
    let lastHash = -1;
    for (let at = found < 0 ? order.atOrAfter(~found) : found; at !== END; at = order.after(at)) {
      const hash = order.hashAt(at);
      if (left-- <= 0 && hash !== lastHash) return { items, cursor: hash };
      lastHash = hash;
      if (this.#isString(order.rowAt(at))) items.push(this.namedAt(at).name);
    }
    return { items, cursor: 0 };
  }

  /** Like a page of a scan, but only of the keys in which jobs can wait. */
  queuePage(fromHash: number, maxCost: number): QueuePage {
    const order = this.#queueOrder;
    const items: QueueCandidate[] = [];
    const found = order.find(fromHash, '');
    let cost = 0;
    let lastHash = -1;
    for (let at = found < 0 ? order.atOrAfter(~found) : found; at !== END; at = order.after(at)) {
      const hash = order.hashAt(at);
      if (cost >= maxCost && hash !== lastHash) return { items, cursor: hash, cost };
      lastHash = hash;
      const candidate = this.#candidateOf(order.rowAt(at));
      items.push(candidate);
      cost += 1 + (candidate.stream?.groups.all().size ?? 0);
    }
    return { items, cursor: 0, cost };
  }

  /** The directory must not change meanwhile. */
  *storedKeys(): Generator<StoredKey, void> {
    for (let at = this.order.first; at !== END; at = this.order.after(at)) yield this.storedAt(at);
  }

  put(entry: StoredEntry): void {
    const content = smallContentOf(entry.name, entry.value);
    if (content !== undefined) {
      this.putRecord(entry, headOfEntry(entry, content), content.leaf);
      return;
    }
    const row = this.#rowFor(entry, isQueueValue(entry.value));
    this.#records.remove(row);
    this.#setObject(row, entry);
  }

  /** Stores a key that fits a record. */
  putRecord(key: Named, head: RecordHead, body: ByteString): void {
    const row = this.#rowFor(key, isQueueType(head.type));
    const records = this.#records;
    if (records.sizeOf(row) === 0) this.#setObject(row, undefined);
    records.resize(row, bodyOffsetOf(head) + body.length);
    writeRecord(records.slabOf(row), records.offsetOf(row), head, key.name, body);
  }

  /** Copies a key from another directory. This one must not have the key. */
  add(key: Named, stored: StoredKey): void {
    if (stored instanceof Uint8Array)
      this.#setRecord(this.#rowFor(key, isQueueType(typeOfRecord(stored, 0))), stored);
    else this.put(stored);
  }

  /** Adds the record at the buffer's start, unless its hash is not above all others. No watcher may exist. */
  append(hash: number, record: ValueBuffer, sizeBytes: number): boolean {
    if (hash <= this.order.lastHash) return false;
    const row = this.#takeRow();
    this.order.append(hash, row, this.#generation);
    if (isQueueType(typeOfRecord(record.bytes, 0))) this.#queueOrder.append(hash, row, 0);
    this.#records.setFrom(row, record, sizeBytes);
    return true;
  }

  remove(key: Named): void {
    const position = this.order.find(key.hash, key.name);
    if (position < 0) return;
    for (const watcher of this.#watchers) watcher.beforeChange(key, position);
    const row = this.order.rowAt(position);
    if (this.#isQueue(row)) this.#setQueue(key, row, false);
    this.order.remove(position);
    if (this.#records.sizeOf(row) === 0) this.#setObject(row, undefined);
    else this.#records.remove(row);
    if (this.#freeRows.at(-1)?.isFull !== false) this.#freeRows.push(new RowBlock());
    this.#freeRows.at(-1)!.push(row);
  }

  #isString(row: number): boolean {
    const records = this.#records;
    if (records.sizeOf(row) === 0) return isString(this.#objectOf(row).value);
    return typeOfRecord(records.slabOf(row), records.offsetOf(row)) === 'string';
  }

  #isQueue(row: number): boolean {
    const records = this.#records;
    if (records.sizeOf(row) === 0) return isQueueValue(this.#objectOf(row).value);
    return isQueueType(typeOfRecord(records.slabOf(row), records.offsetOf(row)));
  }

  /** Adds a key that `#queueOrder` lacks, or removes one that it has. */
  #setQueue({ hash, name }: Named, row: number, isQueue: boolean): void {
    const position = this.#queueOrder.find(hash, name);
    if (isQueue) this.#queueOrder.insert(~position, hash, row, 0);
    else this.#queueOrder.remove(position);
  }

  /** The row must be in `#queueOrder`. */
  #candidateOf(row: number): QueueCandidate {
    const records = this.#records;
    if (records.sizeOf(row) === 0) {
      const { name, value } = this.#objectOf(row);
      assert(isQueueValue(value), 'the order of the queues has a key of another type');
      const stream = value.type === 'stream' ? value : undefined;
      return { key: name, type: value.type, length: value.size, stream };
    }
    const slab = records.slabOf(row);
    const at = records.offsetOf(row);
    const type = typeOfRecord(slab, at);
    assert(isQueueType(type), 'the order of the queues has a record of another type');
    return { key: keyOfRecord(slab, at), type, length: readHead(slab, at).size, stream: undefined };
  }

  /** Returns the row of a key that is about to be stored, with a type that `isQueue` describes. */
  #rowFor(key: Named, isQueue: boolean): number {
    const { order } = this;
    const position = order.find(key.hash, key.name);
    for (const watcher of this.#watchers) watcher.beforeChange(key, position);
    if (position >= 0) {
      order.setGeneration(position, this.#generation);
      const row = order.rowAt(position);
      if (isQueue !== this.#isQueue(row)) this.#setQueue(key, row, isQueue);
      return row;
    }
    const row = this.#takeRow();
    order.insert(~position, key.hash, row, this.#generation);
    if (isQueue) this.#setQueue(key, row, true);
    return row;
  }

  #takeRow(): number {
    const free = this.#freeRows;
    // An empty block stays until it is in the way, so that a key that comes and goes allocates nothing.
    if (free.length > 1 && free.at(-1)!.count === 0) free.pop();
    return free.at(-1)?.count ? free.at(-1)!.pop() : this.#rowCount++;
  }

  #setRecord(row: number, bytes: Uint8Array): void {
    const records = this.#records;
    records.resize(row, bytes.length);
    records.slabOf(row).set(bytes, records.offsetOf(row));
  }

  #objectOf(row: number): StoredEntry {
    return this.#objects[row >> PAGE_BITS]![row & PAGE_MASK]!;
  }

  #setObject(row: number, entry: StoredEntry | undefined): void {
    const pages = this.#objects;
    const at = row >> PAGE_BITS;
    if (entry === undefined && (at >= pages.length || pages[at] === undefined)) return;
    while (at >= pages.length) this.#objectCounts[pages.push(undefined) - 1] = 0;
    const old = pages[at]?.[row & PAGE_MASK];
    this.#objectCounts[at]! += Number(entry !== undefined) - Number(old !== undefined);
    (pages[at] ??= new Array<StoredEntry | undefined>(PAGE_MASK + 1))[row & PAGE_MASK] = entry;
  }

  #compare(row: number, name: ByteString): number {
    const records = this.#records;
    if (records.sizeOf(row) === 0) return compareBytes(this.#objectOf(row).name, name);
    return compareKey(records.slabOf(row), records.offsetOf(row), name);
  }
}

function isQueueValue(value: RedisValue): value is CollectionOf<QueueType> {
  return isCollection(value) && isQueueType(value.type);
}
