/**
 * The order in which the keys of a database and the elements of a large collection are indexed.
 *
 * Names are ordered by a fixed 30-bit hash, and then by their bytes. A hash is therefore a scan cursor
 * that needs no state and is valid on every node, and names that collide cost no more than others.
 * Clients can observe this order, so the hash function belongs to the format (O3).
 */

import { compareBytes, type ByteString } from '../../../../base/codec/byte-string.ts';
import { ItemBatch } from './item-batch.ts';
import { itemOf, type Item, type LeafFormat } from './leaf.ts';
import { PackedTree } from './packed-tree.ts';

/** A page of a scan. `cursor` continues the scan on any node, and is 0 at its end. */
export interface Page<Item> {
  readonly items: readonly Item[];
  readonly cursor: number;
}

export interface Named {
  /** Must be `hashOfName(name)`. */
  readonly hash: number;
  readonly name: ByteString;
}

/** Up to this size, a hash or a sorted set is flat: it has no index, and Redis's order. */
export const MAX_FLAT_SIZE = 128;
/** Up to this size a set is flat, because Redis keeps this many integers in numeric order. */
export const MAX_FLAT_MEMBERS = 512;

/** Feature level 4 has no longer name. Hashing one whole would block the event loop (R8). */
const MAX_HASHED_BYTES = 1_024 * 1_024;
const HASHED_END_BYTES = 4_096;
const FNV_OFFSET = 0x811c9dc5 | 0;
const FNV_PRIME = 0x01000193;

export function hashOfName(name: ByteString): number {
  return hashOfRange(name, 0, name.length);
}

/** FNV-1a, with a final mix because the order uses the high bits. Of a huge name, only the ends count. */
export function hashOfRange(bytes: ByteString, from: number, to: number): number {
  if (to - from > MAX_HASHED_BYTES) {
    const [start, end] = [from + HASHED_END_BYTES, to - HASHED_END_BYTES];
    return hashOfName(bytes.slice(from, start) + bytes.slice(end, to));
  }
  let hash = FNV_OFFSET;
  for (let at = from; at < to; at++) hash = Math.imul(hash ^ bytes.charCodeAt(at), FNV_PRIME);
  return mixed(hash);
}

/** Like `hashOfName`, for a short name in a buffer. */
export function hashOfBytes(bytes: Uint8Array, from: number, to: number): number {
  let hash = FNV_OFFSET;
  for (let at = from; at < to; at++) hash = Math.imul(hash ^ bytes[at]!, FNV_PRIME);
  return mixed(hash);
}

function mixed(hash: number): number {
  return Math.imul(hash ^ (hash >>> 16), 0x85ebca6b) >>> 2;
}

export function compareNamed(a: Named, b: Named): number {
  return a.hash - b.hash || compareBytes(a.name, b.name);
}

export function withHash({ name, value, score }: Item): Item {
  return itemOf(name, value, score, hashOfName(name));
}

/** The format must have a hash. */
export function indexOfItems(format: LeafFormat, items: readonly Item[]): PackedTree {
  const batch = new ItemBatch(format, items.length);
  for (const item of items) batch.add(withHash(item));
  const index = new PackedTree(format);
  index.putAll(batch);
  return index;
}

/** Returns the page that an index of a flat tree would, and decodes only the items near that page. */
export function pageOfFlat<Shown>(
  flat: PackedTree,
  cursor: number,
  count: number,
  show: (item: Item) => Shown,
): Page<Shown> {
  const hashes = flat.mapNames(hashOfRange);
  const later = new Int32Array(hashes.filter((hash) => hash >= cursor)).sort();
  const lastHash = later[Math.max(1, count) - 1] ?? Infinity;
  const items: Item[] = [];
  hashes.forEach((hash, rank) => {
    if (hash >= cursor && hash <= lastHash) items.push(withHash(flat.at(rank)!));
  });
  return { items: items.sort(compareNamed).map(show), cursor: later[items.length] ?? 0 };
}

export function pageOfIndex<Shown>(
  index: PackedTree,
  cursor: number,
  count: number,
  show: (item: Item) => Shown,
): Page<Shown> {
  const rank = index.rankOf(cursor, '');
  const items = index.range((item) => item, rank < 0 ? ~rank : rank);
  return pageOf(items, count, show);
}

/** Takes about `count` items. A page never ends between two items with the same hash. */
export function pageOf<Each extends Named, Shown>(
  ordered: Iterable<Each>,
  count: number,
  show: (item: Each) => Shown,
): Page<Shown> {
  const items: Shown[] = [];
  let lastHash = -1;
  for (const item of ordered) {
    if (items.length >= Math.max(1, count) && item.hash !== lastHash) {
      return { items, cursor: item.hash };
    }
    items.push(show(item));
    lastHash = item.hash;
  }
  return { items, cursor: 0 };
}

export function nameOf({ name }: Named): ByteString {
  return name;
}
