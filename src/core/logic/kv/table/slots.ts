/**
 * A pool of equally sized slots without gaps. A slot holds its owner's row (u32), then a value.
 *
 * The slabs are ordinary buffers. A resizable one could shrink in place, but V8 reads and writes its
 * bytes several times slower.
 */

import { fastViewOf } from '../../../base/codec/byte-string.js';

export const OWNER_BYTES = 4;
/** From this size on, malloc maps a buffer separately, and returns it to the system when it is freed. */
const SLAB_BYTES = 256 * 1_024;
/** This share of a slab stays empty, so that repeatedly adding and removing a value allocates nothing. */
const SPARE_SHARE = 1 / 4;

interface Slab {
  readonly buffer: ArrayBuffer;
  readonly words: Uint32Array;
  readonly bytes: Uint8Array;
}

export class Slots {
  readonly #slotBytes: number;
  readonly #perSlab: number;
  readonly #slabs: Slab[] = [];
  #count = 0;
  #capacity = 0;

  constructor(slotBytes: number) {
    this.#slotBytes = slotBytes;
    this.#perSlab = Math.ceil(SLAB_BYTES / slotBytes);
  }

  get slabBytes(): number {
    return this.#slabs.reduce((sum, { buffer }) => sum + buffer.byteLength, 0);
  }

  take(row: number): number {
    const slot = this.#count++;
    if (slot === this.#capacity) this.#grow();
    this.#slabOf(slot).words[this.#wordOf(slot)] = row;
    return slot;
  }

  /** Frees a slot by moving the last one into it. Returns the row that owns the moved slot. */
  free(slot: number): number {
    const last = --this.#count;
    const from = this.#wordOf(last);
    const moved = this.#slabOf(last).words.subarray(from, from + this.#slotBytes / OWNER_BYTES);
    const row = moved[0]!;
    this.#slabOf(slot).words.set(moved, this.#wordOf(slot));
    if (this.#capacity - last >= (1 + SPARE_SHARE) * this.#perSlab) this.#shrink();
    return row;
  }

  bytesOf(slot: number, sizeBytes: number): Uint8Array {
    return new Uint8Array(this.#slabOf(slot).buffer, this.offsetOf(slot), sizeBytes);
  }

  slabOf(slot: number): Uint8Array {
    return this.#slabOf(slot).bytes;
  }

  offsetOf(slot: number): number {
    return (this.#wordOf(slot) + 1) * OWNER_BYTES;
  }

  /** The first slab grows by doubling, so that a small store is small. */
  #grow(): void {
    const perSlab = this.#perSlab;
    const old = this.#capacity < perSlab ? this.#slabs.pop() : undefined;
    const count = this.#slabs.length === 0 ? Math.min(2 * this.#count, perSlab) : perSlab;
    const buffer = new ArrayBuffer(count * this.#slotBytes);
    const bytes = fastViewOf(new Uint8Array(buffer));
    if (old !== undefined) bytes.set(old.bytes);
    this.#capacity = this.#slabs.length * perSlab + count;
    this.#slabs.push({ buffer, words: new Uint32Array(buffer), bytes });
  }

  #shrink(): void {
    this.#capacity -= this.#perSlab;
    release(this.#slabs.pop()!.buffer);
  }

  #slabOf(slot: number): Slab {
    return this.#slabs[Math.floor(slot / this.#perSlab)]!;
  }

  #wordOf(slot: number): number {
    return (slot % this.#perSlab) * (this.#slotBytes / OWNER_BYTES);
  }
}

/** Frees a buffer's memory, which would otherwise wait for a full garbage collection. */
function release(buffer: ArrayBuffer): void {
  if (Object.hasOwn(ArrayBuffer.prototype, 'transfer')) buffer.transfer(0);
  // Node 20 lacks `transfer`. The clone is a young object, which the next minor collection frees.
  else structuredClone(buffer, { transfer: [buffer] });
}
