/**
 * Removes what a snapshot has made superfluous: older snapshots first, then segments (D33).
 *
 * Segments go from the oldest on, with a directory sync after each, so that a crash never leaves a
 * gap. None goes before a later record proves everything that let it go: without one, damage to the
 * end of the log looks torn and is cut (D24), and the log would need segments that are gone.
 */

import type { FileSystem } from '../../platform/ports/index.js';
import type { BackgroundCalls, DiskCall } from './background-calls.js';

export interface Trim {
  /** Everything that was submitted up to here must be proven first. */
  readonly position: number;
  /** The oldest segment that stays. */
  readonly firstSeq: number;
  readonly snapshotIdx: number;
}

export interface LogTrimmerOptions {
  readonly fileSystem: FileSystem;
  readonly calls: BackgroundCalls;
  readonly logPath: string;
  /** By number, the oldest first. */
  readonly segments: Map<number, string>;
  readonly removeSnapshotsBefore: (snapshotIdx: number) => Iterable<DiskCall>;
  /** For a log whose flushes are not synced: brings to the disk what let everything go. */
  readonly syncLog: DiskCall | undefined;
  /** Called before segments are removed. */
  readonly removing: (firstSeq: number) => void;
  /** Called with an error of the disk that must stop the storage (D17). */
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

  /** Takes the place of one that has not begun. */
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
      if (error === undefined) this.#proceed();
      else if (!calls.hasEnded) failed(error);
    });
  }

  *#removing({ firstSeq, snapshotIdx }: Trim): Generator<DiskCall, void> {
    const { fileSystem, logPath, segments, removing, removeSnapshotsBefore, syncLog } =
      this.#options;
    if (syncLog !== undefined) yield syncLog;
    yield* removeSnapshotsBefore(snapshotIdx);
    removing(firstSeq);
    for (const [seq, file] of segments) {
      if (seq >= firstSeq) return;
      segments.delete(seq);
      yield (done) => fileSystem.startRemove(file, done);
      yield (done) => fileSystem.startDirectorySync(logPath, done);
    }
  }
}
