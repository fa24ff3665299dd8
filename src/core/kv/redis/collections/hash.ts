/**
 * A hash is a flat array in the order of insertion while it is small, and an index otherwise. One
 * that shrinks becomes flat again, so that a hash from a snapshot continues in the same order.
 */

import type { ByteString } from '../../../codec/byte-string.js';
import type { Hash, HashEdit, HashField, Page } from './collection.js';
import { MAX_FLAT_SIZE, NO_ITEMS } from './flat-arrays.js';
import { hashOfName, NameIndex, type Named } from './name-index.js';
import { COLLECTION_BYTES, ELEMENT_BYTES, INDEXED_BYTES } from './usage.js';

interface Field extends Named {
  readonly value: ByteString;
}

export class StoredHash implements Hash {
  readonly type = 'hash';
  /** The flat form has each field followed by its value. */
  #fields: readonly ByteString[] | NameIndex<Field> = NO_ITEMS;
  #contentBytes = 0;

  get size(): number {
    return this.#fields instanceof NameIndex ? this.#fields.size : this.#fields.length / 2;
  }

  get sizeBytes(): number {
    const { size } = this;
    // Flat hashes usually share the strings of their fields.
    const fieldBytes = size > MAX_FLAT_SIZE ? ELEMENT_BYTES + INDEXED_BYTES : ELEMENT_BYTES / 2;
    return COLLECTION_BYTES + size * (fieldBytes + ELEMENT_BYTES) + this.#contentBytes;
  }

  get storedBytes(): number {
    return 3 * this.size + this.#contentBytes;
  }

  fork(): Hash {
    const fork = new StoredHash();
    fork.#fields = this.#fields instanceof NameIndex ? this.#fields.fork() : this.#fields;
    fork.#contentBytes = this.#contentBytes;
    return fork;
  }

  get(field: ByteString): ByteString | undefined {
    const fields = this.#fields;
    if (fields instanceof NameIndex) return fields.get(field)?.value;
    const at = positionOf(fields, field);
    return at < 0 ? undefined : fields[at + 1];
  }

  at(rank: number): HashField {
    const fields = this.#fields;
    if (fields instanceof NameIndex) return pairOf(fields.at(rank));
    return [fields[2 * rank]!, fields[2 * rank + 1]!];
  }

  *entries(): Iterable<HashField> {
    const fields = this.#fields;
    if (fields instanceof NameIndex) for (const field of fields.items()) yield pairOf(field);
    else for (let at = 0; at < fields.length; at += 2) yield [fields[at]!, fields[at + 1]!];
  }

  page(cursor: number, count: number): Page<HashField> {
    if (this.#fields instanceof NameIndex) return this.#fields.page(cursor, count, pairOf);
    if (cursor === 0 && count >= this.size) return { items: [...this.entries()], cursor: 0 };
    return indexOf(this).page(cursor, count, pairOf);
  }

  apply(edit: HashEdit): void {
    const { field } = edit;
    const value = edit.kind === 'hashPut' ? edit.value : undefined;
    const fields = this.#fields;
    let old: ByteString | undefined;
    if (fields instanceof NameIndex) {
      old = (value === undefined ? fields.remove(field) : fields.put(fieldOf(field, value)))?.value;
      if (fields.size <= MAX_FLAT_SIZE) this.#fields = [...this.entries()].flat();
    } else {
      const at = positionOf(fields, field);
      if (at >= 0) {
        old = fields[at + 1];
        this.#fields = value === undefined ? fields.toSpliced(at, 2) : fields.with(at + 1, value);
      } else if (value !== undefined) {
        this.#fields = fields.toSpliced(fields.length, 0, field, value);
        if (this.size > MAX_FLAT_SIZE) this.#fields = indexOf(this);
      }
    }
    if (old !== undefined) this.#contentBytes -= field.length + old.length;
    if (value !== undefined) this.#contentBytes += field.length + value.length;
  }

  *rebuild(): Iterable<HashEdit> {
    for (const [field, value] of this.entries()) yield { kind: 'hashPut', field, value };
  }
}

function positionOf(fields: readonly ByteString[], field: ByteString): number {
  for (let at = 0; at < fields.length; at += 2) if (fields[at] === field) return at;
  return -1;
}

function fieldOf(name: ByteString, value: ByteString): Field {
  return { hash: hashOfName(name), name, value };
}

function pairOf({ name, value }: Field): HashField {
  return [name, value];
}

function indexOf(hash: Hash): NameIndex<Field> {
  return NameIndex.of(Array.from(hash.entries(), ([name, value]) => fieldOf(name, value)));
}
