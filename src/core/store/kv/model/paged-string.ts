/**
 * A long string in which a few bytes can be replaced without copying the rest (G42).
 *
 * The string consists of a base and a tree of the pages that differ from it. Both are immutable, so a
 * snapshot, the history for watches and the leader's overlay can each keep a version. Once the pages
 * take a sixteenth of the string's memory, the state merges them into a new base. That copy is spread
 * over so many writes that each pays a constant share.
 *
 * The form of a string is not replicated state: a snapshot holds only its bytes.
 */

import {
  isUtf8Array,
  readByteString,
  writeByteString,
  type ByteString,
} from '../../../base/codec/byte-string.ts';
import { readUtf8, writeUtf8 } from '../../../base/codec/utf8.ts';
import { stringHeapBytes, utf8HeapBytes } from './heap-size.ts';
import type { EncodedValue, Value } from './value.ts';

/** A write copies a string of up to this length whole. Every `PagedString` is longer. */
export const MAX_UNPAGED_BYTES = 16 * 1_024;

/**
 * The native table gives a longer value memory of its own, because malloc returns a freed buffer of this
 * size to the system. Commands and replies pass such a value on without a copy.
 */
export const MAX_SLOT_BUFFER_BYTES = 256 * 1_024;

/** Both forms have `length`, `charCodeAt` and `slice`. */
export type StringValue = ByteString | PagedString;
/** The value of a native key. A `PagedString` stands for text if it is UTF-8, and otherwise for bytes. */
export type StoredValue = Value | PagedString;

type TextOrBytes = Exclude<Value, { readonly kind: 'u64' }>;
/** The children of a branch at shift 0 are pages. */
type Branch = readonly (Branch | ByteString | undefined)[];

interface Base {
  /** Zeros follow these bytes. */
  readonly bytes: ByteString | Uint8Array;
  /** What the bytes take on the heap as a native value, once that is known. */
  heapBytes?: number;
  /** Set if the bytes are a view of a slot of the native table, or a copy of one. */
  readonly slot?: 'view' | 'copy';
  /** Set if the bytes are a view of a log entry. */
  readonly isInEntry?: true;
}

const PAGE_BYTES = 256;
/** A page with its share of the branches. */
const PAGE_MEMORY_BYTES = 2 * PAGE_BYTES;
const MAX_PAGES_SHARE = 1 / 16;
const BRANCH_BITS = 4;
const BRANCH_SIZE = 1 << BRANCH_BITS;
/** Five levels address 256 MiB, which is more than a well-formed patch can reach. */
const ROOT_SHIFT = 4 * BRANCH_BITS;
const EMPTY: Branch = Array.from({ length: BRANCH_SIZE });

const scratch = new Uint8Array(PAGE_BYTES);

export class PagedString {
  /** Every `Value` has a kind. Testing it is faster than `instanceof`, which matters for each put. */
  declare readonly kind?: undefined;
  readonly type = 'string';
  readonly length: number;
  /** The memory of the pages. */
  readonly pageBytes: number;
  readonly #base: Base;
  readonly #root: Branch;
  /** Concurrent replies share the decoded value. */
  #decoded: WeakRef<TextOrBytes> | undefined;

  private constructor(base: Base, length = base.bytes.length, root = EMPTY, pageBytes = 0) {
    this.#base = base;
    this.length = length;
    this.#root = root;
    this.pageBytes = pageBytes;
  }

  /** Copies nothing, so an array must never change afterwards. */
  static of(bytes: StringValue | Uint8Array): PagedString {
    return bytes instanceof PagedString ? bytes : new PagedString({ bytes });
  }

  /** Returns a view of a slot, in which even text takes no heap. It is valid until the store changes. */
  static ofSlot(bytes: Uint8Array): PagedString {
    return new PagedString({ bytes, heapBytes: 0, slot: 'view' });
  }

  /** Returns a view of a log entry. The state must copy it, or it would keep the entry alive. */
  static ofEntry(bytes: Uint8Array): PagedString {
    return new PagedString({ bytes, isInEntry: true });
  }

  /** `sizeBytes` is the UTF-8 size of the text. */
  static ofText(text: string, sizeBytes: number): PagedString {
    const bytes = new Uint8Array(sizeBytes);
    writeUtf8(text, sizeBytes, bytes, 0);
    return new PagedString({ bytes, heapBytes: stringHeapBytes(text) });
  }

  /** The string's estimated heap size as a native value, also after a snapshot was loaded. */
  get heapBytes(): number {
    const base = this.#base;
    const { bytes } = base;
    base.heapBytes ??= heapBytesOf(bytes);
    return base.heapBytes + (base.heapBytes > 0 ? this.length - bytes.length : 0) + this.pageBytes;
  }

  /** Whether the string was copied from a slot, and so shares no memory with the state. */
  get isCopy(): boolean {
    return this.#base.slot === 'copy' && this.pageBytes === 0;
  }

  get isInEntry(): boolean {
    return this.#base.isInEntry === true;
  }

  /** The position must be below `length`. */
  charCodeAt(at: number): number {
    const page = pageAt(this.#root, Math.floor(at / PAGE_BYTES));
    if (page !== undefined) return page.charCodeAt(at % PAGE_BYTES);
    const { bytes } = this.#base;
    if (at >= bytes.length) return 0;
    return typeof bytes === 'string' ? bytes.charCodeAt(at) : bytes[at]!;
  }

  /** The positions must be in order, and from 0 to `length`. */
  slice(from = 0, to = this.length): ByteString {
    const bytes = this.view(from, to);
    return typeof bytes === 'string' ? bytes : readByteString(bytes);
  }

  /** Like `slice` or `toArray`, whichever copies less. */
  view(from: number, to: number): ByteString | Uint8Array {
    const { bytes } = this.#base;
    if (typeof bytes === 'string' && this.#isInBase(to)) return bytes.slice(from, to);
    return this.toArray(from, to);
  }

  /** Like `slice`. The caller must not change the result. */
  toArray(from = 0, to = this.length): Uint8Array {
    const { bytes } = this.#base;
    if (typeof bytes !== 'string' && this.#isInBase(to)) return bytes.subarray(from, to);
    return this.#copyInto(new Uint8Array(to - from), from);
  }

  /** The native value without decoding it. The caller must not change the bytes. */
  toEncoded(): EncodedValue {
    const bytes = this.toArray();
    return { kind: isUtf8Array(bytes) ? 'text' : 'bytes', bytes };
  }

  toValue(): TextOrBytes {
    const known = this.#decoded?.deref();
    if (known !== undefined) return known;
    const bytes = this.toArray();
    const text = textOf(bytes);
    const value: TextOrBytes =
      text === undefined ? { kind: 'bytes', value: bytes } : { kind: 'text', value: text };
    this.#decoded = new WeakRef(value);
    return value;
  }

  /** Returns the string with these bytes overwritten. It is padded with zeros up to `offset`. */
  with(offset: number, bytes: ByteString): PagedString {
    const end = offset + bytes.length;
    const length = Math.max(this.length, end);
    if (bytes.length > MAX_PAGES_SHARE * length) {
      const whole = this.#copyInto(new Uint8Array(length), 0);
      writeByteString(bytes, whole, offset);
      return PagedString.of(whole);
    }
    let root = this.#root;
    let { pageBytes } = this;
    for (let from = offset - (offset % PAGE_BYTES); from < end; from += PAGE_BYTES) {
      const part = bytes.slice(Math.max(0, from - offset), from + PAGE_BYTES - offset);
      writeByteString(part, this.#copyInto(scratch.fill(0), from), Math.max(0, offset - from));
      if (pageAt(root, from / PAGE_BYTES) === undefined) pageBytes += PAGE_MEMORY_BYTES;
      root = withPage(root, ROOT_SHIFT, from / PAGE_BYTES, readByteString(scratch));
    }
    return new PagedString(this.#base, length, root, pageBytes);
  }

  /** The memory that the string does not share with the one from which `with` has derived it. */
  bytesNotIn(old: StringValue): number {
    const { bytes } = this.#base;
    const before = PagedString.of(old);
    return bytes === before.#base.bytes ? this.pageBytes - before.pageBytes : bytes.length;
  }

  /** Returns an equal string that stays valid when the store changes, and that the state may keep. */
  detached(): PagedString {
    if (this.isInEntry) return PagedString.of(new Uint8Array(this.toArray()));
    if (this.#base.slot !== 'view') return this;
    return new PagedString({
      bytes: this.#copyInto(new Uint8Array(this.length), 0),
      heapBytes: 0,
      slot: 'copy',
    });
  }

  /** Returns an equal string whose pages are within their share of the memory. */
  compacted(): PagedString {
    return this.pageBytes > MAX_PAGES_SHARE * this.length ? PagedString.of(this.toArray()) : this;
  }

  #isInBase(to: number): boolean {
    return this.pageBytes === 0 && to <= this.#base.bytes.length;
  }

  /** Fills an array of zeros with the bytes from a position on, and returns it. */
  #copyInto(target: Uint8Array, from: number): Uint8Array {
    const { bytes } = this.#base;
    const to = from + target.length;
    if (typeof bytes === 'string') writeByteString(bytes.slice(from, to), target, 0);
    else target.set(bytes.subarray(from, to));
    copyPages(this.#root, ROOT_SHIFT, target, -from);
    return target;
  }
}

export function valueOfStored(value: StoredValue): Value {
  return value instanceof PagedString ? value.toValue() : value;
}

function heapBytesOf(bytes: Base['bytes']): number {
  if (typeof bytes === 'string') return stringHeapBytes(bytes);
  return isUtf8Array(bytes) ? utf8HeapBytes(bytes) : 0;
}

function textOf(bytes: Uint8Array): string | undefined {
  return isUtf8Array(bytes) ? readUtf8(bytes, 0, bytes.length) : undefined;
}

function pageAt(root: Branch, number: number): ByteString | undefined {
  let node: Branch[number] = root;
  for (let shift = ROOT_SHIFT; typeof node === 'object'; shift -= BRANCH_BITS)
    node = node[(number >> shift) % BRANCH_SIZE];
  return node;
}

function withPage(branch: Branch, shift: number, number: number, page: ByteString): Branch {
  const at = (number >> shift) % BRANCH_SIZE;
  const copy = branch.slice();
  copy[at] =
    shift === 0
      ? page
      : withPage((branch[at] ?? EMPTY) as Branch, shift - BRANCH_BITS, number, page);
  return copy;
}

/** `start` is where the branch begins relative to `target`, which gets only the bytes that it covers. */
function copyPages(branch: Branch, shift: number, target: Uint8Array, start: number): void {
  const childBytes = PAGE_BYTES << shift;
  for (let at = Math.max(0, Math.floor(-start / childBytes)); at < BRANCH_SIZE; at++) {
    const child = branch[at];
    const from = start + at * childBytes;
    if (from >= target.length) return;
    if (typeof child === 'object') copyPages(child, shift - BRANCH_BITS, target, from);
    else if (child !== undefined) {
      const part = child.slice(Math.max(0, -from), target.length - from);
      writeByteString(part, target, Math.max(0, from));
    }
  }
}
