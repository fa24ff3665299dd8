/**
 * A stored value: a number, a string or bytes. The kind is part of the value and never guessed.
 *
 * `parseU64` accepts only numerals that print as they were typed, such as `5`. It rejects `007`,
 * `+1` and `1e3`, so that no input changes silently.
 */

import { hasEqualBytes } from '../../../base/bytes.ts';
import { utf8SizeBytes } from '../../../base/codec/utf8.ts';

export type Value =
  /** An exact integer from 0 to 2^64 - 1. */
  | { readonly kind: 'u64'; readonly value: bigint }
  | { readonly kind: 'text'; readonly value: string }
  | { readonly kind: 'bytes'; readonly value: Uint8Array };

/** A value as bytes. A string is encoded as valid UTF-8. */
export interface EncodedValue {
  readonly kind: 'text' | 'bytes';
  readonly bytes: Uint8Array;
}

export interface VersionedValue {
  readonly value: Value;
  /** The log index of the entry that last wrote the value. */
  readonly version: number;
}

export const MAX_U64 = 2n ** 64n - 1n;

const CANONICAL_DECIMAL = /^(?:0|[1-9][0-9]{0,19})$/;

/** Parses a canonical decimal u64. Returns undefined for any other string. */
export function parseU64(text: string): bigint | undefined {
  if (!CANONICAL_DECIMAL.test(text)) return undefined;
  const number = BigInt(text);
  return number <= MAX_U64 ? number : undefined;
}

export function isU64(number: bigint): boolean {
  return number >= 0n && number <= MAX_U64;
}

/** Compares kind and content, so the number 5 differs from the string "5". */
export function isEqualValue(a: Value, b: Value): boolean {
  if (a.kind === 'bytes') return b.kind === 'bytes' && hasEqualBytes(a.value, b.value);
  return a.kind === b.kind && a.value === b.value;
}

/** The size of the content alone, or Infinity for a string with a lone surrogate. */
export function valueSizeBytes(value: Value): number {
  switch (value.kind) {
    case 'u64':
      return 8;
    case 'text':
      return utf8SizeBytes(value.value) ?? Infinity;
    case 'bytes':
      return value.value.byteLength;
  }
}
