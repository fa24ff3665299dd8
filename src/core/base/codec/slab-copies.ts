/**
 * Copies byte ranges into shared slabs, because a separate allocation outside V8's heap takes
 * several times as long as the copy itself.
 *
 * Very small and very large ranges get their own memory. Any other copy keeps its whole slab alive,
 * so use this only for copies that are released together.
 */

const SLAB_BYTES = 64 * 1024;
/** V8 stores typed arrays up to this size in its own heap, where allocation is cheap. */
const MAX_HEAP_BYTES = 64;
const MAX_SLAB_COPY_BYTES = SLAB_BYTES / 8;

export class SlabCopies {
  #slab = new ArrayBuffer(0);
  #usedBytes = 0;

  copy(source: Uint8Array, from: number, to: number): Uint8Array {
    const sizeBytes = to - from;
    if (!fitsSlab(sizeBytes)) return Uint8Array.prototype.slice.call(source, from, to);
    const copy = this.allocate(sizeBytes);
    copy.set(source.subarray(from, to));
    return copy;
  }

  /** Returns zeros. No part of a slab is ever reused. */
  allocate(sizeBytes: number): Uint8Array {
    if (!fitsSlab(sizeBytes)) return new Uint8Array(sizeBytes);
    if (this.#usedBytes + sizeBytes > this.#slab.byteLength) {
      this.#slab = new ArrayBuffer(SLAB_BYTES);
      this.#usedBytes = 0;
    }
    this.#usedBytes += sizeBytes;
    return new Uint8Array(this.#slab, this.#usedBytes - sizeBytes, sizeBytes);
  }
}

function fitsSlab(sizeBytes: number): boolean {
  return sizeBytes > MAX_HEAP_BYTES && sizeBytes <= MAX_SLAB_COPY_BYTES;
}

/**
 * Stands in for `SlabCopies` if the source is never overwritten and is about as large as a slab. A
 * view of it then keeps no more memory alive than a copy would.
 */
export const SLAB_VIEWS: Pick<SlabCopies, 'copy'> = {
  copy: (source, from, to) =>
    to - from <= MAX_HEAP_BYTES
      ? Uint8Array.prototype.slice.call(source, from, to)
      : source.subarray(from, to),
};

/**
 * Stands in for `copies` if the source is never overwritten. A range that takes nearly all of the
 * source's memory is not copied, because a view of it keeps little else alive.
 */
export function withLargeViews(copies: SlabCopies): Pick<SlabCopies, 'copy'> {
  return {
    copy: (source, from, to) =>
      to - from > MAX_SLAB_COPY_BYTES && 16 * (to - from) > 15 * source.buffer.byteLength
        ? source.subarray(from, to)
        : copies.copy(source, from, to),
  };
}

export function isSlabSized({ buffer }: Uint8Array): boolean {
  return buffer.byteLength <= 2 * SLAB_BYTES;
}
