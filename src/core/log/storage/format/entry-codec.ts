/**
 * Codecs that convert the entries of a persistent log to bytes and back.
 *
 * `encode` throws OMNIKV_INVALID_ENTRY rather than change or truncate an entry (R5), and `decode`
 * returns an equal entry. Caches share the encoded bytes and decoded entries, so never modify them.
 */

import { isBytes } from '../../../base/bytes.ts';
import { OmnikvError } from '../../../base/errors.ts';
import { MAX_DECODE_DEPTH } from '../../../base/limits.ts';
import { copyBytes } from './copy-value.ts';

/** Converts the entries of a log to bytes and back without loss. */
export interface EntryCodec<T> {
  /** Throws `OMNIKV_INVALID_ENTRY` if the entry cannot be encoded without loss. */
  encode(entry: T): Uint8Array;
  /** Returns an entry equal to the one that was encoded. Must not modify `bytes`. */
  decode(bytes: Uint8Array): T;
}

/** The codec for entries that are already bytes. Makes no copy in either direction. */
export const bytesCodec: EntryCodec<Uint8Array> = {
  encode(entry) {
    if (isBytes(entry)) return entry;
    throw invalidEntry(`an entry must be a Uint8Array, not ${describe(entry)}`);
  },
  decode: (bytes) => bytes,
};

/**
 * Wraps `codec` so that it shares no bytes with the log. A user's codec may reuse its output
 * buffer, or return entries that are views of its input.
 */
export function copyingCodec<T>(codec: EntryCodec<T>): EntryCodec<T> {
  return {
    encode: (entry) => copyBytes(codec.encode(entry)),
    decode: (bytes) => codec.decode(copyBytes(bytes)),
  };
}

function invalidEntry(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_ENTRY', message, {
    suggestions: ['Pass your own codec to the storage: withStopSigns({ encode, decode }).'],
  });
}

function describe(value: unknown): string {
  if (typeof value !== 'object' || value === null) return typeof value;
  const prototype = Object.getPrototypeOf(value) as { constructor?: { name?: string } } | null;
  return prototype?.constructor?.name ?? 'object';
}

/*
 * Values that JSON cannot represent become an object with one key that begins with a dollar sign:
 *   5n         {"$bigint":"5"}        NaN, -0, Infinity   {"$number":"NaN"}
 *   undefined  {"$undefined":""}
 * A user's key that begins with a dollar sign gets a second one, so it never looks like a tag.
 */

type Tagged = null | boolean | number | string | Tagged[] | { [key: string]: Tagged };

function tag(kind: 'bigint' | 'number' | 'undefined', text: string): Tagged {
  return { [`$${kind}`]: text };
}

function tagNumber(value: number): Tagged {
  if (Object.is(value, -0)) return tag('number', '-0');
  return Number.isFinite(value) ? value : tag('number', String(value));
}

/** Under Jest, the results of `structuredClone` and `fetch` have the `Object.prototype` of another realm. */
function isPlainObject(value: object): boolean {
  const prototype = Reflect.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return true;
  return Reflect.getPrototypeOf(prototype) === null && Object.hasOwn(prototype, 'isPrototypeOf');
}

function tagObject(value: object, depth: number): Tagged {
  if (depth > MAX_DECODE_DEPTH)
    throw invalidEntry(`an entry nests deeper than ${MAX_DECODE_DEPTH}`);
  if (Array.isArray(value)) {
    const items = value as readonly unknown[];
    // Array.from fills holes with undefined; a hole would otherwise come back as null.
    return Array.from(items, (item) => toTagged(item, depth + 1));
  }
  if (!isPlainObject(value) || Object.getOwnPropertySymbols(value).length > 0) {
    throw invalidEntry(`the JSON codec takes plain objects, not ${describe(value)}`);
  }
  const pairs = Object.entries(value).map(([key, item]): [string, Tagged] => [
    key.startsWith('$') ? `$${key}` : key,
    toTagged(item, depth + 1),
  ]);
  return Object.fromEntries(pairs);
}

function toTagged(value: unknown, depth: number): Tagged {
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return value;
    case 'number':
      return tagNumber(value);
    case 'bigint':
      return tag('bigint', value.toString());
    case 'undefined':
      return tag('undefined', '');
    case 'object':
      return value === null ? null : tagObject(value, depth);
    default:
      throw invalidEntry(`the JSON codec cannot store a ${typeof value}`);
  }
}

function fromTagged(value: Tagged): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(fromTagged);
  const pairs = Object.entries(value);
  const [first] = pairs;
  if (first !== undefined && pairs.length === 1) {
    if (first[0] === '$bigint') return BigInt(first[1] as string);
    if (first[0] === '$number') return Number(first[1]);
    if (first[0] === '$undefined') return undefined;
  }
  return Object.fromEntries(
    pairs.map(([key, item]) => [key.startsWith('$') ? key.slice(1) : key, fromTagged(item)]),
  );
}

/**
 * A lossless JSON codec for plain values, including bigint, NaN and undefined. Rejects class
 * instances, functions and symbols. An object without a prototype comes back as an ordinary one,
 * and an array keeps only its elements.
 */
export function jsonCodec<T>(): EntryCodec<T> {
  const encoder = new TextEncoder();
  const decoder = new TextDecoder('utf-8', { fatal: true });
  return {
    encode: (entry) => encoder.encode(JSON.stringify(toTagged(entry, 0))),
    decode: (bytes) => fromTagged(JSON.parse(decoder.decode(bytes)) as Tagged) as T,
  };
}
