/**
 * The only writer of records once the log is open. One write is in flight at a time (D14), and a
 * write completes only when it is durable, unless `sync` is `never` (D15).
 *
 * Each segment file begins with a State record, which holds the protocol state. A Batch record
 * holds one atomic batch of operations, and a Mark is a record without data that confirms earlier
 * syncs. A draft is a record that has no sequence number or location yet.
 *
 * The writer numbers records, links each to the previous one by its checksum, and switches segments
 * in a crash-safe order (D16). It never retries, because after a failed fsync the kernel may have
 * dropped the dirty pages, and a second fsync could report success. The caller must stop for good
 * on any error (D17).
 */

import { SlabCopies } from '../../../base/codec/slab-copies.ts';
import { isMissingFile } from '../../../base/system-error.ts';
import type { FileSystem, LogFile, SyncPace } from '../../../base/platform/ports/index.ts';
import type { DirectoryIdentity } from '../format/identity.ts';
import { recordSeed } from '../format/identity.ts';
import {
  MARK_RESERVE_BYTES,
  recordBytes,
  RECORD_HEADER_BYTES,
  writeRecord,
  type LogHead,
  type RecordDraft,
} from '../format/record.ts';
import {
  encodeSegmentHeader,
  segmentFileName,
  SEGMENT_HEADER_BYTES,
} from '../format/segment-header.ts';
import type { PreparedSegment, SegmentPreparer, Taken } from './segment-preparer.ts';

/** Up to this size, a write to a fast disk may block the event loop (R8). */
const QUICK_WRITE_BYTES = 64 * 1024;

export interface OpenSegment {
  readonly seq: number;
  readonly path: string;
  readonly file: LogFile;
  readonly sizeBytes: number;
}

/** Where the durable records of a segment end. */
export interface RecordsEnd {
  readonly offset: number;
  /** Where the last record begins. In a segment without records, this equals `offset`. */
  readonly lastOffset: number;
  /** The checksum of the last record's header, which depends on all earlier records. */
  readonly headerCrc: number;
}

export interface SegmentWriterOptions {
  readonly fileSystem: FileSystem;
  readonly logPath: string;
  readonly identity: DirectoryIdentity;
  /** Tracks whether the disk is fast. If undefined, a sync never blocks the event loop. */
  readonly syncPace: SyncPace | undefined;
  /** False if writes are only timed, and never complete before `append` returns. */
  readonly mayBlock: boolean;
  readonly preparer: SegmentPreparer;
  /** Called if a switch misses a file. Returns true if a repair lets the log go on (D50). */
  readonly onDeleted?: () => boolean;
  /** Called as soon as a new segment has its name. */
  readonly onNamed?: (path: string) => void;
  /** Called in a switch, just before the current segment is closed. */
  readonly onClosing?: () => void;
  readonly segment: OpenSegment;
  readonly dataLsn: number;
  /** The first free offset of `segment`, which ends with a Mark that has no body. */
  readonly offset: number;
  readonly head: LogHead;
}

type Done = (error: Error | undefined) => void;

export class SegmentWriter {
  readonly #options: SegmentWriterOptions;
  readonly #seed: number;
  /** The log's tail keeps these buffers, and releases them in order. */
  readonly #buffers = new SlabCopies();
  #segment: OpenSegment;
  #offset: number;
  #durableEnd: number;
  #lastOffset: number;
  #dataLsn: number;
  #head: LogHead;
  /** How many spares in a row had lost their path. */
  #misplacedCount = 0;

  constructor(options: SegmentWriterOptions) {
    this.#options = options;
    this.#seed = recordSeed(options.identity);
    this.#segment = options.segment;
    this.#offset = options.offset;
    this.#durableEnd = options.offset;
    this.#lastOffset = options.offset - RECORD_HEADER_BYTES;
    this.#dataLsn = options.dataLsn;
    this.#head = options.head;
  }

  get seq(): number {
    return this.#segment.seq;
  }

  get path(): string {
    return this.#segment.path;
  }

  /** The offset up to which the current segment is durable. */
  get durableEnd(): number {
    return this.#durableEnd;
  }

  get end(): RecordsEnd {
    const headerCrc = this.#head.prevHeaderCrc;
    return { offset: this.#durableEnd, lastOffset: this.#lastOffset, headerCrc };
  }

  /** The number of the last durable Batch record, or 1. A log loses nothing with later records. */
  get dataLsn(): number {
    return this.#dataLsn;
  }

  /** False if the segment's path has no file, or one with another inode number than the open one. */
  isInPlace(): boolean {
    return this.#hasItsPath(this.#segment);
  }

  get durableLsn(): number {
    return this.#head.syncedLsn;
  }

  /** Whether the segment has no record yet, so that the next one must be a State (D7). */
  get isAtStart(): boolean {
    return this.#offset === SEGMENT_HEADER_BYTES;
  }

  /** The space left for State and Batch records, excluding the reserve for Marks. */
  get freeBytes(): number {
    return this.#segment.sizeBytes - this.#offset - MARK_RESERVE_BYTES;
  }

  /** The first free offset of the segment. */
  get offset(): number {
    return this.#offset;
  }

  /** Whether the drafts fit the segment if they may use the reserve for Marks. */
  fits(drafts: readonly RecordDraft[]): boolean {
    return this.#offset + totalBytes(drafts) <= this.#segment.sizeBytes;
  }

  /**
   * Writes all drafts in one write. They must fit the segment. On a fast disk a small write is
   * synchronous, and `done` is called before this method returns (R8).
   */
  append(drafts: readonly RecordDraft[], done: Done): void {
    const buffer = this.#buffers.allocate(totalBytes(drafts));
    const start = this.#offset;
    let head = this.#head;
    let at = 0;
    for (const draft of drafts) {
      const size = recordBytes(draft);
      const lsn = head.nextLsn;
      head = writeRecord(buffer, at, draft, { head, seed: this.#seed });
      draft.placed({
        seq: this.#segment.seq,
        offset: start + at,
        sizeBytes: RECORD_HEADER_BYTES + draft.bodyBytes,
        lsn,
        bytes: buffer.subarray(at, at + size),
      });
      at += size;
    }
    this.#offset += buffer.length;
    this.#write(buffer, start, (error) => {
      if (error === undefined) {
        const { nextLsn, prevHeaderCrc } = head;
        this.#head = { nextLsn, prevHeaderCrc, syncedLsn: nextLsn - 1 };
        this.#durableEnd = this.#offset;
        const last = drafts[drafts.length - 1]!;
        this.#lastOffset = this.#offset - recordBytes(last);
        if (last.type === 'batch') this.#dataLsn = nextLsn - 1;
      }
      done(error);
    });
  }

  /**
   * Switches to a new segment with space for `requiredBytes` of records plus the Marks. If the
   * prepared file was deleted or replaced, the segment may stay, and the caller must switch again.
   */
  switchSegment(requiredBytes: number, firstIdx: number, switched: Done): void {
    const done: Done = (error) => {
      this.#options.syncPace?.switchStep?.(false);
      switched(error);
    };
    const sizeBytes = SEGMENT_HEADER_BYTES + requiredBytes + MARK_RESERVE_BYTES;
    const taken: Taken = (error, prepared) => {
      this.#beginStep();
      if (prepared === undefined) {
        done(error ?? new Error('no segment was prepared'));
        return;
      }
      // Sync even with `sync: 'never'`: recovery accepts a torn tail only in the last segment
      // (D16).
      this.#segment.file.sync((syncError) =>
        syncError ? done(syncError) : this.#seal(prepared, firstIdx, done),
      );
    };
    this.#beginStep();
    this.#options.preparer.take(sizeBytes, taken, () => this.#beginStep());
  }

  /** Each step of a switch is timed by itself, so that a slow disk does not look stalled. */
  #beginStep(): void {
    this.#options.syncPace?.switchStep?.(true);
  }

  /** Closes the file, and syncs it first if flushes were not synced. No append may be in flight. */
  close(done: Done): void {
    this.#segment.file.sync((error) => done(error ?? this.#closeFile()));
  }

  /** Closes the file after a failure, without writing or syncing. */
  abandon(): Error | undefined {
    return this.#closeFile();
  }

  /** Continues in a copy of the current segment. No write may be in flight. */
  replaceFile(file: LogFile): void {
    const old = this.#segment.file;
    this.#segment = { ...this.#segment, file };
    old.close();
  }

  #closeFile(file = this.#segment.file): Error | undefined {
    try {
      file.close();
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }

  #hasItsPath({ file, path }: PreparedSegment): boolean {
    const identity = file.identity?.();
    return identity === undefined || identity === this.#options.fileSystem.status(path)?.identity;
  }

  /**
   * The rename of a replaced spare would give the segment's name to a file that never receives the
   * records (D50). If the next spare differs too, the file system has no stable inode numbers.
   */
  #rejects(prepared: PreparedSegment): boolean {
    this.#misplacedCount = this.#hasItsPath(prepared) ? 0 : this.#misplacedCount + 1;
    return this.#misplacedCount === 1;
  }

  #isRepaired(error: unknown): boolean {
    return isMissingFile(error) && this.#options.onDeleted?.() === true;
  }

  #write(bytes: Uint8Array, position: number, done: Done): void {
    const { syncPace, mayBlock } = this.#options;
    const { file } = this.#segment;
    const isOnLoop = mayBlock && syncPace?.isQuick === true && bytes.length <= QUICK_WRITE_BYTES;
    syncPace?.syncBegan(bytes.length, isOnLoop);
    if (isOnLoop) {
      try {
        file.writeNow(bytes, position);
      } catch (error) {
        done(error as Error);
        return;
      }
      syncPace.syncEnded();
      done(undefined);
      return;
    }
    file.write(bytes, position, (error) => {
      if (error === undefined) syncPace?.syncEnded();
      done(error);
    });
  }

  /**
   * Makes the prepared file the current segment. The order of the steps matters (D16):
   * 1. The old segment is already durable, so only the last segment can ever be torn.
   * 2. The header is written and synced before the rename, so a segment never lacks its header.
   * 3. The directory is synced before the first record, so a crash cannot lose the file's name
   *    along with acknowledged records.
   */
  #seal(prepared: PreparedSegment, firstIdx: number, done: Done): void {
    const seq = this.#segment.seq + 1;
    const path = `${this.#options.logPath}/${segmentFileName(seq, firstIdx)}`;
    const header = encodeSegmentHeader(
      { seq, firstIdx, chain: this.#head.prevHeaderCrc, firstLsn: this.#head.nextLsn },
      this.#options.identity,
    );
    const { fileSystem, logPath } = this.#options;
    const { file, sizeBytes } = prepared;
    const opened: Done = (error) => {
      if (error && !this.#isRepaired(error)) {
        done(error);
        return;
      }
      this.#options.onClosing?.();
      const closeError = this.#closeFile();
      if (closeError !== undefined) {
        done(closeError);
        return;
      }
      this.#segment = { seq, path, file, sizeBytes };
      this.#offset = SEGMENT_HEADER_BYTES;
      this.#durableEnd = SEGMENT_HEADER_BYTES;
      this.#lastOffset = SEGMENT_HEADER_BYTES;
      done(undefined);
    };
    this.#beginStep();
    file.write(header, 0, (writeError) => {
      if (writeError) {
        done(writeError);
        return;
      }
      this.#beginStep();
      file.sync((syncError) => {
        if (syncError) {
          done(syncError);
          return;
        }
        try {
          if (this.#rejects(prepared)) {
            done(this.#closeFile(file));
            return;
          }
          fileSystem.rename(prepared.path, path);
        } catch (renameError) {
          done(this.#isRepaired(renameError) ? this.#closeFile(file) : (renameError as Error));
          return;
        }
        this.#options.onNamed?.(path);
        this.#beginStep();
        fileSystem.startDirectorySync(logPath, opened);
      });
    });
  }
}

function totalBytes(drafts: readonly RecordDraft[]): number {
  return drafts.reduce((bytes, draft) => bytes + recordBytes(draft), 0);
}
