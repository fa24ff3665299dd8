/**
 * Values as Redis sees them: strings of bytes, in which the number 5 and the string "5" are the
 * same, and which count as signed 64-bit integers.
 */

import { hasEqualBytes } from '../../../base/bytes.ts';
import { isI64, parseI64 } from '../model/signed.ts';
import { isEqualValue, type Value } from '../model/value.ts';

const MAX_I64_LENGTH = 20;

const encoder = new TextEncoder();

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
