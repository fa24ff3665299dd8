/**
 * Many items that are to be sorted into a tree. They are encoded into one buffer as they arrive, so the
 * garbage collector has no objects to keep, and sorting them touches little memory.
 */

import {
  compareBytes,
  fastViewOf,
  readByteString,
  type ByteString,
} from '../../../../base/codec/byte-string.js';
import { MAX_LENGTH_BYTES, weightOf, type Item, type LeafFormat } from './leaf.js';

/** Fewer edits than this are faster one by one. */
export const MIN_BULK_SIZE = 32;

const TYPICAL_ITEM_BYTES = 32;

/** An item is named by its position, which counts the items that were added before it. */
export class ItemBatch {
  readonly format: LeafFormat;
  /** The item at a position is stored from `offsets[position]` up to the next offset. */
  bytes: Uint8Array;
  readonly offsets: number[] = [0];
  readonly orders: number[] = [];
  /** The items that are too large for a leaf, which take no bytes. */
  readonly #large = new Map<number, Item>();
  #sorted: Int32Array | undefined;

  constructor(format: LeafFormat, expectedSize: number) {
    this.format = format;
    this.bytes = fastViewOf(new Uint8Array(TYPICAL_ITEM_BYTES * expectedSize));
  }

  get size(): number {
    return this.orders.length;
  }

  add(item: Item): void {
    const { format, size } = this;
    const weight = weightOf(item);
    let end = this.offsets[size]!;
    if (weight > format.maxPackedBytes) this.#large.set(size, item);
    else {
      const maxEnd = end + 2 * MAX_LENGTH_BYTES + weight + format.tailBytes;
      if (maxEnd > this.bytes.length) {
        const old = this.bytes;
        this.bytes = fastViewOf(new Uint8Array(2 * maxEnd));
        this.bytes.set(old);
      }
      end = format.write(item, this.bytes, end);
    }
    this.#sorted = undefined;
    this.offsets.push(end);
    this.orders.push(format.orderOf(item));
  }

  /** Returns undefined if the item is packed. */
  largeAt(position: number): Item | undefined {
    return this.#large.size === 0 ? undefined : this.#large.get(position);
  }

  nameAt(position: number): ByteString {
    const large = this.largeAt(position);
    if (large !== undefined) return large.name;
    const [{ bytes }, at] = [this, this.offsets[position]!];
    const first = bytes[at]!;
    if (first < 0x80) return readByteString(bytes, at + 1, at + 1 + first);
    return readByteString(bytes, at + 2, at + 2 + (first & 0x7f) + (bytes[at + 1]! << 7));
  }

  /** Returns the positions in the order of a sorted tree. Of several equal items, only the last remains. */
  sorted(): Int32Array {
    return (this.#sorted ??= this.#sort());
  }

  #sort(): Int32Array {
    const { orders } = this;
    const positions = sortedPositionsOf(orders);
    let count = 0;
    for (let at = 0, end = 1; at < positions.length; at = end++) {
      const order = orders[positions[at]!];
      while (end < positions.length && orders[positions[end]!] === order) end++;
      if (end === at + 1) positions[count++] = positions[at]!;
      else
        for (const each of this.#sortedByName(positions.subarray(at, end)))
          positions[count++] = each;
    }
    return positions.subarray(0, count);
  }

  #sortedByName(positions: Int32Array): number[] {
    return Array.from(positions, (position) => ({ position, name: this.nameAt(position) }))
      .sort((a, b) => compareBytes(a.name, b.name) || a.position - b.position)
      .filter(({ name }, at, all) => name !== all[at + 1]?.name)
      .map(({ position }) => position);
  }
}

/** A bucket with more numbers than this is not sorted by insertion. */
const MAX_INSERTED_COUNT = 16;

/**
 * Hashes and most scores are spread evenly, so distributing them over as many buckets leaves little to
 * compare. This is several times faster than the sort of an array, which remains for crowded buckets.
 */
function sortedPositionsOf(numbers: readonly number[]): Int32Array {
  const { length } = numbers;
  let [min, max] = [Infinity, -Infinity];
  for (const number of numbers) {
    if (number < min && number > -Infinity) min = number;
    if (number > max && number < Infinity) max = number;
  }
  const scale = length / (max - min);
  const isScalable = scale > 0 && scale < Infinity;
  const bucketOf = (number: number): number =>
    isScalable ? Math.floor(Math.max(0, Math.min(length, (number - min) * scale))) : 0;
  const starts = new Int32Array(length + 2);
  for (const number of numbers) starts[bucketOf(number)]! += 1;
  for (let bucket = 1; bucket < starts.length; bucket++) starts[bucket]! += starts[bucket - 1]!;
  const positions = new Int32Array(length);
  for (let at = length - 1; at >= 0; at--) positions[--starts[bucketOf(numbers[at]!)]!] = at;
  for (let bucket = 0; bucket <= length; bucket++)
    sortRange(positions, starts[bucket]!, starts[bucket + 1]!, numbers);
  return positions;
}

function sortRange(
  positions: Int32Array,
  from: number,
  to: number,
  numbers: readonly number[],
): void {
  if (to - from > MAX_INSERTED_COUNT) {
    // The difference of equal infinities is NaN.
    const sorted = [...positions.subarray(from, to)].sort((a, b) => numbers[a]! - numbers[b]! || 0);
    positions.set(sorted, from);
    return;
  }
  for (let next = from + 1; next < to; next++) {
    const position = positions[next]!;
    let at = next;
    for (; at > from && numbers[positions[at - 1]!]! > numbers[position]!; at--)
      positions[at] = positions[at - 1]!;
    positions[at] = position;
  }
}
