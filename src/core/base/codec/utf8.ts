/**
 * Encodes and decodes UTF-8, and computes the UTF-8 size and order of strings without encoding
 * them.
 *
 * A string with a lone surrogate has no UTF-8 form, so callers must reject it before writing it;
 * `utf8SizeBytes` detects one. Keys are ordered by their UTF-8 bytes, which is code point order.
 * JavaScript's `<` differs: it compares UTF-16 code units, and so puts U+10000 and above before
 * U+E000 to U+FFFF.
 */

import { utf8ByteLength } from '../text.ts';
import { isUtf8Array, nativeUtf8Size, writeByteString } from './byte-string.ts';
import { MAX_SHORT_ASCII, shortAscii } from './short-ascii.ts';

const encoder = new TextEncoder();
/** `ignoreBOM` keeps a leading U+FEFF, which is part of the key. */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Up to this length, a loop is faster than a call into Node. */
const SHORT = 64;
const FIRST_SURROGATE = 0xd800;
const AFTER_SURROGATES = 0xe000;

/** Returns the UTF-8 length in bytes, or undefined if `text` contains a lone surrogate. */
export function utf8SizeBytes(text: string): number | undefined {
  if (text.length > SHORT) return text.isWellFormed() ? nativeUtf8Size(text) : undefined;
  const sizeBytes = utf8ByteLength(text);
  return sizeBytes === -1 ? undefined : sizeBytes;
}

/** Compares two well-formed strings by their UTF-8 bytes, for use as a sort comparator. */
export function compareKeys(a: string, b: string): number {
  if (a === b) return 0;
  const shared = Math.min(a.length, b.length);
  for (let at = 0; at < shared; at++) {
    const difference = a.charCodeAt(at) - b.charCodeAt(at);
    if (difference === 0) continue;
    return rank(a.charCodeAt(at)) - rank(b.charCodeAt(at));
  }
  return a.length - b.length;
}

/** Ranks surrogates after U+E000 to U+FFFF, because they encode code points above U+FFFF. */
function rank(unit: number): number {
  if (unit < FIRST_SURROGATE) return unit;
  return unit >= AFTER_SURROGATES ? unit - 0x800 : unit + 0x2000;
}

/** Writes `text`, whose UTF-8 length is `sizeBytes`. The caller ensures that it fits. */
export function writeUtf8(
  text: string,
  sizeBytes: number,
  target: Uint8Array,
  offset: number,
): void {
  if (sizeBytes === text.length) writeByteString(text, target, offset);
  else encoder.encodeInto(text, target.subarray(offset, offset + sizeBytes));
}

/** Decodes `bytes[from, to)`. Returns undefined if the range is not valid UTF-8. */
export function readUtf8(bytes: Uint8Array, from: number, to: number): string | undefined {
  if (to - from <= MAX_SHORT_ASCII && isAscii(bytes, from, to)) {
    return shortAscii(bytes, from, to - from);
  }
  try {
    return decoder.decode(bytes.subarray(from, to));
  } catch {
    // A fatal decoder throws for malformed input only.
    return undefined;
  }
}

/** Validates UTF-8 without allocating a string. */
export function isUtf8(bytes: Uint8Array): boolean {
  return (bytes.length <= SHORT && isAscii(bytes, 0, bytes.length)) || isUtf8Array(bytes);
}

function isAscii(bytes: Uint8Array, from: number, to: number): boolean {
  let bits = 0;
  for (let i = from; i < to; i++) bits |= bytes[i]!;
  return bits < 0x80;
}
