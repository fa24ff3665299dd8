/** The nodes of a `PackedTree`, and how they are edited, split and merged. */

import { compareBytes, type ByteString } from '../../../../base/codec/byte-string.ts';
import { compareName, copyOf, spliced, weightOf, type Item, type LeafFormat } from './leaf.ts';

/**
 * Every edit copies its leaf, and a search walks it. The leaf of a collection that was small until now is
 * larger, and is split by the edits that reach it.
 */
export const MAX_LEAF_SIZE = 32;
export const MAX_LEAF_BYTES = 2_048;
export const MAX_WIDTH = 32;
/** A node with fewer items or children is merged with a neighbour, if both fit. */
export const MIN_WIDTH = 8;

/** A leaf, an item that is too large for one, or a branch. */
export type TreeNode = ByteString | Item | Branch;

/** Each array has an element for each child. No child is empty. */
export class Branch {
  /** Only the tree with this number edits the branch in place. */
  readonly owner: number;
  readonly children: TreeNode[];
  readonly sizes: number[];
  /** The bytes of the names and values. */
  readonly weights: number[];
  /** The order of each child's first item. */
  readonly orders: number[];

  constructor(
    owner: number,
    children: TreeNode[] = [],
    sizes: number[] = [],
    weights: number[] = [],
    orders: number[] = [],
  ) {
    this.owner = owner;
    this.children = children;
    this.sizes = sizes;
    this.weights = weights;
    this.orders = orders;
  }

  slice(owner: number, from?: number, to?: number): Branch {
    const { children, sizes, weights, orders } = this;
    return new Branch(
      owner,
      children.slice(from, to),
      sizes.slice(from, to),
      weights.slice(from, to),
      orders.slice(from, to),
    );
  }

  push(child: TreeNode, size: number, weight: number, order: number): void {
    this.children.push(child);
    this.sizes.push(size);
    this.weights.push(weight);
    this.orders.push(order);
  }

  removeChild(at: number): void {
    for (const array of [this.children, this.sizes, this.weights, this.orders]) array.splice(at, 1);
  }
}

/** Edits the nodes of one tree, and copies each branch of another tree before it changes it. */
export class NodeEditor {
  readonly format: LeafFormat;
  readonly owner: number;
  /** Where the next edit begins in its leaf, if a search has just found that out, or else -1. */
  knownOffset = -1;

  constructor(format: LeafFormat, owner: number) {
    this.format = format;
    this.owner = owner;
  }

  /** Returns the new root. */
  appendToRoot(root: Branch, node: TreeNode): Branch {
    this.#appendNode(root, node);
    return this.isTooWide(root) ? this.parentOf(root) : root;
  }

  /** Returns a root whose only child is the leaf, or that has none if the leaf is empty. */
  rootOf(leaf: ByteString): Branch {
    const root = new Branch(this.owner);
    this.insertChild(root, 0, leaf);
    return root;
  }

  /** Joins all items below a node into one leaf. */
  leafOf(node: TreeNode): ByteString {
    if (node instanceof Branch) return node.children.map((child) => this.leafOf(child)).join('');
    return typeof node === 'string' ? node : this.format.encode(node);
  }

  own(branch: Branch): Branch {
    return branch.owner === this.owner ? branch : branch.slice(this.owner);
  }

  isTooWide(branch: Branch): boolean {
    return branch.children.length > MAX_WIDTH;
  }

  /** Splits a root that is too wide, and returns the new root. */
  parentOf(root: Branch): Branch {
    const parent = new Branch(this.owner);
    this.#insertHalves(parent, 0, root);
    return parent;
  }

  /**
   * Replaces `count` items by `item`, if there is one, and returns the change of weight. With an item,
   * `count` is at most 1. The branch must be this tree's, and must keep an item. It may end too wide.
   */
  edit(branch: Branch, rank: number, count: number, item: Item | undefined): number {
    const { sizes, weights } = branch;
    let at = 0;
    let offset = rank;
    while (at < sizes.length - 1 && offset >= sizes[at]!) offset -= sizes[at++]!;
    if (item !== undefined) return this.#editChild(branch, at, offset, count, item);
    const first = at;
    let growth = 0;
    for (let left = count; left > 0; offset = 0) {
      const taken = Math.min(left, sizes[at]! - offset);
      left -= taken;
      if (taken < sizes[at]!) growth += this.#editChild(branch, at++, offset, taken, undefined);
      else {
        growth -= weights[at]!;
        branch.removeChild(at);
      }
    }
    this.mergeAround(branch, first, at);
    return growth;
  }

  #editChild(branch: Branch, at: number, rank: number, count: number, item?: Item): number {
    const { children, sizes, weights, orders } = branch;
    const child = children[at]!;
    const size = sizes[at]! - count + Number(item !== undefined);
    let growth: number;
    if (typeof child === 'string') {
      const { format } = this;
      const isKnown = rank > 0 && this.knownOffset >= 0;
      let from = isKnown ? this.knownOffset : child.length;
      if (!isKnown && rank < sizes[at]!) from = format.skip(child, 0, rank);
      const to = format.skip(child, from, count);
      growth = (item === undefined ? 0 : weightOf(item)) - format.contentBytesOf(child, from, to);
      const added = item === undefined ? '' : this.#nodeOf(item);
      const keptBytes = child.length - (to - from);
      if (typeof added !== 'string' || !fitsLeaf(size, keptBytes + added.length)) {
        this.#replaceChild(branch, at, [
          copyOf(child, 0, from),
          added,
          copyOf(child, to, child.length),
        ]);
        return growth;
      }
      let leaf: ByteString;
      // V8 postpones a concatenation until its result is read, so a series of pushes copies a leaf once.
      if (to === 0) leaf = added + child;
      else leaf = from === child.length ? child + added : spliced(child, from, to, added);
      children[at] = leaf;
      if (rank === 0) {
        orders[at] = item ? format.orderOf(item) : format.orderBefore(leaf, format.next(leaf, 0));
      }
    } else if (child instanceof Branch) {
      const own = (children[at] = this.own(child));
      growth = this.edit(own, rank, count, item);
      if (this.isTooWide(own)) {
        branch.removeChild(at);
        this.#insertHalves(branch, at, own);
        return growth;
      }
      orders[at] = own.orders[0]!;
    } else {
      const added = this.#nodeOf(item!);
      const nodes = count === 1 ? [added] : rank === 0 ? [added, child] : [child, added];
      this.#replaceChild(branch, at, nodes);
      return weightOf(item!) - count * weightOf(child);
    }
    sizes[at] = size;
    weights[at]! += growth;
    return growth;
  }

  /** A full leaf is split where an item is added, so appending to a list leaves its leaves full. */
  #replaceChild(branch: Branch, at: number, nodes: readonly TreeNode[]): void {
    branch.removeChild(at);
    const oldWidth = branch.children.length;
    for (const node of nodes.toReversed()) this.insertChild(branch, at, node);
    const endAt = at + branch.children.length - oldWidth;
    this.mergeAround(branch, at, endAt);
  }

  #appendNode(branch: Branch, node: TreeNode): void {
    const at = branch.children.length - 1;
    const last = branch.children[at];
    if (!(last instanceof Branch)) {
      this.insertChild(branch, at + 1, node);
      return;
    }
    const own = this.own(last);
    this.#appendNode(own, node);
    branch.removeChild(at);
    if (this.isTooWide(own)) this.#insertHalves(branch, at, own);
    else this.insertChild(branch, at, own);
  }

  #insertHalves(branch: Branch, at: number, wide: Branch): void {
    const half = wide.children.length >> 1;
    this.insertChild(branch, at, wide.slice(this.owner, half));
    this.insertChild(branch, at, wide.slice(this.owner, 0, half));
  }

  /** Ignores an empty leaf. */
  insertChild(branch: Branch, at: number, node: TreeNode): void {
    if (node === '') return;
    const { format } = this;
    let [size, weight, order] = [0, 0, 0];
    if (typeof node === 'string') {
      for (let offset = 0; offset < node.length; size++) offset = format.next(node, offset);
      weight = format.contentBytesOf(node, 0, node.length);
      order = format.orderBefore(node, format.next(node, 0));
    } else if (node instanceof Branch) {
      [size, weight, order] = [sumOf(node.sizes), sumOf(node.weights), node.orders[0]!];
    } else [size, weight, order] = [1, weightOf(node), format.orderOf(node)];
    branch.children.splice(at, 0, node);
    branch.sizes.splice(at, 0, size);
    branch.weights.splice(at, 0, weight);
    branch.orders.splice(at, 0, order);
  }

  /** Merges what is narrow among the children from `at` up to `endAt` and their two neighbours. */
  mergeAround(branch: Branch, at: number, endAt: number): void {
    const { children, sizes, weights } = branch;
    for (let left = Math.min(endAt, children.length - 1) - 1; left >= Math.max(0, at - 1); left--) {
      const merged = this.#merged(branch, left);
      if (merged === undefined) continue;
      children[left] = merged;
      sizes[left]! += sizes[left + 1]!;
      weights[left]! += weights[left + 1]!;
      branch.removeChild(left + 1);
    }
  }

  #merged({ children, sizes }: Branch, left: number): TreeNode | undefined {
    const a = children[left]!;
    const b = children[left + 1]!;
    if (typeof a === 'string' && typeof b === 'string') {
      const isNarrow = Math.min(sizes[left]!, sizes[left + 1]!) < MIN_WIDTH;
      if (!isNarrow || !fitsLeaf(sizes[left]! + sizes[left + 1]!, a.length + b.length))
        return undefined;
      return [a, b].join('');
    }
    if (!(a instanceof Branch && b instanceof Branch)) return undefined;
    if (Math.min(a.children.length, b.children.length) >= MIN_WIDTH) return undefined;
    if (a.children.length + b.children.length > MAX_WIDTH) return undefined;
    return new Branch(
      this.owner,
      a.children.concat(b.children),
      a.sizes.concat(b.sizes),
      a.weights.concat(b.weights),
      a.orders.concat(b.orders),
    );
  }

  #nodeOf(item: Item): ByteString | Item {
    return weightOf(item) > this.format.maxPackedBytes ? item : this.format.encode(item);
  }
}

export function fitsLeaf(size: number, leafBytes: number): boolean {
  return size <= MAX_LEAF_SIZE && leafBytes <= MAX_LEAF_BYTES;
}

export function firstLeafOf(node: TreeNode): ByteString | Item {
  let first = node;
  while (first instanceof Branch) first = first.children[0]!;
  return first;
}

/** Compares the name of the first item below a node with `name`. */
export function compareFirst(node: TreeNode, name: ByteString): number {
  const first = firstLeafOf(node);
  return typeof first === 'string' ? compareName(first, 0, name) : compareBytes(first.name, name);
}

export function sumOf(numbers: readonly number[]): number {
  return numbers.reduce((sum, each) => sum + each, 0);
}
