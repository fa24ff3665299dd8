/**
 * The texts and bytes of the rows, in slabs outside the engine's heap.
 *
 * With an object for each value, the engine visits all of them whenever some megabytes have been written: at a million
 * values that took half of a node's time, and held it for longer than an election timeout (R8).
 *
 * Values of about one size lie in slots of one size, without gaps: the last one moves into a slot that becomes free, so
 * memory follows the live data (R6). A slot is the row that owns it (u32), then the value. Large values are few, and
 * stay objects that replies can share. Where a value lies is no part of the state, and differs between nodes.
 */

import { readUtf8, writeUtf8 } from '../../codec/utf8.js';
import { stringHeapBytes } from '../model/heap-size.js';
import { valueSizeBytes, type Value } from '../model/value.js';

export type TextOrBytes = Exclude<Value, { readonly kind: 'u64' }>;

/** A text is valid UTF-8. */
export interface EncodedValue {
  readonly kind: TextOrBytes['kind'];
  readonly bytes: Uint8Array;
}

export const MAX_SLOT_VALUE_BYTES = 16 * 1_024;
const SLAB_BYTES = 256 * 1_024;
const OWNER_BYTES = 4;

const PAGE_BITS = 10;
const PAGE_MASK = (1 << PAGE_BITS) - 1;
/** The form of a value is its size, then two bits for its kind. 0: the row has none. */
const KIND_BITS = 2;
const TEXT = 1;
const BYTES = 2;

export class RowValues {
  /** Two numbers a row: the form of its value, and its slot. */
  readonly #pages: (Uint32Array | undefined)[] = [];
  /** By the size of their slots. */
  readonly #slots = new Map<number, Slots>();
  readonly #large = new Map<number, TextOrBytes>();
  #sizeBytes = 0;
  #heapBytes = 0;

  /** What the large strings take on the heap. */
  get heapBytes(): number {
    return this.#heapBytes;
  }

  /** Of all values together. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The memory that the slabs take. */
  get slabBytes(): number {
    return [...this.#slots.values()].reduce((sum, slots) => sum + slots.slabBytes, 0);
  }

  /** False: none of these rows has ever had a value. */
  mayHave(firstRow: number, endRow: number): boolean {
    const pages = this.#pages.slice(firstRow >> PAGE_BITS, ((endRow - 1) >> PAGE_BITS) + 1);
    return pages.some((page) => page !== undefined);
  }

  /** No later change alters what it returns. */
  get(row: number): TextOrBytes | undefined {
    const form = this.#formOf(row);
    if (form === 0) return undefined;
    if (isLarge(form)) return this.#large.get(row);
    return decode({ kind: kindOf(form), bytes: this.#bytesOf(row, form) });
  }

  /** A view, which holds until the next change of any row. */
  encodedOf(row: number): EncodedValue | undefined {
    const form = this.#formOf(row);
    if (form === 0) return undefined;
    if (!isLarge(form)) return { kind: kindOf(form), bytes: this.#bytesOf(row, form) };
    const { kind, value } = this.#large.get(row)!;
    if (kind === 'bytes') return { kind, bytes: value };
    const bytes = new Uint8Array(form >> KIND_BITS);
    writeUtf8(value, bytes.length, bytes, 0);
    return { kind, bytes };
  }

  /** Bytes are copied. */
  set(row: number, value: TextOrBytes): void {
    if (value.kind === 'bytes') {
      this.setEncoded(row, { kind: 'bytes', bytes: value.value });
      return;
    }
    const sizeBytes = valueSizeBytes(value);
    const form = formOf('text', sizeBytes);
    this.#makeRoom(row, form);
    if (isLarge(form)) this.#setLarge(row, value);
    else writeUtf8(value.value, sizeBytes, this.#bytesOf(row, form), 0);
  }

  setEncoded(row: number, value: EncodedValue): void {
    const form = formOf(value.kind, value.bytes.length);
    this.#makeRoom(row, form);
    if (isLarge(form)) this.#setLarge(row, decode(value));
    else this.#bytesOf(row, form).set(value.bytes);
  }

  /** The row gets the value that it has in `other`, if it has one there. */
  copyFrom(other: RowValues, row: number): void {
    const form = other.#formOf(row);
    if (form === 0) return;
    this.#makeRoom(row, form);
    if (isLarge(form)) this.#setLarge(row, other.#large.get(row)!);
    else this.#bytesOf(row, form).set(other.#bytesOf(row, form));
  }

  remove(row: number): void {
    const form = this.#formOf(row);
    if (form === 0) return;
    const page = this.#pageOf(row);
    page[formAt(row)] = 0;
    this.#sizeBytes -= form >> KIND_BITS;
    if (isLarge(form)) {
      this.#heapBytes -= heapBytesOf(this.#large.get(row));
      this.#large.delete(row);
      return;
    }
    const slot = page[formAt(row) + 1]!;
    const moved = this.#slotsFor(form).free(slot);
    this.#pageOf(moved)[formAt(moved) + 1] = slot;
  }

  #setLarge(row: number, value: TextOrBytes): void {
    this.#heapBytes += heapBytesOf(value) - heapBytesOf(this.#large.get(row));
    this.#large.set(row, value);
  }

  #makeRoom(row: number, form: number): void {
    if (this.#formOf(row) === form) return;
    this.remove(row);
    const page = this.#pageOf(row);
    page[formAt(row)] = form;
    this.#sizeBytes += form >> KIND_BITS;
    if (!isLarge(form)) page[formAt(row) + 1] = this.#slotsFor(form).take(row);
  }

  #formOf(row: number): number {
    const at = row >> PAGE_BITS;
    return at < this.#pages.length ? (this.#pages[at]?.[formAt(row)] ?? 0) : 0;
  }

  #bytesOf(row: number, form: number): Uint8Array {
    return this.#slotsFor(form).bytesOf(this.#pageOf(row)[formAt(row) + 1]!, form >> KIND_BITS);
  }

  #pageOf(row: number): Uint32Array {
    while (row >> PAGE_BITS >= this.#pages.length) this.#pages.push(undefined);
    return (this.#pages[row >> PAGE_BITS] ??= new Uint32Array(2 << PAGE_BITS));
  }

  /** Eight sizes between two powers of two: at most an eighth of a slot is unused, or seven bytes. */
  #slotsFor(form: number): Slots {
    const sizeBytes = form >> KIND_BITS;
    const step = 1 << Math.max(3, 28 - Math.clz32(sizeBytes));
    const slotBytes = OWNER_BYTES + ((sizeBytes + step - 1) & -step);
    let slots = this.#slots.get(slotBytes);
    if (slots === undefined) this.#slots.set(slotBytes, (slots = new Slots(slotBytes)));
    return slots;
  }
}

/** Slots of one size, of which the first `#count` are taken. */
class Slots {
  readonly #slotBytes: number;
  readonly #perSlab: number;
  readonly #slabs: { readonly buffer: ArrayBuffer; readonly words: Uint32Array }[] = [];
  #count = 0;

  constructor(slotBytes: number) {
    this.#slotBytes = slotBytes;
    this.#perSlab = Math.floor(SLAB_BYTES / slotBytes);
  }

  get slabBytes(): number {
    return this.#slabs.reduce((sum, { buffer }) => sum + buffer.byteLength, 0);
  }

  take(row: number): number {
    const slot = this.#count++;
    const at = Math.floor(slot / this.#perSlab);
    const old = this.#slabs[at];
    if (old === undefined || old.words.length === this.#wordOf(slot)) {
      // The first slab grows by doubling, so that a small store is small.
      const buffer = new ArrayBuffer(Math.min(2 * this.#count, this.#perSlab) * this.#slotBytes);
      const words = new Uint32Array(buffer);
      if (old !== undefined) words.set(old.words);
      this.#slabs[at] = { buffer, words };
    }
    this.#slabOf(slot).words[this.#wordOf(slot)] = row;
    return slot;
  }

  /** The last slot moves there. Returns the row that owns it. */
  free(slot: number): number {
    const last = --this.#count;
    const from = this.#wordOf(last);
    const moved = this.#slabOf(last).words.subarray(from, from + this.#slotBytes / OWNER_BYTES);
    this.#slabOf(slot).words.set(moved, this.#wordOf(slot));
    // One empty slab stays, or a value that comes and goes would take a new one each time.
    if (last <= (this.#slabs.length - 2) * this.#perSlab) this.#slabs.pop();
    return moved[0]!;
  }

  bytesOf(slot: number, sizeBytes: number): Uint8Array {
    const from = (this.#wordOf(slot) + 1) * OWNER_BYTES;
    return new Uint8Array(this.#slabOf(slot).buffer, from, sizeBytes);
  }

  #slabOf(slot: number) {
    return this.#slabs[Math.floor(slot / this.#perSlab)]!;
  }

  #wordOf(slot: number): number {
    return (slot % this.#perSlab) * (this.#slotBytes / OWNER_BYTES);
  }
}

function heapBytesOf(value: TextOrBytes | undefined): number {
  return value?.kind === 'text' ? stringHeapBytes(value.value) : 0;
}

function formOf(kind: EncodedValue['kind'], sizeBytes: number): number {
  return (sizeBytes << KIND_BITS) | (kind === 'text' ? TEXT : BYTES);
}

function formAt(row: number): number {
  return 2 * (row & PAGE_MASK);
}

function kindOf(form: number): EncodedValue['kind'] {
  return (form & TEXT) === 0 ? 'bytes' : 'text';
}

function isLarge(form: number): boolean {
  return form >> KIND_BITS > MAX_SLOT_VALUE_BYTES;
}

function decode({ kind, bytes }: EncodedValue): TextOrBytes {
  if (kind === 'bytes') return { kind, value: new Uint8Array(bytes) };
  return { kind, value: readUtf8(bytes, 0, bytes.length)! };
}
