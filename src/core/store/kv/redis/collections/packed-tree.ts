/**
 * A sequence of items in a counted, copy-on-write B+tree with packed leaves. Access, insertion and
 * the removal of a range by position (rank) take logarithmic time. A caller that keeps the items
 * sorted finds them by bisection. A small sequence is a single leaf, without a branch.
 *
 * The shape depends on the history of edits, and differs between nodes. No result depends on it.
 */

import { compareBytes, type ByteString } from '../../../../base/codec/byte-string.ts';
import { MIN_BULK_SIZE, type ItemBatch } from './item-batch.ts';
import {
  endOfString,
  isSmall,
  MAX_LOOSE_CONTENT_BYTES,
  MAX_LOOSE_SIZE,
  spliced,
  startOfString,
  weightOf,
  type Item,
  type LeafFormat,
  type SmallContent,
} from './leaf.ts';
import { LeafPacker } from './leaf-packer.ts';
import { Merger, type Changes } from './merger.ts';
import {
  Branch,
  compareFirst,
  firstLeafOf,
  MIN_WIDTH,
  NodeEditor,
  sumOf,
  type TreeNode,
} from './tree-nodes.ts';

const MAX_ITEMS_PER_CHANGE = 24;

let lastOwner = 0;

export class PackedTree {
  readonly format: LeafFormat;
  #root: ByteString | Branch;
  #size: number;
  #contentBytes: number;
  /** Is created by the first edit that needs a branch. */
  #editor: NodeEditor | undefined;
  /** Where the last search has ended, or a rank of -1. Most callers go on to read or edit that item. */
  #foundRank = -1;
  #foundLeaf: ByteString = '';
  #foundOffset = 0;

  constructor(format: LeafFormat, content?: SmallContent) {
    this.format = format;
    this.#root = content?.leaf ?? '';
    this.#size = content?.size ?? 0;
    this.#contentBytes = content?.contentBytes ?? 0;
  }

  static of(format: LeafFormat, items: readonly Item[]): PackedTree {
    const tree = new PackedTree(format);
    tree.#build(items);
    return tree;
  }

  get size(): number {
    return this.#size;
  }

  /** The bytes of all names and values. */
  get contentBytes(): number {
    return this.#contentBytes;
  }

  /** Undefined unless the sequence is small. */
  get small(): SmallContent | undefined {
    const leaf = this.#root;
    if (typeof leaf !== 'string' || !isSmall(this.#size, this.#contentBytes)) return undefined;
    return { leaf, size: this.#size, contentBytes: this.#contentBytes };
  }

  /** Takes constant time. This tree must not be edited while the fork is in use. */
  fork(): PackedTree {
    const fork = new PackedTree(this.format);
    fork.#root = this.#root;
    fork.#size = this.#size;
    fork.#contentBytes = this.#contentBytes;
    return fork;
  }

  /** Returns undefined if there is no such rank. */
  at(rank: number): Item | undefined {
    if (rank < 0 || rank >= this.#size) return undefined;
    if (this.#isFound(rank)) return this.format.read(this.#foundLeaf, this.#foundOffset);
    const { leaf, index } = this.#leafOf(rank);
    return typeof leaf === 'string'
      ? this.format.read(leaf, this.format.skip(leaf, 0, index))
      : leaf;
  }

  /** Compares the value at a rank. This is faster than `at` if the last search has found that rank. */
  valueEquals(rank: number, value: ByteString): boolean {
    return this.#isFound(rank)
      ? this.format.valueEquals(this.#foundLeaf, this.#foundOffset, value)
      : this.at(rank)?.value === value;
  }

  /** Returns the rank of an item in a sorted tree, or the complement (~) of where it belongs. */
  rankOf(order: number, name: ByteString): number {
    let rank = 0;
    let node: TreeNode = this.#root;
    while (node instanceof Branch) {
      const { children, sizes, orders }: Branch = node;
      let low = 1;
      for (let high = orders.length; low < high;) {
        const middle = (low + high) >>> 1;
        const other = orders[middle]!;
        if (other < order || (other === order && compareFirst(children[middle]!, name) <= 0))
          low = middle + 1;
        else high = middle;
      }
      for (let at = 0; at < low - 1; at++) rank += sizes[at]!;
      node = children[low - 1]!;
    }
    if (typeof node === 'string') {
      const index = this.format.search(node, order, name);
      return index >= 0 ? this.#found(node, rank + index) : ~this.#found(node, rank + ~index);
    }
    const other = this.format.orderOf(node);
    const sign = other === order ? compareBytes(node.name, name) : other - order;
    return sign === 0 ? rank : ~(rank + Number(sign < 0));
  }

  /** Returns the rank of the item with this name, or -1. This visits every item before it. */
  indexOf(name: ByteString): number {
    const root = this.#root;
    const rank = this.#indexIn(root, name);
    return rank >= 0 && typeof root === 'string' ? this.#found(root, rank) : rank;
  }

  /** Counts the items for which `isBefore` holds. They must precede all others. */
  countBefore(isBefore: (item: Item) => boolean): number {
    let count = 0;
    let node: TreeNode = this.#root;
    while (node instanceof Branch) {
      const { children, sizes }: Branch = node;
      let low = 1;
      for (let high = children.length; low < high;) {
        const middle = (low + high) >>> 1;
        const first = firstLeafOf(children[middle]!);
        if (isBefore(typeof first === 'string' ? this.format.read(first, 0) : first))
          low = middle + 1;
        else high = middle;
      }
      for (let at = 0; at < low - 1; at++) count += sizes[at]!;
      node = children[low - 1]!;
    }
    if (typeof node !== 'string') return count + Number(isBefore(node));
    return this.#found(node, count + this.format.countBefore(node, isBefore));
  }

  /**
   * Shows the ranks from `from` up to, but not including, `to`; the last first if reversed. The tree
   * must not be edited meanwhile.
   */
  *range<Shown>(
    show: (item: Item) => Shown,
    from = 0,
    to = this.#size,
    isReversed = false,
  ): Generator<Shown, void> {
    const { format } = this;
    let low = Math.max(0, from);
    let high = Math.min(to, this.#size);
    while (low < high) {
      const { leaf, index } = this.#leafOf(isReversed ? high - 1 : low);
      if (typeof leaf !== 'string') {
        yield show(leaf);
        if (isReversed) high--;
        else low++;
      } else if (isReversed) {
        const offsets = [0];
        while (offsets.length <= index) offsets.push(format.next(leaf, offsets.at(-1)!));
        for (; offsets.length > 0 && low < high; high--)
          yield show(format.read(leaf, offsets.pop()!));
      } else {
        for (let at = format.skip(leaf, 0, index); at < leaf.length && low < high; low++) {
          yield show(format.read(leaf, at));
          at = format.next(leaf, at);
        }
      }
    }
  }

  items(): Item[] {
    return [...this.range((item) => item)];
  }

  /** Maps each name, which is given as a range of a string, without decoding its item. */
  mapNames<Result>(map: (bytes: ByteString, from: number, to: number) => Result): Result[] {
    const { format } = this;
    const results: Result[] = [];
    const visit = (node: TreeNode): void => {
      if (node instanceof Branch) node.children.forEach(visit);
      else if (typeof node !== 'string') results.push(map(node.name, 0, node.name.length));
      else {
        for (let at = 0; at < node.length; at = format.next(node, at))
          results.push(map(node, startOfString(node, at), endOfString(node, at)));
      }
    };
    visit(this.#root);
    return results;
  }

  /** The bytes of the names and values of the first `count` items, which must exist. */
  contentBytesBefore(count: number): number {
    if (count === this.#size) return this.#contentBytes;
    let node: TreeNode = this.#root;
    let [left, sum] = [count, 0];
    while (node instanceof Branch) {
      const { children, sizes, weights }: Branch = node;
      let at = 0;
      for (; left >= sizes[at]!; left -= sizes[at++]!) sum += weights[at]!;
      node = children[at]!;
    }
    if (typeof node !== 'string') return sum;
    return sum + this.format.contentBytesOf(node, 0, this.format.skip(node, 0, left));
  }

  /** An insertion at `size` appends. A rank beyond that is ignored. */
  insert(rank: number, item: Item): void {
    if (rank >= 0 && rank <= this.#size) this.#edit(rank, 0, item);
  }

  /** Equals an insertion of each item at the end. */
  append(items: readonly Item[]): void {
    const root = this.#root;
    if (typeof root === 'string') {
      this.#build([...this.items(), ...items]);
      return;
    }
    this.#root = this.#appended(this.#ownEditor().own(root), items);
    this.#forgetSearch();
    this.#size += items.length;
    for (const item of items) this.#contentBytes += weightOf(item);
  }

  /** Like `append`. A large tree adopts the leaf, unless a leaf of so few items would waste memory. */
  appendLeaf({ leaf, size, contentBytes }: SmallContent): void {
    const root = this.#root;
    if (typeof root === 'string' || size < MIN_WIDTH) {
      for (let at = 0; at < leaf.length; at = this.format.next(leaf, at))
        this.insert(this.#size, this.format.read(leaf, at));
      return;
    }
    const editor = this.#ownEditor();
    this.#root = editor.appendToRoot(editor.own(root), leaf);
    this.#forgetSearch();
    this.#size += size;
    this.#contentBytes += contentBytes;
  }

  /**
   * Whether `putAll` or `removeAll` is faster than single edits for this many items, of which the first has
   * this order. A pass rewrites whole branches, so the items must be dense, or continue the tree as those
   * of a snapshot do.
   */
  isWorthMerging(count: number, firstOrder = -Infinity): boolean {
    if (count < MIN_BULK_SIZE) return false;
    if (count * MAX_ITEMS_PER_CHANGE >= this.#size) return true;
    return firstOrder >= this.format.orderOf(this.at(this.#size - 1)!);
  }

  /** Adds items to a sorted tree. Each replaces its equal, which `onOld` gets. */
  putAll(batch: ItemBatch, onOld?: Changes['onOld']): void {
    this.#merge({ batch, areRemoved: false, onOld });
  }

  /** Removes the equals of the items from a sorted tree, and passes each to `onOld`. */
  removeAll(batch: ItemBatch, onOld?: Changes['onOld']): void {
    this.#merge({ batch, areRemoved: true, onOld });
  }

  /** A rank that does not exist is ignored. */
  replace(rank: number, item: Item): void {
    if (rank >= 0 && rank < this.#size) this.#edit(rank, 1, item);
  }

  /** Removes `count` items from `rank` on, as far as they exist. */
  remove(rank: number, count = 1): void {
    const from = Math.max(0, rank);
    const to = Math.min(rank + count, this.#size);
    if (to - from === this.#size) this.#build([]);
    else if (from < to) this.#edit(from, to - from, undefined);
  }

  #edit(rank: number, count: number, item: Item | undefined): void {
    const { format } = this;
    const knownOffset = rank === this.#foundRank ? this.#foundOffset : -1;
    this.#forgetSearch();
    let root = this.#root;
    const size = this.#size - count + Number(item !== undefined);
    if (typeof root === 'string') {
      let from = knownOffset >= 0 ? knownOffset : root.length;
      if (knownOffset < 0 && rank < this.#size) from = format.skip(root, 0, rank);
      const to = format.skip(root, from, count);
      const addedBytes = item === undefined ? 0 : weightOf(item);
      const contentBytes = this.#contentBytes + addedBytes - format.contentBytesOf(root, from, to);
      if (size <= MAX_LOOSE_SIZE && contentBytes <= MAX_LOOSE_CONTENT_BYTES) {
        this.#root = spliced(root, from, to, item === undefined ? '' : format.encode(item));
        this.#size = size;
        this.#contentBytes = contentBytes;
        return;
      }
      if (root === '') {
        this.#build([item!]);
        return;
      }
      root = this.#ownEditor().rootOf(root);
    }
    const editor = this.#ownEditor();
    editor.knownOffset = knownOffset;
    root = editor.own(root);
    this.#contentBytes += editor.edit(root, rank, count, item);
    this.#size = size;
    this.#setRoot(root);
  }

  #merge(changes: Changes): void {
    if (changes.batch.size === 0) return;
    const [editor, old] = [this.#ownEditor(), this.#root];
    const root = new Merger(editor, changes).merge(
      old instanceof Branch ? old : editor.rootOf(old),
    );
    this.#forgetSearch();
    this.#size = sumOf(root.sizes);
    this.#contentBytes = sumOf(root.weights);
    this.#setRoot(root);
  }

  #setRoot(edited: Branch): void {
    const editor = this.#ownEditor();
    let root = edited;
    while (root.children.length === 1 && root.children[0] instanceof Branch)
      root = root.children[0];
    if (isSmall(this.#size, this.#contentBytes)) this.#root = editor.leafOf(root);
    else this.#root = editor.isTooWide(root) ? editor.parentOf(root) : root;
  }

  /** Appends items to a root of this tree, and returns the new root. */
  #appended(oldRoot: Branch, items: readonly Item[]): Branch {
    const editor = this.#ownEditor();
    let root = oldRoot;
    const packer = new LeafPacker(this.format, (node) => (root = editor.appendToRoot(root, node)));
    for (const item of items) packer.add(item);
    packer.flush();
    return root;
  }

  #build(items: readonly Item[]): void {
    this.#forgetSearch();
    this.#size = items.length;
    this.#contentBytes = items.reduce((sum, item) => sum + weightOf(item), 0);
    this.#root = isSmall(this.#size, this.#contentBytes)
      ? items.map((item) => this.format.encode(item)).join('')
      : this.#appended(this.#ownEditor().rootOf(''), items);
  }

  /** Notes the result of the search of a leaf, and returns the rank. */
  #found(leaf: ByteString, rank: number): number {
    this.#foundLeaf = leaf;
    this.#foundOffset = this.format.foundOffset;
    return (this.#foundRank = rank);
  }

  #isFound(rank: number): boolean {
    return rank === this.#foundRank && this.#foundOffset < this.#foundLeaf.length;
  }

  #forgetSearch(): void {
    this.#foundRank = -1;
    this.#foundLeaf = '';
  }

  #ownEditor(): NodeEditor {
    return (this.#editor ??= new NodeEditor(this.format, ++lastOwner));
  }

  #leafOf(rank: number): { leaf: ByteString | Item; index: number } {
    let node: TreeNode = this.#root;
    let index = rank;
    while (node instanceof Branch) {
      const { children, sizes }: Branch = node;
      let at = 0;
      while (index >= sizes[at]!) index -= sizes[at++]!;
      node = children[at]!;
    }
    return { leaf: node, index };
  }

  #indexIn(node: TreeNode, name: ByteString): number {
    if (typeof node === 'string') return this.format.indexOf(node, name);
    if (!(node instanceof Branch)) return node.name === name ? 0 : -1;
    for (let at = 0, rank = 0; at < node.children.length; rank += node.sizes[at++]!) {
      const index = this.#indexIn(node.children[at]!, name);
      if (index >= 0) return rank + index;
    }
    return -1;
  }
}
