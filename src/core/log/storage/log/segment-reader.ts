/**
 * Reads records from segment files, with read-ahead.
 *
 * Damaged data must never reach the protocol, so a read verifies the checksums of the record's
 * header and body again and throws OMNIKV_CORRUPT_DATA on a mismatch. Only a repeated read of the
 * last record skips that check. Bytes that are not durable yet are never read.
 */

import { isMissingFile } from '../../../base/system-error.ts';
import type { FileHandle, FileSystem } from '../../../base/platform/ports/index.ts';
import type { RecordPlace } from './entry-index.ts';
import { align8 } from '../format/little-endian.ts';
import { isBodyIntact, readRecordHeader } from '../format/record.ts';
import { corruptData, ioError } from '../format/storage-errors.ts';

/** The read-ahead grows between these sizes while the reads are sequential. */
const MIN_AHEAD_BYTES = 16 * 1024;
const MAX_AHEAD_BYTES = 256 * 1024;
const AHEAD_GROWTH = 4;

interface Window {
  readonly seq: number;
  readonly start: number;
  readonly bytes: Uint8Array;
}

export class SegmentReader {
  readonly #fileSystem: FileSystem;
  readonly #pathOf: (seq: number) => string;
  readonly #handleOf: ((path: string) => FileHandle | undefined) | undefined;
  readonly #onDamage: ((path: string, error: Error) => void) | undefined;
  readonly #seed: number;
  #open: { readonly seq: number; readonly handle: FileHandle } | undefined;
  #window: Window | undefined;
  /** The last record, already verified. Reading it again returns the same object. */
  #last: { readonly place: RecordPlace; readonly bytes: Uint8Array } | undefined;

  constructor(options: {
    readonly fileSystem: FileSystem;
    readonly pathOf: (seq: number) => string;
    /** Returns a handle that is open already, and that works even if the file was deleted. */
    readonly handleOf?: (path: string) => FileHandle | undefined;
    /** Called with the error for a changed or missing file, before it is thrown. */
    readonly onDamage?: (path: string, error: Error) => void;
    readonly seed: number;
  }) {
    this.#fileSystem = options.fileSystem;
    this.#pathOf = options.pathOf;
    this.#handleOf = options.handleOf;
    this.#onDamage = options.onDamage;
    this.#seed = options.seed;
  }

  /** Returns the whole record, including its header. Read-ahead stops at offset `durableEnd`. */
  read(place: RecordPlace, durableEnd: number): Uint8Array {
    const last = this.#last;
    if (last?.place.seq === place.seq && last.place.offset === place.offset) return last.bytes;
    const recordBytes = align8(place.sizeBytes);
    let window = this.#window;
    if (!window || !covers(window, place, recordBytes)) {
      const aheadBytes = Math.min(readAheadOf(window, place), durableEnd - place.offset);
      const length = Math.max(recordBytes, aheadBytes);
      window = { seq: place.seq, start: place.offset, bytes: this.#readBytes(place, length) };
      this.#window = window;
    }
    const from = place.offset - window.start;
    const bytes = window.bytes.subarray(from, from + recordBytes);
    const header = readRecordHeader(bytes, 0, this.#seed);
    if (header?.sizeBytes !== place.sizeBytes || !isBodyIntact(bytes, 0, header)) {
      const path = this.#pathOf(place.seq);
      const error = corruptData(path, place.offset, 'a record changed after it was written');
      this.#onDamage?.(path, error);
      throw error;
    }
    this.#last = { place, bytes };
    return bytes;
  }

  /** Closes the open file if it precedes `seq`. A removed file keeps its space while it is open. */
  forgetBefore(seq: number): void {
    if (this.#open !== undefined && this.#open.seq < seq) this.close();
  }

  close(): void {
    this.#open?.handle.close();
    this.#open = undefined;
    this.#window = undefined;
    this.#last = undefined;
  }

  #readBytes(place: RecordPlace, length: number): Uint8Array {
    const path = this.#pathOf(place.seq);
    try {
      const held = this.#handleOf?.(path);
      if (held !== undefined) return held.read(place.offset, length);
      if (this.#open?.seq !== place.seq) {
        this.close();
        this.#open = { seq: place.seq, handle: this.#fileSystem.open(path, 'read') };
      }
      return this.#open.handle.read(place.offset, length);
    } catch (cause) {
      const error = ioError(path, 'reading', cause);
      if (isMissingFile(cause)) this.#onDamage?.(path, error);
      throw error;
    }
  }
}

/** A scattered read fetches only its own record, because it would not use the following ones. */
function readAheadOf(previous: Window | undefined, place: RecordPlace): number {
  if (previous?.seq !== place.seq || place.offset < previous.start) return 0;
  const { length } = previous.bytes;
  // Other kinds of records may be stored between two consecutive entries.
  if (place.offset > previous.start + length + MIN_AHEAD_BYTES) return 0;
  return Math.min(MAX_AHEAD_BYTES, Math.max(MIN_AHEAD_BYTES, AHEAD_GROWTH * length));
}

function covers(window: Window, place: RecordPlace, recordBytes: number): boolean {
  return (
    window.seq === place.seq &&
    window.start <= place.offset &&
    place.offset + recordBytes <= window.start + window.bytes.length
  );
}
