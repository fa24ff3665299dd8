/** Reads and prints the doubles of Redis, such as scores. Reading follows C's `strtod`. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { parseSmallInteger } from './arguments.ts';
import { decimalOf } from './double-digits.ts';
import { asCString, CommandError } from './errors.ts';
import type { Reply } from './reply.ts';

export const NOT_A_FLOAT = 'ERR value is not a valid float';
/** Printing a score takes much longer than writing any other item of a reply. */
export const SCORE_WORK = 25;

/** Redis prints every digit of an integer up to this one, and of a larger one with few zeros at its end. */
const MAX_EXACT_INTEGER = 2 ** 62;
const MAX_ADDED_ZEROS = 7;
/** Redis prints a fraction with an exponent only if it exceeds both of these. */
const MAX_PLACES = 6;
const MAX_PLAIN_EXPONENT = 3;
/** The exact decimal form of any double is shorter. The bound keeps the time of a parse small. */
const MAX_LENGTH = 2_048;
const DECIMAL = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const HEXADECIMAL = /^([+-]?)0x(?=\.?[\da-f])([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;
const INFINITY = /^[+-]?inf(?:inity)?$/i;
const ZERO = /^[+-]?(?:[0.]+(?:e|$)|0x[0.]+(?:p|$))/i;
const LEADING_SPACE = /^[ \t-\r]+(?=[^ \t-\r])/;

/** Parses a number that a command stores. Spaces, NaN, overflow and underflow are errors. */
export function doubleOf(bytes: ByteString, error = NOT_A_FLOAT): number {
  const number = parseDouble(bytes);
  if (number === undefined || isOutOfRange(number, bytes)) throw new CommandError(error);
  return number;
}

/** Parses an end of a range of scores, which may overflow to an infinity or underflow to 0. */
export function parseBound(bytes: ByteString): number | undefined {
  return parseDouble(bytes) ?? parseDouble(lenientFormOf(bytes));
}

/** Parses a weight of SORT. */
export function parseWeight(bytes: ByteString): number | undefined {
  const integer = parseSmallInteger(bytes);
  if (integer !== undefined) return integer;
  const text = lenientFormOf(bytes);
  const number = parseDouble(text);
  return number === undefined || isOutOfRange(number, text) ? undefined : number;
}

/** In a number that it only compares, Redis skips leading spaces and stops at a zero byte. */
function lenientFormOf(bytes: ByteString): ByteString {
  const text = asCString(bytes, MAX_LENGTH + 1);
  if (text.length > MAX_LENGTH) return text;
  return text === '' ? '0' : text.replace(LEADING_SPACE, '');
}

/** Whether `number` is infinite or zero only because `bytes` spell too large or small a number. */
function isOutOfRange(number: number, bytes: ByteString): boolean {
  if (number === 0) return bytes.length > 1 && !ZERO.test(bytes);
  return !Number.isFinite(number) && !INFINITY.test(bytes);
}

function parseDouble(bytes: ByteString): number | undefined {
  const integer = parseSmallInteger(bytes);
  if (integer !== undefined) return integer;
  if (bytes === '-inf') return -Infinity;
  if (bytes === '+inf') return Infinity;
  if (bytes.length > MAX_LENGTH) return undefined;
  if (isPlainDecimal(bytes) || DECIMAL.test(bytes)) return Number(bytes);
  if (INFINITY.test(bytes)) return bytes.startsWith('-') ? -Infinity : Infinity;
  return parseHexadecimal(bytes);
}

/** Recognises digits with at most one point among them, such as a timestamp. */
function isPlainDecimal(bytes: ByteString): boolean {
  let points = 0;
  for (let at = 0; at < bytes.length; at++) {
    const byte = bytes.charCodeAt(at);
    if (byte === 0x2e) points += 1;
    else if (byte < 0x30 || byte > 0x39) return false;
  }
  return points <= 1 && bytes.length > points;
}

function parseHexadecimal(bytes: ByteString): number | undefined {
  const match = HEXADECIMAL.exec(bytes);
  if (match === null) return undefined;
  const [, sign, whole = '', fraction = '', power = '0'] = match;
  const digits = (whole + fraction).replace(/^0+/, '');
  if (digits === '') return sign === '-' ? -0 : 0;
  // Beyond 16 digits, the rounding depends only on whether any further digit is not zero.
  const kept = digits.slice(0, 16) + (/[^0]/.test(digits.slice(16)) ? '1' : '0');
  const exponent = Number(power) + 4 * (digits.length - kept.length - fraction.length);
  // Two factors keep each power in range when the product is.
  const half = Math.trunc(Math.max(-4_000, Math.min(exponent, 4_000)) / 2);
  const magnitude = Number(BigInt(`0x${kept}`)) * 2 ** half * 2 ** (exponent - half);
  return sign === '-' ? -magnitude : magnitude;
}

export function doubleReply(number: number): Reply {
  return { kind: 'double', text: formatDouble(number) };
}

/** Prints a text that reads back as `number`, with the digits and the notation of Redis 7.4. */
export function formatDouble(number: number): ByteString {
  if (Number.isSafeInteger(number)) return Object.is(number, -0) ? '-0' : String(number);
  if (Number.isNaN(number)) return 'nan';
  if (number < 0) return `-${formatDouble(-number)}`;
  if (number === Infinity) return 'inf';
  if (Number.isInteger(number) && number <= MAX_EXACT_INTEGER) return BigInt(number).toString();
  const { digits, exponent } = decimalOf(number);
  const placeCount = digits.length - 1 - exponent;
  if (placeCount <= 0 && -placeCount <= MAX_ADDED_ZEROS) return digits.padEnd(exponent + 1, '0');
  if (placeCount <= 0 || (placeCount > MAX_PLACES && Math.abs(exponent) > MAX_PLAIN_EXPONENT)) {
    const fraction = digits.length > 1 ? `.${digits.slice(1)}` : '';
    return `${digits[0]!}${fraction}e${exponent < 0 ? '' : '+'}${exponent}`;
  }
  if (exponent < 0) return `0.${digits.padStart(placeCount, '0')}`;
  return `${digits.slice(0, -placeCount)}.${digits.slice(-placeCount)}`;
}
