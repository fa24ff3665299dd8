/** The containers in which Redis packs the elements of a small collection into one string. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import type { Cursor } from './cursor.ts';
import { byte, encodeInt64, littleEndian } from './encode.ts';
import { check, MalformedError } from './format.ts';

/** A container stores some strings of digits as integers. */
export type Element = ByteString | number | bigint;
export type Elements = Generator<Element, void>;

/**
 * Redis up to 7.2 pads the size that follows an element of one of the `DISPUTED_SIZES`, and Redis 8.8
 * and Valkey 9.1 do not. A server crashes when it reads the other form, and no form suits both.
 */
export const LISTPACK_FORMS = ['old', 'new'] as const;
export type ListpackForm = (typeof LISTPACK_FORMS)[number];
/** Is called only for an element whose encoding depends on the form. */
export type ChooseForm = () => ListpackForm;

const DISPUTED_SIZES = [2 ** 14 - 1, 2 ** 21 - 1];
const END = 0xff;
/** A header has this count if the real one does not fit 16 bits. */
const UNKNOWN_COUNT = 0xffff;
const LISTPACK_HEADER_BYTES = 6;
const ELEMENT_WORK = 4;

/** Redis has used listpacks for streams since version 5, and for the other types since 7. */
export function* listpack(cursor: Cursor): Elements {
  check(cursor.remainingBytes === cursor.uint(4), 'a listpack has a wrong size');
  const count = cursor.uint(2);
  let found = 0;
  for (let first = cursor.u8(); first !== END; first = cursor.u8(), found++) {
    const from = cursor.position - 1;
    const element = listpackElement(cursor, first);
    skipBackLength(cursor, cursor.position - from);
    cursor.meter.charge(ELEMENT_WORK);
    yield element;
  }
  checkEnd(cursor, count, found);
}

function listpackElement(cursor: Cursor, first: number): Element {
  if (first < 0x80) return first;
  if (first < 0xc0) return cursor.raw(first & 0x3f);
  if (first < 0xe0) return (((first << 8) | cursor.u8()) << 19) >> 19;
  if (first < 0xf0) return cursor.raw(((first & 0x0f) << 8) | cursor.u8());
  if (first === 0xf0) return cursor.raw(cursor.uint(4));
  if (first < 0xf4) return cursor.int(first - 0xef);
  check(first === 0xf4, 'a listpack has an invalid element');
  return cursor.int64();
}

/** Each element is followed by its size, in groups of 7 bits. This accepts both forms. */
function skipBackLength(cursor: Cursor, sizeBytes: number): void {
  let stored = cursor.u8();
  while (stored < sizeBytes) stored = stored * 128 + (cursor.u8() & 127);
  check(stored === sizeBytes, 'an element of a listpack has a wrong size');
}

export function* ziplist(cursor: Cursor): Elements {
  check(cursor.remainingBytes === cursor.uint(4), 'a ziplist has a wrong size');
  cursor.skip(4);
  const count = cursor.uint(2);
  let found = 0;
  // Each element begins with the size of the previous one.
  for (let first = cursor.u8(); first !== END; first = cursor.u8(), found++) {
    if (first === 0xfe) cursor.skip(4);
    cursor.meter.charge(ELEMENT_WORK);
    yield ziplistElement(cursor, cursor.u8());
  }
  checkEnd(cursor, count, found);
}

function ziplistElement(cursor: Cursor, first: number): Element {
  if (first < 0x40) return cursor.raw(first);
  if (first < 0x80) return cursor.raw(((first & 0x3f) << 8) | cursor.u8());
  if (first < 0xc0) return cursor.raw(cursor.uint32BigEndian());
  if (first > 0xf0 && first < 0xfe) return first - 0xf1;
  if (first === 0xfe) return cursor.int(1);
  if (first === 0xc0) return cursor.int(2);
  if (first === 0xf0) return cursor.int(3);
  if (first === 0xd0) return cursor.int(4);
  if (first === 0xe0) return cursor.int64();
  throw new MalformedError('a ziplist has an invalid element');
}

export function* intset(cursor: Cursor): Elements {
  const widthBytes = cursor.uint(4);
  const sizeBytes = widthBytes * cursor.uint(4);
  const isValid = [2, 4, 8].includes(widthBytes) && sizeBytes === cursor.remainingBytes;
  check(isValid, 'an intset has a wrong size');
  while (cursor.remainingBytes > 0) {
    cursor.meter.charge(ELEMENT_WORK);
    yield widthBytes === 8 ? cursor.int64() : cursor.int(widthBytes);
  }
}

/** Redis wrote small hashes in this form before version 2.6. Fields and values alternate. */
export function* zipmap(cursor: Cursor): Elements {
  const sizeOf = (first: number): number => (first < 0xfe ? first : cursor.uint(4));
  cursor.skip(1);
  for (let first = cursor.u8(); first !== END; first = cursor.u8()) {
    cursor.meter.charge(2 * ELEMENT_WORK);
    yield cursor.raw(sizeOf(first));
    const sizeBytes = sizeOf(cursor.u8());
    const unusedBytes = cursor.u8();
    yield cursor.raw(sizeBytes);
    cursor.skip(unusedBytes);
  }
  checkEnd(cursor, UNKNOWN_COUNT, 0);
}

function checkEnd(cursor: Cursor, count: number, found: number): void {
  const isComplete = cursor.remainingBytes === 0 && (count === UNKNOWN_COUNT || count === found);
  check(isComplete, 'a packed collection has a wrong number of elements');
}

export function nextElement(elements: Elements): Element {
  const next = elements.next();
  check(next.done !== true, 'a packed collection lacks an element');
  return next.value;
}

export function nextInteger(elements: Elements): number | bigint {
  const element = nextElement(elements);
  check(typeof element !== 'string', 'a packed collection has a string instead of a number');
  return element;
}

export function encodeListpack(
  elements: readonly Element[],
  chooseForm: ChooseForm = () => 'old',
): ByteString {
  let body = '';
  for (const element of elements) {
    const encoded = typeof element === 'string' ? packString(element) : packInteger(element);
    body += encoded + backLengthOf(encoded.length, chooseForm);
  }
  const count = littleEndian(Math.min(elements.length, UNKNOWN_COUNT), 2);
  return littleEndian(LISTPACK_HEADER_BYTES + body.length + 1, 4) + count + body + byte(END);
}

function packString(bytes: ByteString): ByteString {
  const { length } = bytes;
  if (length < 64) return byte(0x80 | length) + bytes;
  if (length < 4_096) return byte(0xe0 | (length >> 8), length & 255) + bytes;
  return `\xf0${littleEndian(length, 4)}${bytes}`;
}

function packInteger(integer: number | bigint): ByteString {
  const number = Number(integer);
  if (number >= 0 && number < 128) return byte(number);
  if (number >= -4_096 && number < 4_096) return byte(0xc0 | ((number >> 8) & 31), number & 255);
  if ((number | 0) === number) return `\xf3${littleEndian(number, 4)}`;
  return `\xf4${encodeInt64(BigInt(integer))}`;
}

function backLengthOf(sizeBytes: number, chooseForm: ChooseForm): ByteString {
  let bytes = '';
  let rest = sizeBytes;
  for (; rest >= 128; rest >>>= 7) bytes = byte((rest & 127) | 128) + bytes;
  const isPadded = DISPUTED_SIZES.includes(sizeBytes) && chooseForm() === 'old';
  return (isPadded ? byte(0, rest | 128) : byte(rest)) + bytes;
}
