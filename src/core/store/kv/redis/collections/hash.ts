/**
 * A hash has the order of insertion while it has few fields, and the order of an index otherwise. One that
 * shrinks keeps that order and appends its new fields, as a hash from a snapshot would.
 *
 * Such a hash may well grow again. A flat hash that is nearly in the order of an index is therefore
 * sorted in place, and stays flat a little beyond the limit.
 */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import { ENDLESS, NO_EXPIRY, type Lifetime } from '../../model/expiry.ts';
import type { Hash, HashEdit, HashField, Page } from './collection.ts';
import { FieldExpiries } from './field-expiries.ts';
import { ItemBatch } from './item-batch.ts';
import {
  isSmall,
  itemOf,
  LeafFormat,
  MAX_LOOSE_SIZE,
  type Item,
  type SmallContent,
} from './leaf.ts';
import {
  hashOfName,
  hashOfRange,
  indexOfItems,
  MAX_FLAT_SIZE,
  pageOfFlat,
  pageOfIndex,
} from './name-index.ts';
import { PackedTree } from './packed-tree.ts';
import { FIELD_EXPIRY_BYTES, sizeBytesOf, STORED_EXPIRY_BYTES, storedBytesOf } from './usage.ts';

export const FLAT_HASH = new LeafFormat({ hasValue: true });
const INDEXED = new LeafFormat({ hasValue: true, hasHash: true });
/** Building an index is faster than moving more fields than this. */
const MAX_MOVED_FIELDS = 16;
/** A hash with fewer fields will not reach the limit soon. */
const MIN_SIZE_WITH_HASHES = MAX_FLAT_SIZE - MAX_MOVED_FIELDS;

export class StoredHash implements Hash {
  readonly type = 'hash';
  /** The tree also has the fields that have ended, until a clock entry removes them. */
  #fields: PackedTree;
  #expiries: FieldExpiries | undefined;
  /** The hash of each field of a flat tree that has been beyond the limit. Forks share the array. */
  #hashes: readonly number[] | undefined;

  constructor(fields = new PackedTree(FLAT_HASH), expiries?: FieldExpiries) {
    this.#fields = fields;
    this.#expiries = expiries;
  }

  /** The inverse of `smallWithExpiries`. */
  static withExpiries({ leaf, size, contentBytes }: SmallContent): Hash {
    const end = FLAT_HASH.skip(leaf, 0, size);
    const fields = new PackedTree(FLAT_HASH, { leaf: leaf.slice(0, end), size, contentBytes });
    return new StoredHash(fields, FieldExpiries.ofLeaf(leaf.slice(end)));
  }

  get size(): number {
    return this.#fields.size - (this.#expiries?.endedCount ?? 0);
  }

  get sizeBytes(): number {
    const { size, contentBytes } = this.#fields;
    return sizeBytesOf('hash', size, contentBytes) + this.#expiryBytes(FIELD_EXPIRY_BYTES, 2);
  }

  get storedBytes(): number {
    const { size, contentBytes } = this.#fields;
    return storedBytesOf('hash', size, contentBytes) + this.#expiryBytes(STORED_EXPIRY_BYTES, 1);
  }

  get expiries(): FieldExpiries | undefined {
    return this.#expiries;
  }

  get small(): SmallContent | undefined {
    return this.#expiries === undefined ? this.#fields.small : undefined;
  }

  get smallWithExpiries(): SmallContent | undefined {
    const [content, tail] = [this.#fields.small, this.#expiries?.leaf];
    if (content === undefined || tail === undefined) return undefined;
    const { leaf, size, contentBytes } = content;
    return isSmall(size, contentBytes + tail.length)
      ? { leaf: leaf + tail, size, contentBytes }
      : undefined;
  }

  get form(): Hash['form'] {
    if (this.#fields.format === INDEXED) return 'indexed';
    return this.#hashes === undefined ? 'flat' : 'flatWithHashes';
  }

  fork(): StoredHash {
    const fork = new StoredHash(this.#fields.fork(), this.#expiries?.fork());
    fork.#hashes = this.#hashes;
    return fork;
  }

  withoutEnded(): StoredHash {
    const expiries = this.#expiries;
    if (expiries === undefined || expiries.endedCount === 0) return this;
    if (expiries.endedCount <= this.size) {
      const fork = this.fork();
      for (const field of expiries.ended(Infinity)) fork.#set(field, undefined, ENDLESS);
      return fork;
    }
    const rest = new StoredHash();
    for (const [field, value] of this.#fields.range(pairOf)) {
      if (!expiries.hasEnded(field)) rest.#set(field, value, expiries.get(field));
    }
    return rest;
  }

  get(field: ByteString): ByteString | undefined {
    if (this.#expiries?.hasEnded(field) === true) return undefined;
    const fields = this.#fields;
    const isIndexed = fields.format === INDEXED;
    const rank = isIndexed ? fields.rankOf(hashOfName(field), field) : fields.indexOf(field);
    return fields.at(rank)?.value;
  }

  at(rank: number): HashField {
    return pairOf(this.withoutEnded().#fields.at(rank)!);
  }

  entries(): Iterable<HashField> {
    return this.withoutEnded().#fields.range(pairOf);
  }

  page(cursor: number, count: number): Page<HashField> {
    const [fields, expiries] = [this.#fields, this.#expiries];
    if (fields.size <= MAX_FLAT_SIZE && cursor === 0 && count >= this.size)
      return { items: [...this.entries()], cursor: 0 };
    const pageOf = fields.format === INDEXED ? pageOfIndex : pageOfFlat;
    const page = pageOf(fields, cursor, count, pairOf);
    if (expiries === undefined) return page;
    return { ...page, items: page.items.filter(([field]) => !expiries.hasEnded(field)) };
  }

  apply(edit: HashEdit): void {
    if (edit.kind === 'hashPut') this.#set(edit.field, edit.value, ENDLESS);
    else if (edit.kind === 'hashRemove') this.#set(edit.field, undefined, ENDLESS);
    else if (edit.kind === 'hashPutAll') this.#putAll(edit.value);
    else if (edit.kind === 'hashPutExpiring') this.#set(edit.field, edit.value, edit);
    else if (edit.kind === 'hashEnd') this.#expiries?.endBefore(edit.beforeMs);
    else if (this.get(edit.field) !== undefined) this.#setLifetime(edit.field, edit);
  }

  extend(edits: readonly HashEdit[]): boolean {
    if (this.#expiries !== undefined) return false;
    const arePuts = edits.every(({ kind }) => kind === 'hashPut' || kind === 'hashPutAll');
    if (!arePuts && !edits.every(({ kind }) => kind === 'hashRemove')) return false;
    if (!this.#isWorthMerging(edits)) return false;
    let at = 0;
    // The order of a flat hash depends on that of the edits.
    while (at < edits.length && this.#fields.format !== INDEXED) this.apply(edits[at++]!);
    if (at === edits.length) return true;
    const batch = new ItemBatch(INDEXED, edits.length - at);
    const add = (field: ByteString, value?: ByteString): void =>
      batch.add(itemOf(field, value, 0, hashOfName(field)));
    for (const edit of edits.slice(at)) {
      if (edit.kind === 'hashPutAll') forEachField(edit.value, add);
      else if (edit.kind === 'hashPut') add(edit.field, edit.value);
      else if (edit.kind === 'hashRemove') add(edit.field);
    }
    if (arePuts) this.#fields.putAll(batch);
    else this.#fields.removeAll(batch);
    this.#flattenIfFew();
    return true;
  }

  *rebuild(): Iterable<HashEdit> {
    const expiries = this.#expiries;
    yield* this.#fields.range(({ name: field, value }): HashEdit => {
      const { expiry, unixMs } = expiries?.get(field) ?? ENDLESS;
      if (expiry === NO_EXPIRY) return { kind: 'hashPut', field, value };
      return { kind: 'hashPutExpiring', field, value, expiry, unixMs };
    });
    if (expiries?.endedCount) yield { kind: 'hashEnd', beforeMs: expiries.endedBeforeMs };
  }

  #isWorthMerging(edits: readonly HashEdit[]): boolean {
    const first = edits[0]!;
    const isPacked = first.kind === 'hashPutAll';
    const name = isPacked
      ? FLAT_HASH.read(first.value, 0).name
      : 'field' in first
        ? first.field
        : '';
    const count = edits.length * (isPacked ? FLAT_HASH.measure(first.value)!.size : 1);
    return this.#fields.isWorthMerging(count, hashOfName(name));
  }

  /** Removes the field if there is no value. */
  #set(field: ByteString, value: ByteString | undefined, lifetime: Lifetime): void {
    // A field that has ended is new, and so comes last in the order of insertion.
    if (value !== undefined && this.#expiries?.hasEnded(field) === true)
      this.#set(field, undefined, ENDLESS);
    if (this.#expiries !== undefined || lifetime !== ENDLESS) this.#setLifetime(field, lifetime);
    const fields = this.#fields;
    const isIndexed = fields.format === INDEXED;
    const hash = isIndexed ? hashOfName(field) : 0;
    const rank = isIndexed ? fields.rankOf(hash, field) : fields.indexOf(field);
    if (value !== undefined) {
      // Applications often save a whole object, and each unchanged field would copy the leaf.
      if (rank >= 0 && fields.valueEquals(rank, value)) return;
      const item = itemOf(field, value, 0, hash);
      if (rank >= 0) fields.replace(rank, item);
      else if (isIndexed) fields.insert(~rank, item);
      else this.#addToFlat(item);
    } else if (rank >= 0) {
      fields.remove(rank);
      const keepsHashes = fields.size >= MIN_SIZE_WITH_HASHES;
      this.#hashes = keepsHashes ? this.#hashes?.toSpliced(rank, 1) : undefined;
      this.#flattenIfFew();
    }
  }

  #addToFlat(item: Item): void {
    const fields = this.#fields;
    if (fields.size < MAX_FLAT_SIZE) {
      this.#hashes = this.#hashes?.toSpliced(fields.size, 0, hashOfName(item.name));
      fields.insert(fields.size, item);
    } else if (fields.size === MAX_LOOSE_SIZE || !this.#sortInPlace(item)) {
      this.#fields = indexOfItems(INDEXED, [...fields.items(), item]);
      this.#hashes = undefined;
    }
  }

  /**
   * Adds a field, and gives the flat tree the order of an index. Returns false, and adds nothing, if too
   * many fields are out of place, or if two have the same hash.
   */
  #sortInPlace(added: Item): boolean {
    const fields = this.#fields;
    const old = this.#hashes ?? fields.mapNames(hashOfRange);
    let sortedCount = 1;
    while (sortedCount < old.length && old[sortedCount - 1]! < old[sortedCount]!) sortedCount++;
    if (old.length - sortedCount > MAX_MOVED_FIELDS) return false;
    const hashes = old.slice(0, sortedCount);
    const place = (item: Item, hash: number): boolean => {
      const later = hashes.findIndex((other) => other >= hash);
      if (hashes[later] === hash) return false;
      const rank = later < 0 ? hashes.length : later;
      fields.remove(hashes.length);
      fields.insert(rank, item);
      hashes.splice(rank, 0, hash);
      return true;
    };
    for (let rank = sortedCount; rank < old.length; rank++)
      if (!place(fields.at(rank)!, old[rank]!)) return false;
    if (!place(added, hashOfName(added.name))) return false;
    // A copy has no spare capacity.
    this.#hashes = hashes.slice();
    return true;
  }

  #flattenIfFew(): void {
    const fields = this.#fields;
    if (fields.format !== INDEXED || fields.size > MAX_FLAT_SIZE) return;
    this.#fields = PackedTree.of(FLAT_HASH, fields.items());
  }

  #setLifetime(field: ByteString, lifetime: Lifetime): void {
    (this.#expiries ??= new FieldExpiries()).set(field, lifetime);
    if (this.#expiries.size === 0) this.#expiries = undefined;
  }

  #expiryBytes(bytesEach: number, copyCount: number): number {
    const expiries = this.#expiries;
    return expiries === undefined
      ? 0
      : bytesEach * expiries.size + copyCount * expiries.contentBytes;
  }

  #putAll(leaf: ByteString): void {
    if (this.#fields.size === 0 && FLAT_HASH.hasUniqueNames(leaf)) {
      this.#fields = new PackedTree(FLAT_HASH, FLAT_HASH.measure(leaf));
      return;
    }
    forEachField(leaf, (field, value) => this.#set(field, value, ENDLESS));
  }
}

function forEachField(leaf: ByteString, use: (field: ByteString, value: ByteString) => void): void {
  for (let at = 0; at < leaf.length; at = FLAT_HASH.next(leaf, at)) {
    const { name, value } = FLAT_HASH.read(leaf, at);
    use(name, value);
  }
}

function pairOf({ name, value }: Item): HashField {
  return [name, value];
}
