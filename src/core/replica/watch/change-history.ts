/**
 * The recent changes of all keys, in log order, for watches.
 *
 * Every node records them whether or not a client is watching, so that a watch can move to any
 * node. The history is not replicated state: a restart rebuilds it from the log after the last
 * snapshot.
 *
 * Changes are stored encoded, in reused pages, which costs the garbage collector nothing. Large
 * values have a ring of their own, so that they do not push out the history of other keys.
 *
 * A record has one of two forms. The second is a put of a large value, and points into that ring.
 * `|` separates consecutive fields:
 *
 *     record: a change as in kv/model/change.ts, or
 *             index | 0 | key | page of the value | offset | size
 */

import { ByteReader } from '../../codec/byte-reader.js';
import { ByteWriter } from '../../codec/byte-writer.js';
import { CHANGE_CODE, type KeySelector } from '../../kv/model/change.js';
import { VALUE_KIND, writeCheckedValue } from '../../kv/model/value-codec.js';
import { valueSizeBytes, type Value } from '../../kv/model/value.js';
import { HISTORY_BYTES, HISTORY_VALUE_BYTES, WATCH_RESPONSE_BYTES } from '../../limits.js';
import { PageRing, type Page } from './page-ring.js';

const PUT_OF_LARGE_VALUE = 0;
/** A value with more characters or bytes than this goes to the ring of large values. */
const MAX_INLINE_LENGTH = 64;
/**
 * An upper bound for a record without its key. A UTF-16 unit takes at most three bytes of UTF-8.
 */
const RECORD_BYTES = 64 + 3 * MAX_INLINE_LENGTH;
/** The kind and length of a value, and what the writer reserves for a number. */
const VALUE_HEADER_BYTES = 16;
/** A read starts at most about this far before the first record that it needs. */
const MARK_BYTES = 512;
/** One read examines about this much, which takes a millisecond or two (R8). */
const MAX_SCAN_BYTES = 512 * 1_024;

export interface HistorySizes {
  readonly changeBytes: number;
  readonly valueBytes: number;
  /** Default: WATCH_RESPONSE_BYTES. The simulator uses less, because its runs have few changes. */
  readonly responseBytes?: number;
}

export interface HistoryRead {
  /** The encoded changes of the entries from `since` to `next`. No entry is split (W2). */
  readonly changes: Uint8Array;
  readonly next: number;
  readonly costBytes: number;
}

/** A sparse index of the records in one page. */
interface PageMarks {
  readonly page: Page;
  /** The log indices and offsets of some records, including the first. */
  readonly indices: number[];
  readonly offsets: number[];
  lastIdx: number;
}

const encoder = new TextEncoder();

export class ChangeHistory {
  readonly #records: PageRing;
  readonly #values: PageRing;
  readonly #responseBytes: number;
  /** One for each page of `#records`. */
  readonly #marks: PageMarks[] = [];
  #current: PageMarks | undefined;
  #nextMarkOffset = 0;
  #firstIdx: number;
  #writtenBytes = 0;
  /** The changes of one read are collected here. */
  readonly #output = new ByteWriter(new Uint8Array(1_024));

  /** The history is complete for all entries from `firstIdx` on. */
  constructor(firstIdx: number, sizes: HistorySizes = DEFAULT_HISTORY_SIZES) {
    this.#firstIdx = firstIdx;
    this.#responseBytes = sizes.responseBytes ?? WATCH_RESPONSE_BYTES;
    this.#values = new PageRing(sizes.valueBytes);
    this.#records = new PageRing(sizes.changeBytes, () => {
      this.#firstIdx = this.#marks.shift()!.lastIdx + 1;
    });
  }

  get firstIdx(): number {
    return this.#firstIdx;
  }

  /** The size of all pages of records that were ever started. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  put(index: number, key: string, value: Value): void {
    if (value.kind === 'u64' || value.value.length <= MAX_INLINE_LENGTH) {
      writeCheckedValue(this.#begin(index, CHANGE_CODE.put, key), value);
      return;
    }
    const page = this.#values.pageFor(valueSizeBytes(value) + VALUE_HEADER_BYTES);
    const offset = page.writer.sizeBytes;
    writeCheckedValue(page.writer, value);
    const writer = this.#begin(index, PUT_OF_LARGE_VALUE, key);
    writer.uint(page.number);
    writer.uint(offset);
    writer.uint(page.writer.sizeBytes - offset);
  }

  delete(index: number, key: string, isExpired: boolean): void {
    this.#begin(index, isExpired ? CHANGE_CODE.expiry : CHANGE_CODE.delete, key);
  }

  /**
   * The selected changes of the entries from `since` on, or the first part of them if there are
   * many. Returns undefined if one of them may have been dropped. `since` must not exceed
   * `appliedIdx`.
   */
  read(selector: KeySelector, since: number, appliedIdx: number): HistoryRead | undefined {
    if (since < this.#firstIdx) return undefined;
    const wanted = encoder.encode(selector.key);
    const output = this.#output;
    output.rewind(0);
    let scannedBytes = 0;
    let lastIdx = since;
    const done = (next: number): HistoryRead => {
      return { changes: output.copy(), next, costBytes: scannedBytes + output.sizeBytes };
    };
    for (let at = this.#firstPageWith(since); at < this.#marks.length; at++) {
      const marks = this.#marks[at]!;
      const start = offsetBefore(marks, since);
      const reader = new ByteReader(marks.page.bytes.subarray(start, marks.page.writer.sizeBytes));
      while (reader.remainingBytes > 0) {
        const from = reader.offset;
        const index = reader.uint();
        if (index > lastIdx) {
          const isFull = output.sizeBytes >= this.#responseBytes || scannedBytes >= MAX_SCAN_BYTES;
          if (isFull) return done(index);
          lastIdx = index;
        }
        const code = reader.u8();
        const keyFrom = reader.offset;
        const isSelected = skipKey(reader, wanted, selector.isPrefix) && index >= since;
        if (code === PUT_OF_LARGE_VALUE) {
          const key = isSelected ? reader.source.subarray(keyFrom, reader.offset) : undefined;
          if (!this.#copyLargePut(reader, index, key)) return undefined;
        } else {
          if (code === CHANGE_CODE.put)
            reader.skip(reader.u8() === VALUE_KIND.u64 ? 8 : reader.uint());
          if (isSelected) output.fixedBytes(reader.source.subarray(from, reader.offset));
        }
        scannedBytes += reader.offset - from;
      }
    }
    return done(appliedIdx);
  }

  /**
   * Reads the rest of a record, and outputs it if `key` is given. False if its value was dropped.
   */
  #copyLargePut(reader: ByteReader, index: number, key: Uint8Array | undefined): boolean {
    const pageNumber = reader.uint();
    const offset = reader.uint();
    const sizeBytes = reader.uint();
    if (key === undefined) return true;
    const page = this.#values.page(pageNumber);
    if (page === undefined) return false;
    this.#output.uint(index);
    this.#output.u8(CHANGE_CODE.put);
    this.#output.fixedBytes(key);
    this.#output.fixedBytes(page.bytes.subarray(offset, offset + sizeBytes));
    return true;
  }

  #firstPageWith(since: number): number {
    let at = this.#marks.length;
    while (at > 0 && this.#marks[at - 1]!.lastIdx >= since) at -= 1;
    return at;
  }

  /** Writes a record up to and including its key. */
  #begin(index: number, code: number, key: string): ByteWriter {
    const page = this.#records.pageFor(RECORD_BYTES + 3 * key.length);
    let marks = this.#current;
    if (marks?.page !== page) {
      marks = this.#current = { page, indices: [], offsets: [], lastIdx: index };
      this.#marks.push(marks);
      this.#nextMarkOffset = 0;
      this.#writtenBytes += page.bytes.length;
    }
    const { writer } = page;
    if (writer.sizeBytes >= this.#nextMarkOffset) {
      marks.indices.push(index);
      marks.offsets.push(writer.sizeBytes);
      this.#nextMarkOffset = writer.sizeBytes + MARK_BYTES;
    }
    marks.lastIdx = index;
    writer.uint(index);
    writer.u8(code);
    writer.text(key);
    return writer;
  }
}

export const DEFAULT_HISTORY_SIZES: HistorySizes = {
  changeBytes: HISTORY_BYTES,
  valueBytes: HISTORY_VALUE_BYTES,
};

/** The offset of a record that is not after the page's first change of the entry `since`. */
function offsetBefore({ indices, offsets }: PageMarks, since: number): number {
  let at = indices.length - 1;
  while (at > 0 && indices[at]! >= since) at -= 1;
  return offsets[at]!;
}

/** Moves the reader past a key, and says whether the key is selected. */
function skipKey(reader: ByteReader, wanted: Uint8Array, isPrefix: boolean): boolean {
  const length = reader.uint();
  const { source, offset } = reader;
  reader.skip(length);
  if (isPrefix ? length < wanted.length : length !== wanted.length) return false;
  for (let at = 0; at < wanted.length; at++) if (source[offset + at] !== wanted[at]) return false;
  return true;
}
