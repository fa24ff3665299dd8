/**
 * An ordinary buffer through which values enter and leave the slabs in bulk.
 *
 * V8 reads or writes a resizable slab several times slower than an ordinary buffer, whatever the width
 * of the access. Code that handles each byte of a value therefore works here, and the slab sees only
 * whole words.
 */

import { fastViewOf } from '../../../base/codec/byte-string.ts';

const MAX_VALUE_COUNT = 32;

export class ValueBuffer {
  readonly words: Uint32Array;
  readonly bytes: Uint8Array;
  /** The rows whose values `RowValues.gather` copies, and the offset and size of each copy. */
  readonly rows = new Int32Array(MAX_VALUE_COUNT);
  readonly offsets = new Int32Array(MAX_VALUE_COUNT);
  readonly sizes = new Int32Array(MAX_VALUE_COUNT);

  constructor(sizeBytes: number) {
    this.words = new Uint32Array(wordCountOf(sizeBytes));
    this.bytes = fastViewOf(new Uint8Array(this.words.buffer));
  }
}

export function wordCountOf(sizeBytes: number): number {
  return (sizeBytes + 3) >> 2;
}
