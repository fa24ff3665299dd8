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
 * A record has one of three forms. The last two are puts of large values, and point into that ring,
 * which holds a stored `PagedString` by reference (G42). `|` separates consecutive fields:
 *
 *     record: a change as in kv/model/change.ts, or
 *             index | 0 | key | page of the value | offset | size, or
 *             index | 255 | key | page of the string | position among its strings | size
 */

import { assertRule } from '../../../base/assert.ts';
import { ByteReader } from '../../../base/codec/byte-reader.ts';
import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { CHANGE_CODE, type Removal } from '../../../store/kv/model/change.ts';
import { MAX_TRANSACTION_BYTES } from '../../../store/kv/model/format-constants.ts';
import {
  readKey,
  VALUE_KIND,
  writeCheckedValue,
  writeEncodedValue,
} from '../../../store/kv/model/value-codec.ts';
import { valueSizeBytes } from '../../../store/kv/model/value.ts';
import { HISTORY_BYTES, HISTORY_VALUE_BYTES, WATCH_RESPONSE_BYTES } from '../../../base/limits.ts';
import { PageRing, type Page } from './page-ring.ts';
import type { SelectorIndex } from './selector-index.ts';
import type { StoredValue } from '../../../store/kv/model/paged-string.ts';

const PUT_OF_LARGE_VALUE = 0;
const PUT_OF_PAGED_STRING = 255;
/** A value with more characters or bytes than this goes to the ring of large values. */
export const MAX_INLINE_LENGTH = 64;
/**
 * An upper bound for a record without its key. A UTF-16 unit takes at most three bytes of UTF-8.
 */
const RECORD_BYTES = 64 + 3 * MAX_INLINE_LENGTH;
/** The kind and length of a value, and what the writer reserves for a number. */
const VALUE_HEADER_BYTES = 16;
/** A read starts at most about this far before the first record that it needs. */
const MARK_BYTES = 512;
/** One call of `select` reads at most about this many times the size of a response (R8). */
const SLICE_RESPONSES = 2;
/** The changes of any transaction fit, with their indices and lengths. A Redis entry's may not. */
const MAX_RESPONSE_BYTES = MAX_TRANSACTION_BYTES + 64 * 1_024;

export interface ChangeHistorySizes {
  readonly changeBytes: number;
  readonly valueBytes: number;
  /** Default: WATCH_RESPONSE_BYTES. The simulator uses less, because its runs have few changes. */
  readonly responseBytes?: number;
}

/** The location of one record. Once `index` is below `firstIdx`, its page may hold other records. */
export interface ChangeRecord {
  readonly index: number;
  readonly page: Page;
  readonly from: number;
  readonly to: number;
  readonly hasLargeValue: boolean;
}

/** Collects the records of one selector, from the index `since` on. */
export interface Selection {
  since: number;
  records: ChangeRecord[];
  /** About how large a response with these records is. */
  sizeBytes: number;
}

/** A sparse index of the records in one page. */
interface PageMarks {
  readonly page: Page;
  /** The log indices and offsets of some records, including the first. */
  readonly indices: number[];
  readonly offsets: number[];
  lastIdx: number;
}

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
  /** The changes of one response are collected here. */
  readonly #output = new ByteWriter(new Uint8Array(1_024));

  /** The history is complete for all entries from `firstIdx` on. */
  constructor(firstIdx: number, sizes: ChangeHistorySizes = DEFAULT_HISTORY_SIZES) {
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

  put(index: number, key: string, value: StoredValue): void {
    const isPaged = value.kind === undefined;
    if (isPaged && !value.isInEntry) {
      const { number, held } = this.#values.hold(value);
      const record = this.#begin(index, PUT_OF_PAGED_STRING, key);
      for (const field of [number, held.length - 1, value.length]) record.uint(field);
      return;
    }
    if (!isPaged && (value.kind === 'u64' || value.value.length <= MAX_INLINE_LENGTH)) {
      writeCheckedValue(this.#begin(index, CHANGE_CODE.put, key), value);
      return;
    }
    const page = this.#values.pageFor(
      (isPaged ? value.length : valueSizeBytes(value)) + VALUE_HEADER_BYTES,
    );
    const offset = page.writer.sizeBytes;
    if (isPaged) writeEncodedValue(page.writer, value.toEncoded());
    else writeCheckedValue(page.writer, value);
    const writer = this.#begin(index, PUT_OF_LARGE_VALUE, key);
    writer.uint(page.number);
    writer.uint(offset);
    writer.uint(page.writer.sizeBytes - offset);
  }

  delete(index: number, key: string, removal: Removal): void {
    this.#begin(index, CHANGE_CODE[removal], key);
  }

  /**
   * Adds the records of the entries from `since` on to the selections that cover their keys, and
   * returns the index of the first entry that it did not read. It stops after one slice, or when a
   * selection fills a response, but never within an entry (W2). `since` must be at least `firstIdx`.
   */
  select(selections: SelectorIndex<Selection>, since: number, appliedIdx: number): number {
    assertRule(since >= this.#firstIdx, 'W1', 'a watch reads changes that were dropped');
    let budgetBytes = SLICE_RESPONSES * this.#responseBytes;
    let lastIdx = since;
    let index = 0;
    let from = 0;
    let valueBytes = 0;
    for (let at = this.#firstPageWith(since); at < this.#marks.length; at++) {
      const marks = this.#marks[at]!;
      const { page } = marks;
      const reader = new ByteReader(page.bytes.subarray(0, page.writer.sizeBytes));
      const add = (selection: Selection): void => {
        if (index < selection.since) return;
        const to = reader.offset;
        selection.records.push({ index, page, from, to, hasLargeValue: valueBytes > 0 });
        selection.sizeBytes += to - from + valueBytes;
        if (selection.sizeBytes >= this.#responseBytes) budgetBytes = 0;
      };
      reader.skip(offsetBefore(marks, since));
      while (reader.remainingBytes > 0) {
        from = reader.offset;
        index = reader.uint();
        if (index > lastIdx) {
          if (budgetBytes <= 0) return index;
          lastIdx = index;
        }
        const code = reader.u8();
        const key = readKey(reader);
        valueBytes = skipValue(reader, code);
        if (index < since) continue;
        selections.forEachMatch(key, add);
        budgetBytes -= reader.offset - from;
      }
    }
    return appliedIdx;
  }

  /**
   * Encodes the changes of those records that are at or after the index `since`.
   * Returns undefined if one of them has been dropped, or if they do not fit one response.
   */
  encode(records: readonly ChangeRecord[], since: number): Uint8Array | undefined {
    const output = this.#output;
    output.rewind(0);
    const first = records.findLastIndex(({ index }) => index < since) + 1;
    for (const { index, page, from, to, hasLargeValue } of records.slice(first)) {
      if (index < this.#firstIdx) return undefined;
      const record = page.bytes.subarray(from, to);
      if (hasLargeValue) {
        if (!this.#copyLargePut(new ByteReader(record))) return undefined;
      } else output.fixedBytes(record);
      if (output.sizeBytes > MAX_RESPONSE_BYTES) return undefined;
    }
    return output.copy();
  }

  /** Outputs the change that a record points to. Returns false if its value was dropped. */
  #copyLargePut(record: ByteReader): boolean {
    const output = this.#output;
    output.uint(record.uint());
    const code = record.u8();
    output.u8(CHANGE_CODE.put);
    output.text(readKey(record));
    const page = this.#values.page(record.uint());
    if (page === undefined) return false;
    const offset = record.uint();
    if (code === PUT_OF_PAGED_STRING) writeCheckedValue(output, page.held[offset]!.toValue());
    else output.fixedBytes(page.bytes.subarray(offset, offset + record.uint()));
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

export const DEFAULT_HISTORY_SIZES: ChangeHistorySizes = {
  changeBytes: HISTORY_BYTES,
  valueBytes: HISTORY_VALUE_BYTES,
};

/** The offset of a record that is not after the page's first change of the entry `since`. */
function offsetBefore({ indices, offsets }: PageMarks, since: number): number {
  let at = indices.length - 1;
  while (at > 0 && indices[at]! >= since) at -= 1;
  return offsets[at]!;
}

/** Moves the reader past the rest of a record. Returns the size of its large value, or 0. */
function skipValue(reader: ByteReader, code: number): number {
  if (code === CHANGE_CODE.put) reader.skip(reader.u8() === VALUE_KIND.u64 ? 8 : reader.uint());
  if (code !== PUT_OF_LARGE_VALUE && code !== PUT_OF_PAGED_STRING) return 0;
  // The page and the offset precede the size.
  reader.uint();
  reader.uint();
  return reader.uint();
}
