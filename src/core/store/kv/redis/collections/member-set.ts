/**
 * A set with few members has the flat order, with integers in numeric order, and a larger one has the order
 * of its index. One that shrinks keeps its index until its order is read, because it may well grow again.
 */

import { compareBytes, type ByteString } from '../../../../base/codec/byte-string.ts';
import type { MemberSet, Page, SetEdit } from './collection.ts';
import { ItemBatch } from './item-batch.ts';
import { itemOf, LeafFormat, MAX_LOOSE_SIZE, MAX_SMALL_SIZE, type SmallContent } from './leaf.ts';
import {
  hashOfName,
  indexOfItems,
  MAX_FLAT_MEMBERS,
  nameOf,
  pageOfFlat,
  pageOfIndex,
} from './name-index.ts';
import { PackedTree } from './packed-tree.ts';
import { sizeBytesOf, storedBytesOf } from './usage.ts';

export const FLAT_SET = new LeafFormat({});
const INDEXED = new LeafFormat({ hasHash: true });
const MINUS = 0x2d;
/** No budget counts a conversion that a read causes, so a set with more bytes is converted by its edit. */
const MAX_POSTPONED_BYTES = 2 * 1_024 * 1_024;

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

  get form(): MemberSet['form'] {
    return this.#members.format === INDEXED ? 'indexed' : 'flat';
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
    return this.#ordered().range(nameOf);
  }

  page(cursor: number, count: number): Page<ByteString> {
    const { size } = this;
    if (size <= MAX_FLAT_MEMBERS && cursor === 0 && count >= size)
      return { items: [...this.members()], cursor: 0 };
    // Further pages will follow.
    if (size > MAX_LOOSE_SIZE && this.#mayKeepIndex()) this.#convertTo(INDEXED);
    const pageOf = this.#members.format === INDEXED ? pageOfIndex : pageOfFlat;
    return pageOf(this.#members, cursor, count, nameOf);
  }

  apply({ kind, member }: SetEdit): void {
    const members = this.#members;
    const hash = this.#hashOf(member);
    const rank = this.#rankOf(member, hash);
    if (kind === 'setAdd' && rank < 0) members.insert(~rank, itemOf(member, '', 0, hash));
    else if (kind === 'setRemove' && rank >= 0) members.remove(rank);
    this.#settle();
  }

  extend(edits: readonly SetEdit[]): boolean {
    const { kind, member: first } = edits[0]!;
    if (this.#members.format !== INDEXED && edits.length <= MAX_FLAT_MEMBERS) return false;
    if (!this.#members.isWorthMerging(edits.length, this.#hashOf(first))) return false;
    if (edits.some((edit) => edit.kind !== kind)) return false;
    const batch = new ItemBatch(INDEXED, edits.length);
    for (const { member } of edits) batch.add(itemOf(member, '', 0, hashOfName(member)));
    this.#convertTo(INDEXED);
    if (kind === 'setAdd') this.#members.putAll(batch);
    else this.#members.removeAll(batch);
    this.#settle();
    return true;
  }

  rebuild(): Iterable<SetEdit> {
    return this.#ordered().range(({ name }) => ({ kind: 'setAdd', member: name }));
  }

  /** Converts the set after an edit, unless that can wait. */
  #settle(): void {
    if (this.size > MAX_FLAT_MEMBERS || !this.#mayKeepIndex()) this.#ordered();
  }

  /** The packed content of a small set must be flat. */
  #mayKeepIndex(): boolean {
    return this.size > MAX_SMALL_SIZE && this.#members.contentBytes <= MAX_POSTPONED_BYTES;
  }

  /** Returns the members in the order that belongs to their number. */
  #ordered(): PackedTree {
    this.#convertTo(this.size > MAX_FLAT_MEMBERS ? INDEXED : FLAT_SET);
    return this.#members;
  }

  /** The old tree stays intact, so even a read may convert a set that has forks or iterators. */
  #convertTo(format: LeafFormat): void {
    if (this.#members.format === format) return;
    const items = this.#members.items();
    if (format === FLAT_SET) items.sort((a, b) => compareMembers(a.name, b.name));
    this.#members =
      format === FLAT_SET ? PackedTree.of(format, items) : indexOfItems(format, items);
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
