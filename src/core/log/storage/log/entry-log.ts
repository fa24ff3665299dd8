/**
 * Reads entries by index, from the tail that is cached in memory or from the segments.
 *
 * Reads see everything that was submitted, durable or not. Records are never modified: truncation
 * only removes entries from the index.
 */

import {
  ENTRY_PREFIX_BYTES,
  entryAt,
  entrySize,
  skipEntries,
  type EncodedAppend,
} from '../format/batch-codec.ts';
import type { EntryCodec } from '../format/entry-codec.ts';
import type { EntryIndex, RecordPlace } from './entry-index.ts';
import { LogTail, type PendingBlock } from './log-tail.ts';
import type { SegmentReader } from './segment-reader.ts';

export interface EntryLogOptions<T> {
  readonly index: EntryIndex;
  readonly codec: EntryCodec<T>;
  readonly reader: SegmentReader;
  readonly tailBudgetBytes: number;
  /**
   * The offset up to which a segment may be read: the durable part of the segment that is being
   * written, or all of an older one.
   */
  readonly durableEndOf: (seq: number) => number;
}

/** An append that has not been assigned to a segment yet. */
export interface PendingAppend {
  readonly extent: number;
  readonly block: PendingBlock;
}

/**
 * Where the last read stopped, so that the next one need not start at the first entry of the
 * record.
 */
interface Cursor {
  readonly bytes: Uint8Array;
  /** The buffer of `bytes`, cached because V8 takes as long to look it up as to create a view. */
  readonly buffer: ArrayBufferLike;
  readonly entriesOffset: number;
  ordinal: number;
  offset: number;
}

interface Page<T> {
  readonly entries: T[];
  readonly maxBytes: number;
  sizeBytes: number;
}

export class EntryLog<T> {
  readonly #options: EntryLogOptions<T>;
  readonly #index: EntryIndex;
  readonly #tail: LogTail;
  #cursor: Cursor | undefined;

  constructor(options: EntryLogOptions<T>) {
    this.#options = options;
    this.#index = options.index;
    this.#tail = new LogTail(options.tailBudgetBytes, options.index.nextExtent);
  }

  /** Truncates the log at the append's index and adds its entries. Undefined if it has none. */
  append(append: EncodedAppend): PendingAppend | undefined {
    const extent = this.#index.append(append.fromIdx, append.encoded.length);
    this.#tail.cut(extent ?? this.#index.nextExtent);
    if (extent === undefined) return undefined;
    const block: PendingBlock = { kind: 'pending', encoded: append.encoded };
    this.#tail.push(block);
    return { extent, block };
  }

  /**
   * Records where the append is stored. Does nothing if a later operation has already removed its
   * entries.
   */
  place(
    append: PendingAppend,
    place: RecordPlace,
    record: { bytes: Uint8Array; lsn: number },
  ): void {
    if (this.#tail.block(append.extent) !== append.block) return;
    this.#index.setPlace(append.extent, place);
    const { entriesOffset } = place;
    const { bytes, lsn } = record;
    const { encoded } = append.block;
    this.#tail.replace(append.extent, { kind: 'record', bytes, entriesOffset, lsn, encoded });
  }

  evict(durableLsn: number): void {
    this.#tail.evict(durableLsn);
  }

  /** Drops the entries below `compactedIdx`, and extends a shorter log to `snapshotIdx`. */
  compact(compactedIdx: number, snapshotIdx: number): void {
    this.#index.compact(compactedIdx, snapshotIdx);
    this.#tail.dropBefore(this.#index.firstExtent);
  }

  /** The number of the segment that holds entry `idx`, or undefined if it has none yet. */
  segmentOf(idx: number): number | undefined {
    return this.#index.seqOf(this.#index.find(idx));
  }

  /** The caller has checked the range. Returns at least one entry, unless the range is empty. */
  read(fromIdx: number, toIdx: number, maxBytes: number): T[] {
    const page: Page<T> = { entries: [], maxBytes, sizeBytes: 0 };
    let idx = fromIdx;
    let extent = idx < toIdx ? this.#index.find(idx) : 0;
    while (idx < toIdx) {
      const endIdx = Math.min(toIdx, this.#index.endIdx(extent));
      const ordinal = idx - this.#index.firstIdx(extent);
      const wanted = endIdx - idx;
      if (this.#readExtent(extent, ordinal, wanted, page) < wanted) break;
      idx = endIdx;
      extent += 1;
    }
    return page.entries;
  }

  /**
   * Adds up to `count` entries to the result (`page`), stopping at its size limit. Returns how many
   * it added.
   */
  #readExtent(extent: number, ordinal: number, count: number, page: Page<T>): number {
    const submitted = this.#tail.block(extent)?.encoded;
    const { codec } = this.#options;
    if (submitted !== undefined) {
      for (let i = 0; i < count; i++) {
        const encoded = submitted[ordinal + i]!;
        if (!reserveInPage(page, encoded.length)) return i;
        page.entries.push(codec.decode(encoded));
      }
      return count;
    }
    const cursor = this.#cursorAt(extent, ordinal);
    const { bytes, buffer } = cursor;
    let { offset } = cursor;
    let added = 0;
    while (added < count) {
      const sizeBytes = entrySize(bytes, offset);
      if (!reserveInPage(page, sizeBytes)) break;
      page.entries.push(codec.decode(entryAt(bytes, offset, buffer)));
      offset += ENTRY_PREFIX_BYTES + sizeBytes;
      added += 1;
    }
    cursor.ordinal += added;
    cursor.offset = offset;
    return added;
  }

  #cursorAt(extent: number, ordinal: number): Cursor {
    const { bytes, entriesOffset } = this.#record(extent);
    let cursor = this.#cursor;
    const isUsable =
      cursor?.bytes === bytes &&
      cursor.entriesOffset === entriesOffset &&
      cursor.ordinal <= ordinal;
    if (!cursor || !isUsable) {
      const { buffer } = bytes;
      cursor = { bytes, buffer, entriesOffset, ordinal: 0, offset: entriesOffset };
    }
    cursor.offset = skipEntries(bytes, cursor.offset, ordinal - cursor.ordinal);
    cursor.ordinal = ordinal;
    this.#cursor = cursor;
    return cursor;
  }

  #record(extent: number): { readonly bytes: Uint8Array; readonly entriesOffset: number } {
    const block = this.#tail.block(extent);
    if (block?.kind === 'record') return block;
    const place = this.#index.place(extent);
    const { reader, durableEndOf } = this.#options;
    const bytes = reader.read(place, durableEndOf(place.seq));
    return { bytes, entriesOffset: place.entriesOffset };
  }
}

function reserveInPage<T>(page: Page<T>, entryBytes: number): boolean {
  const sizeBytes = ENTRY_PREFIX_BYTES + entryBytes;
  if (page.entries.length > 0 && page.sizeBytes + sizeBytes > page.maxBytes) return false;
  page.sizeBytes += sizeBytes;
  return true;
}
