/**
 * Encodes the commands, results and states of a user's machine as JSON text. The text is stored on
 * disk, so the format never changes. `v8.serialize` is not used, because its bytes depend on the
 * version of Node.
 *
 * A value that JSON lacks is written as `{"$":TAG,"v":CONTENT}`:
 *
 *     undefined          no content
 *     number             "NaN", "Infinity", "-Infinity" or "-0"
 *     bigint             decimal digits in a string
 *     Date               its time, encoded as a number
 *     Uint8Array, Buffer base64
 *     Set                the elements
 *     Map                keys and values, alternating
 *     Object             as Map, for an object that has a property named `$`
 *     Dictionary         as Map, for an object without a prototype
 *     ref                the number of an earlier object, counted from 0 in order of appearance
 *
 * Decoding keeps the order of keys, shared references and cycles. Otherwise a node that has loaded
 * a snapshot would behave differently from one that has not.
 */

import { MAX_MACHINE_DATA_DEPTH } from '../limits.js';

/** The value contains something that is not data. */
export class NotData extends Error {
  /** The property accesses that lead to the offending value, such as `.users[3].onChange`. */
  path = '';

  /** `root` names the whole value. */
  describe(root: string): string {
    const path = this.path.length > 200 ? `${this.path.slice(0, 200)}...` : this.path;
    return `${root}${path} is ${this.message}`;
  }
}

/** The number of each object that has been written. */
type Seen = Map<object, number>;

/** Throws `NotData`, or whatever a getter of the value throws. */
export function encodeData(value: unknown): string {
  return typeof value === 'object' && value !== null
    ? encodeObject(value, new Map(), 0)
    : encodePrimitive(value);
}

export function decodeData(text: string): unknown {
  const parsed: unknown = JSON.parse(text);
  // Quotes are escaped inside strings, so this matches tags and nothing else.
  return text.includes('{"$":') ? revive(parsed, []) : parsed;
}

/**
 * The name of an object's class, or `Dictionary` if it has no prototype. Names are compared instead
 * of prototypes, because test runners such as Jest have their own copies of the built-in classes.
 */
export function classOf(value: object): string {
  const prototype = Object.getPrototypeOf(value) as { constructor?: { name?: string } } | null;
  if (prototype === Object.prototype) return 'Object';
  if (prototype === null) return 'Dictionary';
  const name = Object.hasOwn(prototype, 'constructor') ? prototype.constructor?.name : undefined;
  // A class of the user may have the name of a built-in one.
  const isImpostor =
    name === 'Dictionary' ||
    ((name === 'Map' || name === 'Set') && Reflect.get(value, Symbol.toStringTag) !== name);
  return isImpostor ? `${name} (not the built-in one)` : (name ?? '') || 'an unnamed class';
}

function tagged(tag: string, content: string): string {
  return `{"$":"${tag}","v":${content}}`;
}

function encodePrimitive(value: unknown): string {
  switch (typeof value) {
    case 'number':
      if (Object.is(value, -0)) return tagged('number', '"-0"');
      return Number.isFinite(value) ? String(value) : tagged('number', `"${value}"`);
    case 'bigint':
      return tagged('bigint', `"${value}"`);
    case 'undefined':
      return '{"$":"undefined"}';
    case 'function':
    case 'symbol':
      throw new NotData(`a ${typeof value}`);
    default:
      return JSON.stringify(value);
  }
}

/** `key` is the value's place in its parent, for the error message. */
function encodeChild(value: unknown, key: unknown, seen: Seen, depth: number): string {
  try {
    if (typeof value !== 'object' || value === null) return encodePrimitive(value);
    return encodeObject(value, seen, depth + 1);
  } catch (error) {
    if (error instanceof NotData) error.path = stepOf(key) + error.path;
    throw error;
  }
}

function stepOf(key: unknown): string {
  if (typeof key === 'number' || typeof key === 'bigint') return `[${key}]`;
  if (typeof key !== 'string') return '[key]';
  return /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}

function encodeObject(value: object, seen: Seen, depth: number): string {
  const number = seen.get(value);
  if (number !== undefined) return tagged('ref', String(number));
  if (depth >= MAX_MACHINE_DATA_DEPTH) {
    throw new NotData(`nested more than ${MAX_MACHINE_DATA_DEPTH} levels deep`);
  }
  seen.set(value, seen.size);
  const name = classOf(value);
  switch (name) {
    case 'Object':
      if (!Object.hasOwn(value, '$')) return encodeProperties(value, seen, depth);
      return tagged(name, encodePairs(Object.entries(value), seen, depth));
    case 'Dictionary':
      return tagged(name, encodePairs(Object.entries(value), seen, depth));
    case 'Array':
      // `forEach` and `map` skip a hole, but would visit the `undefined` that replaced it.
      if (hasHoles(value as unknown[])) throw new NotData('an array with holes');
      return encodeElements(value as unknown[], seen, depth);
    case 'Map':
      return tagged(name, encodePairs(value as Map<unknown, unknown>, seen, depth));
    case 'Set':
      return tagged(name, encodeElements(value as Set<unknown>, seen, depth));
    case 'Date':
      return tagged(name, encodePrimitive((value as Date).getTime()));
    case 'Uint8Array':
    case 'Buffer':
      return tagged(name, `"${Buffer.from(value as Uint8Array).toString('base64')}"`);
    default:
      throw new NotData(`an instance of ${name}`);
  }
}

function hasHoles(array: readonly unknown[]): boolean {
  for (let at = 0; at < array.length; at++) {
    if (array[at] === undefined && !(at in array)) return true;
  }
  return false;
}

function encodeProperties(object: object, seen: Seen, depth: number): string {
  let text = '';
  for (const key of Object.keys(object)) {
    const child = encodeChild((object as Record<string, unknown>)[key], key, seen, depth);
    text += `${text === '' ? '' : ','}${JSON.stringify(key)}:${child}`;
  }
  return `{${text}}`;
}

function encodeElements(elements: Iterable<unknown>, seen: Seen, depth: number): string {
  const parts: string[] = [];
  for (const element of elements) parts.push(encodeChild(element, parts.length, seen, depth));
  return `[${parts.join(',')}]`;
}

function encodePairs(pairs: Iterable<[unknown, unknown]>, seen: Seen, depth: number): string {
  const parts: string[] = [];
  for (const [key, value] of pairs) {
    parts.push(encodeChild(key, undefined, seen, depth), encodeChild(value, key, seen, depth));
  }
  return `[${parts.join(',')}]`;
}

/** Replaces the tags in parsed JSON. `objects` collects the objects in the encoder's order. */
function revive(parsed: unknown, objects: object[]): unknown {
  if (typeof parsed !== 'object' || parsed === null) return parsed;
  const fields = parsed as Record<string, unknown>;
  if (Object.hasOwn(fields, '$')) return reviveTag(fields.$, fields.v, objects);
  objects.push(fields);
  // `JSON.parse` makes `__proto__` an own property, so assigning to it is harmless here.
  for (const key of Array.isArray(parsed) ? parsed.keys() : Object.keys(fields)) {
    fields[key] = revive(fields[key], objects);
  }
  return fields;
}

function reviveTag(tag: unknown, content: unknown, objects: object[]): unknown {
  const numbered = <T extends object>(object: T): T => {
    objects.push(object);
    return object;
  };
  switch (tag) {
    case 'undefined':
      return undefined;
    case 'number':
      return Number(content);
    case 'bigint':
      return BigInt(content as string);
    case 'ref':
      return objects[content as number];
    case 'Date':
      return numbered(new Date(revive(content, objects) as number));
    case 'Buffer':
      return numbered(Buffer.from(content as string, 'base64'));
    case 'Uint8Array':
      return numbered(new Uint8Array(Buffer.from(content as string, 'base64')));
    case 'Set': {
      const set = numbered(new Set());
      for (const element of content as unknown[]) set.add(revive(element, objects));
      return set;
    }
    case 'Map': {
      const map = numbered(new Map());
      revivePairs(content as unknown[], objects, (key, value) => map.set(key, value));
      return map;
    }
    case 'Object':
    case 'Dictionary': {
      const object = numbered(tag === 'Object' ? {} : (Object.create(null) as object));
      revivePairs(content as unknown[], objects, (key, value) => {
        const property = { value, writable: true, enumerable: true, configurable: true };
        Object.defineProperty(object, key as string, property);
      });
      return object;
    }
    default:
      throw new SyntaxError(`the tag ${JSON.stringify(tag)} is not known`);
  }
}

function revivePairs(
  parts: readonly unknown[],
  objects: object[],
  add: (key: unknown, value: unknown) => void,
): void {
  for (let at = 0; at < parts.length; at += 2) {
    add(revive(parts[at], objects), revive(parts[at + 1], objects));
  }
}
