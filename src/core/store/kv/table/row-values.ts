/**
 * Stores the string and binary values of the rows in slabs outside the JavaScript heap. A row is
 * the numbered slot of the store that holds one key and its value.
 *
 * With one object per value, the garbage collector would visit all of them after every few
 * megabytes of writes. At a million values that takes half of a node's time, and blocks it for
 * longer than an election timeout (R8).
 *
 * Values of similar size share a slot size. Slots have no gaps: the last one moves into a slot that
 * is freed, so memory use follows the live data (R6). Large values are few, so they remain objects that
 * replies can share. A value's location is not replicated state, and differs between nodes.
 */

import { isAsciiArray, readByteString, type ByteString } from '../../../base/codec/byte-string.ts';
import type { SlabCopies } from '../../../base/codec/slab-copies.ts';
import { readUtf8, writeUtf8 } from '../../../base/codec/utf8.ts';
import { stringHeapBytes } from '../model/heap-size.ts';
import { valueSizeBytes, type EncodedValue, type Value } from '../model/value.ts';
import { Arena } from './arena.ts';
import { MAX_SLOT_BUFFER_BYTES, PagedString, type StringValue } from '../model/paged-string.ts';
import { OWNER_BYTES, Slots } from './slots.ts';
import { wordCountOf, type ValueBuffer } from './value-buffer.ts';

export type TextOrBytes = Exclude<Value, { readonly kind: 'u64' }>;

/** Longer ASCII text is a string on the heap. Other values get a slot up to `MAX_SLOT_BUFFER_BYTES`. */
export const MAX_SLOT_VALUE_BYTES = 16 * 1_024;

const PAGE_BITS = 10;
const PAGE_MASK = (1 << PAGE_BITS) - 1;
/** The "form" of a value packs its size and, in the low two bits, its kind. 0 means no value. */
const KIND_BITS = 2;
const TEXT = 1;
const BYTES = 2;
/** The value is an object, which knows its kind. */
const LARGE = 3;

export class RowValues {
  /** Two numbers per row: the form of its value, and its slot. */
  readonly #pages: (Uint32Array | undefined)[] = [];
  readonly #arena = new Arena();
  /** The slot pools, by slot size. */
  readonly #slots = new Map<number, Slots>();
  readonly #large = new Map<number, TextOrBytes | PagedString>();
  #sizeBytes = 0;
  #heapBytes = 0;

  /** What the large strings take on the heap. */
  get heapBytes(): number {
    return this.#heapBytes;
  }

  /** The total size of all values. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The memory that the slabs take. */
  get slabBytes(): number {
    return this.#slots.values().reduce((sum, slots) => sum + slots.slabBytes, 0);
  }

  sizeOf(row: number): number {
    return this.#formOf(row) >> KIND_BITS;
  }

  /** False if none of these rows has ever had a value. */
  mayHave(firstRow: number, endRow: number): boolean {
    const pages = this.#pages.slice(firstRow >> PAGE_BITS, ((endRow - 1) >> PAGE_BITS) + 1);
    return pages.some((page) => page !== undefined);
  }

  /**
   * Returns the row's value. Later changes to the store do not affect the result. A caller that
   * soon drops the value passes `copies`, which saves a buffer for each binary value.
   */
  get(row: number, copies?: SlabCopies): TextOrBytes | undefined {
    const form = this.#formOf(row);
    if (form === 0) return undefined;
    if (!isLarge(form))
      return decode({ kind: kindOf(form), bytes: this.#bytesOf(row, form) }, copies);
    const large = this.#large.get(row);
    return large instanceof PagedString ? large.toValue() : large;
  }

  /** Returns the bytes of a small value in a slot without decoding them, or undefined for any other value. */
  smallStringOf(row: number): ByteString | undefined {
    const form = this.#formOf(row);
    const sizeBytes = form >> KIND_BITS;
    if (sizeBytes === 0 || sizeBytes > MAX_SLOT_VALUE_BYTES || isLarge(form)) return undefined;
    const at = this.offsetOf(row);
    return readByteString(this.slabOf(row), at, at + sizeBytes);
  }

  /** Returns a view of a large value, which is valid until any row changes, or undefined for any other. */
  largeStringOf(row: number): StringValue | undefined {
    const form = this.#formOf(row);
    if (form >> KIND_BITS <= MAX_SLOT_VALUE_BYTES) return undefined;
    if (!isLarge(form)) return PagedString.ofSlot(this.#bytesOf(row, form));
    const large = this.#large.get(row)!;
    if (large instanceof PagedString) return large;
    return large.kind === 'text' ? large.value : PagedString.of(large.value);
  }

  /** Returns a view of the row's value, which is valid until any row changes. */
  encodedOf(row: number): EncodedValue | undefined {
    const form = this.#formOf(row);
    if (form === 0) return undefined;
    if (!isLarge(form)) return { kind: kindOf(form), bytes: this.#bytesOf(row, form) };
    const large = this.#large.get(row)!;
    if (large instanceof PagedString) return large.toEncoded();
    const { kind, value } = large;
    if (kind === 'bytes') return { kind, bytes: value };
    const bytes = new Uint8Array(form >> KIND_BITS);
    writeUtf8(value, bytes.length, bytes, 0);
    return { kind, bytes };
  }

  /** Sets the row's value. Binary values are copied. */
  set(row: number, value: TextOrBytes | PagedString): void {
    if (value instanceof PagedString && (value.isCopy || value.isInEntry)) {
      this.setEncoded(row, value.toEncoded());
      return;
    }
    if (value instanceof PagedString) {
      this.#allocate(row, formOf('large', value.length));
      this.#setLarge(row, value);
      return;
    }
    if (value.kind === 'bytes') {
      this.setEncoded(row, { kind: 'bytes', bytes: value.value });
      return;
    }
    const sizeBytes = valueSizeBytes(value);
    const form = formOf(isLargeText(value.value, sizeBytes) ? 'large' : 'text', sizeBytes);
    this.#allocate(row, form);
    if (isLarge(form)) this.#setLarge(row, value);
    else writeUtf8(value.value, sizeBytes, this.#bytesOf(row, form), 0);
  }

  setEncoded(row: number, value: EncodedValue): void {
    const { kind, bytes } = value;
    const isString = kind === 'text' && bytes.length > MAX_SLOT_VALUE_BYTES && isAsciiArray(bytes);
    const fitsSlot = !isString && bytes.length <= MAX_SLOT_BUFFER_BYTES;
    const form = formOf(fitsSlot ? kind : 'large', bytes.length);
    this.#allocate(row, form);
    if (fitsSlot) this.#bytesOf(row, form).set(bytes);
    else if (isString) this.#setLarge(row, { kind, value: readByteString(bytes) });
    else
      this.#setLarge(row, kind === 'text' ? PagedString.of(new Uint8Array(bytes)) : decode(value));
  }

  /**
   * Gives the row a binary value of at most `MAX_SLOT_VALUE_BYTES`, which the caller then writes at
   * `offsetOf(row)` in `slabOf(row)`. Those two are valid until any row changes.
   */
  resize(row: number, sizeBytes: number): void {
    this.#allocate(row, formOf('bytes', sizeBytes));
  }

  /** Gives the row the first bytes of the buffer, at most `MAX_SLOT_VALUE_BYTES`, as a binary value. */
  setFrom(row: number, buffer: ValueBuffer, sizeBytes: number): void {
    const form = formOf('bytes', sizeBytes);
    this.#allocate(row, form);
    this.#slotsFor(form).writeWords(this.#slotOf(row), wordCountOf(sizeBytes), buffer.words);
  }

  /**
   * Copies the values of the buffer's first rows into it, and returns how many it has copied. It stops
   * at a row without a value in a slot, and when the buffer is full.
   *
   * The rows may lie anywhere in memory. Each loop has few branches, so the CPU waits for the cache
   * misses of all rows at once.
   */
  gather(buffer: ValueBuffer, rowCount: number): number {
    const { rows, offsets, sizes, words } = buffer;
    for (let at = 0; at < rowCount; at++) sizes[at] = this.#formOf(rows[at]!);
    let count = 0;
    for (let to = 0; count < rowCount; count++) {
      const form = sizes[count]!;
      const end = to + wordCountOf(form >> KIND_BITS);
      if (end === to || isLarge(form) || end > words.length) break;
      const slots = this.#slotsFor(form);
      const slot = this.#slotOf(rows[count]!);
      words[to] = slots.wordAt(slot, 0);
      words[end - 1] = slots.wordAt(slot, end - to - 1);
      offsets[count] = to << 2;
      to = end;
    }
    for (let at = 0; at < count; at++) {
      const form = sizes[at]!;
      const wordCount = wordCountOf((sizes[at] = form >> KIND_BITS));
      this.#slotsFor(form).readWords(this.#slotOf(rows[at]!), wordCount, words, offsets[at]! >> 2);
    }
    return count;
  }

  slabOf(row: number): Uint8Array {
    const page = this.#pages[row >> PAGE_BITS]!;
    return this.#slotsFor(page[formAt(row)]!).slabOf(page[formAt(row) + 1]!);
  }

  offsetOf(row: number): number {
    const page = this.#pages[row >> PAGE_BITS]!;
    return this.#slotsFor(page[formAt(row)]!).offsetOf(page[formAt(row) + 1]!);
  }

  /** Copies the row's value from `other`, if it has one there. */
  copyFrom(other: RowValues, row: number): void {
    const form = other.#formOf(row);
    if (form === 0) return;
    this.#allocate(row, form);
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

  /** Only ASCII stays a string, because Redis commands address the bytes of a text by position. */
  #setLarge(row: number, given: TextOrBytes | PagedString): void {
    const sizeBytes = this.sizeOf(row);
    const isText = !(given instanceof PagedString) && given.kind === 'text';
    const value =
      isText && given.value.length < sizeBytes ? PagedString.ofText(given.value, sizeBytes) : given;
    this.#heapBytes += heapBytesOf(value) - heapBytesOf(this.#large.get(row));
    this.#large.set(row, value);
  }

  #allocate(row: number, form: number): void {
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

  #slotOf(row: number): number {
    return this.#pages[row >> PAGE_BITS]![formAt(row) + 1]!;
  }

  #bytesOf(row: number, form: number): Uint8Array {
    return this.#slotsFor(form).bytesOf(this.#pageOf(row)[formAt(row) + 1]!, form >> KIND_BITS);
  }

  #pageOf(row: number): Uint32Array {
    while (row >> PAGE_BITS >= this.#pages.length) this.#pages.push(undefined);
    return (this.#pages[row >> PAGE_BITS] ??= this.#arena.allocate(Uint32Array, 2 << PAGE_BITS));
  }

  /** There are eight slot sizes per power of two, so at most an eighth or seven bytes is wasted. */
  #slotsFor(form: number): Slots {
    const sizeBytes = form >> KIND_BITS;
    const step = 1 << Math.max(3, 28 - Math.clz32(sizeBytes));
    const slotBytes = OWNER_BYTES + ((sizeBytes + step - 1) & -step);
    let slots = this.#slots.get(slotBytes);
    if (slots === undefined) this.#slots.set(slotBytes, (slots = new Slots(slotBytes)));
    return slots;
  }
}

/** What a value takes on the heap once it is stored. */
export function storedHeapBytesOf(value: Value): number {
  return value.kind === 'text' && isLargeText(value.value, valueSizeBytes(value))
    ? heapBytesOf(value)
    : 0;
}

function isLargeText(text: string, sizeBytes: number): boolean {
  return sizeBytes > (sizeBytes === text.length ? MAX_SLOT_VALUE_BYTES : MAX_SLOT_BUFFER_BYTES);
}

function heapBytesOf(value: TextOrBytes | PagedString | undefined): number {
  if (value instanceof PagedString) return value.heapBytes;
  return value?.kind === 'text' ? stringHeapBytes(value.value) : 0;
}

function formOf(kind: EncodedValue['kind'] | 'large', sizeBytes: number): number {
  return (sizeBytes << KIND_BITS) | (kind === 'bytes' ? BYTES : kind === 'text' ? TEXT : LARGE);
}

function formAt(row: number): number {
  return 2 * (row & PAGE_MASK);
}

function kindOf(form: number): EncodedValue['kind'] {
  return (form & TEXT) === 0 ? 'bytes' : 'text';
}

function isLarge(form: number): boolean {
  return (form & LARGE) === LARGE;
}

function decode({ kind, bytes }: EncodedValue, copies?: SlabCopies): TextOrBytes {
  if (kind === 'bytes')
    return { kind, value: copies?.copy(bytes, 0, bytes.length) ?? new Uint8Array(bytes) };
  return { kind, value: readUtf8(bytes, 0, bytes.length)! };
}
