/**
 * A sorted set that postpones sorting its new scores, and removing a long range. Moving a member copies
 * three leaves, and the leader's overlay is usually thrown away before any command reads the order. The
 * state itself never holds such a set.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type {
  Page,
  ScoredMember,
  SortedSet,
  SortedSetEdit,
} from '../../../../core/store/kv/redis/collections/collection.ts';
import { MIN_BULK_SIZE } from '../../../../core/store/kv/redis/collections/item-batch.ts';
import type { SmallContent } from '../../../../core/store/kv/redis/collections/leaf.ts';
import { MAX_FLAT_SIZE } from '../../../../core/store/kv/redis/collections/name-index.ts';
import { sizeBytesOf, storedBytesOf } from '../../../../core/store/kv/redis/collections/usage.ts';

/** The first command that needs the order sorts all of these, so this bounds its delay. */
const MAX_DEFERRED_SCORES = 2_048;
/** V8 hashes a very long string by its length alone, which would make the map slow. */
const MAX_MEMBER_BYTES = 4_096;

export class DeferredSortedSet implements SortedSet {
  readonly type = 'zset';
  readonly #set: SortedSet;
  /** The scores that `#set` lacks. After the order was needed once, nothing is deferred any more. */
  #scores: Map<ByteString, number> | undefined = new Map();
  /** The removal of a range that `#set` still has. No score is deferred at the same time. */
  #removal: SortedSetEdit | undefined;
  /** By how much the deferred edits change the number of members, and their bytes. */
  #addedCount = 0;
  #addedBytes = 0;

  /**
   * Takes over a set, which the caller must no longer use. A flat set is returned as it is, because
   * its packed content must be complete after every edit, and the edit that indexes it is charged for that.
   */
  static of(set: SortedSet): SortedSet {
    return set.form === 'indexed' ? new DeferredSortedSet(set) : set;
  }

  private constructor(set: SortedSet) {
    this.#set = set;
  }

  get size(): number {
    return this.#set.size + this.#addedCount;
  }

  get sizeBytes(): number {
    return this.#set.sizeBytes + this.#growth(sizeBytesOf);
  }

  get storedBytes(): number {
    return this.#set.storedBytes + this.#growth(storedBytesOf);
  }

  get small(): SmallContent | undefined {
    return this.#set.small;
  }

  get form(): SortedSet['form'] {
    return this.#set.form;
  }

  scoreOf(member: ByteString): number | undefined {
    if (this.#scores === undefined) return this.#sorted().scoreOf(member);
    return this.#scores.get(member) ?? this.#set.scoreOf(member);
  }

  apply(edit: SortedSetEdit): void {
    if (edit.kind === 'zsetRemoveRange' && this.#defersRemoval(edit)) return;
    const scores = this.#scores;
    const isFull = scores === undefined || scores.size === MAX_DEFERRED_SCORES;
    if (isFull || edit.kind !== 'zsetPut' || edit.member.length > MAX_MEMBER_BYTES) {
      this.#sorted().apply(edit);
      return;
    }
    if (this.scoreOf(edit.member) === undefined) {
      this.#addedCount += 1;
      this.#addedBytes += edit.member.length;
    }
    scores.set(edit.member, edit.score);
  }

  fork(): SortedSet {
    return this.#sorted().fork();
  }

  rankOf(member: ByteString): number | undefined {
    return this.#sorted().rankOf(member);
  }

  at(rank: number): ScoredMember {
    return this.#sorted().at(rank);
  }

  bytesBetween(from: number, to: number): number {
    return this.#sorted().bytesBetween(from, to);
  }

  countBefore(isBefore: (score: number, member: ByteString) => boolean): number {
    return this.#sorted().countBefore(isBefore);
  }

  range(from: number, to: number, isReversed?: boolean): Iterable<ScoredMember> {
    return this.#sorted().range(from, to, isReversed);
  }

  page(cursor: number, count: number): Page<ScoredMember> {
    return this.#sorted().page(cursor, count);
  }

  extend(edits: readonly SortedSetEdit[]): boolean {
    const mayDefer = (this.#scores?.size ?? Infinity) + edits.length <= MAX_DEFERRED_SCORES;
    return mayDefer && edits[0]!.kind === 'zsetPut' ? false : this.#sorted().extend(edits);
  }

  rebuild(): Iterable<SortedSetEdit> {
    return this.#sorted().rebuild();
  }

  #defersRemoval(edit: Extract<SortedSetEdit, { kind: 'zsetRemoveRange' }>): boolean {
    const { rank, count } = edit;
    if (count < MIN_BULK_SIZE || rank + count > this.size || this.size - count <= MAX_FLAT_SIZE)
      return false;
    this.#addedBytes = -this.bytesBetween(rank, rank + count);
    this.#addedCount = -count;
    this.#removal = edit;
    return true;
  }

  #growth(bytesOf: typeof sizeBytesOf): number {
    return bytesOf('zset', this.size, this.#addedBytes) - bytesOf('zset', this.#set.size, 0);
  }

  /** Returns the set with all deferred edits in it. */
  #sorted(): SortedSet {
    this.#scores?.forEach((score, member) => this.#set.apply({ kind: 'zsetPut', member, score }));
    if (this.#removal !== undefined) this.#set.apply(this.#removal);
    this.#scores = this.#removal = undefined;
    this.#addedCount = this.#addedBytes = 0;
    return this.#set;
  }
}
