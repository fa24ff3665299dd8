/**
 * Many items that are to be sorted into a tree. They are encoded into one buffer as they arrive, so the
 * garbage collector has no objects to keep, and sorting them touches little memory.
 */

import {
  compareBytes,
  fastViewOf,
  readByteString,
  type ByteString,
} from '../../../../base/codec/byte-string.ts';
import { MAX_LENGTH_BYTES, weightOf, type Item, type LeafFormat } from './leaf.ts';
import { sortedPositionsOf } from './number-sort.ts';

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
    let hasRepeats = false as boolean;
    const positions = sortedPositionsOf(this.orders, (ties) => {
      const named: { position: number; name: ByteString }[] = [];
      for (const position of ties) named.push({ position, name: this.nameAt(position) });
      named.sort((a, b) => compareBytes(a.name, b.name));
      named.forEach(({ position, name }, at) => {
        const isRepeated = name === named[at + 1]?.name;
        hasRepeats ||= isRepeated;
        ties[at] = isRepeated ? -1 : position;
      });
    });
    return hasRepeats ? positions.filter((position) => position >= 0) : positions;
  }
}
