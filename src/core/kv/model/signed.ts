/**
 * Values as Redis sees them: strings of bytes, in which the number 5 and the string "5" are the
 * same, and which count as signed 64-bit integers.
 */

import { hasEqualBytes } from '../../bytes.js';
import { isEqualValue, type Value } from './value.js';

export const MIN_I64 = -(2n ** 63n);
export const MAX_I64 = 2n ** 63n - 1n;

const MAX_I64_LENGTH = 20;
const CANONICAL_DECIMAL = /^(?:0|-?[1-9][0-9]{0,18})$/;

const encoder = new TextEncoder();

export function isI64(number: bigint): boolean {
  return number >= MIN_I64 && number <= MAX_I64;
}

/** Parses a canonical decimal. Returns undefined for any other string, such as `+1` or `-0`. */
export function parseI64(text: string): bigint | undefined {
  if (!CANONICAL_DECIMAL.test(text)) return undefined;
  const number = BigInt(text);
  return isI64(number) ? number : undefined;
}

/** The integer that a value of any kind spells, or undefined if it spells none. */
export function i64OfValue({ kind, value }: Value): bigint | undefined {
  if (kind === 'u64') return isI64(value) ? value : undefined;
  if (value.length > MAX_I64_LENGTH) return undefined;
  return parseI64(kind === 'text' ? value : String.fromCharCode(...value));
}

/** A negative integer is stored as a string, because the store's numbers are unsigned. */
export function valueOfI64(number: bigint): Value {
  return number < 0n ? { kind: 'text', value: number.toString() } : { kind: 'u64', value: number };
}

/** Compares a number by its decimal digits, and a string by its UTF-8. */
export function hasSameBytes(a: Value, b: Value): boolean {
  return a.kind === b.kind ? isEqualValue(a, b) : hasEqualBytes(bytesOf(a), bytesOf(b));
}

function bytesOf({ kind, value }: Value): Uint8Array {
  return kind === 'bytes' ? value : encoder.encode(value.toString());
}
