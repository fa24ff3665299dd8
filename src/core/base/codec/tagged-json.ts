/**
 * Encodes a program's data as JSON text: the entries in the log library's messages, and the commands,
 * results and states of a user's machine. The text is stored on disk, so the format never changes.
 * `v8.serialize` is not used, because its bytes depend on the version of Node.
 *
 * A value that JSON lacks is written as `{"$":TAG,"v":CONTENT}`:
 *
 *     undefined          no content
 *     number             "NaN", "Infinity", "-Infinity" or "-0"
 *     bigint             decimal digits in a string
 *     Date               its time, encoded as a number
 *     Uint8Array, Buffer base64
 *     binary             the class and base64 of an `ArrayBuffer` or another view; never stored
 *     leaf               the class and the text of another typed array, or of a value of Temporal.
 *                        Releases up to 0.11.0 cannot decode this tag.
 *     Set                the elements
 *     Map                keys and values, alternating
 *     Object             as Map, for an object that has a property named `$`
 *     Dictionary         as Map, for an object without a prototype
 *     Sparse             an array with holes: its length, then indices and elements, alternating
 *     frozen, sealed,    the object on which `Object.freeze`, `seal` or `preventExtensions` was
 *       fixed            called
 *     ref                the number of an earlier object, counted from 0 in order of appearance
 *
 * Decoding keeps the order of keys, shared references and cycles. Otherwise a node that has loaded
 * a snapshot would behave differently from one that has not.
 */

import { MAX_MACHINE_DATA_DEPTH } from '../limits.ts';

export interface EncodingRules {
  /** If false, an array with holes is rejected. */
  readonly keepsHoles: boolean;
  /**
   * Returns the text of an instance whose class has no tag of its own, or throws `NotData`. Without this
   * function, the instance is written as `binary` if it can be, and otherwise as an object of its fields.
   */
  readonly leafText?: (value: object, name: string) => string;
  /** Sees each object once, and may throw `NotData`. Returns a tag to wrap the object in. */
  readonly inspect?: (value: object, name: string) => Integrity | undefined;
}

/** What `Object.freeze`, `Object.seal` and `Object.preventExtensions` make of an object. */
export type Integrity = 'frozen' | 'sealed' | 'fixed';

type ParseLeaf = (name: string, text: string) => object;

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

/** The access that leads from an object to its child at `key`, as a part of `NotData.path`. */
export function stepOf(key: unknown): string {
  if (typeof key === 'number' || typeof key === 'bigint') return `[${key}]`;
  if (typeof key === 'symbol') return `[${key.toString()}]`;
  if (typeof key !== 'string') return '[key]';
  return /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
}

const DIGIT_0 = 0x30;
const DIGIT_9 = 0x39;

interface Encoding {
  readonly rules: EncodingRules;
  /** The number of each object that has been written. */
  readonly seen: Map<object, number>;
}

interface Decoding {
  /** The objects in the encoder's order. */
  readonly objects: object[];
  readonly parseLeaf: ParseLeaf | undefined;
}

/** Throws `NotData`, or whatever a getter of the value throws. */
export function encodeTagged(value: unknown, rules: EncodingRules): string {
  if (typeof value !== 'object' || value === null) return encodePrimitive(value);
  return encodeObject(value, { rules, seen: new Map() }, 0);
}

export function decodeTagged(text: string, parseLeaf?: ParseLeaf): unknown {
  // Many commands and results are only a number, for which starting the parser is the main cost.
  const first = text.charCodeAt(0);
  if (first >= DIGIT_0 && first <= DIGIT_9) return Number(text);
  const parsed: unknown = JSON.parse(text);
  // Quotes are escaped inside strings, so this matches tags and nothing else.
  return text.includes('{"$":') ? revive(parsed, { objects: [], parseLeaf }) : parsed;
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
function encodeChild(value: unknown, key: unknown, encoding: Encoding, depth: number): string {
  try {
    if (typeof value !== 'object' || value === null) return encodePrimitive(value);
    return encodeObject(value, encoding, depth + 1);
  } catch (error) {
    if (error instanceof NotData) error.path = stepOf(key) + error.path;
    throw error;
  }
}

function encodeObject(value: object, encoding: Encoding, depth: number): string {
  const { seen, rules } = encoding;
  const number = seen.get(value);
  if (number !== undefined) return tagged('ref', String(number));
  if (depth >= MAX_MACHINE_DATA_DEPTH) {
    throw new NotData(`nested more than ${MAX_MACHINE_DATA_DEPTH} levels deep`);
  }
  seen.set(value, seen.size);
  const name = classOf(value);
  const integrity = rules.inspect?.(value, name);
  const text = encodeContent(value, name, encoding, depth);
  return integrity === undefined ? text : tagged(integrity, text);
}

function encodeContent(value: object, name: string, encoding: Encoding, depth: number): string {
  switch (name) {
    case 'Object':
      if (!Object.hasOwn(value, '$')) return encodeProperties(value, encoding, depth);
      return tagged(name, encodePairs(Object.entries(value), encoding, depth));
    case 'Dictionary':
      return tagged(name, encodePairs(Object.entries(value), encoding, depth));
    case 'Array':
      // `forEach` and `map` skip a hole, but would visit the `undefined` that replaced it.
      if (hasHoles(value as unknown[])) return encodeSparse(value as unknown[], encoding, depth);
      return encodeElements(value as unknown[], encoding, depth);
    case 'Map':
      return tagged(name, encodePairs(value as Map<unknown, unknown>, encoding, depth));
    case 'Set':
      return tagged(name, encodeElements(value as Set<unknown>, encoding, depth));
    case 'Date':
      return tagged(name, encodePrimitive((value as Date).getTime()));
    case 'Uint8Array':
    case 'Buffer':
      return tagged(name, `"${Buffer.from(value as Uint8Array).toString('base64')}"`);
    default: {
      const text = encoding.rules.leafText?.(value, name);
      if (text !== undefined) return tagged('leaf', JSON.stringify([name, text]));
      return encodeBinary(value) ?? encodeContent(value, 'Object', encoding, depth);
    }
  }
}

function encodeBinary(value: object): string | undefined {
  const name = Object.prototype.toString.call(value).slice('[object '.length, -1);
  const view = name === 'ArrayBuffer' ? new DataView(value as ArrayBuffer) : value;
  if (!ArrayBuffer.isView(view)) return undefined;
  const bytes = Buffer.from(view.buffer, view.byteOffset, view.byteLength);
  return tagged('binary', `["${name}","${bytes.toString('base64')}"]`);
}

function reviveBinary([name, base64]: readonly [string, string]): object {
  const { buffer } = new Uint8Array(Buffer.from(base64, 'base64'));
  if (name === 'ArrayBuffer') return buffer;
  if (!/^(DataView|\w+\d+(Clamped)?Array)$/.test(name)) throw new SyntaxError(`${name} is no view`);
  return new (Reflect.get(globalThis, name) as new (buffer: ArrayBuffer) => object)(buffer);
}

export function hasHoles(array: readonly unknown[]): boolean {
  for (let at = 0; at < array.length; at++) {
    if (array[at] === undefined && !(at in array)) return true;
  }
  return false;
}

export function isIndexOf(array: readonly unknown[], key: string | symbol): boolean {
  return typeof key === 'string' && /^(?:0|[1-9]\d*)$/.test(key) && Number(key) < array.length;
}

function encodeSparse(array: readonly unknown[], encoding: Encoding, depth: number): string {
  if (!encoding.rules.keepsHoles) throw new NotData('an array with holes');
  // The length may be billions, so only the elements that exist are visited.
  const indices = Object.keys(array)
    .filter((key) => isIndexOf(array, key))
    .map(Number);
  const parts = indices.map((at) => `,${at},${encodeChild(array[at], at, encoding, depth)}`);
  return tagged('Sparse', `[${array.length}${parts.join('')}]`);
}

function encodeProperties(object: object, encoding: Encoding, depth: number): string {
  let text = '';
  for (const key of Object.keys(object)) {
    const child = encodeChild((object as Record<string, unknown>)[key], key, encoding, depth);
    text += `${text === '' ? '' : ','}${JSON.stringify(key)}:${child}`;
  }
  return `{${text}}`;
}

function encodeElements(elements: Iterable<unknown>, encoding: Encoding, depth: number): string {
  const parts: string[] = [];
  for (const element of elements) parts.push(encodeChild(element, parts.length, encoding, depth));
  return `[${parts.join(',')}]`;
}

function encodePairs(
  pairs: Iterable<[unknown, unknown]>,
  encoding: Encoding,
  depth: number,
): string {
  const parts: string[] = [];
  for (const [key, value] of pairs) {
    parts.push(
      encodeChild(key, undefined, encoding, depth),
      encodeChild(value, key, encoding, depth),
    );
  }
  return `[${parts.join(',')}]`;
}

/** Replaces the tags in parsed JSON. */
function revive(parsed: unknown, decoding: Decoding): unknown {
  if (typeof parsed !== 'object' || parsed === null) return parsed;
  const fields = parsed as Record<string, unknown>;
  if (Object.hasOwn(fields, '$')) return reviveTag(fields.$, fields.v, decoding);
  decoding.objects.push(fields);
  // `JSON.parse` makes `__proto__` an own property, so assigning to it is harmless here.
  for (const key of Array.isArray(parsed) ? parsed.keys() : Object.keys(fields)) {
    fields[key] = revive(fields[key], decoding);
  }
  return fields;
}

function reviveTag(tag: unknown, content: unknown, decoding: Decoding): unknown {
  const numbered = <T extends object>(object: T): T => {
    decoding.objects.push(object);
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
      return decoding.objects[content as number];
    case 'Date':
      return numbered(new Date(revive(content, decoding) as number));
    case 'Buffer':
      return numbered(Buffer.from(content as string, 'base64'));
    case 'Uint8Array':
      return numbered(new Uint8Array(Buffer.from(content as string, 'base64')));
    case 'binary':
      return numbered(reviveBinary(content as [string, string]));
    case 'leaf':
      if (decoding.parseLeaf === undefined) throw new SyntaxError('a leaf is not expected');
      return numbered(decoding.parseLeaf(...(content as [string, string])));
    case 'frozen':
      return Object.freeze(revive(content, decoding));
    case 'sealed':
      return Object.seal(revive(content, decoding));
    case 'fixed':
      return Object.preventExtensions(revive(content, decoding));
    case 'Sparse': {
      const array = numbered<unknown[]>([]);
      const [length, ...pairs] = content as unknown[];
      revivePairs(pairs, decoding, (at, value) => (array[at as number] = value));
      array.length = length as number;
      return array;
    }
    case 'Set': {
      const set = numbered(new Set());
      for (const element of content as unknown[]) set.add(revive(element, decoding));
      return set;
    }
    case 'Map': {
      const map = numbered(new Map());
      revivePairs(content as unknown[], decoding, (key, value) => map.set(key, value));
      return map;
    }
    case 'Object':
    case 'Dictionary': {
      const object = numbered(tag === 'Object' ? {} : (Object.create(null) as object));
      revivePairs(content as unknown[], decoding, (key, value) => {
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
  decoding: Decoding,
  add: (key: unknown, value: unknown) => void,
): void {
  for (let at = 0; at < parts.length; at += 2) {
    add(revive(parts[at], decoding), revive(parts[at + 1], decoding));
  }
}
