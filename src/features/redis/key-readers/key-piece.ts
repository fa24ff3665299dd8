/**
 * A Redis key outside a store, as exports and copies carry it. A large key is a sequence of pieces,
 * so no step has to hold it whole.
 */

import { textOfBytes, type ByteString } from '../../../core/base/codec/byte-string.ts';
import {
  MAX_LONG_TTL_MS,
  MAX_REDIS_KEY_BYTES,
  MAX_REDIS_VALUE_BYTES,
  MAX_STREAM_ENTRY_BYTES,
} from '../../../core/store/kv/model/format-constants.ts';

export interface KeyPlace {
  readonly db: number;
  readonly key: ByteString;
}

/** When a key or the field of a hash expires. */
export interface Times {
  readonly ttlMs: number | undefined;
  /** The Unix time of the expiry, instead of `ttlMs`, if the source knows it. */
  readonly expiresAtMs?: number | undefined;
}

/** Only the last piece has the key's times, so that a key cannot expire while it is being written. */
export interface KeyPiece extends KeyPlace, Times {
  /** Counts the pieces of the key from 0. */
  readonly part: number;
  readonly isLast: boolean;
  readonly content: Content;
}

/** A whole small hash or list in the form that nodes store, which an import can pass on without decoding it. */
export interface PackedKey extends KeyPlace, Times {
  readonly type: 'hash' | 'list';
  /** The number of elements. */
  readonly size: number;
  readonly leaf: ByteString;
}

export type Pair = readonly [ByteString, ByteString];
export type Field = readonly [name: ByteString, value: ByteString, times?: Times];

export type Content =
  | { readonly type: 'string'; readonly value: ByteString }
  | { readonly type: 'list' | 'set'; readonly value: readonly ByteString[] }
  | { readonly type: 'hash'; readonly value: readonly Field[] }
  /** A pair is a member and its score. */
  | { readonly type: 'zset'; readonly value: readonly Pair[] }
  | { readonly type: 'stream'; readonly value: readonly StreamItem[] };

export type KeyType = Content['type'];

/**
 * A stream consists of its groups with their consumers and pending entries, then its entries, and
 * at last its counters. An id is written as `MS-SEQUENCE`.
 */
export type StreamItem =
  | {
      readonly kind: 'group';
      readonly group: ByteString;
      readonly lastId: string;
      readonly entriesRead?: number | undefined;
    }
  | { readonly kind: 'consumer'; readonly group: ByteString; readonly consumer: ByteString }
  | {
      readonly kind: 'pending';
      readonly group: ByteString;
      readonly consumer: ByteString;
      readonly id: string;
      /** The Unix time of the last delivery. */
      readonly deliveredMs: number;
      readonly deliveryCount: number;
    }
  /** Fields and values alternate. */
  | { readonly kind: 'entry'; readonly id: string; readonly fields: readonly ByteString[] }
  | {
      readonly kind: 'counters';
      readonly lastId: string;
      readonly entriesAdded: number;
      readonly maxDeletedId: string;
    };

const ENTRY_ID_BYTES = 16;
const SHOWN_KEY_LENGTH = 80;

/** Returns a number that sorts like the id. */
export function rankOfId(id: string): bigint {
  const [ms = '', sequence = ''] = id.split('-');
  return (BigInt(ms) << 64n) + BigInt(sequence);
}

/** Redis accepts later times than omnikv does. */
export function limitDeadline(unixMs: number): number {
  return Math.min(unixMs, Date.now() + MAX_LONG_TTL_MS);
}

export function hasFieldTtls({ type, value }: Content): boolean {
  return type === 'hash' && value.some((field) => field[2] !== undefined);
}

export function mapFieldTimes(content: Content, change: (times: Times) => Times): Content {
  if (content.type !== 'hash' || !hasFieldTtls(content)) return content;
  const value = content.value.map(([name, text, times]): Field => {
    return times === undefined ? [name, text] : [name, text, change(times)];
  });
  return { type: 'hash', value };
}

/** The total length of the strings in a value, and a little for each. */
export function bytesIn(value: unknown): number {
  if (typeof value === 'string') return value.length + 4;
  if (typeof value !== 'object' || value === null) return 4;
  let sum = 0;
  for (const part of Array.isArray(value) ? value : Object.values(value)) sum += bytesIn(part);
  return sum;
}

/** The measure of progress: a piece counts once, and once more for each element. */
export function workOf(piece: KeyPiece | PackedKey): number {
  if ('leaf' in piece) return 1 + piece.size;
  return 1 + (piece.content.type === 'string' ? 0 : piece.content.value.length);
}

/** Says which of omnikv's limits the piece exceeds, if any. */
export function exceededLimit({ key, content }: KeyPiece): string | undefined {
  return (
    tooLong('its name', [key], MAX_REDIS_KEY_BYTES) ??
    (content.type === 'stream'
      ? content.value.map(exceededByItem).find((reason) => reason !== undefined)
      : exceededByValue(content.value))
  );
}

function exceededByValue(value: ByteString | readonly (ByteString | Field)[]): string | undefined {
  if (bytesIn(value) <= MAX_REDIS_VALUE_BYTES) return undefined;
  const strings = [value].flat(2).filter((part) => typeof part === 'string');
  return tooLong('a value', strings, MAX_REDIS_VALUE_BYTES);
}

function exceededByItem(item: StreamItem): string | undefined {
  if (item.kind === 'entry') {
    return (
      tooLong('a value', item.fields, MAX_REDIS_VALUE_BYTES) ??
      tooLong('an entry', [{ length: storedBytesOf(item.fields) }], MAX_STREAM_ENTRY_BYTES)
    );
  }
  const parts = Object.values(item) as readonly (string | number | undefined)[];
  if (parts.some((part) => typeof part === 'number' && part > Number.MAX_SAFE_INTEGER)) {
    return `a counter is above ${Number.MAX_SAFE_INTEGER}`;
  }
  const names = parts.filter((part) => typeof part === 'string');
  return tooLong('the name of a group or consumer', names, MAX_REDIS_KEY_BYTES);
}

/** A stored entry has its id, and each field or value after its length in LEB128. */
function storedBytesOf(fields: readonly ByteString[]): number {
  let sizeBytes = ENTRY_ID_BYTES;
  for (const { length } of fields) sizeBytes += Math.ceil(length.toString(2).length / 7) + length;
  return sizeBytes;
}

export function tooLong(
  what: string,
  strings: readonly { readonly length: number }[],
  maxBytes: number,
): string | undefined {
  const long = strings.find(({ length }) => length > maxBytes);
  return long && `${what} has ${long.length} bytes, and the limit is ${maxBytes}`;
}

export function describeKey({ db, key }: KeyPlace): string {
  return `the key ${quoteKey(key)} in database ${db}`;
}

/** Names a key in a message. Bytes that are not UTF-8 appear as `\xff`, as in redis-cli. */
export function quoteKey(key: ByteString): string {
  const text = textOfBytes(key);
  const whole = text ?? key;
  const quoted = JSON.stringify(
    whole.length > SHOWN_KEY_LENGTH ? `${whole.slice(0, SHOWN_KEY_LENGTH)}…` : whole,
  );
  const escape = (byte: string): string => `\\x${byte.charCodeAt(0).toString(16)}`;
  return text === undefined ? quoted.replace(/[\x80-\xff]/g, escape) : quoted;
}
