/** Converts between numbers and text as C's `strtod` and `printf` do. */

import { allocateString, charge, chargeScan } from './meter.ts';
import type { Value } from './values.ts';

const DECIMAL = /[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?/iy;
const HEXADECIMAL = /([+-]?)0x(?=\.?[\da-f])([\da-f]*)\.?([\da-f]*)(?:p([+-]?\d+))?/iy;
const NOT_FINITE = /([+-]?)(?:(inf(?:inity)?)|nan)/iy;

/** Reads the longest number that starts at `start`. */
export function scanNumber(
  text: string,
  start: number,
): { value: number; end: number } | undefined {
  const integer = scanShortInteger(text, start);
  if (integer !== undefined) return integer;
  const matchOf = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = start;
    const match = pattern.exec(text);
    charge(match === null ? 4 : 16 + 2 * match[0].length);
    return match;
  };
  let match = matchOf(HEXADECIMAL);
  if (match !== null) return { value: hexadecimalValue(match), end: HEXADECIMAL.lastIndex };
  match = matchOf(DECIMAL);
  if (match !== null) {
    // Correct rounding of many digits needs big integers.
    if (match[0].length > 17) charge(150);
    return { value: Number(match[0]), end: DECIMAL.lastIndex };
  }
  match = matchOf(NOT_FINITE);
  if (match === null) return undefined;
  const magnitude = match[2] === undefined ? NaN : Infinity;
  return { value: match[1] === '-' ? -magnitude : magnitude, end: NOT_FINITE.lastIndex };
}

function scanShortInteger(text: string, start: number): { value: number; end: number } | undefined {
  charge(4);
  let value = 0;
  let end = start;
  for (; end < text.length; end++) {
    const code = text.charCodeAt(end);
    if (code >= 48 && code <= 57 && end - start < 15) value = value * 10 + (code - 48);
    else if (code <= 32 || code === 44 || code === 93 || code === 125) break;
    else return undefined;
  }
  return end > start ? { value, end } : undefined;
}

function hexadecimalValue([, sign, whole = '', fraction = '', power = '0']: string[]): number {
  charge(30);
  const digits = (whole + fraction).replace(/^0+/, '');
  const kept = digits.slice(0, 32);
  const exponent = Number(power) + 4 * (digits.length - kept.length - fraction.length);
  const magnitude = scale(Number(`0x0${kept}`), exponent);
  return sign === '-' ? -magnitude : magnitude;
}

/** Multiplies by a power of two that may itself be too large or too small for a double. */
export function scale(value: number, exponent: number): number {
  const bounded = Math.max(-2_200, Math.min(2_200, exponent));
  const third = Math.trunc(bounded / 3);
  return value * 2 ** third * 2 ** third * 2 ** (bounded - 2 * third);
}

export function isSpace(code: number): boolean {
  return code === 32 || (code >= 9 && code <= 13);
}

export function skipSpaces(text: string, start: number): number {
  let end = start;
  while (end < text.length && isSpace(text.charCodeAt(end))) end++;
  chargeScan(end - start);
  return end;
}

/** Checks that only white space follows. Lua uses C strings here, so a zero byte ends the text. */
export function endsAt(text: string, index: number): boolean {
  const end = skipSpaces(text, index);
  return end === text.length || text.charCodeAt(end) === 0;
}

/** Returns the number that a value stands for in arithmetic. */
export function toNumber(value: Value): number | undefined {
  if (typeof value === 'number') return value;
  if (typeof value !== 'string') return undefined;
  const number = scanNumber(value, skipSpaces(value, 0));
  return number !== undefined && endsAt(value, number.end) ? number.value : undefined;
}

/** Returns the string that a value stands for in a concatenation. */
export function toText(value: Value): string | undefined {
  if (typeof value === 'string') return value;
  return typeof value === 'number' ? formatNumber(value, 14) : undefined;
}

/** Converts to a signed 64-bit integer. As on x86-64, a number out of range gives the minimum. */
export function toInteger(value: number): number {
  return Math.abs(value) < 2 ** 63 ? Math.trunc(value) + 0 : -(2 ** 63);
}

/** Converts to an unsigned 64-bit integer, also as on x86-64. */
export function toUnsigned(value: number): bigint {
  charge(12);
  if (value >= 2 ** 63) return value < 2 ** 64 ? BigInt(value) : 0n;
  return BigInt.asUintN(64, BigInt(toInteger(value)));
}

/** JavaScript hides the sign of NaN. The NaN that arithmetic gives on x86-64 is negative. */
export function isNegative(value: number): boolean {
  return !(value >= 0) || Object.is(value, -0);
}

const POWERS_OF_TEN = Array.from({ length: 23 }, (_, power) => Number(`1e${power}`));

/** Formats like `%.14g` for a precision of 14. */
export function formatNumber(value: number, precision: number): string {
  const magnitude = Math.abs(value);
  const isPlain = Number.isSafeInteger(value) && magnitude < POWERS_OF_TEN[precision]!;
  if (isPlain && value !== 0) {
    charge(magnitude < 2 ** 31 ? 4 : 14);
    allocateString(0);
    return String(value);
  }
  const digits = magnitude === 0 ? '0' : formatMagnitude(magnitude, 'g', precision, false);
  return isNegative(value) ? `-${digits}` : digits;
}

/** Formats a number that is not negative. `isAlternate` is the flag `#`. */
export function formatMagnitude(
  value: number,
  style: 'e' | 'f' | 'g',
  precision: number,
  isAlternate: boolean,
): string {
  if (!Number.isFinite(value)) return value === Infinity ? 'inf' : 'nan';
  // The engine needs big integers for some values, and their size grows with the exponent.
  const bits = value === 0 ? 0 : Math.ceil(Math.abs(Math.log2(value)));
  charge(30 + bits + precision * (3 + (bits >> 6)));
  allocateString(160 + precision + (bits >> 1));
  const withPoint = (whole: string, fraction: string): string =>
    fraction !== '' || isAlternate ? `${whole}.${fraction}` : whole;
  if (style === 'f') {
    if (value >= 1e21) return withPoint(BigInt(value).toString(), '0'.repeat(precision));
    const text = roundTieToEven(value.toFixed(precision), value, precision);
    return precision === 0 ? withPoint(text, '') : text;
  }
  const count = style === 'e' ? precision + 1 : Math.max(precision, 1);
  const text = value.toExponential(count - 1);
  const mark = text.indexOf('e');
  const exponent = Number(text.slice(mark + 1));
  const digits = roundTieToEven(text.charAt(0) + text.slice(2, mark), value, count - 1 - exponent);
  const trim = style === 'g' && !isAlternate ? withoutTrailingZeros : String;
  if (style === 'e' || exponent < -4 || exponent >= count) {
    const suffix = `e${exponent < 0 ? '-' : '+'}${String(Math.abs(exponent)).padStart(2, '0')}`;
    return withPoint(digits.charAt(0), trim(digits.slice(1))) + suffix;
  }
  if (exponent < 0) return withPoint('0', '0'.repeat(-exponent - 1) + trim(digits));
  return withPoint(digits.slice(0, exponent + 1), trim(digits.slice(exponent + 1)));
}

function withoutTrailingZeros(digits: string): string {
  let end = digits.length;
  while (end > 0 && digits.charCodeAt(end - 1) === 48) end--;
  return digits.slice(0, end);
}

/** JavaScript rounds an exact tie up, and C rounds it to an even digit. */
function roundTieToEven(rounded: string, value: number, decimals: number): string {
  const last = rounded.charCodeAt(rounded.length - 1) - 48;
  if (last % 2 === 0) return rounded;
  const unit = POWERS_OF_TEN[-decimals] ?? NaN;
  const isTie = decimals >= 0 ? (value * 2 ** (decimals + 1)) % 2 === 1 : value % unit === unit / 2;
  return isTie ? rounded.slice(0, -1) + String(last - 1) : rounded;
}
