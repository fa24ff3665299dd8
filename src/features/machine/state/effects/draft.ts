/** The working copy of one stored object, with a record of what the current command has done to it. */

import { isDeepStrictEqual } from 'node:util';

import { classOf, hasHoles } from '../../../../core/base/codec/tagged-json.ts';
import { bytesOf } from '../leaves.ts';
import { childOf, hasKey, isCollection, isObject, locks, put, remove } from './data.ts';
import type { Collection } from './data.ts';
import type { PatchWriter } from './patch-writer.ts';
import { applyEdit, splice, type Edit, type Splice, type Step } from './patch.ts';
import { Place } from './place.ts';

/** What a draft needs of its working copy. */
export interface DraftOwner {
  /** Notes that the command uses the draft, so that the end of the command looks at it. */
  enter(draft: Draft): void;
  /** Notes that the command has obtained this child of `parent`. */
  reach(value: unknown, parent: Draft, key: unknown): void;
  /** Notes that the command may have obtained any child of the collection. */
  reachChildren(draft: Draft): void;
  /** Returns the stored object of a draft, and any other value as it is. */
  toStored(value: unknown): unknown;
  /** The inverse of `toStored`. */
  toView(stored: unknown, parent: Draft, key?: unknown): unknown;
}

interface Changes {
  /** The keys that were set since their last deletion, in the order in which they were first set. */
  readonly written: Set<unknown>;
  /** The stored keys that were deleted, even if they were added again. */
  readonly deleted: Set<unknown>;
  readonly splices: { start: number; removed: unknown[]; added: unknown[] }[];
  /** Set if the record is incomplete, so that the whole content must be compared. */
  isWhole: boolean;
  /** The earlier elements of an array that must be compared with them, because it was reordered. */
  before?: unknown[];
  /** Set if a proxy's target may have got what data lacks, such as a getter or another prototype. */
  isReshaped?: true;
}

/** An array is compared as a whole after this many splices, plus one for every 8 elements. */
const MAX_SPLICES = 64;

/** The draft of each view. A view that `apply` has kept may belong to an earlier working copy. */
export const draftsByView = new WeakMap<object, Draft>();

export class Draft {
  readonly owner: DraftOwner;
  readonly stored: object;
  readonly kind: string;
  /** A real object with the current content, whose children are views. */
  readonly target: object;
  /** What `apply` sees: a proxy of the target for an object or an array, and else the target. */
  view: object;
  /** Where the stored object was last seen. This is a hint, which `Locator` verifies. */
  parent: Draft | undefined;
  key: unknown;
  /** The number of the last command that used this draft. */
  usedIn = -1;
  changes: Changes | undefined;
  /** Whether a child is or was a real object, whose changes only a comparison finds. */
  hasRealChild = false;
  /** For a collection whose methods record its changes, its content after the last command. */
  shadow: Collection | undefined;
  /** The number of the target's own keys, for a real object other than a typed array. */
  ownKeyCount = 0;
  isSparse = false;
  /** The handler of the view, if that is a proxy. */
  traps: { watchReads(): void } | undefined;

  constructor(owner: DraftOwner, stored: object, kind: string, target: object) {
    this.owner = owner;
    this.stored = stored;
    this.kind = kind;
    this.target = target;
    this.view = target;
    if (kind === 'Array') this.isSparse = hasHoles(stored as unknown[]);
  }

  get isReal(): boolean {
    return this.view === this.target;
  }

  get needsComparison(): boolean {
    return this.changes!.isWhole || this.changes!.before !== undefined;
  }

  noteSet(key: unknown): void {
    this.#record().written.add(key);
  }

  noteDelete(key: unknown): void {
    const { written, deleted } = this.#record();
    written.delete(key);
    if (hasKey(this.stored, this.owner.toStored(key))) deleted.add(key);
  }

  /** Called after the splice. */
  noteSplice(start: number, removed: unknown[], added: unknown[]): void {
    if (removed.length === 0 && added.length === 0) return;
    const { splices } = this.#record();
    if (this.needsComparison) return;
    splices.push({ start, removed, added });
    const limit = MAX_SPLICES + (this.stored as unknown[]).length / 8;
    if (splices.length > limit || this.isSparse) this.noteReorder();
  }

  /** Called before the elements are reordered. */
  noteReorder(): void {
    const changes = this.#record();
    changes.isWhole ||= this.isSparse;
    if (this.needsComparison) return;
    changes.before = (this.target as unknown[]).slice();
    this.#rewindSplices(changes.before);
  }

  noteAnything(): void {
    this.#record().isWhole = true;
  }

  noteReshaping(): void {
    this.noteAnything();
    this.changes!.isReshaped = true;
  }

  /** Whether a real object still has the prototype, the own keys and the lock that it began with. */
  get hasItsShape(): boolean {
    const { target, stored } = this;
    if (classOf(target) !== this.kind || Object.isExtensible(target) === locks.has(stored))
      return false;
    if (ArrayBuffer.isView(target)) return isDeepStrictEqual(target, stored);
    return Reflect.ownKeys(target).length === this.ownKeyCount;
  }

  /** Whether a real object may have changed in a way that the record lacks. */
  mayHaveUnrecordedChange(trustsMethods: boolean): boolean {
    const { target, stored, kind } = this;
    // The writer must see each typed array, to find a new one that shares its memory.
    if (ArrayBuffer.isView(target) || !this.hasItsShape) return true;
    if (kind === 'Date') return !Object.is((target as Date).getTime(), (stored as Date).getTime());
    if (!isCollection(kind)) return false;
    if (this.shadow === undefined || !trustsMethods) return !this.#hasStoredEntries();
    const { written = [], deleted } = this.changes ?? {};
    let size = (stored as Collection).size - (deleted?.size ?? 0);
    for (const key of written) if (this.#isAppended(key)) size += 1;
    return size !== (target as Collection).size;
  }

  /** Writes the recorded changes. Throws `NotData`. */
  write(writer: PatchWriter, place: Place): void {
    const { written, deleted, splices } = this.changes!;
    for (const { start, removed, added } of splices) {
      const items = added.map((item, offset) => {
        // A later splice has other positions than the stored array.
        const replaced = splices.length === 1 ? this.#replacedAt(start + offset, place) : undefined;
        return writer.encode(item, place, start + offset, replaced);
      });
      writer.edit('splice', place, [[start, removed.length, items]]);
    }
    const encodeKey = (key: unknown): unknown => writer.encode(key, place, undefined);
    if (deleted.size > 0) writer.edit('delete', place, [...deleted].map(encodeKey));
    const pairs: unknown[] = [];
    for (const key of written) {
      const value = this.kind === 'Set' ? null : childOf(this.target, key);
      if (!this.#isAppended(key) && (this.kind === 'Set' || this.#isStoredAt(key, value))) continue;
      pairs.push(encodeKey(key), writer.encode(value, place, key, this.#replacedAt(key, place)));
    }
    writer.edit('set', place, pairs);
  }

  /** Takes back the recorded changes, except for deletions and new values of stored keys. */
  rewind(): void {
    this.#rewindSplices(this.target as unknown[]);
    for (const key of this.changes!.written) if (this.#isAppended(key)) remove(this.target, key);
  }

  /** Repeats an edit of the stored object on the target, which was rewound unless it was compared. */
  follow(edit: Edit, decode: Step['decode']): void {
    if (this.changes!.isWhole) return;
    const toView = (value: unknown): unknown => this.owner.toView(decode(value), this);
    if (this.changes!.before !== undefined) {
      let shift = 0;
      for (const [start, count, items] of edit.slice(2) as Splice[]) {
        splice(this.target as unknown[], start + shift, items.length, items.map(toView));
        shift += items.length - count;
      }
      return;
    }
    applyEdit(this.target, edit, toView);
    if (this.shadow !== undefined) applyEdit(this.shadow, edit, toView);
  }

  /** Takes back the recorded changes. Returns false if the target must be filled again instead. */
  undo(): boolean {
    const { written, deleted } = this.changes!;
    // A deleted key cannot be put back at its position.
    if (this.needsComparison || deleted.size > 0) return false;
    this.rewind();
    for (const key of written) {
      if (this.#isAppended(key)) continue;
      const stored = childOf(this.stored, this.owner.toStored(key));
      put(this.target, key, this.owner.toView(stored, this, key));
    }
    return true;
  }

  /** Gives a date or a typed array its stored content again. */
  resetLeaf(): void {
    const { target, stored } = this;
    if (this.kind === 'Date') (target as Date).setTime((stored as Date).getTime());
    else if (ArrayBuffer.isView(target)) bytesOf(target).set(bytesOf(stored));
  }

  #record(): Changes {
    this.owner.enter(this);
    return (this.changes ??= {
      written: new Set(),
      deleted: new Set(),
      splices: [],
      isWhole: false,
    });
  }

  #rewindSplices(array: unknown[]): void {
    for (const { start, removed, added } of this.changes!.splices.toReversed())
      splice(array, start, added.length, removed);
  }

  #isAppended(key: unknown): boolean {
    return this.changes!.deleted.has(key) || !hasKey(this.stored, this.owner.toStored(key));
  }

  #isStoredAt(key: unknown, value: unknown): boolean {
    return Object.is(this.owner.toStored(value), childOf(this.stored, this.owner.toStored(key)));
  }

  #replacedAt(key: unknown, place: Place): Place | undefined {
    if (isObject(key) || !hasKey(this.stored, key)) return undefined;
    const child = childOf(this.stored, key);
    return isObject(child) ? new Place(child, place, key) : undefined;
  }

  #hasStoredEntries(): boolean {
    const [target, stored] = [this.target as Collection, this.stored as Collection];
    if (target.size !== stored.size) return false;
    const storedEntries = stored.entries();
    for (const [key, value] of stored.entries.call(target)) {
      const [storedKey, storedValue] = storedEntries.next().value!;
      if (!Object.is(this.owner.toStored(key), storedKey)) return false;
      if (!Object.is(this.owner.toStored(value), storedValue)) return false;
    }
    return true;
  }
}
