/** A sorted set is a tree in rank order. Unless it is flat, it also has an index by member. */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import type { Page, ScoredMember, SortedSet, SortedSetEdit } from './collection.ts';
import { ItemBatch } from './item-batch.ts';
import { itemOf, LeafFormat, MAX_LOOSE_SIZE, type Item, type SmallContent } from './leaf.ts';
import {
  hashOfName,
  indexOfItems,
  MAX_FLAT_SIZE,
  pageOfFlat,
  pageOfIndex,
  withHash,
} from './name-index.ts';
import { PackedTree } from './packed-tree.ts';
import { sizeBytesOf, storedBytesOf } from './usage.ts';

/** Both trees have a copy of a packed member. A longer one takes less memory if they share it. */
const maxPackedBytes = 96;
export const BY_RANK = new LeafFormat({ hasScore: true, maxPackedBytes });
const BY_NAME = new LeafFormat({ hasScore: true, hasHash: true, maxPackedBytes });

export class StoredSortedSet implements SortedSet {
  readonly type = 'zset';
  readonly #byRank: PackedTree;
  #byName: PackedTree | undefined;

  constructor(byRank = new PackedTree(BY_RANK), byName?: PackedTree) {
    this.#byRank = byRank;
    this.#byName = byName;
  }

  get size(): number {
    return this.#byRank.size;
  }

  get sizeBytes(): number {
    return sizeBytesOf('zset', this.size, this.#byRank.contentBytes);
  }

  get storedBytes(): number {
    return storedBytesOf('zset', this.size, this.#byRank.contentBytes);
  }

  get small(): SmallContent | undefined {
    return this.#byRank.small;
  }

  get form(): SortedSet['form'] {
    return this.#byName === undefined ? 'flat' : 'indexed';
  }

  fork(): SortedSet {
    return new StoredSortedSet(this.#byRank.fork(), this.#byName?.fork());
  }

  scoreOf(member: ByteString): number | undefined {
    const byName = this.#byName;
    if (byName === undefined) return this.#byRank.at(this.#byRank.indexOf(member))?.score;
    return byName.at(byName.rankOf(hashOfName(member), member))?.score;
  }

  rankOf(member: ByteString): number | undefined {
    const score = this.scoreOf(member);
    return score === undefined ? undefined : this.#byRank.rankOf(score, member);
  }

  at(rank: number): ScoredMember {
    return scoredOf(this.#byRank.at(rank)!);
  }

  bytesBetween(from: number, to: number): number {
    return this.#byRank.contentBytesBefore(to) - this.#byRank.contentBytesBefore(from);
  }

  countBefore(isBefore: (score: number, member: ByteString) => boolean): number {
    return this.#byRank.countBefore(({ score, name }) => isBefore(score, name));
  }

  range(from: number, to: number, isReversed?: boolean): Iterable<ScoredMember> {
    return this.#byRank.range(scoredOf, from, to, isReversed);
  }

  page(cursor: number, count: number): Page<ScoredMember> {
    if (this.size > MAX_FLAT_SIZE) return pageOfIndex(this.#index(), cursor, count, scoredOf);
    if (cursor === 0 && count >= this.size)
      return { items: [...this.range(0, this.size)], cursor: 0 };
    return pageOfFlat(this.#byRank, cursor, count, scoredOf);
  }

  apply(edit: SortedSetEdit): void {
    if (edit.kind === 'zsetRemoveRange') this.#removeRange(edit.rank, edit.count);
    else this.#set(edit.member, edit.kind === 'zsetPut' ? edit.score : undefined);
    this.#settle();
  }

  extend(edits: readonly SortedSetEdit[]): boolean {
    if (this.#byName === undefined && edits.length <= MAX_FLAT_SIZE) return false;
    if (this.#byName?.isWorthMerging(edits.length) === false) return false;
    const { kind } = edits[0]!;
    const named = new ItemBatch(BY_NAME, edits.length);
    for (const edit of edits) {
      if (edit.kind !== kind || edit.kind === 'zsetRemoveRange') return false;
      const score = edit.kind === 'zsetPut' ? edit.score : 0;
      named.add(itemOf(edit.member, '', score, hashOfName(edit.member)));
    }
    const old = new ItemBatch(BY_RANK, Math.min(this.size, edits.length));
    if (kind === 'zsetPut') this.#index().putAll(named, (item) => old.add(item));
    else this.#index().removeAll(named, (item) => old.add(item));
    this.#byRank.removeAll(old);
    if (kind === 'zsetPut')
      this.#byRank.putAll(lastScoresOf(edits as readonly ScoredMember[], named));
    this.#settle();
    return true;
  }

  rebuild(): Iterable<SortedSetEdit> {
    return this.#byRank.range(({ name, score }) => ({ kind: 'zsetPut', member: name, score }));
  }

  /** Removes the member if there is no score. */
  #set(member: ByteString, score: number | undefined): void {
    const [byRank, byName] = [this.#byRank, this.#byName];
    const hash = byName === undefined ? 0 : hashOfName(member);
    const at = byName?.rankOf(hash, member) ?? byRank.indexOf(member);
    if (at >= 0) byRank.remove(byName ? byRank.rankOf(byName.at(at)!.score, member) : at);
    if (score === undefined) {
      if (at >= 0) byName?.remove(at);
      return;
    }
    const item = itemOf(member, '', score, hash);
    byRank.insert(~byRank.rankOf(score, member), item);
    if (at >= 0) byName?.replace(at, item);
    else byName?.insert(~at, item);
  }

  #removeRange(rank: number, count: number): void {
    const byName = this.#byName;
    const removedCount = Math.min(count, this.size - rank);
    // Indexing the members that stay is cheaper than removing more and longer ones.
    const removesMost =
      2 * removedCount > this.size &&
      2 * this.bytesBetween(rank, rank + removedCount) >= this.#byRank.contentBytes;
    if (removesMost) this.#byName = undefined;
    else if (byName !== undefined) {
      const items = this.#byRank.range(withHash, rank, rank + count);
      if (!byName.isWorthMerging(removedCount))
        for (const { hash, name } of items) byName.remove(byName.rankOf(hash, name));
      else {
        const batch = new ItemBatch(BY_NAME, removedCount);
        for (const item of items) batch.add(item);
        byName.removeAll(batch);
      }
    }
    this.#byRank.remove(rank, count);
  }

  /** Between the two sizes, a set has an index only if it was larger or has been scanned. */
  #settle(): void {
    if (this.size <= MAX_FLAT_SIZE) this.#byName = undefined;
    else if (this.size > MAX_LOOSE_SIZE) this.#index();
  }

  #index(): PackedTree {
    return (this.#byName ??= indexOfItems(BY_NAME, this.#byRank.items()));
  }
}

/** Returns the items for the tree of ranks. `named` has the same members, and tells which of them repeat. */
function lastScoresOf(members: readonly ScoredMember[], named: ItemBatch): ItemBatch {
  const isLast = new Uint8Array(members.length);
  for (const position of named.sorted()) isLast[position] = 1;
  const batch = new ItemBatch(BY_RANK, members.length);
  members.forEach(({ member, score }, position) => {
    if (isLast[position] === 1) batch.add(itemOf(member, '', score));
  });
  return batch;
}

function scoredOf({ name, score }: Item): ScoredMember {
  return { member: name, score };
}
