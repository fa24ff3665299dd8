/**
 * A pool of equally sized slots without gaps. A slot holds its owner's row (u32), then a value.
 *
 * The slabs are resizable buffers. V8 maps those itself, and returns their pages to the system as soon
 * as they shrink. Ordinary buffers are faster to access, but malloc takes many of them from its own heap,
 * whatever its threshold for mappings, and keeps that memory after they are freed.
 */

import { fastViewOf } from '../../../base/codec/byte-string.ts';

export const OWNER_BYTES = 4;
const SLAB_BYTES = 8 * 1_024 * 1_024;
/** A slab grows and shrinks by about this much. */
const STEP_BYTES = 64 * 1_024;
/** Up to this many words, a loop is faster than creating a view for `set`. */
const MAX_LOOP_WORDS = 64;

interface Slab {
  readonly buffer: ArrayBuffer;
  readonly words: Uint32Array;
  readonly bytes: Uint8Array;
}

export class Slots {
  readonly #slotBytes: number;
  readonly #perStep: number;
  readonly #perSlab: number;
  readonly #slabs: Slab[] = [];
  #count = 0;
  #capacity = 0;

  constructor(slotBytes: number) {
    this.#slotBytes = slotBytes;
    this.#perStep = Math.ceil(STEP_BYTES / slotBytes);
    this.#perSlab = this.#perStep * Math.floor(SLAB_BYTES / (this.#perStep * slotBytes));
  }

  get slabBytes(): number {
    return this.#slabs.reduce((sum, { buffer }) => sum + buffer.byteLength, 0);
  }

  take(row: number): number {
    const slot = this.#count++;
    if (slot === this.#capacity) {
      // The first step grows by doubling, so that a small store is small.
      const step = this.#perStep;
      this.#resize(slot < step ? Math.min(2 * this.#count, step) : slot + step);
    }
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
    // One step stays empty, so that repeatedly adding and removing a value does not resize.
    if (last <= this.#capacity - 2 * this.#perStep) this.#resize(this.#capacity - this.#perStep);
    return row;
  }

  bytesOf(slot: number, sizeBytes: number): Uint8Array {
    return new Uint8Array(this.#slabOf(slot).buffer, this.offsetOf(slot), sizeBytes);
  }

  /** Returns a word of the slot's value. */
  wordAt(slot: number, index: number): number {
    return this.#slabOf(slot).words[this.#wordOf(slot) + 1 + index]!;
  }

  /** Copies the first words of the slot's value to an index of `target`. */
  readWords(slot: number, count: number, target: Uint32Array, to: number): void {
    const { words } = this.#slabOf(slot);
    const from = this.#wordOf(slot) + 1;
    if (count > MAX_LOOP_WORDS) target.set(words.subarray(from, from + count), to);
    else for (let at = 0; at < count; at++) target[to + at] = words[from + at]!;
  }

  /** Copies the first words of `source` into the slot's value. */
  writeWords(slot: number, count: number, source: Uint32Array): void {
    const { words } = this.#slabOf(slot);
    const to = this.#wordOf(slot) + 1;
    if (count > MAX_LOOP_WORDS) words.set(source.subarray(0, count), to);
    else for (let at = 0; at < count; at++) words[to + at] = source[at]!;
  }

  slabOf(slot: number): Uint8Array {
    return this.#slabOf(slot).bytes;
  }

  offsetOf(slot: number): number {
    return (this.#wordOf(slot) + 1) * OWNER_BYTES;
  }

  /** Changes the capacity by at most one step, and so within one slab. */
  #resize(capacity: number): void {
    const at = Math.floor(Math.min(capacity, this.#capacity) / this.#perSlab);
    const sizeBytes = (capacity - at * this.#perSlab) * this.#slotBytes;
    this.#capacity = capacity;
    const old = this.#slabs[at];
    let buffer = old?.buffer;
    if (buffer?.resizable === true) buffer.resize(sizeBytes);
    else {
      // A small pool is not worth a mapping of its own.
      const options = capacity > this.#perStep ? { maxByteLength: SLAB_BYTES } : undefined;
      buffer = new ArrayBuffer(sizeBytes, options);
      if (old !== undefined) new Uint8Array(buffer).set(old.bytes);
    }
    // Views with a fixed length are faster than those that follow their buffer.
    const words = new Uint32Array(buffer, 0, sizeBytes / OWNER_BYTES);
    this.#slabs[at] = { buffer, words, bytes: fastViewOf(new Uint8Array(buffer, 0, sizeBytes)) };
  }

  #slabOf(slot: number): Slab {
    return this.#slabs[Math.floor(slot / this.#perSlab)]!;
  }

  #wordOf(slot: number): number {
    return (slot % this.#perSlab) * (this.#slotBytes / OWNER_BYTES);
  }
}
