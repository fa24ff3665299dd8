/**
 * The contract of Redis's collections: hashes, lists, sets, sorted sets and streams.
 *
 * A collection changes only through edits, which the log stores. Its content, its order and its
 * `sizeBytes` depend only on those edits, and never on the shape of a tree, so they are equal on all
 * nodes and survive a snapshot. No operation on one element takes time in proportion to the size.
 */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import type { Lifetime } from '../../model/expiry.ts';
import type { FieldExpiries } from './field-expiries.ts';
import type { SmallContent } from './leaf.ts';
import type { Page } from './name-index.ts';

export type { Page };

export interface Editable<Self, Edit> {
  /** The number of elements. */
  readonly size: number;
  /** What the collection counts under the quota. */
  readonly sizeBytes: number;
  /** The estimated size of the collection in a snapshot. */
  readonly storedBytes: number;
  /**
   * Returns an equal collection in constant time, which shares its structure with this one. Edits
   * of the fork never show here. This collection must not be edited while the fork is in use.
   */
  fork(): Self;
  /** Applies an edit in place. It cannot fail, and ignores positions that do not exist. */
  apply(edit: Edit): void;
  /** Yields small edits that turn an empty collection into an equal one. */
  rebuild(): Iterable<Edit>;
}

export interface Extensible<Edit> {
  /**
   * Applies many edits in one step, which packs whole leaves. Returns false, and changes nothing, if
   * they must be applied one by one.
   */
  extend(edits: readonly Edit[]): boolean;
}

export interface Packable<Edit> extends Extensible<Edit> {
  /** The packed content of a small collection, or else undefined. */
  readonly small: SmallContent | undefined;
}

/** A collection that is flat while it is small, and has an index of its names otherwise. */
interface Convertible {
  /**
   * A change of the form visits every element. Near the size limits the form depends on the history, so it
   * may decide what a command is charged, but never its result.
   */
  readonly form: 'flat' | 'flatWithHashes' | 'indexed';
}

/** A put replaces the field's expiry. The last three edits need feature level 6. */
export type HashEdit =
  | { readonly kind: 'hashPut'; readonly field: ByteString; readonly value: ByteString }
  /** Puts the fields of a small leaf, from feature level 6 on. */
  | { readonly kind: 'hashPutAll'; readonly value: ByteString }
  | { readonly kind: 'hashRemove'; readonly field: ByteString }
  | ({
      readonly kind: 'hashPutExpiring';
      readonly field: ByteString;
      readonly value: ByteString;
    } & Lifetime)
  /** Sets or removes the expiry of a field that exists. */
  | ({ readonly kind: 'hashExpire'; readonly field: ByteString } & Lifetime)
  /** Ends all fields whose deadline is below this log time. */
  | { readonly kind: 'hashEnd'; readonly beforeMs: number };

export type HashField = readonly [field: ByteString, value: ByteString];

/** A small hash keeps the order of insertion, as in Redis. */
export interface Hash extends Editable<Hash, HashEdit>, Packable<HashEdit>, Convertible {
  readonly type: 'hash';
  /** Undefined unless a field has an expiry. Such a hash is never `small`. */
  readonly expiries: Omit<FieldExpiries, 'set' | 'endBefore'> | undefined;
  /** Like `small`, but the leaf of the expiries follows that of the fields. */
  readonly smallWithExpiries: SmallContent | undefined;
  /** Returns an equal hash that stores no ended field. Like `at` and `entries`, this visits each of them. */
  withoutEnded(): Hash;
  get(field: ByteString): ByteString | undefined;
  /** `rank` must be below `size`. */
  at(rank: number): HashField;
  entries(): Iterable<HashField>;
  /** Returns about `count` fields. */
  page(cursor: number, count: number): Page<HashField>;
}

/** Positions count from 0 at the head. An insertion at `size` appends. */
export type ListEdit =
  | { readonly kind: 'listInsert'; readonly at: number; readonly value: ByteString }
  /** Appends the elements of a small leaf, from feature level 6 on. */
  | { readonly kind: 'listAppend'; readonly value: ByteString }
  | { readonly kind: 'listReplace'; readonly at: number; readonly value: ByteString }
  | { readonly kind: 'listRemove'; readonly at: number; readonly count: number };

export interface List extends Editable<List, ListEdit>, Packable<ListEdit> {
  readonly type: 'list';
  /** `position` must be below `size`. */
  at(position: number): ByteString;
  /** Yields the positions from `from` up to, but not including, `to`; the last first if reversed. */
  range(from: number, to: number, isReversed?: boolean): Iterable<ByteString>;
}

export type SetEdit =
  | { readonly kind: 'setAdd'; readonly member: ByteString }
  | { readonly kind: 'setRemove'; readonly member: ByteString };

/** A small set of integers is in numeric order, as in Redis. */
export interface MemberSet extends Editable<MemberSet, SetEdit>, Packable<SetEdit>, Convertible {
  readonly type: 'set';
  has(member: ByteString): boolean;
  /** Serves random choices, so the order need not be that of `members`. `rank` must be below `size`. */
  at(rank: number): ByteString;
  members(): Iterable<ByteString>;
  /** Returns about `count` members. */
  page(cursor: number, count: number): Page<ByteString>;
}

/** A score is never NaN. */
export type SortedSetEdit =
  | { readonly kind: 'zsetPut'; readonly member: ByteString; readonly score: number }
  | { readonly kind: 'zsetRemove'; readonly member: ByteString }
  | { readonly kind: 'zsetRemoveRange'; readonly rank: number; readonly count: number };

export interface ScoredMember {
  readonly member: ByteString;
  readonly score: number;
}

/** The members are ordered by score, and then by their bytes. Ranks count from 0. */
export interface SortedSet
  extends Editable<SortedSet, SortedSetEdit>, Packable<SortedSetEdit>, Convertible {
  readonly type: 'zset';
  scoreOf(member: ByteString): number | undefined;
  rankOf(member: ByteString): number | undefined;
  /** `rank` must be below `size`. */
  at(rank: number): ScoredMember;
  /** The bytes of the members from rank `from` up to, but not including, `to`, which must exist. */
  bytesBetween(from: number, to: number): number;
  /** Counts the members for which `isBefore` holds, by bisection. They must precede all others. */
  countBefore(isBefore: (score: number, member: ByteString) => boolean): number;
  /** Yields the ranks from `from` up to, but not including, `to`; the last first if reversed. */
  range(from: number, to: number, isReversed?: boolean): Iterable<ScoredMember>;
  /** Returns about `count` members. */
  page(cursor: number, count: number): Page<ScoredMember>;
}
