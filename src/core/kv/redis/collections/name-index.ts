/**
 * Finds items by name: the keys of a database, or the elements of a large collection.
 *
 * The items are ordered by a fixed 30-bit hash, and then by name. A hash is therefore a scan cursor
 * that needs no state and is valid on every node, and names that collide cost no more than others.
 * Clients can observe this order, so the hash function belongs to the format (O3).
 */

import type { ByteString } from '../../../codec/byte-string.js';
import type { Page } from './collection.js';
import { HashFilter } from './hash-filter.js';
import { Tree } from './tree.js';

export interface Named {
  /** Must be `hashOfName(name)`. */
  readonly hash: number;
  readonly name: ByteString;
}

/** Feature level 4 has no longer name. Hashing one whole would block the event loop (R8). */
const MAX_HASHED_BYTES = 1_024 * 1_024;
const HASHED_END_BYTES = 4_096;

/** FNV-1a, with a final mix because the order uses the high bits. Of a huge name, only the ends count. */
export function hashOfName(name: ByteString): number {
  if (name.length > MAX_HASHED_BYTES) {
    return hashOfName(name.slice(0, HASHED_END_BYTES) + name.slice(-HASHED_END_BYTES));
  }
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x01000193);
  return Math.imul(hash ^ (hash >>> 16), 0x85ebca6b) >>> 2;
}

/** An index gets a filter after this many misses without an edit, or more if it is large. */
const MIN_MISSES = 4_096;
const ITEMS_PER_MISS = 32;

export class NameIndex<Item extends Named> {
  readonly #tree: Tree<Item>;
  #missCount = 0;
  #filter: HashFilter | undefined;

  constructor(tree = new Tree<Item>()) {
    this.#tree = tree;
  }

  static of<Item extends Named>(items: Iterable<Item>): NameIndex<Item> {
    const index = new NameIndex<Item>();
    for (const item of items) index.put(item);
    return index;
  }

  get size(): number {
    return this.#tree.size;
  }

  /** Takes constant time. This index must not be edited while the fork is in use. */
  fork(): NameIndex<Item> {
    return new NameIndex(this.#tree.fork());
  }

  get(name: ByteString): Item | undefined {
    if (this.size === 0) return undefined;
    const hash = hashOfName(name);
    if (this.#filter?.excludes(hash) === true) return undefined;
    const item = this.#tree.firstFrom(precedes(hash, name));
    if (item?.name === name) return item;
    if ((this.#missCount += 1) > MIN_MISSES && this.#missCount * ITEMS_PER_MISS > this.size) {
      (this.#filter ??= new HashFilter(this.#tree.range(), this.size)).extend();
    }
    return undefined;
  }

  /** `rank` must be below `size`. */
  at(rank: number): Item {
    return this.#tree.at(rank)!;
  }

  items(): Iterable<Item> {
    return this.#tree.range();
  }

  /** Returns the item that was replaced. */
  put(item: Item): Item | undefined {
    this.#dropFilter();
    const rank = this.#tree.countBefore(precedes(item.hash, item.name));
    const old = this.#tree.at(rank);
    if (old?.name === item.name) {
      this.#tree.replace(rank, item);
      return old;
    }
    this.#tree.insert(rank, item);
    return undefined;
  }

  /** Returns the item that was removed. */
  remove(name: ByteString): Item | undefined {
    const rank = this.#tree.countBefore(precedes(hashOfName(name), name));
    const old = this.#tree.at(rank);
    if (old?.name !== name) return undefined;
    this.#dropFilter();
    this.#tree.remove(rank);
    return old;
  }

  /** A page never ends between two items with the same hash. */
  page<Shown>(cursor: number, count: number, show: (item: Item) => Shown): Page<Shown> {
    const items: Shown[] = [];
    let lastHash = -1;
    for (const item of this.#tree.range(this.#tree.countBefore(({ hash }) => hash < cursor))) {
      if (items.length >= Math.max(1, count) && item.hash !== lastHash) {
        return { items, cursor: item.hash };
      }
      items.push(show(item));
      lastHash = item.hash;
    }
    return { items, cursor: 0 };
  }

  #dropFilter(): void {
    this.#missCount = 0;
    this.#filter = undefined;
  }
}

function precedes(hash: number, name: ByteString): (item: Named) => boolean {
  return (item) => item.hash < hash || (item.hash === hash && item.name < name);
}
