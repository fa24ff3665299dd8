/** A sorted set is a tree in rank order. Unless it is flat, it also has an index by member. */

import type { ByteString } from '../../../../base/codec/byte-string.js';
import type { Page, ScoredMember, SortedSet, SortedSetEdit } from './collection.js';
import { itemOf, LeafFormat, type Item, type SmallContent } from './leaf.js';
import { hashOfName, indexOfItems, MAX_FLAT_SIZE, nameOf, pageOfIndex } from './name-index.js';
import { PackedTree } from './packed-tree.js';
import { sizeBytesOf, storedBytesOf } from './usage.js';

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

  countBefore(isBefore: (score: number, member: ByteString) => boolean): number {
    return this.#byRank.countBefore(({ score, name }) => isBefore(score, name));
  }

  range(from: number, to: number, isReversed?: boolean): Iterable<ScoredMember> {
    return this.#byRank.range(scoredOf, from, to, isReversed);
  }

  page(cursor: number, count: number): Page<ScoredMember> {
    if (this.#byName === undefined && cursor === 0 && count >= this.size) {
      return { items: [...this.range(0, this.size)], cursor: 0 };
    }
    return pageOfIndex(this.#byName ?? this.#createIndex(), cursor, count, scoredOf);
  }

  apply(edit: SortedSetEdit): void {
    if (edit.kind === 'zsetRemoveRange') this.#removeRange(edit.rank, edit.count);
    else this.#set(edit.member, edit.kind === 'zsetPut' ? edit.score : undefined);
    if (this.size <= MAX_FLAT_SIZE) this.#byName = undefined;
    else this.#byName ??= this.#createIndex();
  }

  /** A snapshot has the members in the order of their ranks, so each needs its own place in the index. */
  extend(): boolean {
    return false;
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
    if (byName !== undefined && count < this.size) {
      for (const member of this.#byRank.range(nameOf, rank, rank + count)) {
        byName.remove(byName.rankOf(hashOfName(member), member));
      }
    } else this.#byName = undefined;
    this.#byRank.remove(rank, count);
  }

  #createIndex(): PackedTree {
    return indexOfItems(BY_NAME, this.#byRank.items());
  }
}

function scoredOf({ name, score }: Item): ScoredMember {
  return { member: name, score };
}
