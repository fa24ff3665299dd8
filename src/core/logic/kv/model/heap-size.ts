/** What strings and values take on V8's heap. */

import type { Value } from './value.js';

/** The header and padding of a string, and the reference to it. */
const STRING_OVERHEAD_BYTES = 32;
const TWO_BYTE_CHARACTER = /[\u0100-\uffff]/;

/** V8 stores two bytes for each character if any of them is above U+00FF. */
export function stringHeapBytes(text: string | undefined): number {
  if (text === undefined) return 0;
  return STRING_OVERHEAD_BYTES + text.length * (TWO_BYTE_CHARACTER.test(text) ? 2 : 1);
}

/** The memory for the content of a decoded value. Bytes are stored outside the heap. */
export function valueMemoryBytes(value: Value): number {
  if (value.kind === 'u64') return 0;
  return value.kind === 'text' ? stringHeapBytes(value.value) : value.value.length;
}
