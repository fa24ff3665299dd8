/**
 * Merges a batch of changes into a sorted tree in one pass, which writes each affected leaf only once. It
 * edits no node, but creates new ones on the paths to the changes.
 */

import { compareBytes, type ByteString } from '../../../../base/codec/byte-string.ts';
import type { ItemBatch } from './item-batch.ts';
import { compareName, type Item } from './leaf.ts';
import { LeafPacker } from './leaf-packer.ts';
import { Branch, compareFirst, MAX_WIDTH, type NodeEditor } from './tree-nodes.ts';

export interface Changes {
  readonly batch: ItemBatch;
  /** Whether the items are removed. Otherwise each is added, or replaces its equal. */
  readonly areRemoved: boolean;
  /** Gets each item of the tree that is removed or replaced. */
  readonly onOld: ((item: Item) => void) | undefined;
}

export class Merger {
  readonly #editor: NodeEditor;
  readonly #changes: Changes;
  /** The position in the batch of each change, in the order of the tree. */
  readonly #positions: Int32Array;

  constructor(editor: NodeEditor, changes: Changes) {
    this.#editor = editor;
    this.#changes = changes;
    this.#positions = changes.batch.sorted();
  }

  /** Returns the new root, which has no child if no item is left. */
  merge(oldRoot: Branch): Branch {
    const editor = this.#editor;
    let root = this.#mergeBranch(oldRoot, 0, this.#positions.length);
    while (editor.isTooWide(root)) {
      const parent = new Branch(editor.owner);
      this.#addPieces(parent, root);
      root = parent;
    }
    return root;
  }

  /** Merges the changes from `from` up to `to`. The result may have any width. */
  #mergeBranch(branch: Branch, from: number, to: number): Branch {
    const editor = this.#editor;
    const { children, sizes, weights, orders } = branch;
    const result = new Branch(editor.owner);
    const packer = new LeafPacker(editor.format, (node) =>
      editor.insertChild(result, result.children.length, node),
    );
    if (children.length === 0) this.#mergeLeaf('', 0, from, to, packer);
    for (let at = 0, start = from; at < children.length; at++) {
      const child = children[at]!;
      const end = at === children.length - 1 ? to : this.#endBefore(branch, at + 1, start, to);
      if (start === end) {
        packer.flush();
        result.push(child, sizes[at]!, weights[at]!, orders[at]!);
      } else if (child instanceof Branch) {
        packer.flush();
        this.#addPieces(result, this.#mergeBranch(child, start, end));
      } else if (typeof child === 'string') this.#mergeLeaf(child, sizes[at]!, start, end, packer);
      else this.#mergeItem(child, start, end, packer);
      start = end;
    }
    packer.flush();
    editor.mergeAround(result, 0, result.children.length);
    return result;
  }

  /** Returns the end of the changes that precede the child at this position. */
  #endBefore({ children, orders }: Branch, at: number, from: number, to: number): number {
    const { batch } = this.#changes;
    const first = orders[at]!;
    let end = from;
    for (; end < to; end++) {
      const position = this.#positions[end]!;
      const order = batch.orders[position]!;
      if (first < order) break;
      if (first === order && compareFirst(children[at]!, batch.nameAt(position)) <= 0) break;
    }
    return end;
  }

  #mergeLeaf(leaf: ByteString, size: number, from: number, to: number, packer: LeafPacker): void {
    const { batch, areRemoved, onOld } = this.#changes;
    const { format } = batch;
    let offset = 0;
    let leftCount = size;
    for (let at = from; at < to; at++) {
      const position = this.#positions[at]!;
      const keptFrom = offset;
      let keptCount = 0;
      let sign = -1;
      for (; keptCount < leftCount; keptCount++) {
        const end = format.next(leaf, offset);
        const other = format.orderBefore(leaf, end);
        const order = batch.orders[position]!;
        sign = other === order ? compareName(leaf, offset, batch.nameAt(position)) : other - order;
        if (sign >= 0) break;
        offset = end;
      }
      if (keptCount > 0) packer.addFromLeaf(leaf, keptFrom, offset, keptCount);
      leftCount -= keptCount;
      if (sign === 0) {
        onOld?.(format.read(leaf, offset));
        offset = format.next(leaf, offset);
        leftCount -= 1;
      }
      if (!areRemoved) packer.addFromBatch(batch, position);
    }
    packer.addFromLeaf(leaf, offset, leaf.length, leftCount);
  }

  #mergeItem(old: Item, from: number, to: number, packer: LeafPacker): void {
    const { batch, areRemoved, onOld } = this.#changes;
    const other = batch.format.orderOf(old);
    let isPassed = false;
    for (let at = from; at < to; at++) {
      const position = this.#positions[at]!;
      if (!isPassed) {
        const order = batch.orders[position]!;
        const sign =
          other === order ? compareBytes(old.name, batch.nameAt(position)) : other - order;
        if (sign < 0) packer.add(old);
        else if (sign === 0) onOld?.(old);
        isPassed = sign <= 0;
      }
      if (!areRemoved) packer.addFromBatch(batch, position);
    }
    if (!isPassed) packer.add(old);
  }

  /** Cuts a branch into as few equal ones as fit, and appends those to the parent. */
  #addPieces(parent: Branch, wide: Branch): void {
    const editor = this.#editor;
    const { length } = wide.children;
    const width = Math.ceil(length / Math.ceil(length / MAX_WIDTH));
    for (let at = 0; at < length; at += width)
      editor.insertChild(parent, parent.children.length, wide.slice(editor.owner, at, at + width));
  }
}
