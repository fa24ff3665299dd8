/**
 * Holds the objects of a stream's consumer groups in a counted, copy-on-write B+tree.
 * Access, insertion and the removal of a
 * range by position (rank) take logarithmic time. A caller that keeps the items sorted finds them
 * by bisection.
 *
 * Each node records the tree that created it, and only that tree edits it in place. A fork is a new
 * owner, so it copies a node the first time that it changes it. Items must be immutable.
 *
 * The shape depends on the history of edits, and differs between nodes. No result depends on it.
 */

const MAX_WIDTH = 64;
/** A node that a removal leaves narrower than this is merged with a neighbour, if both fit. */
const MIN_WIDTH = MAX_WIDTH / 4;

interface TreeNode<Item> {
  readonly owner: number;
  /** The items of a leaf. A branch has the last item of each child, for bisection. */
  items: Item[];
  /** Undefined in a leaf. */
  children: TreeNode<Item>[] | undefined;
  size: number;
  weight: number;
}

let lastOwner = 0;

const weightless = (): number => 0;

export class Tree<Item> {
  readonly #owner = ++lastOwner;
  readonly #weigh: (item: Item) => number;
  #root: TreeNode<Item>;

  /** The tree keeps the sum of `weigh` over its items, which must return integers. */
  constructor(weigh: (item: Item) => number = weightless, original?: Tree<Item>) {
    this.#weigh = weigh;
    this.#root = original === undefined ? this.#createNode([], undefined) : original.#root;
  }

  get size(): number {
    return this.#root.size;
  }

  get weight(): number {
    return this.#root.weight;
  }

  /** Takes constant time. This tree must not be edited while the fork is in use. */
  fork(): Tree<Item> {
    return new Tree(this.#weigh, this);
  }

  /** Returns undefined if there is no such rank. */
  at(rank: number): Item | undefined {
    if (rank < 0 || rank >= this.size) return undefined;
    const { items, offset } = this.#leafOf(rank);
    return items[offset];
  }

  /** Counts the items for which `isBefore` holds. They must precede all others. */
  countBefore(isBefore: (item: Item) => boolean): number {
    let count = 0;
    for (let node = this.#root; ;) {
      const at = bisect(node.items, isBefore);
      const { children } = node;
      if (children === undefined) return count + at;
      if (at === children.length) return count + node.size;
      for (let i = 0; i < at; i++) count += children[i]!.size;
      node = children[at]!;
    }
  }

  /** Returns `at(countBefore(isBefore))`, in one descent. */
  firstFrom(isBefore: (item: Item) => boolean): Item | undefined {
    for (let node = this.#root; ;) {
      const at = bisect(node.items, isBefore);
      if (at === node.items.length) return undefined;
      if (node.children === undefined) return node.items[at];
      node = node.children[at]!;
    }
  }

  /**
   * Yields the ranks from `from` up to, but not including, `to`; the last first if reversed. The
   * tree must not be edited meanwhile.
   */
  *range(from = 0, to = this.size, isReversed = false): Generator<Item, void> {
    let low = Math.max(0, from);
    let high = Math.min(to, this.size);
    while (low < high) {
      const { items, offset } = this.#leafOf(isReversed ? high - 1 : low);
      if (isReversed) for (let at = offset; at >= 0 && low < high; at--, high--) yield items[at]!;
      else for (let at = offset; at < items.length && low < high; at++, low++) yield items[at]!;
    }
  }

  /** An insertion at `size` appends. A rank beyond that is ignored. */
  insert(rank: number, item: Item): void {
    if (rank < 0 || rank > this.size) return;
    const root = (this.#root = this.#own(this.#root));
    const sibling = this.#insert(root, rank, item, this.#weigh(item));
    if (sibling === undefined) return;
    this.#root = this.#createNode([lastOf(root), lastOf(sibling)], [root, sibling]);
  }

  /** A rank that does not exist is ignored. */
  replace(rank: number, item: Item): void {
    if (rank < 0 || rank >= this.size) return;
    this.#root = this.#own(this.#root);
    this.#replace(this.#root, rank, item);
  }

  /** Removes `count` items from `rank` on, as far as they exist. */
  remove(rank: number, count = 1): void {
    const from = Math.max(0, rank);
    const to = Math.min(rank + count, this.size);
    if (from >= to) return;
    if (to - from === this.size) {
      this.#root = this.#createNode([], undefined);
      return;
    }
    let root = this.#own(this.#root);
    this.#remove(root, from, to);
    while (root.children?.length === 1) root = root.children[0]!;
    this.#root = root;
  }

  #leafOf(rank: number): { items: readonly Item[]; offset: number } {
    let node = this.#root;
    let offset = rank;
    while (node.children !== undefined) {
      const { children } = node;
      let at = 0;
      while (offset >= children[at]!.size) offset -= children[at++]!.size;
      node = children[at]!;
    }
    return { items: node.items, offset };
  }

  /** Returns the new right sibling if the node has split. */
  #insert(
    node: TreeNode<Item>,
    rank: number,
    item: Item,
    weight: number,
  ): TreeNode<Item> | undefined {
    const { items, children } = node;
    const isAppended = rank === node.size;
    node.size += 1;
    node.weight += weight;
    if (children === undefined) {
      if (isAppended) items.push(item);
      else items.splice(rank, 0, item);
    } else {
      let at = isAppended ? children.length - 1 : 0;
      let offset = isAppended ? children[at]!.size : rank;
      while (offset > children[at]!.size) offset -= children[at++]!.size;
      const child = (children[at] = this.#own(children[at]!));
      const sibling = this.#insert(child, offset, item, weight);
      items[at] = lastOf(child);
      if (sibling !== undefined) {
        children.splice(at + 1, 0, sibling);
        items.splice(at + 1, 0, lastOf(sibling));
      }
    }
    return items.length > MAX_WIDTH ? this.#split(node) : undefined;
  }

  #split(node: TreeNode<Item>): TreeNode<Item> {
    const half = MAX_WIDTH / 2;
    const sibling = this.#createNode(node.items.slice(half), node.children?.slice(half));
    // A copy has no spare capacity, which a truncated array would keep.
    node.items = node.items.slice(0, half);
    node.children = node.children?.slice(0, half);
    node.size -= sibling.size;
    node.weight -= sibling.weight;
    return sibling;
  }

  /** Returns the change of weight. */
  #replace(node: TreeNode<Item>, rank: number, item: Item): number {
    const { items, children } = node;
    let growth: number;
    if (children === undefined) {
      growth = this.#weigh(item) - this.#weigh(items[rank]!);
      items[rank] = item;
    } else {
      let at = 0;
      let offset = rank;
      while (offset >= children[at]!.size) offset -= children[at++]!.size;
      const child = (children[at] = this.#own(children[at]!));
      growth = this.#replace(child, offset, item);
      items[at] = lastOf(child);
    }
    node.weight += growth;
    return growth;
  }

  /** The range must leave an item in the node. Only the children at its two ends are visited. */
  #remove(node: TreeNode<Item>, from: number, to: number): void {
    const { items, children } = node;
    node.size -= to - from;
    if (children === undefined) {
      for (const item of items.splice(from, to - from)) node.weight -= this.#weigh(item);
      return;
    }
    let at = 0;
    let start = 0;
    while (start + children[at]!.size <= from) start += children[at++]!.size;
    const first = at;
    while (start < to) {
      const { size, weight } = children[at]!;
      node.weight -= weight;
      if (from <= start && start + size <= to) {
        children.splice(at, 1);
        items.splice(at, 1);
      } else {
        const child = (children[at] = this.#own(children[at]!));
        this.#remove(child, Math.max(0, from - start), Math.min(size, to - start));
        node.weight += child.weight;
        items[at++] = lastOf(child);
      }
      start += size;
    }
    for (let left = at - 1; left >= first - 1; left--) this.#mergeIfNarrow(node, left);
  }

  /** Merges the children at `left` and `left + 1`, if they exist and one of them is narrow. */
  #mergeIfNarrow(node: TreeNode<Item>, left: number): void {
    const children = node.children!;
    if (left < 0 || left + 1 >= children.length) return;
    const a = children[left]!;
    const b = children[left + 1]!;
    if (Math.min(a.items.length, b.items.length) >= MIN_WIDTH) return;
    if (a.items.length + b.items.length > MAX_WIDTH) return;
    const merged = this.#createNode(a.items.concat(b.items), a.children?.concat(b.children!));
    children.splice(left, 2, merged);
    node.items.splice(left, 1);
  }

  #own(node: TreeNode<Item>): TreeNode<Item> {
    if (node.owner === this.#owner) return node;
    const { items, children, size, weight } = node;
    return { owner: this.#owner, items: items.slice(), children: children?.slice(), size, weight };
  }

  #createNode(items: Item[], children: TreeNode<Item>[] | undefined): TreeNode<Item> {
    let size = children === undefined ? items.length : 0;
    let weight = 0;
    if (children === undefined) for (const item of items) weight += this.#weigh(item);
    for (const child of children ?? []) {
      size += child.size;
      weight += child.weight;
    }
    return { owner: this.#owner, items, children, size, weight };
  }
}

/** Counts the items of an array for which `isBefore` holds. They must precede all others. */
function bisect<Item>(
  items: readonly Item[],
  isBefore: (item: Item, at: number) => boolean,
): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle]!, middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

function lastOf<Item>({ items }: TreeNode<Item>): Item {
  return items[items.length - 1]!;
}
