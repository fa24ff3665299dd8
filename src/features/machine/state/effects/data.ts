/** Uniform access to the objects of a state: plain objects, arrays, Maps, Sets and leaves. */

import { types } from 'node:util';

import { classOf, hasHoles, type Integrity } from '../../../../core/base/codec/tagged-json.ts';
import { LEAVES } from '../leaves.ts';
import { integrityOf } from '../loss-check.ts';

export type Fields = Record<string, unknown>;
export type Collection = Map<unknown, unknown> & Set<unknown>;

/** A patch must be able to edit any stored object, so only the user's copies are really frozen. */
export const locks = new WeakMap<object, Integrity>();

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

export function isCollection(kind: string): boolean {
  return kind === 'Map' || kind === 'Set';
}

/** The class of an object of the user, or undefined if the object is not data. */
export function kindOf(value: object): string | undefined {
  const name = classOf(value);
  switch (name) {
    case 'Object':
    case 'Dictionary':
      return Array.isArray(value) ? undefined : name;
    case 'Array':
      return Array.isArray(value) ? name : undefined;
    case 'Map':
      return types.isMap(value) ? name : undefined;
    case 'Set':
      return types.isSet(value) ? name : undefined;
    default:
      return LEAVES.get(name)?.is(value) === true ? name : undefined;
  }
}

/** Creates an empty container. */
export function create(kind: string): object {
  switch (kind) {
    case 'Object':
      return {};
    case 'Dictionary':
      return Object.create(null) as object;
    case 'Array':
      return [];
    case 'Map':
      return new Map();
    case 'Set':
      return new Set();
    default:
      throw new SyntaxError(`the class ${kind} is not known`);
  }
}

export function shallowCopy(object: object, kind: string): object {
  switch (kind) {
    case 'Object':
      return { ...object };
    case 'Dictionary':
      return Object.assign(create(kind), object);
    case 'Array':
      return (object as unknown[]).slice();
    case 'Map':
      return new Map(object as Collection);
    case 'Set':
      return new Set(object as Collection);
    default:
      return LEAVES.get(kind)!.copy(object);
  }
}

// The next four functions take only objects that omnikv has created. They call the methods of the
// prototypes, because the draft of a large collection has its own, which record a command's writes.

export function hasKey(object: object, key: unknown): boolean {
  if (object instanceof Map || object instanceof Set) return object.has(key);
  return Object.hasOwn(object, key as string);
}

export function childOf(object: object, key: unknown): unknown {
  if (object instanceof Map) return Map.prototype.get.call(object, key);
  return object instanceof Set ? undefined : (object as Fields)[key as string];
}

export function put(object: object, key: unknown, value: unknown): void {
  if (object instanceof Map) Map.prototype.set.call(object, key, value);
  else if (object instanceof Set) Set.prototype.add.call(object, key);
  // An assignment would fail on a frozen prototype, or call the setter of `__proto__`.
  else if ((key as string) in Object.prototype && !Object.hasOwn(object, key as string)) {
    const property = { value, writable: true, enumerable: true, configurable: true };
    Object.defineProperty(object, key as string, property);
  } else (object as Fields)[key as string] = value;
}

export function remove(object: object, key: unknown): void {
  if (object instanceof Map) Map.prototype.delete.call(object, key);
  else if (object instanceof Set) Set.prototype.delete.call(object, key);
  else Reflect.deleteProperty(object, key as string);
}

/** V8 calls an empty sealed array frozen, although its length can still change. */
export function lockOf(object: object): Integrity | undefined {
  const integrity = integrityOf(object);
  if (integrity !== 'frozen' || !Array.isArray(object)) return integrity;
  return Object.getOwnPropertyDescriptor(object, 'length')!.writable === true ? 'sealed' : 'frozen';
}

export function lock(object: object, integrity: Integrity | undefined): void {
  if (integrity === 'frozen') Object.freeze(object);
  else if (integrity === 'sealed') Object.seal(object);
  else if (integrity === 'fixed') Object.preventExtensions(object);
}

/**
 * Fills `copy`, which is empty for a collection and otherwise a shallow copy of `original`, with what
 * `convert` makes of each child object. A key of a collection is passed as its own key.
 */
export function convertChildren(
  original: object,
  kind: string,
  copy: object,
  convert: (child: object, key: unknown) => unknown,
): void {
  if (isCollection(kind)) {
    for (const [key, child] of (original as Collection).entries()) {
      const newKey = isObject(key) ? convert(key, key) : key;
      put(copy, newKey, kind === 'Map' && isObject(child) ? convert(child, key) : child);
    }
  } else if (Array.isArray(copy) && !hasHoles(copy)) {
    for (let at = 0; at < copy.length; at++) {
      const child: unknown = copy[at];
      if (isObject(child)) copy[at] = convert(child, at);
    }
  } else if (!LEAVES.has(kind)) {
    for (const key of Object.keys(copy)) {
      const child = (copy as Fields)[key];
      if (isObject(child)) (copy as Fields)[key] = convert(child, key);
    }
  }
}

/**
 * Copies data without recursion, and keeps its shared references. An object that is not data is not
 * copied. A `stored` copy has its locks in `locks`, and a `thawed` one has none.
 */
export function deepCopy<Value>(root: Value, purpose: 'stored' | 'user' | 'thawed'): Value {
  const copies = new Map<object, object>();
  const queue: [original: object, kind: string, copy: object][] = [];
  const copyOf = (value: object): object => {
    let copy = copies.get(value);
    if (copy !== undefined) return copy;
    const kind = kindOf(value);
    if (kind === undefined) return value;
    copy = isCollection(kind) ? create(kind) : shallowCopy(value, kind);
    copies.set(value, copy);
    queue.push([value, kind, copy]);
    return copy;
  };
  const result = isObject(root) ? (copyOf(root) as Value) : root;
  for (const [original, kind, copy] of queue) {
    convertChildren(original, kind, copy, copyOf);
    const integrity = locks.get(original);
    if (purpose === 'user') lock(copy, integrity);
    else if (purpose === 'stored' && integrity !== undefined) locks.set(copy, integrity);
  }
  return result;
}
