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
 *     leaf               the class and the text of another typed array, or of a value of Temporal
 *                        (`leaves.ts`). Releases up to 0.11.0 cannot decode this tag.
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

import { MAX_MACHINE_DATA_DEPTH } from '../../../core/base/limits.ts';
import { LEAVES } from './leaves.ts';
import { isIndexOf, LossCheck } from './loss-check.ts';
import { NotData, stepOf } from './not-data.ts';

/**
 * The rules for a command or a result must never change. They decide whether a command takes effect,
 * and every version that replays the log must decide the same.
 *
 * | purpose   | holes    | what the text cannot hold, such as a getter | frozen objects | `leaf` |
 * |-----------|----------|---------------------------------------------|----------------|--------|
 * | `logged`  | rejected | copied or left out                          | thawed         | no     |
 * | `effects` | rejected | copied or left out                          | thawed         | yes    |
 * | `copy`    | kept     | copied or left out                          | thawed         | yes    |
 * | `initial` | kept     | rejected                                    | thawed         | no     |
 * | `state`   | kept     | rejected                                    | kept           | no     |
 * | `sent`    | kept     | copied or left out                          | thawed         | no     |
 *
 * Commands and results use `logged` up to feature level 9, and `effects` from level 10 on. The two give
 * the same text for every value that `logged` accepts.
 *
 * `sent` is for the messages of the log library, and is never stored. It also takes an `ArrayBuffer` and
 * its views, as the tag `binary` with the class and base64, and the fields of any other instance.
 */
export type Purpose = 'logged' | 'effects' | 'copy' | 'initial' | 'state' | 'sent';

const DIGIT_0 = 0x30;
const DIGIT_9 = 0x39;

interface Encoding {
  readonly purpose: Purpose;
  /** The number of each object that has been written. */
  readonly seen: Map<object, number>;
  /** Undefined if a copy may differ from the value. */
  readonly check: LossCheck | undefined;
}

/** Throws `NotData`, or whatever a getter of the value throws. */
export function encodeData(value: unknown, purpose: Purpose = 'logged'): string {
  if (typeof value !== 'object' || value === null) return encodePrimitive(value);
  const check = purpose === 'state' || purpose === 'initial' ? new LossCheck() : undefined;
  const text = encodeObject(value, { purpose, seen: new Map(), check }, 0);
  check?.finish();
  return text;
}

export function decodeData(text: string): unknown {
  // Many commands and results are only a number, for which starting the parser is the main cost.
  const first = text.charCodeAt(0);
  if (first >= DIGIT_0 && first <= DIGIT_9) return Number(text);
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
  const { seen, check, purpose } = encoding;
  const number = seen.get(value);
  if (number !== undefined) return tagged('ref', String(number));
  if (depth >= MAX_MACHINE_DATA_DEPTH) {
    throw new NotData(`nested more than ${MAX_MACHINE_DATA_DEPTH} levels deep`);
  }
  seen.set(value, seen.size);
  const name = classOf(value);
  const integrity = check?.inspect(value, name);
  const text = encodeContent(value, name, encoding, depth);
  return integrity !== undefined && purpose === 'state' ? tagged(integrity, text) : text;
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
    default:
      if (encoding.purpose !== 'sent') return encodeLeaf(value, name, encoding.purpose);
      return encodeBinary(value) ?? encodeContent(value, 'Object', encoding, depth);
  }
}

function encodeLeaf(value: object, name: string, purpose: Purpose): string {
  const leaf = purpose === 'effects' || purpose === 'copy' ? LEAVES.get(name) : undefined;
  if (leaf?.is(value) !== true) throw new NotData(`an instance of ${name}`);
  return tagged('leaf', JSON.stringify([name, leaf.textOf(value)]));
}

function reviveLeaf([name, text]: readonly [string, string]): object {
  const leaf = LEAVES.get(name);
  if (leaf === undefined) throw new SyntaxError(`the class ${name} is not known`);
  return leaf.parse(text);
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

function encodeSparse(array: readonly unknown[], encoding: Encoding, depth: number): string {
  if (encoding.purpose === 'logged' || encoding.purpose === 'effects')
    throw new NotData('an array with holes');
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
    case 'binary':
      return numbered(reviveBinary(content as [string, string]));
    case 'leaf':
      return numbered(reviveLeaf(content as [string, string]));
    case 'frozen':
      return Object.freeze(revive(content, objects));
    case 'sealed':
      return Object.seal(revive(content, objects));
    case 'fixed':
      return Object.preventExtensions(revive(content, objects));
    case 'Sparse': {
      const array = numbered<unknown[]>([]);
      const [length, ...pairs] = content as unknown[];
      revivePairs(pairs, objects, (at, value) => (array[at as number] = value));
      array.length = length as number;
      return array;
    }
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
