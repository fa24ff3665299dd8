/** Reads and prints the doubles of Redis, such as scores, like C's `strtod` and `%.17g`. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { parseSmallInteger } from './arguments.js';
import { asCString, CommandError } from './errors.js';
import type { Reply } from './reply.js';

export const NOT_A_FLOAT = 'ERR value is not a valid float';

const DIGITS = 17;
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

export function formatDouble(number: number): ByteString {
  if (Number.isSafeInteger(number)) return Object.is(number, -0) ? '-0' : String(number);
  if (number < 0) return `-${formatDouble(-number)}`;
  if (number === Infinity) return 'inf';
  const scientific = roundToDigits(number);
  const exponent = Number(scientific.slice(DIGITS + 2));
  let end = DIGITS + 1;
  while (scientific[end - 1] === '0') end -= 1;
  const digits = scientific[0]! + scientific.slice(2, end);
  if (exponent < -4 || exponent >= DIGITS) {
    const power = String(Math.abs(exponent)).padStart(2, '0');
    return `${withPoint(digits, 1)}e${exponent < 0 ? '-' : '+'}${power}`;
  }
  return exponent < 0 ? `0.${'0'.repeat(-exponent - 1)}${digits}` : withPoint(digits, exponent + 1);
}

/** Returns `d.dddde+d` with 17 digits. C rounds a tie to the even digit, and JavaScript rounds it up. */
function roundToDigits(number: number): string {
  const rounded = number.toExponential(DIGITS - 1);
  // A tie has exactly 18 digits, so it has at most 25 binary places.
  if (Number(rounded[DIGITS]) % 2 === 0 || !Number.isInteger(number * 2 ** 25)) return rounded;
  const [exact = '', power = ''] = number.toExponential(60).split('e');
  const isTie = exact.slice(DIGITS + 1) === '5'.padEnd(61 - DIGITS, '0');
  const isEven = Number(exact[DIGITS]) % 2 === 0;
  return isTie && isEven ? `${exact.slice(0, DIGITS + 1)}e${power}` : rounded;
}

function withPoint(digits: string, wholeCount: number): string {
  if (digits.length <= wholeCount) return digits.padEnd(wholeCount, '0');
  return `${digits.slice(0, wholeCount)}.${digits.slice(wholeCount)}`;
}
