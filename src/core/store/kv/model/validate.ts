/**
 * Validates keys and values (R5). The client checks them before sending, and so do `writeKey` and
 * `writeValue`.
 *
 * A check reports what is wrong and repairs nothing: no value is truncated, trimmed or replaced.
 */

import { OmnikvError, type ErrorId } from '../../../base/errors.ts';
import {
  MAX_CLIENT_FRAME_BYTES,
  MAX_KEY_BYTES,
  MAX_KEYS_PER_DELETE,
  MAX_VALUE_BYTES,
} from '../../../base/limits.ts';
import type { ScanRange } from './scan.ts';
import { utf8SizeBytes } from '../../../base/codec/utf8.ts';
import { isU64, MAX_U64, valueSizeBytes, type Value } from './value.ts';

export interface Violation {
  readonly code: ErrorId;
  readonly message: string;
}

/** An upper bound for the size of a frame without its keys and values. */
export const FRAME_OVERHEAD_BYTES = 4_096;

/** Throws the violation as an error, if there is one. */
export function refuse(violation: Violation | undefined): void {
  if (violation !== undefined) throw new OmnikvError(violation.code, violation.message);
}

export function checkKey(key: string): Violation | undefined {
  if (key.length === 0) return invalidKey('a key has at least 1 byte');
  if (isSurelyValid(key, MAX_KEY_BYTES)) return undefined;
  const sizeBytes = utf8SizeBytes(key);
  if (sizeBytes === undefined) return invalidKey('the key has a lone surrogate: no UTF-8 form');
  if (sizeBytes > MAX_KEY_BYTES) {
    return invalidKey(`the key has ${sizeBytes} bytes, at most ${MAX_KEY_BYTES} are allowed`);
  }
  return undefined;
}

export function checkValue(value: Value): Violation | undefined {
  if (value.kind === 'u64') return checkU64(value.value);
  if (value.kind === 'text' && isSurelyValid(value.value, MAX_VALUE_BYTES)) return undefined;
  const sizeBytes = valueSizeBytes(value);
  if (sizeBytes === Infinity) return invalidValue('the text has a lone surrogate: no UTF-8 form');
  if (sizeBytes <= MAX_VALUE_BYTES) return undefined;
  return tooLarge(`the value has ${sizeBytes} bytes, at most ${MAX_VALUE_BYTES} are allowed`);
}

export function checkU64(value: bigint): Violation | undefined {
  return isU64(value) ? undefined : invalidValue(`${value} is not between 0 and ${MAX_U64}`);
}

/**
 * Checks two values of one operation. One value of the maximum size fits a network frame, but two
 * do not.
 */
export function checkPair(first: Value, second: Value): Violation | undefined {
  const violation = checkValue(first) ?? checkValue(second);
  if (violation !== undefined) return violation;
  const sizeBytes = valueSizeBytes(first) + valueSizeBytes(second);
  if (sizeBytes <= MAX_CLIENT_FRAME_BYTES - FRAME_OVERHEAD_BYTES) return undefined;
  return tooLarge(`the two values have ${sizeBytes} bytes together`);
}

export function checkKeys(keys: readonly string[]): Violation | undefined {
  if (keys.length < 1 || keys.length > MAX_KEYS_PER_DELETE) {
    const message = `a delete names 1 to ${MAX_KEYS_PER_DELETE} keys, not ${keys.length}`;
    return { code: 'OMNIKV_USAGE', message };
  }
  for (const key of keys) {
    const violation = checkKey(key);
    if (violation !== undefined) return violation;
  }
  return undefined;
}

/** A bound may be one byte longer than a key, so that it can follow the longest key. */
export function checkScanBounds(bounds: ScanRange): Violation | undefined {
  for (const text of [bounds.prefix, bounds.from ?? '', bounds.to ?? '']) {
    const sizeBytes = utf8SizeBytes(text);
    if (sizeBytes === undefined) return invalidKey('a bound of the scan has a lone surrogate');
    if (sizeBytes > MAX_KEY_BYTES + 1)
      return invalidKey(`a bound of the scan has ${sizeBytes} bytes`);
  }
  if (Number.isSafeInteger(bounds.limit) && bounds.limit >= 1) return undefined;
  return {
    code: 'OMNIKV_USAGE',
    message: `the limit of a scan is at least 1, not ${bounds.limit}`,
  };
}

/**
 * Accepts most strings without measuring them: a UTF-16 unit takes at most three bytes of UTF-8.
 */
function isSurelyValid(text: string, maxBytes: number): boolean {
  return 3 * text.length <= maxBytes && text.isWellFormed();
}

function invalidKey(message: string): Violation {
  return { code: 'OMNIKV_INVALID_KEY', message };
}

function invalidValue(message: string): Violation {
  return { code: 'OMNIKV_INVALID_VALUE', message };
}

function tooLarge(message: string): Violation {
  return { code: 'OMNIKV_VALUE_TOO_LARGE', message };
}

export function usage(message: string): Violation {
  return { code: 'OMNIKV_USAGE', message };
}
