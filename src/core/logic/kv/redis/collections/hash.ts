/**
 * A hash is flat, in the order of insertion, while it has few fields, and an index otherwise. One
 * that shrinks becomes flat again, so that a hash from a snapshot continues in the same order.
 */

import type { ByteString } from '../../../../base/codec/byte-string.js';
import type { Hash, HashEdit, HashField, Page } from './collection.js';
import { itemOf, LeafFormat, type Item, type SmallContent } from './leaf.js';
import { hashOfName, indexOfItems, MAX_FLAT_SIZE, pageOfIndex } from './name-index.js';
import { PackedTree } from './packed-tree.js';
import { sizeBytesOf, storedBytesOf } from './usage.js';

export const FLAT_HASH = new LeafFormat({ hasValue: true });
const INDEXED = new LeafFormat({ hasValue: true, hasHash: true });

export class StoredHash implements Hash {
  readonly type = 'hash';
  #fields: PackedTree;

  constructor(fields = new PackedTree(FLAT_HASH)) {
    this.#fields = fields;
  }

  get size(): number {
    return this.#fields.size;
  }

  get sizeBytes(): number {
    return sizeBytesOf('hash', this.size, this.#fields.contentBytes);
  }

  get storedBytes(): number {
    return storedBytesOf('hash', this.size, this.#fields.contentBytes);
  }

  get small(): SmallContent | undefined {
    return this.#fields.small;
  }

  fork(): Hash {
    return new StoredHash(this.#fields.fork());
  }

  get(field: ByteString): ByteString | undefined {
    const fields = this.#fields;
    const isIndexed = fields.format === INDEXED;
    const rank = isIndexed ? fields.rankOf(hashOfName(field), field) : fields.indexOf(field);
    return fields.at(rank)?.value;
  }

  at(rank: number): HashField {
    return pairOf(this.#fields.at(rank)!);
  }

  entries(): Iterable<HashField> {
    return this.#fields.range(pairOf);
  }

  page(cursor: number, count: number): Page<HashField> {
    const fields = this.#fields;
    if (fields.format === INDEXED) return pageOfIndex(fields, cursor, count, pairOf);
    if (cursor === 0 && count >= this.size) return { items: [...this.entries()], cursor: 0 };
    return pageOfIndex(indexOfItems(INDEXED, fields.items()), cursor, count, pairOf);
  }

  apply(edit: HashEdit): void {
    if (edit.kind === 'hashPutAll') {
      this.#putAll(edit.value);
      return;
    }
    const { field } = edit;
    const fields = this.#fields;
    const isIndexed = fields.format === INDEXED;
    const hash = isIndexed ? hashOfName(field) : 0;
    const rank = isIndexed ? fields.rankOf(hash, field) : fields.indexOf(field);
    if (edit.kind === 'hashPut') {
      // Applications often save a whole object, and each unchanged field would copy the leaf.
      if (rank >= 0 && fields.valueEquals(rank, edit.value)) return;
      const item = itemOf(field, edit.value, 0, hash);
      if (rank >= 0) fields.replace(rank, item);
      else fields.insert(isIndexed ? ~rank : fields.size, item);
    } else if (rank >= 0) fields.remove(rank);
    if (fields.size > MAX_FLAT_SIZE === isIndexed) return;
    const items = fields.items();
    this.#fields = isIndexed ? PackedTree.of(FLAT_HASH, items) : indexOfItems(INDEXED, items);
  }

  extend(edits: readonly HashEdit[]): boolean {
    if (this.#fields.format !== INDEXED || !edits.every((edit) => edit.kind === 'hashPut'))
      return false;
    return this.#fields.appendSorted(
      edits.map(({ field, value }) => itemOf(field, value, 0, hashOfName(field))),
    );
  }

  rebuild(): Iterable<HashEdit> {
    return this.#fields.range(({ name, value }) => ({ kind: 'hashPut', field: name, value }));
  }

  #putAll(leaf: ByteString): void {
    const given = new PackedTree(FLAT_HASH, FLAT_HASH.measure(leaf));
    if (this.size === 0 && FLAT_HASH.hasUniqueNames(leaf)) this.#fields = given;
    else
      for (const { name, value } of given.items())
        this.apply({ kind: 'hashPut', field: name, value });
  }
}

function pairOf({ name, value }: Item): HashField {
  return [name, value];
}
