/**
 * Deep copies of values that cross the boundary of the log library.
 *
 * `structuredClone` does not fit: it turns a Buffer into a Uint8Array, drops prototypes, rejects
 * functions, and copies the whole pool behind a small Buffer.
 */

import { OmnikvError } from '../../../base/errors.ts';
import { isObject } from '../../../base/json.ts';

/** Maps each object to its copy, so that shared and circular references are preserved. */
type Copies = Map<object, unknown>;

const BUILT_INS: ReadonlySet<unknown> = new Set(['Date', 'ArrayBuffer', 'DataView', 'Set', 'Map']);

/**
 * Copies plain objects, arrays, bytes, dates, maps, sets and instances of classes without methods.
 * Returns any other instance itself, because its methods may depend on private state that no copy
 * would have. A frozen object or array also keeps its identity, unless something in it has to be
 * copied.
 */
export function copyValue<Value>(value: Value): Value {
  return isObject(value) ? (copyObject(value, undefined) as Value) : value;
}

type Copy = <Entry>(entry: Entry) => Entry;

/** Like `copyValue`, with a fast path for the entries of a log. */
export const copyEntryValue = withFlatPath(copyValue);

/** Like `copyEntryValue`, but throws OMNIKV_INVALID_ENTRY for an instance that the caller can still change (Z22). */
export const copyUnsharedEntry = withFlatPath(copyUnshared);

/**
 * Adds a fast path for a flat object. Only log entries pass through it, so V8 can specialise it for
 * the few shapes that a program's entries have.
 */
function withFlatPath(copyNested: Copy): Copy {
  return (entry) => {
    if (!isObject(entry)) return entry;
    if (entry.constructor !== Object || Reflect.getPrototypeOf(entry) !== Object.prototype)
      return copyNested(entry);
    const copy = { ...entry };
    for (const field in copy) if (isObject(copy[field])) return copyNested(entry);
    return Object.isFrozen(entry) ? entry : copy;
  };
}

function copyUnshared<Entry>(entry: Entry): Entry {
  const shared = findUncopied(entry, new Set());
  if (shared === undefined) return copyValue(entry);
  const name = (shared as object).constructor.name;
  throw new OmnikvError(
    'OMNIKV_INVALID_ENTRY',
    `MemoryStorage cannot copy an instance of ${name}, so a change to it would alter the log`,
    {
      suggestions: [
        'Append plain data, freeze the instance deeply, or give MemoryStorage the option copyEntry.',
      ],
    },
  );
}

function isChangeable(value: unknown, seen = new Set<object>()): boolean {
  if (!isObject(value) || seen.has(value)) return false;
  seen.add(value);
  // Freezing does not protect the contents of a built-in, such as a Date or a subclass of Map.
  const isOrdinary =
    Array.isArray(value) || Object.prototype.toString.call(value) === '[object Object]';
  if (!isOrdinary || !Object.isFrozen(value)) return true;
  return Object.values(value).some((field) => isChangeable(field, seen));
}

/** Returns the first changeable instance in `value` that a copy would share. */
function findUncopied(value: unknown, seen: Set<object>): unknown {
  if (!isObject(value) || seen.has(value) || ArrayBuffer.isView(value)) return undefined;
  seen.add(value);
  const hasFields = Array.isArray(value) || isPlainData(value);
  if (!hasFields && !isBuiltIn(value)) return isChangeable(value) ? value : undefined;
  const isCollection = !hasFields && Symbol.iterator in value;
  for (const inner of isCollection ? (value as Iterable<unknown>) : Object.values(value)) {
    const found = findUncopied(inner, seen);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The tag excludes a user's class with a built-in's name, and the name excludes subclasses of a built-in. */
function isBuiltIn(value: object): boolean {
  const { name } = value.constructor;
  return BUILT_INS.has(name) && Object.prototype.toString.call(value) === `[object ${name}]`;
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
  if (!isBuiltIn(value)) return value;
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
