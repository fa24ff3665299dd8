/**
 * A small key as bytes, which are stored outside the JavaScript heap. The numbers are byte offsets:
 *
 *     0 type and flags u8 | 1 number of items u8 | 2 bytes in their names and values u16
 *     4 length of the key u16 | 6 key | optional expiry f64 | optional Unix time f64 | body
 *
 * The body is a string, or the single leaf of a collection. A second leaf has the expiries of a hash's
 * fields. Records exist only in memory, so this layout may change at any time.
 */

import {
  readByteString,
  writeByteString,
  type ByteString,
} from '../../../../base/codec/byte-string.ts';
import { NO_EXPIRY, type Lifetime } from '../../model/expiry.ts';
import { StoredHash } from '../collections/hash.ts';
import { MAX_SMALL_CONTENT_BYTES, type SmallContent } from '../collections/leaf.ts';
import type { Named } from '../collections/name-index.ts';
import type { RedisValue } from '../model/effect.ts';
import { collectionOfContent, fieldExpiriesOf } from '../model/values.ts';

export interface RedisEntry extends Lifetime {
  readonly value: RedisValue;
}

export interface StoredEntry extends RedisEntry, Named {
  /** The collection may be edited in place only while this is the database's current epoch. */
  readonly epoch: number;
}

export const RECORD_TYPES = ['string', 'hash', 'list', 'set', 'zset'] as const;
export type RecordType = (typeof RECORD_TYPES)[number];

/** The types in which jobs can wait. */
export type QueueType = 'list' | 'zset' | 'stream';

export function isQueueType(type: string): type is QueueType {
  return type === 'list' || type === 'zset' || type === 'stream';
}

/** What a record says before its body. */
export interface RecordHead extends Lifetime {
  readonly type: RecordType;
  readonly size: number;
  readonly contentBytes: number;
  readonly keyLength: number;
  readonly hasFieldExpiries?: boolean;
}

/** With this limit and those on small content, every record fits a slot of `RowValues`. */
export const MAX_RECORD_KEY_BYTES = 1_024;
export const KEY_AT = 6;

const TYPE_MASK = 7;
const HAS_EXPIRY = 8;
const HAS_UNIX_TIME = 16;
const HAS_FIELD_EXPIRIES = 32;
const TIME_BYTES = 8;

const time = new Float64Array(1);
const timeBytes = new Uint8Array(time.buffer);

/** Returns the content of a key that is stored as a record, and undefined for any other. */
export function smallContentOf(key: ByteString, value: RedisValue): SmallContent | undefined {
  if (key.length > MAX_RECORD_KEY_BYTES) return undefined;
  if (value instanceof StoredHash) return value.small ?? value.smallWithExpiries;
  if (typeof value !== 'string')
    return value.type === 'stream' || value.type === 'string' ? undefined : value.small;
  if (value.length > MAX_SMALL_CONTENT_BYTES) return undefined;
  return { leaf: value, size: 0, contentBytes: value.length };
}

/** How much a lookup has copied to the heap for a value, unless its key is too long for a record. */
export function copiedBytesOf(value: RedisValue | undefined): number {
  return value === undefined ? 0 : (smallContentOf('', value)?.leaf.length ?? 0);
}

export function headOfEntry(entry: StoredEntry, { size, contentBytes }: SmallContent): RecordHead {
  const { name, value, expiry, unixMs } = entry;
  const type = typeof value === 'string' ? 'string' : (value.type as RecordType);
  const hasFieldExpiries = fieldExpiriesOf(value) !== undefined;
  return { type, size, contentBytes, keyLength: name.length, expiry, unixMs, hasFieldExpiries };
}

/** The offset of the body in its record. */
export function bodyOffsetOf({ keyLength, expiry, unixMs }: RecordHead): number {
  const timeCount = Number(expiry !== NO_EXPIRY) + Number(unixMs !== undefined);
  return KEY_AT + keyLength + TIME_BYTES * timeCount;
}

/** Writes everything but the key and the body. */
export function writeHead(bytes: Uint8Array, at: number, head: RecordHead): void {
  const { type, size, contentBytes, keyLength, expiry, unixMs } = head;
  const flags =
    (expiry === NO_EXPIRY ? 0 : HAS_EXPIRY) |
    (unixMs === undefined ? 0 : HAS_UNIX_TIME) |
    (head.hasFieldExpiries === true ? HAS_FIELD_EXPIRIES : 0);
  bytes[at] = RECORD_TYPES.indexOf(type) | flags;
  bytes[at + 1] = size;
  writeU16(bytes, at + 2, contentBytes);
  writeU16(bytes, at + 4, keyLength);
  const timeAt = at + KEY_AT + keyLength;
  if (expiry !== NO_EXPIRY) writeTime(bytes, timeAt, expiry);
  if (unixMs !== undefined) writeTime(bytes, at + bodyOffsetOf(head) - TIME_BYTES, unixMs);
}

export function readHead(bytes: Uint8Array, at: number): RecordHead {
  const flags = bytes[at]!;
  const keyLength = readU16(bytes, at + 4);
  const timeAt = at + KEY_AT + keyLength;
  const hasExpiry = (flags & HAS_EXPIRY) !== 0;
  const unixAt = hasExpiry ? timeAt + TIME_BYTES : timeAt;
  return {
    type: typeOfRecord(bytes, at),
    size: bytes[at + 1]!,
    contentBytes: readU16(bytes, at + 2),
    keyLength,
    expiry: hasExpiry ? readTime(bytes, timeAt) : NO_EXPIRY,
    unixMs: (flags & HAS_UNIX_TIME) === 0 ? undefined : readTime(bytes, unixAt),
    hasFieldExpiries: (flags & HAS_FIELD_EXPIRIES) !== 0,
  };
}

export function writeRecord(
  bytes: Uint8Array,
  at: number,
  head: RecordHead,
  key: ByteString,
  body: ByteString,
): void {
  writeHead(bytes, at, head);
  writeByteString(key, bytes, at + KEY_AT);
  writeByteString(body, bytes, at + bodyOffsetOf(head));
}

export function typeOfRecord(bytes: Uint8Array, at: number): RecordType {
  return RECORD_TYPES[bytes[at]! & TYPE_MASK]!;
}

export function keyOfRecord(bytes: Uint8Array, at: number): ByteString {
  return readByteString(bytes, at + KEY_AT, at + KEY_AT + readU16(bytes, at + 4));
}

/** Is negative if the record's key precedes `key`, and 0 if they are equal. */
export function compareKey(bytes: Uint8Array, at: number, key: ByteString): number {
  const length = readU16(bytes, at + 4);
  const common = Math.min(length, key.length);
  for (let index = 0; index < common; index++) {
    const difference = bytes[at + KEY_AT + index]! - key.charCodeAt(index);
    if (difference !== 0) return difference;
  }
  return length - key.length;
}

/** Copies the record between two offsets to the heap. The caller knows its key. */
export function entryOfRecord(
  bytes: Uint8Array,
  at: number,
  end: number,
  { hash, name }: Named,
  epoch: number,
): StoredEntry {
  const head = readHead(bytes, at);
  const { type, size, contentBytes, expiry, unixMs } = head;
  const leaf = readByteString(bytes, at + bodyOffsetOf(head), end);
  let value: RedisValue = leaf;
  if (head.hasFieldExpiries === true) value = StoredHash.withExpiries({ leaf, size, contentBytes });
  else if (type !== 'string') value = collectionOfContent(type, { leaf, size, contentBytes });
  return { hash, name, value, expiry, unixMs, epoch };
}

function writeU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value & 0xff;
  bytes[at + 1] = value >>> 8;
}

function readU16(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}

function writeTime(bytes: Uint8Array, at: number, value: number): void {
  time[0] = value;
  for (let index = 0; index < TIME_BYTES; index++) bytes[at + index] = timeBytes[index]!;
}

function readTime(bytes: Uint8Array, at: number): number {
  for (let index = 0; index < TIME_BYTES; index++) timeBytes[index] = bytes[at + index]!;
  return time[0]!;
}
