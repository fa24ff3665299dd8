/**
 * Removes the files that a snapshot has made obsolete: older snapshots first, then log segments
 * (D33). One such removal is a trim.
 *
 * Segments are removed oldest first, with a directory sync after each, so a crash never leaves a
 * gap. Nothing is removed until a later record proves that the records which allow it were synced.
 * Without that proof, recovery would truncate damage to those records as a torn tail (D24), and the
 * remaining log would need files that are gone.
 */

import { isMissingFile } from '../../../base/system-error.ts';
import type { FileSystem } from '../../../base/platform/ports/index.ts';
import type { FileRepair } from '../repair/file-repair.ts';
import {
  removing as removingFile,
  type BackgroundCalls,
  type DiskCall,
} from '../directory/background-calls.ts';

export interface Trim {
  /**
   * The number of a submitted batch. The trim waits until a later record confirms that all batches
   * up to this one were synced.
   */
  readonly position: number;
  /** The number of the oldest segment to keep. */
  readonly firstSeq: number;
  readonly snapshotIdx: number;
}

export interface LogTrimmerOptions {
  readonly fileSystem: FileSystem;
  readonly calls: BackgroundCalls;
  readonly repair: FileRepair;
  readonly logPath: string;
  /** The segment paths by number, oldest first. */
  readonly segments: Map<number, string>;
  readonly removeSnapshotsBefore: (snapshotIdx: number) => Iterable<DiskCall>;
  /** With `sync: 'never'`, syncs the log so that the records which allow the trim are durable. */
  readonly syncLog: DiskCall | undefined;
  /** Called before segments are removed. */
  readonly removing: (firstSeq: number) => void;
  /** Offers a segment to the kept log. Returns true if the file has left the log under another name. */
  readonly keep: (path: string) => boolean;
  /** Called with a disk error, which must stop the storage (D17). */
  readonly failed: (error: Error) => void;
}

export class LogTrimmer {
  readonly #options: LogTrimmerOptions;
  #wanted: Trim | undefined;
  #provenPosition = 0;
  #isBusy = false;

  constructor(options: LogTrimmerOptions) {
    this.#options = options;
  }

  /** Schedules a trim, replacing any earlier one that has not started. */
  want(trim: Trim): void {
    this.#wanted = trim;
    this.#proceed();
  }

  proven(position: number): void {
    this.#provenPosition = position;
    this.#proceed();
  }

  #proceed(): void {
    const trim = this.#wanted;
    if (trim === undefined || this.#isBusy || trim.position > this.#provenPosition) return;
    this.#wanted = undefined;
    this.#isBusy = true;
    const { calls, failed } = this.#options;
    calls.run(this.#removing(trim), (error) => {
      this.#isBusy = false;
      this.#options.repair.endTrim();
      // If log/ was deleted meanwhile, the next trim removes what this one has left (D50).
      const isRepaired = isMissingFile(error) && this.#options.repair.check();
      if (error === undefined || isRepaired) this.#proceed();
      else if (!calls.hasEnded) failed(error);
    });
  }

  *#removing({ firstSeq, snapshotIdx }: Trim): Generator<DiskCall, void> {
    const { fileSystem, logPath, segments, removing, removeSnapshotsBefore, syncLog } =
      this.#options;
    const { repair } = this.#options;
    repair.check();
    yield* repair.whenComplete();
    if (syncLog !== undefined) yield syncLog;
    yield* removeSnapshotsBefore(snapshotIdx);
    removing(firstSeq);
    for (const [seq, file] of segments) {
      if (seq >= firstSeq) return;
      yield* repair.whenComplete();
      // An undo must learn that the segment is missing, and not find a damaged one later.
      const isDamaged = repair.isGivenUp(file);
      repair.beginTrim(file);
      segments.delete(seq);
      if (isDamaged || !this.#options.keep(file)) yield removingFile(fileSystem, file);
      yield (done) => fileSystem.startDirectorySync(logPath, done);
    }
  }
}
