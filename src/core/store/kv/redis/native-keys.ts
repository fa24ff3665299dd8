/**
 * Converts between the bytes of Redis and the native keys and values. A string of database 0 whose
 * key is a valid native key is stored in the native table, where all of omnikv's clients see it.
 * Applying an effect uses these rules, so they belong to the format (O3).
 */

import {
  arrayOfBytes,
  bytesOfText,
  readByteString,
  textOfBytes,
  type ByteString,
} from '../../../base/codec/byte-string.ts';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../../../base/limits.ts';
import { parseU64, type Value } from '../model/value.ts';
import type { StringValue } from '../model/paged-string.ts';

const DIGIT_0 = 0x30;
const DIGIT_9 = 0x39;

/** Returns the native key under which a string at this Redis key is stored, if there is one. */
export function nativeKeyOf(db: number, key: ByteString): string | undefined {
  if (db !== 0 || key.length === 0 || key.length > MAX_KEY_BYTES) return undefined;
  return textOfBytes(key);
}

/** A larger string stays in the Redis data, where only Redis clients can read it. */
export function fitsNativeValue(bytes: StringValue | Uint8Array): boolean {
  return bytes.length <= MAX_VALUE_BYTES;
}

/**
 * Canonical digits become a number and other UTF-8 becomes a string, so that omnikv's own clients
 * can work with them. Every value reads back as the same bytes.
 */
export function valueOfBytes(bytes: ByteString): Value {
  const first = bytes.charCodeAt(0);
  const number = first >= DIGIT_0 && first <= DIGIT_9 ? parseU64(bytes) : undefined;
  if (number !== undefined) return { kind: 'u64', value: number };
  const text = textOfBytes(bytes);
  if (text !== undefined) return { kind: 'text', value: text };
  return { kind: 'bytes', value: arrayOfBytes(bytes) };
}

export function bytesOfValue(value: Value): ByteString {
  if (value.kind === 'text') return bytesOfText(value.value);
  return value.kind === 'u64' ? value.value.toString() : readByteString(value.value);
}
