/** A set is flat, with integers in numeric order, while it has few members, and an index otherwise. */

import { compareBytes, type ByteString } from '../../../../base/codec/byte-string.js';
import type { MemberSet, Page, SetEdit } from './collection.js';
import { itemOf, LeafFormat, type SmallContent } from './leaf.js';
import { hashOfName, indexOfItems, MAX_FLAT_MEMBERS, nameOf, pageOfIndex } from './name-index.js';
import { PackedTree } from './packed-tree.js';
import { sizeBytesOf, storedBytesOf } from './usage.js';

export const FLAT_SET = new LeafFormat({});
const INDEXED = new LeafFormat({ hasHash: true });
const MINUS = 0x2d;

export class StoredSet implements MemberSet {
  readonly type = 'set';
  #members: PackedTree;

  constructor(members = new PackedTree(FLAT_SET)) {
    this.#members = members;
  }

  get size(): number {
    return this.#members.size;
  }

  get sizeBytes(): number {
    return sizeBytesOf('set', this.size, this.#members.contentBytes);
  }

  get storedBytes(): number {
    return storedBytesOf('set', this.size, this.#members.contentBytes);
  }

  get small(): SmallContent | undefined {
    return this.#members.small;
  }

  fork(): MemberSet {
    return new StoredSet(this.#members.fork());
  }

  has(member: ByteString): boolean {
    return this.#rankOf(member, this.#hashOf(member)) >= 0;
  }

  at(rank: number): ByteString {
    return this.#members.at(rank)!.name;
  }

  members(): Iterable<ByteString> {
    return this.#members.range(nameOf);
  }

  page(cursor: number, count: number): Page<ByteString> {
    const members = this.#members;
    if (members.format === INDEXED) return pageOfIndex(members, cursor, count, nameOf);
    if (cursor === 0 && count >= this.size) return { items: [...this.members()], cursor: 0 };
    return pageOfIndex(indexOfItems(INDEXED, members.items()), cursor, count, nameOf);
  }

  apply({ kind, member }: SetEdit): void {
    const members = this.#members;
    const hash = this.#hashOf(member);
    const rank = this.#rankOf(member, hash);
    if (kind === 'setAdd' && rank < 0) members.insert(~rank, itemOf(member, '', 0, hash));
    else if (kind === 'setRemove' && rank >= 0) members.remove(rank);
    const isIndexed = members.format === INDEXED;
    if (members.size > MAX_FLAT_MEMBERS === isIndexed) return;
    const items = members.items();
    if (isIndexed) items.sort((a, b) => compareMembers(a.name, b.name));
    this.#members = isIndexed ? PackedTree.of(FLAT_SET, items) : indexOfItems(INDEXED, items);
  }

  extend(edits: readonly SetEdit[]): boolean {
    if (this.#members.format !== INDEXED || edits.some(({ kind }) => kind !== 'setAdd'))
      return false;
    return this.#members.appendSorted(
      edits.map(({ member }) => itemOf(member, '', 0, hashOfName(member))),
    );
  }

  rebuild(): Iterable<SetEdit> {
    return this.#members.range(({ name }) => ({ kind: 'setAdd', member: name }));
  }

  #hashOf(member: ByteString): number {
    return this.#members.format === INDEXED ? hashOfName(member) : 0;
  }

  /** Returns the member's rank, or the complement (~) of where it belongs. */
  #rankOf(member: ByteString, hash: number): number {
    const members = this.#members;
    if (members.format === INDEXED) return members.rankOf(hash, member);
    const rank = members.countBefore(({ name }) => compareMembers(name, member) < 0);
    return members.at(rank)?.name === member ? rank : ~rank;
  }
}

/** Orders all strings in such a way that canonical integers are in numeric order. */
export function compareMembers(a: ByteString, b: ByteString): number {
  const isNegative = a.charCodeAt(0) === MINUS;
  if (isNegative !== (b.charCodeAt(0) === MINUS)) return isNegative ? -1 : 1;
  const order = a.length - b.length || compareBytes(a, b);
  return isNegative ? -order : order;
}
