/** A set is a sorted flat array while it is small, and an index otherwise. */

import type { ByteString } from '../../../codec/byte-string.js';
import type { MemberSet, Page, SetEdit } from './collection.js';
import { MAX_FLAT_MEMBERS, NO_ITEMS } from './flat-arrays.js';
import { hashOfName, NameIndex, type Named } from './name-index.js';
import { bisect } from './tree.js';
import { COLLECTION_BYTES, ELEMENT_BYTES, INDEXED_BYTES } from './usage.js';

const MINUS = 0x2d;

export class StoredSet implements MemberSet {
  readonly type = 'set';
  #members: readonly ByteString[] | NameIndex<Named> = NO_ITEMS;
  #contentBytes = 0;

  get size(): number {
    return this.#members instanceof NameIndex ? this.#members.size : this.#members.length;
  }

  get sizeBytes(): number {
    const { size } = this;
    const memberBytes = ELEMENT_BYTES + (size > MAX_FLAT_MEMBERS ? INDEXED_BYTES : 0);
    return COLLECTION_BYTES + size * memberBytes + this.#contentBytes;
  }

  get storedBytes(): number {
    return 2 * this.size + this.#contentBytes;
  }

  fork(): MemberSet {
    const fork = new StoredSet();
    fork.#members = this.#members instanceof NameIndex ? this.#members.fork() : this.#members;
    fork.#contentBytes = this.#contentBytes;
    return fork;
  }

  has(member: ByteString): boolean {
    const members = this.#members;
    if (members instanceof NameIndex) return members.get(member) !== undefined;
    return members[positionOf(members, member)] === member;
  }

  at(rank: number): ByteString {
    return this.#members instanceof NameIndex ? this.#members.at(rank).name : this.#members[rank]!;
  }

  *members(): Iterable<ByteString> {
    const members = this.#members;
    if (members instanceof NameIndex) for (const { name } of members.items()) yield name;
    else yield* members;
  }

  page(cursor: number, count: number): Page<ByteString> {
    const members = this.#members;
    if (members instanceof NameIndex) return members.page(cursor, count, nameOf);
    if (cursor === 0 && count >= members.length) return { items: members, cursor: 0 };
    return NameIndex.of(members.map(named)).page(cursor, count, nameOf);
  }

  apply({ kind, member }: SetEdit): void {
    const members = this.#members;
    const oldSize = this.size;
    if (members instanceof NameIndex) {
      if (kind === 'setAdd') members.put(named(member));
      else members.remove(member);
      if (members.size <= MAX_FLAT_MEMBERS) this.#members = [...this.members()].toSorted(compare);
    } else {
      const at = positionOf(members, member);
      if (members[at] === member) {
        if (kind === 'setRemove') this.#members = members.toSpliced(at, 1);
      } else if (kind === 'setAdd') {
        const grown = members.toSpliced(at, 0, member);
        this.#members = grown.length > MAX_FLAT_MEMBERS ? NameIndex.of(grown.map(named)) : grown;
      }
    }
    this.#contentBytes += (this.size - oldSize) * member.length;
  }

  *rebuild(): Iterable<SetEdit> {
    for (const member of this.members()) yield { kind: 'setAdd', member };
  }
}

/** Orders all strings in such a way that canonical integers are in numeric order. */
function compare(a: ByteString, b: ByteString): number {
  const isNegative = a.charCodeAt(0) === MINUS;
  if (isNegative !== (b.charCodeAt(0) === MINUS)) return isNegative ? -1 : 1;
  const order = a.length - b.length || (a < b ? -1 : Number(a > b));
  return isNegative ? -order : order;
}

function positionOf(members: readonly ByteString[], member: ByteString): number {
  return bisect(members, (other) => compare(other, member) < 0);
}

function named(name: ByteString): Named {
  return { hash: hashOfName(name), name };
}

function nameOf({ name }: Named): ByteString {
  return name;
}
