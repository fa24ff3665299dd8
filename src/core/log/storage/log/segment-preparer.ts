/**
 * Prepares the next segment in advance as `next.tmp`, filled with zeros and synced (D16).
 *
 * Zero-filled space needs no block allocation when records are written, and holds no stale bytes
 * that could parse as a record (D22). There is one spare file, and one write in flight.
 *
 * A full disk is not a failure while the log does not need the spare yet: the file is discarded and
 * prepared again later (D19). Any other error stops the node (D17).
 */

import { FILL_BYTES } from '../../../base/limits.ts';
import type { FileSystem, FileSystemError, LogFile } from '../../../base/platform/ports/index.ts';
import { isMissingFile, isOutOfSpace } from '../../../base/system-error.ts';
import type { LogFiles } from './log-files.ts';
import { NEXT_SEGMENT_FILE } from '../format/segment-header.ts';

export interface PreparedSegment {
  readonly path: string;
  readonly file: LogFile;
  readonly sizeBytes: number;
}

export type Taken = (error: Error | undefined, prepared?: PreparedSegment) => void;

export interface SegmentPreparerOptions {
  readonly fileSystem: FileSystem;
  readonly logFiles: LogFiles;
  readonly logPath: string;
  readonly segmentBytes: number;
  /** Called if the directory is missing. Returns true if a repair has created it again (D50). */
  readonly onDeleted?: () => boolean;
  /** Called with a disk error, which must stop the storage (D17). */
  readonly failed: (error: Error) => void;
}

interface Filling {
  readonly file: LogFile;
  filledBytes: number;
  isBusy: boolean;
  /** The file's `changedAt` when it was complete. */
  changedAt?: string | undefined;
}

export class SegmentPreparer {
  readonly #options: SegmentPreparerOptions;
  readonly #path: string;
  #spare: Filling | undefined;
  #targetBytes = 0;
  #waiting:
    | { readonly taken: Taken; readonly requiredBytes: number; readonly onPiece?: () => void }
    | undefined;
  #stopped: (() => void) | undefined;
  #isStarved = false;
  #isHalted = false;

  constructor(options: SegmentPreparerOptions) {
    this.#options = options;
    this.#path = `${options.logPath}/${NEXT_SEGMENT_FILE}`;
  }

  /** Whether the last attempt to prepare the spare segment ran out of disk space. */
  get isStarved(): boolean {
    return this.#isStarved;
  }

  /** Starts preparing the spare segment, unless there is one or `stop` or `halt` was called. */
  start(): void {
    if (this.#spare !== undefined || this.#stopped !== undefined || this.#isHalted) return;
    this.#targetBytes = Math.max(this.#options.segmentBytes, this.#waiting?.requiredBytes ?? 0);
    try {
      const file = this.#create();
      this.#spare = { file, filledBytes: 0, isBusy: false };
      this.#isStarved = false;
      this.#fill(this.#spare);
    } catch (error) {
      this.#giveUp(error as Error);
    }
  }

  /**
   * Passes the spare to `taken` once it has at least `requiredBytes`. The caller then owns it. If
   * the spare cannot be prepared, `taken` gets the error, even that of a full disk. `onPiece` is
   * called for each piece that is filled during the wait.
   */
  take(requiredBytes: number, taken: Taken, onPiece?: () => void): void {
    this.#waiting = { taken, requiredBytes, onPiece };
    if (this.#spare === undefined) {
      this.start();
      return;
    }
    this.#targetBytes = Math.max(this.#targetBytes, requiredBytes);
    if (!this.#spare.isBusy) this.#fill(this.#spare);
  }

  /** Stops all further writes after a disk failure (D17). */
  halt(): void {
    this.#isHalted = true;
  }

  /** Removes the spare once no write is in flight. After `halt`, the file is only closed. */
  stop(done: () => void): void {
    this.#stopped = done;
    if (this.#spare?.isBusy !== true) this.#finishStop();
  }

  #create(): LogFile {
    const { fileSystem, logFiles, onDeleted } = this.#options;
    try {
      return logFiles.create(this.#path);
    } catch (error) {
      // An earlier spare that was put back holds no data.
      if ((error as FileSystemError).code === 'EEXIST') fileSystem.remove(this.#path);
      else if (!isMissingFile(error) || onDeleted?.() !== true) throw error;
      return logFiles.create(this.#path);
    }
  }

  /** Fills and syncs one piece at a time, so that a log flush never waits for a whole segment. */
  #fill(spare: Filling): void {
    const left = this.#targetBytes - spare.filledBytes;
    if ((left <= 0 || spare.changedAt !== undefined) && !this.#keepIfUntouched(spare)) return;
    if (left <= 0) {
      this.#ready(spare);
      return;
    }
    spare.isBusy = true;
    spare.changedAt = undefined;
    const pieceBytes = Math.min(left, FILL_BYTES);
    const next = (error: Error | undefined): void => {
      spare.isBusy = false;
      if (this.#stopped !== undefined) {
        this.#finishStop();
        return;
      }
      if (this.#isHalted) return;
      if (error) {
        this.#giveUp(error);
        return;
      }
      spare.filledBytes += pieceBytes;
      this.#waiting?.onPiece?.();
      this.#fill(spare);
    };
    spare.file.fill(spare.filledBytes, pieceBytes, (error) =>
      error !== undefined || this.#isHalted ? next(error) : spare.file.sync(next),
    );
  }

  /** Prepares another spare if the log wants one that may no longer hold only zeros (D50). */
  #keepIfUntouched(spare: Filling): boolean {
    try {
      if (spare.file.identity?.() === undefined) return true;
      const changedAt = this.#options.fileSystem.status(this.#path)?.changedAt;
      spare.changedAt ??= changedAt;
      if (changedAt === spare.changedAt) return true;
      this.#discard();
    } catch (error) {
      this.#giveUp(error as Error);
      return false;
    }
    this.start();
    return false;
  }

  #ready({ file, filledBytes }: Filling): void {
    const waiting = this.#waiting;
    if (waiting === undefined) return;
    this.#waiting = undefined;
    this.#spare = undefined;
    waiting.taken(undefined, { path: this.#path, file, sizeBytes: filledBytes });
  }

  #giveUp(error: Error): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (isOutOfSpace(error) && waiting === undefined) {
      // The file holds no log data yet, so it is safe to discard it after a failed write.
      this.#isStarved = true;
      try {
        this.#discard();
      } catch (discardError) {
        this.#options.failed(discardError as Error);
      }
      return;
    }
    if (waiting === undefined) this.#options.failed(error);
    else waiting.taken(error);
  }

  #discard(): void {
    const spare = this.#spare;
    this.#spare = undefined;
    if (spare === undefined) return;
    spare.file.close();
    try {
      if (!this.#isHalted) this.#options.fileSystem.remove(this.#path);
    } catch (error) {
      if (!isMissingFile(error)) throw error;
    }
  }

  #finishStop(): void {
    try {
      this.#discard();
    } catch (error) {
      this.#options.failed(error as Error);
    }
    this.#stopped?.();
  }
}
