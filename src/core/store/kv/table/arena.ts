/**
 * Cuts many small typed arrays from few buffers. This is for arrays that live about as long as the
 * arena, because each keeps its whole buffer alive.
 *
 * While a garbage collection is under way, V8 may mark a part of the heap for each new buffer, which
 * takes about a millisecond. A step that allocated hundreds of them would do the whole collection,
 * whose length grows with the store (R8).
 */

const MAX_BUFFER_BYTES = 512 * 1_024;
const ALIGNMENT_BYTES = 8;

interface ArrayType<View> {
  readonly BYTES_PER_ELEMENT: number;
  new (buffer: ArrayBuffer, byteOffset: number, length: number): View;
}

export class Arena {
  #buffer: ArrayBuffer | undefined;
  #usedBytes = 0;

  /** Returns an array of zeros. */
  allocate<View>(type: ArrayType<View>, length: number): View {
    const sizeBytes =
      Math.ceil((length * type.BYTES_PER_ELEMENT) / ALIGNMENT_BYTES) * ALIGNMENT_BYTES;
    const capacity = this.#buffer?.byteLength ?? 0;
    if (this.#buffer === undefined || this.#usedBytes + sizeBytes > capacity) {
      // The buffers grow by doubling, so that a small store is small.
      this.#buffer = new ArrayBuffer(Math.max(sizeBytes, Math.min(2 * capacity, MAX_BUFFER_BYTES)));
      this.#usedBytes = 0;
    }
    const view = new type(this.#buffer, this.#usedBytes, length);
    this.#usedBytes += sizeBytes;
    return view;
  }
}
