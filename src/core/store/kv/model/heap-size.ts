/** What strings and values take on V8's heap. */

import type { Value } from './value.ts';

/** The header and padding of a string, and the reference to it. */
const STRING_OVERHEAD_BYTES = 32;
const TWO_BYTE_CHARACTER = /[\u0100-\uffff]/;
const TOP_BITS = 0x80808080 | 0;

/** V8 stores two bytes for each character if any of them is above U+00FF. */
export function stringHeapBytes(text: string | undefined): number {
  if (text === undefined) return 0;
  return STRING_OVERHEAD_BYTES + text.length * (TWO_BYTE_CHARACTER.test(text) ? 2 : 1);
}

/**
 * Equals `stringHeapBytes` of the text that these valid UTF-8 bytes encode. It examines four bytes at
 * a time, which is several times faster than decoding them.
 */
export function utf8HeapBytes(bytes: Uint8Array): number {
  const { length } = bytes;
  const view = new DataView(bytes.buffer, bytes.byteOffset, length);
  let unitCount = length;
  let wideLeads = 0;
  for (let at = 0; at < length;) {
    const isWhole = at + 4 <= length;
    const word = isWhole ? view.getInt32(at, true) : bytes[at]!;
    at += isWhole ? 4 : 1;
    if ((word & TOP_BITS) === 0) continue;
    // The top bit of each byte says whether it has the named pattern.
    const leads = word & (word << 1);
    const continuations = word & ~leads;
    const leadsOfPairs = leads & (leads << 2);
    unitCount += countTopBits(leadsOfPairs) - countTopBits(continuations);
    // A character above U+00FF begins with 0xC4 or more.
    wideLeads |= leads & ((word & 0x3c3c3c3c) + 0x7c7c7c7c);
  }
  return STRING_OVERHEAD_BYTES + unitCount * ((wideLeads & TOP_BITS) === 0 ? 1 : 2);
}

function countTopBits(word: number): number {
  return Math.imul((word & TOP_BITS) >>> 7, 0x01010101) >>> 24;
}

/** The memory for the content of a decoded value. Bytes are stored outside the heap. */
export function valueMemoryBytes(value: Value): number {
  if (value.kind === 'u64') return 0;
  return value.kind === 'text' ? stringHeapBytes(value.value) : value.value.length;
}
