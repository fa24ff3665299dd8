/**
 * The effects of Redis commands. The leader executes a command, and the log holds what it changed,
 * so the behaviour of commands and scripts is no part of the disk format.
 */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import type {
  Hash,
  HashEdit,
  List,
  ListEdit,
  MemberSet,
  SetEdit,
  SortedSet,
  SortedSetEdit,
} from '../collections/collection.ts';
import type { SmallContent } from '../collections/leaf.ts';
import type { StreamEdit } from '../stream/edit.ts';
import type { Stream } from '../stream/stream.ts';
import type { StringValue } from '../../model/paged-string.ts';

export type Collection = Hash | List | MemberSet | SortedSet | Stream;
export type CollectionType = Collection['type'];
export type CollectionOf<Type extends CollectionType> = Extract<Collection, { type: Type }>;
export type Edit = HashEdit | ListEdit | SetEdit | SortedSetEdit | StreamEdit;

/** What a Redis key holds. */
export type RedisValue = StringValue | Collection;

/** The effects on one key. */
export type KeyEffect = { readonly db: number; readonly key: ByteString } & (
  | /** Replaces whatever the key holds by a string, and removes its TTL unless `keepsTtl`. */
    {
      readonly kind: 'set';
      readonly value: ByteString;
      readonly keepsTtl: boolean;
      /** A long value as a view of the entry. Each use of `value` then copies it. */
      readonly view?: Uint8Array;
    }
  /**
   * Overwrites part of a string, which is created or padded with zeros as needed. The TTL stays. With
   * `replacedCount`, which needs feature level 5, `bytes` replace that many bytes, and the rest moves.
   */
  | {
      readonly kind: 'patch';
      readonly offset: number;
      readonly bytes: ByteString;
      readonly replacedCount?: number | undefined;
    }
  /** `isEvicted` needs feature level 5, and excludes `isExpired`. */
  | { readonly kind: 'drop'; readonly isExpired: boolean; readonly isEvicted?: true }
  /** Replaces whatever the key holds by a copy without a TTL. Copying a string needs feature level 6. */
  | { readonly kind: 'copy'; readonly fromDb: number; readonly fromKey: ByteString }
  /** Sets a TTL, which the next clock entry starts, or (undefined) removes it. See `Lifetime`. */
  | {
      readonly kind: 'expire';
      readonly ttlMs: number | undefined;
      readonly unixMs?: number | undefined;
    }
  /**
   * The result of several edits, from feature level 6 on. It replaces whatever the key holds by a small
   * collection, or drops the key if that is empty. The edits have taken `takenCount` elements (G25).
   */
  | {
      readonly kind: 'content';
      readonly type: Exclude<CollectionType, 'stream'>;
      readonly content: SmallContent;
      readonly keepsTtl: boolean;
      readonly takenCount: number;
    }
  /** Creates the collection if the key is missing, and drops any but a stream if it ends empty. */
  | { readonly kind: 'edit'; readonly edit: Edit }
);

export type EditEffect = Extract<KeyEffect, { kind: 'edit' }>;

/** Exchanges the selected keys of a database with its staging area, from feature level 6 on. */
export interface Exchange {
  readonly kind: 'exchange';
  readonly db: number;
  readonly prefix: ByteString;
  readonly isNativeOnly: boolean;
}

/**
 * `swap` leaves the native keys alone, which are moved one by one. So does `clear`, unless it has
 * `hasNative`, which needs database 0 and feature level 5.
 */
export type Effect =
  | KeyEffect
  | Exchange
  | { readonly kind: 'clear'; readonly db: number; readonly hasNative?: true }
  | { readonly kind: 'swap'; readonly db: number; readonly otherDb: number }
  /** A key-space event, from feature level 5 on. Like `publish`, it changes nothing. */
  | {
      readonly kind: 'notify';
      readonly db: number;
      readonly key: ByteString;
      readonly event: string;
    }
  | { readonly kind: 'publish'; readonly channel: ByteString; readonly message: ByteString };
