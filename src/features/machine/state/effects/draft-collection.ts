/**
 * The draft of a large Map or Set. It is a real one with all its entries, because built-in functions
 * and libraries take a proxy for something else. Comparing it after each command would take too long,
 * so it has own methods, not enumerable, that record the changes.
 */

import { create, lock, lockOf, put, type Collection } from './data.ts';
import { draftsByView, type Draft } from './draft.ts';

type Method = (this: unknown, ...given: unknown[]) => unknown;
/** Runs after the built-in method, and gets its first argument and its result. */
type Note = (draft: Draft, key: unknown, result: unknown) => void;

const noteSet: Note = (draft, key) => draft.noteSet(key);
const noteGet: Note = (draft, key, value) => draft.owner.reach(value, draft, key);
const noteInsert: Note = (draft, key, value) => {
  draft.noteSet(key);
  noteGet(draft, key, value);
};
const noteIteration: Note = (draft) => draft.owner.reachChildren(draft);

const SHARED_NOTES: [PropertyKey, Note][] = [
  ['delete', (draft, key, isDeleted) => (isDeleted === true ? draft.noteDelete(key) : undefined)],
  ['clear', (draft) => draft.noteAnything()],
  ['keys', noteIteration],
  ['values', noteIteration],
  ['entries', noteIteration],
  [Symbol.iterator, noteIteration],
];

const MAP_METHODS = methodsOf(Map.prototype, [
  ['get', noteGet],
  ['set', noteSet],
  ['getOrInsert', noteInsert],
  ['getOrInsertComputed', noteInsert],
]);
const SET_METHODS = methodsOf(Set.prototype, [['add', noteSet]]);

function methodsOf(prototype: object, notes: [PropertyKey, Note][]): PropertyDescriptorMap {
  const methods: PropertyDescriptorMap = {};
  for (const [name, note] of [...SHARED_NOTES, ...notes]) {
    const native = Reflect.get(prototype, name) as Method;
    methods[name] = {
      value(this: object, ...given: unknown[]): unknown {
        const result = native.apply(this, given);
        const draft = draftsByView.get(this);
        if (draft !== undefined) note(draft, given[0], result);
        return result;
      },
    };
  }
  const forEach = Reflect.get(prototype, 'forEach') as Method;
  // The callback may change a child and then throw, so this one is noted first.
  methods.forEach = {
    value(this: object, ...given: unknown[]): unknown {
      const draft = draftsByView.get(this);
      draft?.owner.reachChildren(draft);
      return forEach.apply(this, given);
    },
  };
  return methods;
}

/** Lets a collection that has just been filled record its changes. */
export function startRecording(draft: Draft): void {
  const { target, kind } = draft;
  if (draft.shadow === undefined) {
    if (!Object.isExtensible(target)) return;
    Object.defineProperties(target, kind === 'Map' ? MAP_METHODS : SET_METHODS);
    draft.ownKeyCount = Reflect.ownKeys(target).length;
  }
  draft.shadow = copyEntries(draft);
}

/** An equal collection without the recording methods. */
export function withoutMethods(draft: Draft): object {
  const { target, kind } = draft;
  const copy = copyEntries(draft);
  const methods = kind === 'Map' ? MAP_METHODS : SET_METHODS;
  for (const key of Reflect.ownKeys(target))
    if (!Object.hasOwn(methods, key)) Reflect.defineProperty(copy, key, {});
  Reflect.setPrototypeOf(copy, Reflect.getPrototypeOf(target));
  lock(copy, lockOf(target));
  return copy;
}

/** Finds a write that has bypassed the methods, such as `Map.prototype.set.call(map, key, value)`. */
export function differsFromShadow({ target, shadow, kind }: Draft): boolean {
  const prototype = (kind === 'Map' ? Map : Set).prototype as Collection;
  const differs = (list: 'keys' | 'values'): boolean => {
    const items = [...prototype[list].call(target)];
    const oldItems = [...shadow![list]()];
    if (items.length !== oldItems.length) return true;
    for (let at = 0; at < items.length; at++) if (!Object.is(items[at], oldItems[at])) return true;
    return false;
  };
  return differs('keys') || (kind === 'Map' && differs('values'));
}

function copyEntries({ target, kind }: Draft): Collection {
  const copy = create(kind) as Collection;
  for (const [key, value] of copy.entries.call(target)) put(copy, key, value);
  return copy;
}
