/**
 * The checksum by which results and states are compared. The log records it, so it never changes.
 *
 * It covers the content of a value, and not its encoding. The order of the keys of an object, a `Map`
 * or a `Set` does not count, and neither does whether equal objects are shared. A correct machine can
 * differ in both after a restore, for example if it stores a constant in several places.
 */

import { crc32 } from '../../../core/base/codec/checksum.ts';
import { classOf } from '../../../core/base/codec/tagged-json.ts';

const SEED = {
  undefined: 1,
  null: 2,
  boolean: 3,
  integer: 4,
  float: 5,
  bigint: 6,
  string: 7,
  bytes: 8,
  date: 9,
  array: 10,
  object: 11,
  map: 12,
  set: 13,
  cycle: 14,
  other: 15,
} as const;

/** From this length on, zlib is faster than a loop over the characters. */
const LONG_STRING_LENGTH = 512;
const FLOAT = new DataView(new ArrayBuffer(8));

/** The hashes of the nested objects that were visited. Most results have none, and need no map. */
interface Walk {
  hashes: Map<object, number> | undefined;
}

/** Returns an integer from 1 that is below 2^28, and so takes at most four bytes in a record. */
export function checksumOf(value: unknown): number {
  const isObject = typeof value === 'object' && value !== null;
  const hash = isObject ? hashContent(value, { hashes: undefined }) : hashPrimitive(value);
  return mix(hash, 0) >>> 4 || 1;
}

function mix(hash: number, word: number): number {
  const product = Math.imul(Math.imul(hash, 0x01000193) ^ word, 0x9e3779b1);
  return product ^ (product >>> 15);
}

function hashPrimitive(value: unknown): number {
  switch (typeof value) {
    case 'string':
      return hashString(value);
    case 'number':
      if ((value | 0) === value) return mix(SEED.integer, value);
      if (Number.isNaN(value)) return SEED.float;
      FLOAT.setFloat64(0, value);
      return mix(mix(SEED.float, FLOAT.getInt32(0)), FLOAT.getInt32(4));
    case 'boolean':
      return mix(SEED.boolean, Number(value));
    case 'bigint':
      return mix(SEED.bigint, hashString(String(value)));
    case 'undefined':
      return SEED.undefined;
    default:
      return value === null ? SEED.null : SEED.other;
  }
}

function hashString(text: string): number {
  if (text.length >= LONG_STRING_LENGTH) return mix(SEED.string, crc32(Buffer.from(text)));
  let hash = mix(SEED.string, text.length);
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash;
}

function hashChild(value: unknown, walk: Walk): number {
  if (typeof value !== 'object' || value === null) return hashPrimitive(value);
  const hashes = (walk.hashes ??= new Map<object, number>());
  let hash = hashes.get(value);
  if (hash === undefined) {
    hashes.set(value, SEED.cycle);
    hash = hashContent(value, walk);
    hashes.set(value, hash);
  }
  return hash;
}

/** Unordered parts are added up, because a sum does not depend on their order. */
function hashContent(value: object, walk: Walk): number {
  if (Array.isArray(value)) return hashArray(value, walk);
  let sum = 0;
  switch (classOf(value)) {
    case 'Map':
      for (const [key, child] of value as Map<unknown, unknown>)
        sum = (sum + mix(hashChild(key, walk), hashChild(child, walk))) | 0;
      return mix(SEED.map, sum);
    case 'Set':
      for (const child of value as Set<unknown>) sum = (sum + mix(hashChild(child, walk), 0)) | 0;
      return mix(SEED.set, sum);
    case 'Date':
      return mix(SEED.date, hashPrimitive((value as Date).getTime()));
    case 'Uint8Array':
    case 'Buffer':
      return mix(SEED.bytes, crc32(value as Uint8Array));
    default:
      return hashProperties(value, walk);
  }
}

function hashArray(array: readonly unknown[], walk: Walk): number {
  let hash = mix(SEED.array, array.length);
  for (let at = 0; at < array.length; at++) {
    const element = array[at];
    // An array with holes may have a length of billions, so only its elements are visited.
    if (element === undefined && !(at in array)) return mix(hash, hashProperties(array, walk));
    hash = mix(hash, hashChild(element, walk));
  }
  return hash;
}

function hashProperties(object: object, walk: Walk): number {
  let sum = 0;
  for (const key of Object.keys(object)) {
    const child = (object as Record<string, unknown>)[key];
    sum = (sum + mix(hashString(key), hashChild(child, walk))) | 0;
  }
  return mix(SEED.object, sum);
}
