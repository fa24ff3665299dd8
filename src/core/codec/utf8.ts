/**
 * Keys and texts as UTF-8: their bytes, and their size and order without encoding them.
 *
 * A string with a lone surrogate has no UTF-8 form; it is refused rather than replaced. Keys are
 * ordered by their UTF-8 bytes, which is the order of code points and not JavaScript's `<`: that one
 * compares UTF-16 units and puts U+10000 and above before U+E000 to U+FFFF.
 */

import { utf8ByteLength } from '../text.js';
import { MAX_SHORT_ASCII, shortAscii } from './short-ascii.js';

const encoder = new TextEncoder();
/** `ignoreBOM` keeps a leading U+FEFF, which is part of the key. */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Up to here, a loop writes ASCII faster than a call into the engine's encoder. */
const SHORT = 64;
const FIRST_SURROGATE = 0xd800;
const AFTER_SURROGATES = 0xe000;

/** The length in UTF-8; undefined if the text has a lone surrogate. */
export function utf8SizeBytes(text: string): number | undefined {
  const sizeBytes = utf8ByteLength(text);
  return sizeBytes === -1 ? undefined : sizeBytes;
}

/** Negative, zero or positive, by UTF-8 bytes. Both strings are valid Unicode. */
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

/** Surrogates stand for code points above U+FFFF: they move behind U+E000 to U+FFFF. */
function rank(unit: number): number {
  if (unit < FIRST_SURROGATE) return unit;
  return unit >= AFTER_SURROGATES ? unit - 0x800 : unit + 0x2000;
}

/** Writes `text`, whose byte length the caller has measured and made room for. */
export function writeUtf8(
  text: string,
  sizeBytes: number,
  target: Uint8Array,
  offset: number,
): void {
  if (sizeBytes === text.length && sizeBytes <= SHORT) {
    for (let i = 0; i < sizeBytes; i++) target[offset + i] = text.charCodeAt(i);
  } else {
    encoder.encodeInto(text, target.subarray(offset, offset + sizeBytes));
  }
}

/** The text of a range; undefined if the bytes are not UTF-8. */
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

/** Makes no string of ASCII. */
export function isUtf8(bytes: Uint8Array): boolean {
  return isAscii(bytes, 0, bytes.length) || readUtf8(bytes, 0, bytes.length) !== undefined;
}

function isAscii(bytes: Uint8Array, from: number, to: number): boolean {
  let bits = 0;
  for (let i = from; i < to; i++) bits |= bytes[i]!;
  return bits < 0x80;
}
