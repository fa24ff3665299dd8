/**
 * A hash is flat, in the order of insertion, while it has few fields, and an index otherwise. One
 * that shrinks becomes flat again, so that a hash from a snapshot continues in the same order.
 */

import type { ByteString } from '../../../../base/codec/byte-string.js';
import { ENDLESS, NO_EXPIRY, type Lifetime } from '../../model/expiry.js';
import type { Hash, HashEdit, HashField, Page } from './collection.js';
import { FieldExpiries } from './field-expiries.js';
import { isSmall, itemOf, LeafFormat, type Item, type SmallContent } from './leaf.js';
import { hashOfName, indexOfItems, MAX_FLAT_SIZE, pageOfIndex } from './name-index.js';
import { PackedTree } from './packed-tree.js';
import { FIELD_EXPIRY_BYTES, sizeBytesOf, STORED_EXPIRY_BYTES, storedBytesOf } from './usage.js';

export const FLAT_HASH = new LeafFormat({ hasValue: true });
const INDEXED = new LeafFormat({ hasValue: true, hasHash: true });

export class StoredHash implements Hash {
  readonly type = 'hash';
  /** The tree also has the fields that have ended, until a clock entry removes them. */
  #fields: PackedTree;
  #expiries: FieldExpiries | undefined;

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

  fork(): StoredHash {
    return new StoredHash(this.#fields.fork(), this.#expiries?.fork());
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
    const isFlat = fields.format !== INDEXED;
    if (isFlat && cursor === 0 && count >= this.size)
      return { items: [...this.entries()], cursor: 0 };
    const page = pageOfIndex(
      isFlat ? indexOfItems(INDEXED, fields.items()) : fields,
      cursor,
      count,
      pairOf,
    );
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
    if (this.#fields.format !== INDEXED || !edits.every((edit) => edit.kind === 'hashPut'))
      return false;
    return this.#fields.appendSorted(
      edits.map(({ field, value }) => itemOf(field, value, 0, hashOfName(field))),
    );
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
      else fields.insert(isIndexed ? ~rank : fields.size, item);
    } else if (rank >= 0) fields.remove(rank);
    if (fields.size > MAX_FLAT_SIZE === isIndexed) return;
    const items = fields.items();
    this.#fields = isIndexed ? PackedTree.of(FLAT_HASH, items) : indexOfItems(INDEXED, items);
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
    for (let at = 0; at < leaf.length; at = FLAT_HASH.next(leaf, at)) {
      const { name, value } = FLAT_HASH.read(leaf, at);
      this.#set(name, value, ENDLESS);
    }
  }
}

function pairOf({ name, value }: Item): HashField {
  return [name, value];
}
