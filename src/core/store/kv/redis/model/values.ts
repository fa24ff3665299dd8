/** The rules for Redis values that applying an effect and the leader's execution share. */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import { ENDLESS, expiryOfTtl, type Lifetime } from '../../model/expiry.ts';
import { KEY_OVERHEAD_BYTES } from '../../model/format-constants.ts';
import { MIN_BULK_SIZE } from '../collections/item-batch.ts';
import type { Editable, Extensible, Hash } from '../collections/collection.ts';
import { EDIT_FORMATS } from './edit-codec.ts';
import type {
  Collection,
  CollectionOf,
  CollectionType,
  Edit,
  Effect,
  RedisValue,
} from './effect.ts';
import { FLAT_HASH, StoredHash } from '../collections/hash.ts';
import type { LeafFormat, SmallContent } from '../collections/leaf.ts';
import { LIST, StoredList } from '../collections/list.ts';
import { FLAT_SET, StoredSet } from '../collections/member-set.ts';
import { PackedTree } from '../collections/packed-tree.ts';
import { BY_RANK, StoredSortedSet } from '../collections/sorted-set.ts';
import { Stream } from '../stream/stream.ts';
import { MAX_UNPAGED_BYTES, PagedString, type StringValue } from '../../model/paged-string.ts';

interface TypeRules<Type extends CollectionType> {
  readonly create: () => CollectionOf<Type>;
  /** Whether the key still exists when the collection has no elements. */
  readonly mayBeEmpty: boolean;
}

const COLLECTION_TYPES: { readonly [Type in CollectionType]: TypeRules<Type> } = {
  hash: { create: () => new StoredHash(), mayBeEmpty: false },
  list: { create: () => new StoredList(), mayBeEmpty: false },
  set: { create: () => new StoredSet(), mayBeEmpty: false },
  zset: { create: () => new StoredSortedSet(), mayBeEmpty: false },
  stream: { create: () => new Stream(), mayBeEmpty: true },
};

export function createCollection<Type extends CollectionType>(type: Type): CollectionOf<Type> {
  return COLLECTION_TYPES[type].create();
}

type SmallType = Exclude<CollectionType, 'stream'>;

/** The format of a small collection's leaf. */
export function smallFormatOf(type: SmallType): LeafFormat {
  if (type === 'hash') return FLAT_HASH;
  return type === 'list' ? LIST : type === 'set' ? FLAT_SET : BY_RANK;
}

export function collectionOfContent(type: SmallType, content: SmallContent): Collection {
  const tree = new PackedTree(smallFormatOf(type), content);
  if (type === 'hash') return new StoredHash(tree);
  if (type === 'list') return new StoredList(tree);
  return type === 'set' ? new StoredSet(tree) : new StoredSortedSet(tree);
}

export function typeOfEdit(edit: Edit): CollectionType {
  return EDIT_FORMATS[edit.kind].type;
}

/** The collection must be of the edit's type. */
export function applyEdit(collection: Collection, edit: Edit): void {
  (collection as Editable<Collection, Edit>).apply(edit);
}

/** Like `applyEdit` for each edit, but faster for many of one kind. */
export function applyEdits(collection: Collection, edits: readonly Edit[]): void {
  if (edits.length >= MIN_BULK_SIZE && (collection as Extensible<Edit>).extend(edits)) return;
  for (const edit of edits) applyEdit(collection, edit);
}

export function isDroppedWhenEmpty(collection: Collection): boolean {
  return collection.size === 0 && !COLLECTION_TYPES[collection.type].mayBeEmpty;
}

export function isString(value: RedisValue | undefined): value is StringValue {
  return typeof value === 'string' || value instanceof PagedString;
}

export function isCollection(value: RedisValue | undefined): value is Collection {
  return value !== undefined && !isString(value);
}

export function fieldExpiriesOf(value: RedisValue | undefined): Hash['expiries'] {
  return value instanceof StoredHash ? value.expiries : undefined;
}

export function lifetimeOfField(value: RedisValue | undefined, field: ByteString): Lifetime {
  const expiries = fieldExpiriesOf(value);
  return expiries === undefined || expiries.hasEnded(field) ? ENDLESS : expiries.get(field);
}

/** Whether the effect gives a field a TTL, which the next clock entry starts. */
export function setsFieldTtl(effect: Effect): boolean {
  if (effect.kind !== 'edit') return false;
  const { edit } = effect;
  return (edit.kind === 'hashExpire' || edit.kind === 'hashPutExpiring') && edit.expiry < 0;
}

/** Overwrites part of a string, which is padded with zeros up to `offset`. */
export function patched(
  value: StringValue,
  patch: Extract<Effect, { kind: 'patch' }>,
): StringValue {
  const { offset, bytes, replacedCount = bytes.length } = patch;
  const isLong = Math.max(value.length, offset + bytes.length) > MAX_UNPAGED_BYTES;
  if (isLong && replacedCount === bytes.length) return PagedString.of(value).with(offset, bytes);
  const old = value.slice();
  if (offset >= old.length) return old.padEnd(offset, '\0') + bytes;
  return old.slice(0, offset) + bytes + old.slice(offset + replacedCount);
}

export function lifetimeOfEffect({ ttlMs, unixMs }: Extract<Effect, { kind: 'expire' }>): Lifetime {
  return { expiry: expiryOfTtl(ttlMs), unixMs };
}

/** What a key counts under the quota. */
export function usageOf(key: ByteString, value: RedisValue): number {
  const valueBytes = isString(value) ? value.length : value.sizeBytes;
  return KEY_OVERHEAD_BYTES + key.length + valueBytes;
}
