/** Finds the edits that turn a stored container into a new one. Any of them is right; few are better. */

import { childOf, isCollection, isObject, type Collection, type Fields } from './data.ts';
import type { EditCode, Splice } from './patch.ts';
import { Place } from './place.ts';

export interface Comparer {
  /** Whether the identity of a value tells which stored object it is. Otherwise its content does. */
  readonly hasDrafts: boolean;
  /** The stored object that a value is known to stand for. */
  storedOf(value: object): object | undefined;
  /** Whether `value` stands for `old`, the stored child at `key` of `parent`, or does from now on. */
  keeps(value: unknown, old: unknown, parent: Place, key: unknown, code?: 'key'): boolean;
  /** Like `keeps`, but only for a row of primitives in a saved state that is as it was. */
  keepsRow(value: unknown, old: unknown, parent: Place, index: number): boolean;
  /** Encodes the new child at `key` of `parent`, or a `Place`. Throws `NotData`. */
  encode(value: unknown, parent: Place, key: unknown, replaced?: Place): unknown;
  edit(code: EditCode, place: Place, content: unknown[]): void;
}

/** The position of these keys in an object does not depend on when they were added. */
const INTEGER_KEY = /^(?:0|[1-9]\d{0,8})$/;
const BLOCK_BYTES = 8_192;

/**
 * Compares an object, a collection or an array with holes. Keys keep their order, so all keys from the
 * first new or moved one on are appended. `old` is where the stored container is, if there is one.
 */
export function compareKeys(
  comparer: Comparer,
  value: object,
  kind: string,
  place: Place,
  old: Place | undefined,
): void {
  const keysOf = (object: object): unknown[] =>
    isCollection(kind) ? [...(object as Collection).keys()] : Object.keys(object);
  const stored = old?.stored;
  const oldKeys = stored === undefined ? [] : keysOf(stored);
  const [deleted, pairs]: [unknown[], unknown[]] = [[], []];
  let positions: Map<unknown, number> | undefined;
  let next = 0;
  const oldKeyAt = (at: number): unknown =>
    isObject(oldKeys[at]) ? new Place(oldKeys[at], old, at, 'key') : oldKeys[at];
  const deleteUntil = (end: number): void => {
    while (next < end) deleted.push(comparer.encode(oldKeyAt(next++), place, undefined));
  };
  const positionOf = (key: unknown): number => {
    if (oldKeys.length === 0) return -1;
    if (next < oldKeys.length && comparer.keeps(key, oldKeys[next], old!, next, 'key')) return next;
    positions ??= new Map(oldKeys.map((each, position) => [each, position]));
    return positions.get(isObject(key) ? (comparer.storedOf(key) ?? key) : key) ?? -1;
  };
  const children = kind === 'Map' ? [...(value as Collection).values()] : undefined;
  keysOf(value).forEach((key, position) => {
    const at = positionOf(key);
    const isKept = at >= next;
    if (isKept) {
      deleteUntil(at);
      next += 1;
    } else if (next < oldKeys.length && (isCollection(kind) || !INTEGER_KEY.test(key as string)))
      deleteUntil(oldKeys.length);
    if (kind === 'Set') {
      if (!isKept) pairs.push(comparer.encode(key, place, position), null);
      return;
    }
    const child = children ? children[position] : (value as Fields)[key as string];
    const oldChild = at < 0 ? undefined : childOf(stored!, oldKeys[at]);
    const oldKey = isObject(oldChild) ? oldKeyAt(at) : undefined;
    if (isKept && comparer.keeps(child, oldChild, old!, oldKey)) return;
    const replaced = isObject(oldChild) ? new Place(oldChild, old, oldKey) : undefined;
    pairs.push(
      comparer.encode(key, place, undefined),
      comparer.encode(child, place, key, replaced),
    );
  });
  deleteUntil(oldKeys.length);
  if (Array.isArray(value) && value.length !== (stored as unknown[] | undefined)?.length)
    pairs.push('length', value.length);
  comparer.edit('delete', place, deleted);
  comparer.edit('set', place, pairs);
}

/**
 * Keeps the runs of elements that are still in their order, and splices the others in. With the `views`
 * of the stored elements, no draft needs to be looked up.
 */
export function compareElements(
  comparer: Comparer,
  items: readonly unknown[],
  place: Place,
  old: Place | undefined,
  views: readonly unknown[] | undefined,
): void {
  const stored = (old?.stored ?? []) as readonly unknown[];
  const splices: Splice[] = [];
  let positions: Map<unknown, number> | undefined;
  let [next, firstNew] = [0, 0];
  const matches = (at: number, oldAt: number): boolean =>
    at < items.length &&
    oldAt < stored.length &&
    (views ? Object.is(items[at], views[oldAt]) : isAlike(comparer, items[at], stored[oldAt]));
  const spliceUntil = (at: number, oldAt: number): void => {
    if (at === firstNew && oldAt === next) return;
    const added = items.slice(firstNew, at).map((item, offset) => {
      const child = next + offset < oldAt ? stored[next + offset] : undefined;
      const replaced = isObject(child) ? new Place(child, old, next + offset) : undefined;
      return comparer.encode(item, place, firstNew + offset, replaced);
    });
    splices.push([next, oldAt - next, added]);
  };
  /** The stored position of the element at `at`, or -1 if it is taken for a new one. */
  const positionOf = (at: number): number => {
    const expected = next + at - firstNew;
    if (matches(at, expected)) return expected;
    if (matches(at + 1, expected + 1)) return -1;
    if (matches(at, next + 1) && matches(at + 1, next + 2)) return next + 1;
    if (matches(at, next)) return next;
    positions ??= new Map(stored.map((each, position) => [signOf(comparer, each), position]));
    const found = positions.get(signOf(comparer, items[at])) ?? -1;
    // A `Map` takes 0 and -0 for one key.
    const isSame = isObject(items[at]) || Object.is(items[at], stored[found]);
    return found >= next && isSame && matches(at + 1, found + 1) ? found : -1;
  };
  for (let at = 0; at < items.length && next < stored.length; at++) {
    if (at === firstNew && comparer.keepsRow(items[at], stored[next], old!, next)) {
      next += 1;
      firstNew += 1;
      continue;
    }
    const oldAt = positionOf(at);
    if (oldAt < 0) continue;
    if (!comparer.hasDrafts && !comparer.keeps(items[at], stored[oldAt], old!, oldAt)) continue;
    spliceUntil(at, oldAt);
    next = oldAt + 1;
    firstNew = at + 1;
  }
  spliceUntil(items.length, stored.length);
  comparer.edit('splice', place, splices);
}

/** Compares bytes of equal length. Each block that differs gives one range. */
export function* changedRanges(bytes: Buffer, stored: Buffer): Generator<[number, number]> {
  for (let start = 0; start < bytes.length; start += BLOCK_BYTES) {
    let [from, to] = [start, Math.min(start + BLOCK_BYTES, bytes.length)];
    if (bytes.compare(stored, from, to, from, to) === 0) continue;
    while (bytes[from] === stored[from]) from++;
    while (bytes[to - 1] === stored[to - 1]) to--;
    yield [from, to];
  }
}

/** A guess at whether an element is a stored one. A wrong guess only makes the patch longer. */
function isAlike(comparer: Comparer, item: unknown, stored: unknown): boolean {
  if (!isObject(item) || !isObject(stored)) return Object.is(item, stored);
  if (comparer.hasDrafts) return comparer.storedOf(item) === stored;
  if (ArrayBuffer.isView(item)) return true;
  // An entry of a saved Map is a pair, which its key identifies.
  if (Array.isArray(item)) return isObject(item[0]) || item[0] === (stored as unknown[])[0];
  for (const key in item) {
    const field = (item as Fields)[key];
    if (!isObject(field) && field !== (stored as Fields)[key]) return false;
  }
  return true;
}

/** Elements that are alike have the same sign. */
function signOf(comparer: Comparer, item: unknown): unknown {
  if (!isObject(item)) return item;
  if (comparer.hasDrafts) return comparer.storedOf(item) ?? item;
  if (ArrayBuffer.isView(item)) return item.byteLength;
  const fields: unknown[] = Array.isArray(item) ? [item[0]] : Object.values(item);
  return fields.map((field) => (isObject(field) ? '' : String(field))).join();
}
