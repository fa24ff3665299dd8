/**
 * Deep copies of values that cross the boundary of the log library.
 *
 * `structuredClone` does not fit: it turns a Buffer into a Uint8Array, drops prototypes, rejects
 * functions, and copies the whole pool behind a small Buffer.
 */

import { isObject } from '../../../base/json.js';

/** Maps each object to its copy, so that shared and circular references are preserved. */
type Copies = Map<object, unknown>;

/**
 * Copies plain objects, arrays, bytes, dates, maps, sets and instances of classes without methods.
 * Returns any other instance itself, because its methods may depend on private state that no copy
 * would have. A frozen object or array also keeps its identity, unless something in it has to be
 * copied.
 */
export function copyValue<Value>(value: Value): Value {
  return isObject(value) ? (copyObject(value, undefined) as Value) : value;
}

/**
 * Like `copyValue`, with a fast path for a flat object. Only log entries pass through here, so V8
 * can specialise this function for the few shapes that a program's entries have.
 */
export function copyEntryValue<Entry>(entry: Entry): Entry {
  if (!isObject(entry)) return entry;
  if (entry.constructor !== Object || Reflect.getPrototypeOf(entry) !== Object.prototype)
    return copyValue(entry);
  const copy = { ...entry };
  for (const field in copy) if (isObject(copy[field])) return copyValue(entry);
  return Object.isFrozen(entry) ? entry : copy;
}

/**
 * Unlike `Buffer.prototype.slice`, which returns a view, this always copies. A Buffer stays a
 * Buffer.
 */
export function copyBytes(bytes: Uint8Array): Uint8Array {
  // For a plain array the constructor is quicker than `slice`, which looks up the class.
  if (bytes.constructor === Uint8Array) return new Uint8Array(bytes);
  return Uint8Array.prototype.slice.call(bytes);
}

/**
 * True for a plain object or an instance of a class without methods, whose own properties are taken
 * to be all of its state. Works for objects of any realm.
 */
export function isPlainData(value: unknown): value is Record<PropertyKey, unknown> {
  if (!isObject(value)) return false;
  let prototype = Reflect.getPrototypeOf(value);
  while (prototype !== null && prototype !== Object.prototype) {
    const parent = Reflect.getPrototypeOf(prototype);
    if (parent !== null && Reflect.ownKeys(prototype).length > 1) return false;
    prototype = parent;
  }
  return true;
}

function copyInner(value: unknown, copies: Copies): unknown {
  return isObject(value) ? (copies.get(value) ?? copyObject(value, copies)) : value;
}

/** `known` is undefined for the outermost object: most entries are flat, and need no map. */
function copyObject(value: object, known: Copies | undefined): unknown {
  if (ArrayBuffer.isView(value) && 'length' in value) return copyBytes(value as Uint8Array);
  if (Array.isArray(value)) return copyFields(value, value.slice(), known);
  if (!isPlainData(value)) return copyBuiltIn(value, known);
  const copy = { ...value };
  const prototype = Reflect.getPrototypeOf(value);
  if (prototype !== Object.prototype) Reflect.setPrototypeOf(copy, prototype);
  return copyFields(value, copy, known);
}

/** Makes the shallow `copy` of `value` a deep one. */
function copyFields(value: object, copy: object, known: Copies | undefined): object {
  const fields = copy as Record<PropertyKey, unknown>;
  let copies = known?.set(value, copy);
  let hasMutableField = false;
  for (const key of Array.isArray(copy) ? copy.keys() : Object.keys(copy)) {
    const field = fields[key];
    if (!isObject(field)) continue;
    copies ??= new Map<object, unknown>().set(value, copy);
    fields[key] = copyInner(field, copies);
    hasMutableField ||= fields[key] !== field;
  }
  if (hasMutableField || !Object.isFrozen(value)) return copy;
  copies?.set(value, value);
  return value;
}

function copyBuiltIn(value: object, known: Copies | undefined): unknown {
  const Class = value.constructor as new (...parameters: unknown[]) => unknown;
  // The tag excludes a user's class with a built-in's name, and the name excludes subclasses of a
  // built-in.
  if (Object.prototype.toString.call(value) !== `[object ${Class.name}]`) return value;
  const copies = known ?? new Map<object, unknown>();
  switch (Class.name) {
    case 'Date':
      return new Class(value.valueOf());
    case 'ArrayBuffer':
      return (value as ArrayBuffer).slice(0);
    case 'DataView': {
      const { buffer, byteOffset, byteLength } = value as DataView;
      return new Class(buffer.slice(byteOffset, byteOffset + byteLength));
    }
    case 'Set': {
      const set = new Class() as Set<unknown>;
      copies.set(value, set);
      for (const item of value as Set<unknown>) set.add(copyInner(item, copies));
      return set;
    }
    case 'Map': {
      const map = new Class() as Map<unknown, unknown>;
      copies.set(value, map);
      for (const [key, item] of value as Map<unknown, unknown>) {
        map.set(copyInner(key, copies), copyInner(item, copies));
      }
      return map;
    }
    default:
      return value;
  }
}
