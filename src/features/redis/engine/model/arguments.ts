/** Parses the integers and options among a command's arguments as Redis does. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { parseI64 } from '../../../../core/store/kv/model/signed.ts';
import { CommandError, NOT_AN_INTEGER } from './errors.ts';

const MINUS = 0x2d;
const DIGIT_0 = 0x30;
/** The sum of two integers with this many digits is still exact. */
const SMALL_DIGITS = 15;
const MAX_OPTION_LENGTH = 16;

/** Parses a canonical integer of at most 15 digits. Returns undefined for any other string. */
export function parseSmallInteger(bytes: ByteString): number | undefined {
  const { length } = bytes;
  const first = length > 0 && bytes.charCodeAt(0) === MINUS ? 1 : 0;
  if (length === first || length - first > SMALL_DIGITS) return undefined;
  if (length > 1 && bytes.charCodeAt(first) === DIGIT_0) return undefined;
  let number = 0;
  for (let at = first; at < length; at++) {
    const digit = bytes.charCodeAt(at) - DIGIT_0;
    if (digit < 0 || digit > 9) return undefined;
    number = number * 10 + digit;
  }
  return first === 1 ? -number : number;
}

/** Parses a signed 64-bit integer exactly. */
export function bigIntegerOf(bytes: ByteString, error = NOT_AN_INTEGER): bigint {
  const number = parseI64(bytes);
  if (number === undefined) throw new CommandError(error);
  return number;
}

/** Parses a signed 64-bit integer, and rounds it beyond 2^53. This suits counts and positions. */
export function integerOf(bytes: ByteString, error = NOT_AN_INTEGER): number {
  return parseSmallInteger(bytes) ?? Number(bigIntegerOf(bytes, error));
}

/** Like `integerOf`, with the same error for a number below `min`. */
export function integerFrom(min: number, bytes: ByteString, error: string): number {
  const number = integerOf(bytes, error);
  if (number < min) throw new CommandError(error);
  return number;
}

/** Parses a count that may be 0. */
export function countOf(bytes: ByteString): number {
  return integerFrom(0, bytes, 'ERR value is out of range, must be positive');
}

/** Parses a count whose sign selects a mode, so that its negation must be a 64-bit integer too. */
export function signedCountOf(bytes: ByteString): number {
  if (bytes !== '-9223372036854775808') return integerOf(bytes);
  throw new CommandError(
    'ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807',
  );
}

/** Returns an argument in lower case, or the empty string if it is missing or too long for an option. */
export function optionOf(bytes: ByteString | undefined): string {
  return bytes === undefined || bytes.length > MAX_OPTION_LENGTH ? '' : bytes.toLowerCase();
}
