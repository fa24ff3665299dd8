/**
 * Reads compacted entries for an archive, from the kept segments and the live ones that follow them.
 *
 * No index of these entries is in memory, so a read follows the chain of records in the background.
 * A file that is missing, damaged or unreadable ends the page, and never stops the node (D46).
 */

import { reasonOf } from '../../../base/errors.ts';
import { LOG_PAGES_IN_FLIGHT } from '../../../base/limits.ts';
import { isShortage } from '../../../base/system-error.ts';
import type { FileSystem, FileSystemError, Logger } from '../../../base/platform/ports/index.ts';
import { readBatchBody } from '../format/batch-codec.ts';
import { align8 } from '../format/little-endian.ts';
import {
  isBodyIntact,
  readRecordHeader,
  RECORD_HEADER_BYTES,
  RECORD_TYPES,
} from '../format/record.ts';
import { SEGMENT_HEADER_BYTES } from '../format/segment-header.ts';
import { corruptData } from '../format/storage-errors.ts';
import type { BackgroundCalls, DiskCall } from '../directory/background-calls.ts';
import { DecidedPage, type PageRange } from './decided-page.ts';
import type { SegmentFile } from './kept-segments.ts';

export type KeptPage =
  | { readonly kind: 'entries'; readonly entries: readonly Uint8Array[] }
  /** `nextIdx` is a later index from which the segments may have entries again. */
  | { readonly kind: 'gone'; readonly nextIdx: number }
  | { readonly kind: 'askLater' };

export interface KeptReaderOptions {
  readonly fileSystem: FileSystem;
  readonly calls: BackgroundCalls;
  readonly logger: Logger | undefined;
  readonly seed: number;
  readonly segments: () => readonly SegmentFile[];
  /** See `EntryLogOptions.durableEndOf`. */
  readonly durableEndOf: (seq: number) => number;
}

/** The place of the next record. */
interface Cursor {
  seq: number;
  offset: number;
  /** The length of the log before the record. */
  acceptedIdx: number;
  /** The checksum of the previous record's header, if that record was read. */
  prevHeaderCrc: number | undefined;
}

interface Read {
  readonly range: PageRange;
  readonly page: DecidedPage;
  readonly done: (page: KeptPage) => void;
  /** The records that decide the entries are not on the disk yet. */
  isEarly: boolean;
}

const WINDOW_BYTES = 256 * 1_024;
const MAX_BOOKMARKS = 256;
const MAX_WAITING_READS = 4 * LOG_PAGES_IN_FLIGHT;

export class KeptReader {
  readonly #options: KeptReaderOptions;
  /** Reads run one at a time, because they share their threads with the log's syncs. */
  readonly #reads: Read[] = [];
  /** Places that recent reads have passed, so that the next page need not scan its whole segment. */
  readonly #bookmarks: Readonly<Cursor>[] = [];

  constructor(options: KeptReaderOptions) {
    this.#options = options;
  }

  /** The range must end at or below the compacted index. */
  read(range: PageRange, done: (page: KeptPage) => void): void {
    const read = { range, page: new DecidedPage(range), done, isEarly: false };
    if (this.#reads.length >= MAX_WAITING_READS) done({ kind: 'askLater' });
    else if (this.#reads.push(read) === 1) this.#start(read);
  }

  #start(read: Read): void {
    this.#options.calls.run(this.#scanning(read), (error) => {
      this.#reads.shift();
      if (this.#reads[0] !== undefined) this.#start(this.#reads[0]);
      read.done(this.#resultOf(read, error as FileSystemError | undefined));
    });
  }

  #resultOf({ range, page, isEarly }: Read, error: FileSystemError | undefined): KeptPage {
    const { calls, logger, segments } = this.#options;
    const entries = page.decided;
    if (entries.length > 0) return { kind: 'entries', entries };
    if (isEarly || calls.hasEnded || isShortage(error)) return { kind: 'askLater' };
    if (error !== undefined) logger?.warn('storage.keptLogDamaged', { reason: reasonOf(error) });
    const next = segments().find(({ firstIdx }) => firstIdx > range.fromIdx);
    return { kind: 'gone', nextIdx: page.resumesAtIdx ?? next?.firstIdx ?? Infinity };
  }

  *#scanning(read: Read): Generator<DiskCall, void> {
    const { segments, durableEndOf } = this.#options;
    const cursor = this.#startOf(read.range.fromIdx);
    for (let neededBytes = 0; !read.page.isComplete;) {
      const durableBytes = durableEndOf(cursor.seq) - cursor.offset;
      read.isEarly = durableBytes <= 0;
      // A segment may be renamed or removed between two windows.
      const path = segments().find(({ seq }) => seq === cursor.seq)?.path;
      if (path === undefined || read.isEarly) return;
      const length = Math.min(Math.max(neededBytes, WINDOW_BYTES), durableBytes);
      const bytes = yield* this.#reading(path, cursor.offset, length);
      neededBytes = bytes.length < neededBytes ? 0 : this.#scan(bytes, cursor, read, path);
      if (neededBytes > 0) {
        if (this.#bookmarks.push({ ...cursor }) > MAX_BOOKMARKS) this.#bookmarks.shift();
      } else if (cursor.offset === SEGMENT_HEADER_BYTES) {
        throw corruptData(path, cursor.offset, 'the segment has no record');
      } else {
        cursor.seq += 1;
        cursor.offset = SEGMENT_HEADER_BYTES;
      }
    }
  }

  /** An entry was last written after every place at which the log did not have it yet. */
  #startOf(fromIdx: number): Cursor {
    const segments = this.#options.segments();
    const { seq, firstIdx } = segments.findLast((each) => each.firstIdx <= fromIdx) ?? segments[0]!;
    let start: Cursor = {
      seq,
      offset: SEGMENT_HEADER_BYTES,
      acceptedIdx: firstIdx,
      prevHeaderCrc: undefined,
    };
    for (const mark of this.#bookmarks) {
      if (mark.seq === seq && mark.acceptedIdx <= fromIdx && mark.offset > start.offset)
        start = mark;
    }
    return { ...start };
  }

  /** Consumes whole records. Returns how many bytes the next one needs, or 0 if the segment ends. */
  #scan(bytes: Uint8Array, cursor: Cursor, { page }: Read, path: string): number {
    for (let at = 0; at + RECORD_HEADER_BYTES <= bytes.length && !page.isComplete;) {
      const header = readRecordHeader(bytes, at, this.#options.seed);
      // If this is damage and not the end, the next segment will not continue the chain.
      if (header === undefined) return 0;
      const { offset, prevHeaderCrc = header.prevHeaderCrc } = cursor;
      if (header.prevHeaderCrc !== prevHeaderCrc) {
        throw corruptData(path, offset, 'the records before this one are missing');
      }
      const sizeBytes = align8(header.sizeBytes);
      if (at + sizeBytes > bytes.length) return sizeBytes;
      cursor.acceptedIdx = header.firstIdx + header.count;
      if (header.type === RECORD_TYPES.batch) {
        const record = bytes.subarray(at, at + sizeBytes);
        if (!isBodyIntact(record, 0, header))
          throw corruptData(path, offset, 'a record is damaged');
        const operations = readBatchBody(record, 0, header.sizeBytes);
        if ('what' in operations) throw corruptData(path, offset, operations.what);
        page.add(record, operations, cursor.acceptedIdx);
      }
      cursor.prevHeaderCrc = header.headerCrc;
      cursor.offset += sizeBytes;
      at += sizeBytes;
    }
    return RECORD_HEADER_BYTES;
  }

  /** The file is open only during the call, because an open file keeps its space after its removal. */
  *#reading(path: string, position: number, length: number): Generator<DiskCall, Uint8Array> {
    let result: Uint8Array = new Uint8Array(0);
    yield (done) => {
      const file = this.#options.fileSystem.open(path, 'read');
      file.startRead(position, length, (error, bytes) => {
        result = bytes;
        try {
          file.close();
        } catch {
          // Nothing was written, so a failure to close loses nothing.
        }
        done(error);
      });
    };
    return result;
  }
}
