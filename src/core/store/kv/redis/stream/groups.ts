/**
 * The consumer groups of one stream. Each kind of record has one tree for all groups, ordered by
 * the group's name first. A fork therefore takes constant time however many groups there are.
 */

import { compareBytes, type ByteString } from '../../../../base/codec/byte-string.ts';
import { Tree } from './tree.ts';
import { GROUPS_BYTES, GROUP_RECORD_BYTES, PENDING_BYTES } from '../collections/usage.ts';
import { consumerEdit, type Consumer, type Group, type GroupEdit, type Pending } from './edit.ts';
import { MAX_ID, MIN_ID, type StreamId } from './id.ts';

/** Consecutive records of a tree. A span is stale after an edit. */
export class Span<Item> {
  readonly #tree: Tree<Item>;
  readonly #from: number;
  readonly size: number;

  /** `order` is negative for the records before the span, and positive for those after it. */
  constructor(tree: Tree<Item>, order: Order<Item>) {
    this.#tree = tree;
    this.#from = tree.countBefore((item) => order(item) < 0);
    this.size = tree.countBefore((item) => order(item) <= 0) - this.#from;
  }

  at(rank: number): Item | undefined {
    return rank >= 0 && rank < this.size ? this.#tree.at(this.#from + rank) : undefined;
  }

  first(count = this.size): Iterable<Item> {
    return this.#tree.range(this.#from, this.#from + Math.min(count, this.size));
  }

  /** Removes the records from the tree. */
  remove(): void {
    this.#tree.remove(this.#from, this.size);
  }
}

type Order<Item> = (item: Item) => number;

export type ReadonlySpan<Item> = Omit<Span<Item>, 'remove'>;

/** Selects pending entries. Both ids are inclusive. */
export interface PendingFilter {
  readonly consumer?: ByteString | undefined;
  readonly from?: StreamId;
  readonly to?: StreamId;
}

export interface ReadonlyGroups {
  /** Returns the groups in the order of their names. */
  all(): ReadonlySpan<Group>;
  get(group: ByteString): Group | undefined;
  consumers(group: ByteString): ReadonlySpan<Consumer>;
  consumer(group: ByteString, consumer: ByteString): Consumer | undefined;
  /** Returns pending entries in the order of their ids. */
  pending(group: ByteString, filter?: PendingFilter): ReadonlySpan<Pending>;
  pendingAt(group: ByteString, id: StreamId): Pending | undefined;
}

const weighGroup = ({ group }: Group): number => GROUP_RECORD_BYTES + group.length;
const weighConsumer = ({ group, consumer }: Consumer): number =>
  GROUP_RECORD_BYTES + group.length + consumer.length;
/** The names are shared in memory, but a snapshot repeats them. */
const weighPending = ({ group, consumer }: Pending): number =>
  PENDING_BYTES + group.length + consumer.length;

export class Groups implements ReadonlyGroups {
  readonly #groups: Tree<Group>;
  readonly #consumers: Tree<Consumer>;
  /** Ordered by group and id. */
  readonly #pending: Tree<Pending>;
  /** The same records, ordered by group, consumer and id. */
  readonly #owned: Tree<Pending>;

  /** Forks `original`, if there is one. */
  constructor(original?: Groups) {
    this.#groups = original ? original.#groups.fork() : new Tree(weighGroup);
    this.#consumers = original ? original.#consumers.fork() : new Tree(weighConsumer);
    this.#pending = original ? original.#pending.fork() : new Tree(weighPending);
    this.#owned = original ? original.#owned.fork() : new Tree();
  }

  get sizeBytes(): number {
    if (this.#groups.size === 0) return 0;
    return GROUPS_BYTES + this.#groups.weight + this.#consumers.weight + this.#pending.weight;
  }

  all(): ReadonlySpan<Group> {
    return new Span(this.#groups, () => 0);
  }

  get(group: ByteString): Group | undefined {
    return find(this.#groups, byGroup(group));
  }

  consumers(group: ByteString): ReadonlySpan<Consumer> {
    return new Span<Consumer>(this.#consumers, byGroup(group));
  }

  consumer(group: ByteString, consumer: ByteString): Consumer | undefined {
    return find(this.#consumers, byConsumer(group, consumer));
  }

  pending(group: ByteString, filter: PendingFilter = {}): ReadonlySpan<Pending> {
    const { consumer, from = MIN_ID, to = MAX_ID } = filter;
    return consumer === undefined
      ? new Span(this.#pending, thenById(byGroup(group), from, to))
      : new Span(this.#owned, thenById(byConsumer(group, consumer), from, to));
  }

  pendingAt(group: ByteString, id: StreamId): Pending | undefined {
    return find(this.#pending, thenById(byGroup(group), id));
  }

  apply(edit: GroupEdit): void {
    const { group } = edit;
    switch (edit.kind) {
      case 'groupPut':
      case 'groupAdvance':
        put(this.#groups, byGroup(group), {
          group,
          lastId: edit.lastId,
          readCount: edit.readCount,
        });
        return;
      case 'groupRemove':
        remove(this.#groups, byGroup(group));
        new Span<Consumer>(this.#consumers, byGroup(group)).remove();
        new Span<Pending>(this.#pending, byGroup(group)).remove();
        new Span<Pending>(this.#owned, byGroup(group)).remove();
        return;
      case 'consumerPut':
      case 'consumerSeen': {
        const { consumer, seenMs } = edit;
        if (this.get(group) === undefined) return;
        const activeMs = edit.kind === 'consumerPut' ? seenMs : edit.activeMs;
        put(this.#consumers, byConsumer(group, consumer), { group, consumer, seenMs, activeMs });
        return;
      }
      case 'consumerRemove':
        this.#removeConsumer(group, edit.consumer);
        return;
      case 'pendingPut':
        this.#putPending(edit);
        return;
      case 'pendingRemove':
        this.#disown(remove(this.#pending, thenById(byGroup(group), edit.id)));
    }
  }

  /**
   * Applies `pendingPut` to each record with one search for all, if they are the result of one read: one
   * consumer's, with ascending ids, among which none is pending yet. Otherwise it returns false.
   */
  deliver(records: readonly Pending[]): boolean {
    const first = records[0]!;
    const owner = this.consumer(first.group, first.consumer);
    if (owner === undefined) return false;
    const { group, consumer } = owner;
    const isNext = (each: Pending, at: number): boolean =>
      each.group === group &&
      each.consumer === consumer &&
      (at === 0 || records[at - 1]!.id < each.id);
    if (!records.every(isNext)) return false;
    if (this.pending(group, { from: first.id, to: records.at(-1)!.id }).size > 0) return false;
    let rank = rankOf(this.#pending, thenById(byGroup(group), first.id));
    let ownedRank = rankOf(this.#owned, thenById(byConsumer(group, consumer), first.id));
    for (const each of records) {
      const pending = recordOf(owner, each);
      this.#pending.insert(rank++, pending);
      this.#owned.insert(ownedRank++, pending);
    }
    return true;
  }

  *rebuild(): Iterable<GroupEdit> {
    for (const group of this.#groups.range()) yield { kind: 'groupPut', ...group };
    for (const consumer of this.#consumers.range()) yield consumerEdit(consumer);
    for (const pending of this.#pending.range()) yield { kind: 'pendingPut', ...pending };
  }

  #removeConsumer(group: ByteString, consumer: ByteString): void {
    const order = byConsumer(group, consumer);
    const owned = new Span<Pending>(this.#owned, order);
    for (const { id } of owned.first()) remove(this.#pending, thenById(byGroup(group), id));
    owned.remove();
    remove(this.#consumers, order);
  }

  #putPending(edit: Pending): void {
    const owner = this.consumer(edit.group, edit.consumer);
    if (owner === undefined) return;
    const pending = recordOf(owner, edit);
    const { group, consumer, id } = pending;
    const replaced = put(this.#pending, thenById(byGroup(group), id), pending);
    if (replaced?.consumer !== consumer) this.#disown(replaced);
    put(this.#owned, thenById(byConsumer(group, consumer), id), pending);
  }

  #disown(pending: Pending | undefined): void {
    if (pending === undefined) return;
    remove(this.#owned, thenById(byConsumer(pending.group, pending.consumer), pending.id));
  }
}

/** Using the owner's strings keeps one copy of the names in memory. */
function recordOf(
  { group, consumer }: Consumer,
  { id, deliveredMs, deliveryCount }: Pending,
): Pending {
  return { group, consumer, id, deliveredMs, deliveryCount };
}

function byGroup(group: ByteString): Order<Pick<Group, 'group'>> {
  return (item) => compareBytes(item.group, group);
}

function byConsumer(
  group: ByteString,
  consumer: ByteString,
): Order<Pick<Consumer, 'group' | 'consumer'>> {
  return (item) => compareBytes(item.group, group) || compareBytes(item.consumer, consumer);
}

function thenById(order: Order<Pending>, from: StreamId, to = from): Order<Pending> {
  return (item) => order(item) || (item.id < from ? -1 : Number(item.id > to));
}

function rankOf<Item>(tree: Tree<Item>, order: Order<NoInfer<Item>>): number {
  return tree.countBefore((each) => order(each) < 0);
}

function find<Item>(tree: Tree<Item>, order: Order<NoInfer<Item>>): Item | undefined {
  const item = tree.firstFrom((each) => order(each) < 0);
  return item !== undefined && order(item) === 0 ? item : undefined;
}

/** Returns the record that was replaced. */
function put<Item>(tree: Tree<Item>, order: Order<NoInfer<Item>>, item: Item): Item | undefined {
  const rank = rankOf(tree, order);
  const old = tree.at(rank);
  if (old !== undefined && order(old) === 0) {
    tree.replace(rank, item);
    return old;
  }
  tree.insert(rank, item);
  return undefined;
}

/** Returns the record that was removed. */
function remove<Item>(tree: Tree<Item>, order: Order<NoInfer<Item>>): Item | undefined {
  const rank = rankOf(tree, order);
  const old = tree.at(rank);
  if (old === undefined || order(old) !== 0) return undefined;
  tree.remove(rank);
  return old;
}
