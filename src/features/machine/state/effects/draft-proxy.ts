/**
 * The view of an object or an array. Its target holds the current content, so whatever reads it sees
 * ordinary data. The traps only record what is written, and which children the command obtains.
 */

import { lockOf, type Fields } from './data.ts';
import { draftsByView, type Draft } from './draft.ts';

type Method = (this: unknown, ...given: unknown[]) => unknown;
/** Runs the method `native` of arrays on the target of a draft. */
type Shortcut = (draft: Draft, native: Method, given: unknown[]) => unknown;

export function proxyOf(draft: Draft): object {
  const traps = (draft.traps = new Traps(draft));
  if (draft.kind === 'Array') traps.watchReads();
  return new Proxy(draft.target, traps);
}

class Traps {
  readonly draft: Draft;
  /** A row of primitives has no child to report, and is read much faster without this trap. */
  get: typeof getTrap | undefined;
  constructor(draft: Draft) {
    this.draft = draft;
  }

  watchReads(): void {
    this.get = getTrap;
  }

  getOwnPropertyDescriptor(target: object, key: string | symbol): PropertyDescriptor | undefined {
    const property = Reflect.getOwnPropertyDescriptor(target, key);
    this.draft.owner.reach(property?.value, this.draft, key);
    return property;
  }

  set(target: object, key: string | symbol, value: unknown, receiver: unknown): boolean {
    const draft = this.draft;
    const isOrdinary =
      receiver === draft.view &&
      typeof key === 'string' &&
      key !== '__proto__' &&
      draft.changes?.isReshaped !== true;
    // With the proxy as its receiver, an assignment calls a setter or the trap `defineProperty`.
    if (!isOrdinary) return Reflect.set(target, key, value, receiver);
    if (Array.isArray(target)) return setInArray(draft, target, key, value);
    if (!Reflect.set(target, key, value)) return false;
    draft.noteSet(key);
    return true;
  }

  deleteProperty(target: object, key: string | symbol): boolean {
    if (!Object.hasOwn(target, key)) return true;
    if (!Reflect.deleteProperty(target, key)) return false;
    if (Array.isArray(target)) this.draft.noteAnything();
    else this.draft.noteDelete(key);
    return true;
  }

  defineProperty(target: object, key: string | symbol, property: PropertyDescriptor): boolean {
    this.#noteUnlessFrozen(target);
    return Reflect.defineProperty(target, key, property);
  }

  preventExtensions(target: object): boolean {
    this.#noteUnlessFrozen(target);
    return Reflect.preventExtensions(target);
  }

  setPrototypeOf(target: object, prototype: object | null): boolean {
    this.#noteUnlessFrozen(target);
    return Reflect.setPrototypeOf(target, prototype);
  }

  #noteUnlessFrozen(target: object): void {
    if (lockOf(target) !== 'frozen') this.draft.noteReshaping();
  }
}

function getTrap(this: Traps, target: object, key: string | symbol): unknown {
  const value = (target as Fields)[key as string];
  if (typeof value === 'object') this.draft.owner.reach(value, this.draft, key);
  else if (typeof value === 'function' && this.draft.kind === 'Array')
    return ARRAY_METHODS.get(value) ?? value;
  return value;
}

function setInArray(draft: Draft, array: unknown[], key: string, value: unknown): boolean {
  const { length } = array;
  const index = Number(key);
  if (String(index >>> 0) === key && index <= length) {
    const removed = array.slice(index, index + 1);
    if (!Reflect.set(array, key, value)) return false;
    draft.noteSplice(index, removed, [value]);
    return true;
  }
  const isShortened = key === 'length' && Number.isInteger(value) && (value as number) <= length;
  if (isShortened && (value as number) >= 0 && Object.isExtensible(array)) {
    const removed = array.slice(value as number);
    if (!Reflect.set(array, key, value)) return false;
    draft.noteSplice(value as number, removed, []);
    return true;
  }
  draft.noteReshaping();
  return Reflect.set(array, key, value);
}

/** Through the proxy, a method would pay two traps for each element that it reads or moves. */
function withShortcut(name: string, shortcut: Shortcut): [unknown, Method] {
  const native = Reflect.get(Array.prototype, name) as Method;
  function method(this: unknown, ...given: unknown[]): unknown {
    const draft = draftsByView.get(this as object);
    if (draft?.kind !== 'Array') return native.apply(this, given);
    draft.owner.enter(draft);
    return shortcut(draft, native, given);
  }
  return [native, Object.defineProperty(method, 'name', { value: name })];
}

/** Only the traps report which real objects a command obtains, so an array of those needs them. */
const read: Shortcut = (draft, native, given) =>
  native.apply(draft.hasRealChild ? draft.view : draft.target, given);

/** The last argument of a callback is the array, which must be the view. */
const visit: Shortcut = (draft, native, given) => {
  const [callback, self] = given as [Method, unknown];
  if (draft.hasRealChild || typeof callback !== 'function') return native.apply(draft.view, given);
  const { target, view } = draft;
  return native.call(target, (item: unknown, at: number) => callback.call(self, item, at, view));
};

const reduce: Shortcut = (draft, native, given) => {
  const [callback, ...initial] = given as [Method, ...unknown[]];
  if (draft.hasRealChild || typeof callback !== 'function') return native.apply(draft.view, given);
  const step = (sum: unknown, item: unknown, at: number): unknown =>
    callback(sum, item, at, draft.view);
  return native.call(draft.target, step, ...initial);
};

const reorder: Shortcut = (draft, native, given) => {
  if (draft.hasRealChild || !Object.isExtensible(draft.target))
    return native.apply(draft.view, given);
  draft.noteReorder();
  native.apply(draft.target, given);
  return draft.view;
};

/** `rangeOf` gives the start, the number of removed elements, and the new ones. */
function spliceWith(
  rangeOf: (length: number, given: unknown[]) => [number, number, unknown[]] | undefined,
): Shortcut {
  return (draft, native, given) => {
    const array = draft.target as unknown[];
    const range = Object.isExtensible(array) ? rangeOf(array.length, given) : undefined;
    if (range === undefined) return native.apply(draft.view, given);
    const [start, count, added] = range;
    const removed = array.slice(start, start + count);
    removed.forEach((item, offset) => draft.owner.reach(item, draft, start + offset));
    const result = native.apply(array, given);
    draft.noteSplice(start, removed, added);
    return result;
  };
}

function rangeOfSplice(length: number, given: unknown[]): [number, number, unknown[]] | undefined {
  const [start, count, ...added] = given.length === 1 ? [given[0], length] : given;
  if (!Number.isInteger(start) || !Number.isInteger(count)) return undefined;
  const from = start as number;
  const at = from < 0 ? Math.max(from + length, 0) : Math.min(from, length);
  return [at, Math.max(count as number, 0), added];
}

const SHORTCUTS: [names: string, Shortcut][] = [
  ['includes indexOf lastIndexOf slice concat join values entries', read],
  ['toSorted toReversed toSpliced with', read],
  ['find findIndex findLast findLastIndex filter map flatMap forEach some every', visit],
  ['reduce reduceRight', reduce],
  ['sort reverse', reorder],
  ['push', spliceWith((length, items) => [length, 0, items])],
  ['unshift', spliceWith((_, items) => [0, 0, items])],
  ['pop', spliceWith((length) => [Math.max(length - 1, 0), 1, []])],
  ['shift', spliceWith(() => [0, 1, []])],
  ['splice', spliceWith(rangeOfSplice)],
];

const ARRAY_METHODS = new Map(
  SHORTCUTS.flatMap(([names, shortcut]) =>
    names.split(' ').map((name) => withShortcut(name, shortcut)),
  ),
);
