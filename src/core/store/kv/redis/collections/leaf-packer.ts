import {
  fastViewOf,
  readByteString,
  writeByteString,
  type ByteString,
} from '../../../../base/codec/byte-string.ts';
import type { ItemBatch } from './item-batch.ts';
import { MAX_LOOSE_CONTENT_BYTES, weightOf, type Item, type LeafFormat } from './leaf.ts';
import { fitsLeaf, type TreeNode } from './tree-nodes.ts';

/** This holds a full leaf and any further item. A packer must be flushed before another one is used. */
const scratch = fastViewOf(new Uint8Array(2 * MAX_LOOSE_CONTENT_BYTES));
/** Up to this length, a loop copies bytes faster than a native call does. */
const MAX_LOOPED_BYTES = 64;

/** Collects consecutive items, and passes them on as full leaves. */
export class LeafPacker {
  readonly #format: LeafFormat;
  readonly #onNode: (node: TreeNode) => void;
  #size = 0;
  #end = 0;

  constructor(format: LeafFormat, onNode: (node: TreeNode) => void) {
    this.#format = format;
    this.#onNode = onNode;
  }

  add(item: Item): void {
    if (weightOf(item) > this.#format.maxPackedBytes) {
      this.flush();
      this.#onNode(item);
      return;
    }
    const from = this.#end;
    const to = this.#format.write(item, scratch, from);
    if (this.#reserve(1, to - from) !== from) scratch.copyWithin(0, from, to);
  }

  addFromBatch(batch: ItemBatch, position: number): void {
    const { bytes, offsets } = batch;
    const from = offsets[position]!;
    const to = offsets[position + 1]!;
    if (from === to) {
      this.add(batch.largeAt(position)!);
      return;
    }
    let target = this.#reserve(1, to - from);
    if (to - from > MAX_LOOPED_BYTES) scratch.set(bytes.subarray(from, to), target);
    else for (let at = from; at < to; at++) scratch[target++] = bytes[at]!;
  }

  /** Adds the `size` items between two offsets of a leaf. */
  addFromLeaf(leaf: ByteString, from: number, to: number, size: number): void {
    for (let at = from, left = size; left > 0;) {
      let [count, end] = [left, to];
      if (!fitsLeaf(this.#size + left, this.#end + to - at)) {
        [count, end] = [1, this.#format.next(leaf, at)];
        for (
          ;
          count < left &&
          fitsLeaf(this.#size + count + 1, this.#end + this.#format.next(leaf, end) - at);
          count++
        )
          end = this.#format.next(leaf, end);
      }
      let target = this.#reserve(count, end - at);
      if (end - at > MAX_LOOPED_BYTES) writeByteString(leaf.slice(at, end), scratch, target);
      else for (; at < end; at++) scratch[target++] = leaf.charCodeAt(at);
      at = end;
      left -= count;
    }
  }

  flush(): void {
    if (this.#size === 0) return;
    this.#onNode(readByteString(scratch, 0, this.#end));
    this.#size = this.#end = 0;
  }

  /** Counts items, which start a new leaf unless they fit, and returns the offset for their bytes. */
  #reserve(size: number, sizeBytes: number): number {
    if (!fitsLeaf(this.#size + size, this.#end + sizeBytes)) this.flush();
    this.#size += size;
    return (this.#end += sizeBytes) - sizeBytes;
  }
}
