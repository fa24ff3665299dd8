/** Writes the patch that turns the stored state into what a command has left. */

import { types } from 'node:util';

import { classOf, hasHoles, NotData } from '../../../../core/base/codec/tagged-json.ts';
import { bytesOf, LEAVES } from '../leaves.ts';
import { LossCheck } from '../loss-check.ts';
import { changedRanges, compareElements, compareKeys, type Comparer } from './compare.ts';
import {
  isCollection,
  isObject,
  kindOf,
  lockOf,
  locks,
  type Collection,
  type Fields,
} from './data.ts';
import { encodePrimitive, NO_CHANGE } from './patch.ts';
import type { Edit, EditCode, Holder, Source } from './patch.ts';
import { Place } from './place.ts';

/** Tells which values are drafts, and so stand for stored objects. */
export interface DraftIndex {
  storedOf(value: object): object | undefined;
  /** Undefined unless the value is the draft of an object that is in the stored state. */
  placeOf(value: object): Place | undefined;
  /** A real object with the content of a draft. Any other value is its own content. */
  contentOf(value: object): object;
  /** The views of a stored array's elements, if they are at hand. */
  viewsOf(stored: object): readonly unknown[] | undefined;
}

/** What is written: a copy on which a command has run, a result of `save`, or stored data. */
type Origin = 'copy' | 'saved' | 'stored';

/** A new container is written as an edited copy of the one that it replaces, from this size on. */
const MIN_COPIED_SIZE = 8;
const MIN_UNINSPECTED_LENGTH = 256;
/** The quick comparison recurses, so it leaves deeper objects to the queue. */
const MAX_QUICK_DEPTH = 8;

/** Compares a whole state with the stored one, in time proportional to its size. Throws `NotData`. */
export function diff(next: Holder, stored: Holder, origin: Origin): string {
  const writer = new PatchWriter(origin);
  writer.compare(next, new Place(stored));
  return writer.finish();
}

export class PatchWriter implements Comparer {
  readonly #origin: Origin | undefined;
  readonly #drafts: DraftIndex | undefined;
  readonly #sources: Source[] = [];
  readonly #edits: Edit[] = [];
  readonly #places = new Map<object, Place>();
  /** The objects whose content is still to write, each with its place and what it is compared with. */
  readonly #queue: [value: object, place: Place, old: Place | undefined][] = [];
  /**
   * Without drafts, an object takes over the stored one at its place, which is then edited. This
   * holds those that were taken, because each can be taken only once.
   */
  #taken: Set<object> | undefined;
  #check: LossCheck | undefined;

  constructor(origin: Origin | DraftIndex) {
    if (typeof origin === 'string') this.#origin = origin;
    else this.#drafts = origin;
  }

  /** Makes the stored object at `place` equal to `value`. */
  compare(value: object, place: Place): void {
    this.#queue.push([value, place, place]);
  }

  /** An edit without content is omitted. */
  edit(code: EditCode, place: Place, content: unknown[]): void {
    if (content.length > 0) this.#edits.push([code, this.#numberOf(place), ...content]);
  }

  /** Throws `NotData`. */
  finish(): string {
    for (const [value, place, old] of this.#queue) this.#writeContent(value, place, old);
    this.#check?.finish();
    return this.#edits.length === 0 ? NO_CHANGE : JSON.stringify([this.#sources, this.#edits]);
  }

  encode(value: unknown, parent: Place, key: unknown, replaced?: Place): unknown {
    if (typeof value === 'function' || typeof value === 'symbol')
      throw notDataAt(parent.pathTo(key), `a ${typeof value}`);
    if (!isObject(value)) return encodePrimitive(value);
    const known =
      value instanceof Place
        ? value
        : (this.#places.get(value) ??
          this.#drafts?.placeOf(value) ??
          (replaced && this.#take(value, replaced, 0)));
    return [this.#numberOf(known ?? this.#addNew(value, parent, key, replaced))];
  }

  keeps(value: unknown, old: unknown, parent: Place, key: unknown, code?: 'key'): boolean {
    if (!isObject(value) || !isObject(old)) return Object.is(value, old);
    if (this.#drafts !== undefined) return this.#drafts.storedOf(value) === old;
    return this.#keepsObject(value, new Place(old, parent, key, code), 0);
  }

  keepsRow(value: unknown, old: unknown, parent: Place, index: number): boolean {
    if (this.#origin !== 'saved' || !isObject(value) || !isObject(old)) return false;
    return (
      isSameRow(value, old) &&
      !this.#places.has(value) &&
      this.#claim(value, new Place(old, parent, index))
    );
  }

  storedOf(value: object): object | undefined {
    return this.#drafts?.storedOf(value) ?? this.#places.get(value)?.stored;
  }

  get hasDrafts(): boolean {
    return this.#drafts !== undefined;
  }

  #addNew(value: object, parent: Place, key: unknown, replaced: Place | undefined): Place {
    const place = new Place(undefined, parent, key);
    const content = this.#drafts?.contentOf(value) ?? value;
    const kind = kindOf(content);
    if (kind === undefined) throw notDataAt(place.path, `an instance of ${classOf(content)}`);
    const leaf = LEAVES.get(kind);
    const isCopy =
      this.hasDrafts &&
      !leaf &&
      replaced &&
      classOf(replaced.stored!) === kind &&
      isLarge(content, kind);
    if (isCopy) place.number = this.#sources.push(['copy', this.#numberOf(replaced)]);
    else if (leaf) place.number = this.#sources.push(['new', kind, leaf.textOf(content)]);
    else place.number = this.#sources.push(['new', kind]);
    this.#places.set(value, place);
    this.#queue.push([content, place, isCopy ? replaced : undefined]);
    return place;
  }

  #keepsObject(value: object, old: Place, depth: number): boolean {
    return (this.#places.get(value) ?? this.#take(value, old, depth))?.stored === old.stored;
  }

  /** Lets `value` take over the stored object at `old`, if edits can make that equal to it. */
  #take(value: object, old: Place, depth: number): Place | undefined {
    if (this.#drafts !== undefined) return undefined;
    const stored = old.stored!;
    const kind = kindOf(value);
    if (kind === undefined || kind !== classOf(stored) || !isEditable(stored, value, kind))
      return undefined;
    if (!this.#claim(value, old)) return undefined;
    if (!this.#isUnchanged(value, kind, old, depth)) this.compare(value, old);
    return old;
  }

  #claim(value: object, old: Place): boolean {
    const taken = (this.#taken ??= new Set());
    if (taken.size === taken.add(old.stored!).size) return false;
    this.#places.set(value, old);
    return true;
  }

  /** The quick comparison for the rows of a saved state, nearly all of which are as they were. */
  #isUnchanged(value: object, kind: string, place: Place, depth: number): boolean {
    const stored = place.stored!;
    if (this.#origin !== 'saved' || depth > MAX_QUICK_DEPTH) return false;
    if (!Object.isExtensible(value) || locks.has(stored)) return false;
    if (kind === 'Array') {
      const [items, oldItems] = [value as unknown[], stored as unknown[]];
      if (items.length !== oldItems.length || items.length >= MIN_COPIED_SIZE) return false;
      for (let at = 0; at < items.length; at++) {
        if (items[at] === undefined) return false;
        if (!this.#keepsChild(items[at], oldItems[at], place, at, depth)) return false;
      }
      return true;
    }
    if (kind !== 'Object') return false;
    const oldKeys = Object.keys(stored);
    let count = 0;
    for (const key in value) {
      if (key !== oldKeys[count++]) return false;
      const child = (value as Fields)[key];
      if (!this.#keepsChild(child, (stored as Fields)[key], place, key, depth)) return false;
    }
    return count === oldKeys.length;
  }

  #keepsChild(value: unknown, old: unknown, parent: Place, key: unknown, depth: number): boolean {
    if (!isObject(value) || !isObject(old)) return Object.is(value, old);
    return this.#keepsObject(value, new Place(old, parent, key), depth + 1);
  }

  #numberOf(place: Place): number {
    // A chain of references can be longer than the stack.
    for (const chain = [place]; place.number === undefined;) {
      const last = chain.at(-1)!;
      const { parent, key, code } = last;
      if (parent === undefined) last.number = 0;
      else if (parent.number === undefined) chain.push(parent);
      else if (key instanceof Place && key.number === undefined) chain.push(key);
      else {
        const encodedKey = key instanceof Place ? [key.number] : encodePrimitive(key);
        last.number = this.#sources.push([code, parent.number, encodedKey] as Source);
      }
      if (last.number !== undefined) chain.pop();
    }
    return place.number;
  }

  #writeContent(value: object, place: Place, old: Place | undefined): void {
    const stored = old?.stored;
    const kind = classOf(stored ?? value);
    const isLeaf = LEAVES.has(kind);
    const editCount = this.#edits.length;
    // Checking the unchanged parts of each saved state would double the cost of a batch.
    const isChecked = this.#origin !== 'saved' || stored === undefined || ArrayBuffer.isView(value);
    if (isChecked) this.#inspect(value, kind, place, stored);
    if (isLeaf) {
      if (stored !== undefined) this.#writeLeaf(value, kind, place, stored);
    } else if (kind === 'Array' && isDense(value) && isDense(stored ?? []))
      compareElements(
        this,
        value as unknown[],
        place,
        old,
        stored && this.#drafts?.viewsOf(stored),
      );
    else compareKeys(this, value, kind, place, old);
    if (!isChecked && this.#edits.length > editCount) this.#inspect(value, kind, place, stored);
    const integrity = this.#origin === 'stored' ? locks.get(value) : lockOf(value);
    if (integrity !== (place.stored && locks.get(place.stored)))
      this.edit('lock', place, [integrity ?? null]);
  }

  #inspect(value: object, kind: string, place: Place, stored: object | undefined): void {
    if (this.#origin === 'stored') return;
    try {
      if (stored !== undefined && kindOf(value) !== kind)
        throw new NotData('an object whose prototype was changed');
      if (kind === 'Array' && isLongAndPlain(value as unknown[])) return;
      (this.#check ??= new LossCheck()).inspect(value, kind, place);
    } catch (error) {
      if (error instanceof NotData) error.path = place.path + error.path;
      throw error;
    }
  }

  #writeLeaf(value: object, kind: string, place: Place, stored: object): void {
    if (kind === 'Date') {
      const time = (value as Date).getTime();
      if (!Object.is(time, (stored as Date).getTime()))
        this.edit('time', place, [encodePrimitive(time)]);
    } else if (ArrayBuffer.isView(stored)) {
      const [bytes, oldBytes] = [bytesOf(value), bytesOf(stored)];
      if (bytes.length !== oldBytes.length)
        throw notDataAt(place.path, 'a byte array whose memory was transferred');
      for (const [from, to] of changedRanges(bytes, oldBytes))
        this.edit('bytes', place, [from, bytes.toString('base64', from, to)]);
    }
  }
}

function isSameRow(value: object, stored: object): boolean {
  // Unlike the prototype, the constructor is read without a call into V8's runtime.
  if (value.constructor !== Object || stored.constructor !== Object) return false;
  const [keys, fields] = [Object.keys(stored), Object.values(stored)];
  let count = 0;
  for (const key in value) {
    // No child of `value` is a stored object, so this fails for a row with children.
    if (key !== keys[count] || !Object.is((value as Fields)[key], fields[count++])) return false;
  }
  return count === keys.length && Object.isExtensible(value) && !locks.has(stored);
}

/** No edit changes the length of a typed array, or a value of Temporal. */
function isEditable(stored: object, value: object, kind: string): boolean {
  const leaf = kind === 'Object' || kind === 'Date' ? undefined : LEAVES.get(kind);
  if (leaf === undefined) return true;
  if (ArrayBuffer.isView(value)) return value.byteLength === (stored as Uint8Array).byteLength;
  return leaf.textOf(value) === leaf.textOf(stored);
}

/** Looking at each element's attributes would cost more than the command. Its value is stored anyway. */
function isLongAndPlain(array: unknown[]): boolean {
  if (array.length < MIN_UNINSPECTED_LENGTH || types.isProxy(array) || hasHoles(array))
    return false;
  const hasSymbol = Object.getOwnPropertySymbols(array).length > 0;
  return !hasSymbol && Object.values(array).length === array.length;
}

function isDense(array: object): boolean {
  return !hasHoles(array as unknown[]);
}

function isLarge(container: object, kind: string): boolean {
  if (isCollection(kind)) return (container as Collection).size >= MIN_COPIED_SIZE;
  const items = Array.isArray(container) ? container : Object.keys(container);
  return items.length >= MIN_COPIED_SIZE;
}

function notDataAt(path: string, what: string): NotData {
  return Object.assign(new NotData(what), { path });
}
