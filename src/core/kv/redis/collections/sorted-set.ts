/**
 * A sorted set is two flat arrays in rank order while it is small. A large one is a tree in rank
 * order and an index by member, which share their items.
 */

import type { ByteString } from '../../../codec/byte-string.js';
import type { Page, ScoredMember, SortedSet, SortedSetEdit } from './collection.js';
import { MAX_FLAT_SIZE, NO_ITEMS } from './flat-arrays.js';
import { hashOfName, NameIndex, type Named } from './name-index.js';
import { bisect, Tree } from './tree.js';
import { COLLECTION_BYTES, ELEMENT_BYTES, INDEXED_BYTES, SCORE_BYTES } from './usage.js';

interface Item extends Named {
  readonly score: number;
}

interface Trees {
  readonly byRank: Tree<Item>;
  readonly byName: NameIndex<Item>;
}

type IsBefore = (score: number, member: ByteString) => boolean;

export class StoredSortedSet implements SortedSet {
  readonly type = 'zset';
  /** The arrays are empty while there are trees. */
  #members: readonly ByteString[] = NO_ITEMS;
  #scores: readonly number[] = NO_ITEMS;
  #trees: Trees | undefined;
  #contentBytes = 0;

  get size(): number {
    return this.#trees?.byRank.size ?? this.#members.length;
  }

  get sizeBytes(): number {
    const { size } = this;
    // In a tree, a score is an object of its own, and an item has two slots.
    const scoreBytes = size > MAX_FLAT_SIZE ? INDEXED_BYTES + 3 * SCORE_BYTES : SCORE_BYTES;
    return 2 * COLLECTION_BYTES + size * (ELEMENT_BYTES + scoreBytes) + this.#contentBytes;
  }

  get storedBytes(): number {
    return (2 + SCORE_BYTES) * this.size + this.#contentBytes;
  }

  fork(): SortedSet {
    const fork = new StoredSortedSet();
    const trees = this.#trees;
    fork.#members = this.#members;
    fork.#scores = this.#scores;
    fork.#trees = trees && { byRank: trees.byRank.fork(), byName: trees.byName.fork() };
    fork.#contentBytes = this.#contentBytes;
    return fork;
  }

  scoreOf(member: ByteString): number | undefined {
    if (this.#trees !== undefined) return this.#trees.byName.get(member)?.score;
    const rank = this.#members.indexOf(member);
    return rank < 0 ? undefined : this.#scores[rank];
  }

  rankOf(member: ByteString): number | undefined {
    const score = this.scoreOf(member);
    return score === undefined ? undefined : this.countBefore(precedes(score, member));
  }

  at(rank: number): ScoredMember {
    if (this.#trees !== undefined) return scoredOf(this.#trees.byRank.at(rank)!);
    return { member: this.#members[rank]!, score: this.#scores[rank]! };
  }

  countBefore(isBefore: IsBefore): number {
    return (
      this.#trees?.byRank.countBefore(({ score, name }) => isBefore(score, name)) ??
      bisect(this.#members, (member, rank) => isBefore(this.#scores[rank]!, member))
    );
  }

  *range(from: number, to: number, isReversed = false): Iterable<ScoredMember> {
    if (this.#trees !== undefined) {
      for (const item of this.#trees.byRank.range(from, to, isReversed)) yield scoredOf(item);
      return;
    }
    const low = Math.max(0, from);
    const high = Math.min(to, this.size);
    for (let i = 0; i < high - low; i++) yield this.at(isReversed ? high - 1 - i : low + i);
  }

  page(cursor: number, count: number): Page<ScoredMember> {
    if (this.#trees === undefined && cursor === 0 && count >= this.size) {
      return { items: [...this.range(0, this.size)], cursor: 0 };
    }
    const { byName } = this.#trees ?? treesOf(this.#members, this.#scores);
    return byName.page(cursor, count, scoredOf);
  }

  apply(edit: SortedSetEdit): void {
    if (edit.kind === 'zsetRemoveRange') this.#remove(edit.rank, edit.count);
    else {
      const rank = this.rankOf(edit.member);
      if (rank !== undefined) this.#remove(rank, 1);
      if (edit.kind === 'zsetPut') this.#add(edit.member, edit.score);
    }
    if (this.size > MAX_FLAT_SIZE === (this.#trees !== undefined)) return;
    if (this.#trees === undefined) {
      this.#trees = treesOf(this.#members, this.#scores);
      this.#members = this.#scores = NO_ITEMS;
    } else {
      const items = [...this.#trees.byRank.range()];
      this.#members = items.map(({ name }) => name);
      this.#scores = items.map(({ score }) => score);
      this.#trees = undefined;
    }
  }

  *rebuild(): Iterable<SortedSetEdit> {
    for (const { member, score } of this.range(0, this.size)) {
      yield { kind: 'zsetPut', member, score };
    }
  }

  #add(member: ByteString, score: number): void {
    const rank = this.countBefore(precedes(score, member));
    this.#contentBytes += member.length;
    if (this.#trees === undefined) {
      this.#members = this.#members.toSpliced(rank, 0, member);
      this.#scores = this.#scores.toSpliced(rank, 0, score);
    } else insert(this.#trees, rank, member, score);
  }

  #remove(rank: number, count: number): void {
    const trees = this.#trees;
    for (const { member } of this.range(rank, rank + count)) {
      this.#contentBytes -= member.length;
      trees?.byName.remove(member);
    }
    if (trees === undefined) {
      this.#members = this.#members.toSpliced(rank, count);
      this.#scores = this.#scores.toSpliced(rank, count);
    } else trees.byRank.remove(rank, count);
  }
}

function precedes(score: number, member: ByteString): IsBefore {
  return (otherScore, other) => otherScore < score || (otherScore === score && other < member);
}

function insert(trees: Trees, rank: number, name: ByteString, score: number): void {
  const item = { hash: hashOfName(name), name, score };
  trees.byRank.insert(rank, item);
  trees.byName.put(item);
}

function treesOf(members: readonly ByteString[], scores: readonly number[]): Trees {
  const trees = { byRank: new Tree<Item>(), byName: new NameIndex<Item>() };
  for (const [rank, member] of members.entries()) insert(trees, rank, member, scores[rank]!);
  return trees;
}

function scoredOf({ name, score }: Item): ScoredMember {
  return { member: name, score };
}
