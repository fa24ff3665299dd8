/**
 * Verifies the whole snapshot file, periodically and before a backup reads it (D42). A running node
 * can replace a damaged file from memory; after a restart it is too late.
 */

import { SNAPSHOT_PAUSE_MS } from '../../../base/limits.ts';
import type { Scheduler, Timer } from '../../../base/platform/ports/index.ts';
import type { FinishedSnapshot } from './snapshotter.ts';
import { StoredSnapshot, type StoredSnapshotOptions } from './stored-snapshot.ts';

export const MIN_SCRUB_INTERVAL_MS = 60_000;
/** A large snapshot is verified less often, so that scrubbing reads at most 1 MB/s on average. */
const SCRUB_BYTES_PER_MS = 1_000;

export interface SnapshotScrubberOptions extends StoredSnapshotOptions {
  readonly scheduler: Pick<Scheduler, 'after'>;
}

export class SnapshotScrubber {
  readonly #options: SnapshotScrubberOptions;
  #snapshot: FinishedSnapshot | undefined;
  #file: StoredSnapshot | undefined;
  #timer: Timer | undefined;
  #waiting: (() => void)[] = [];

  constructor(options: SnapshotScrubberOptions) {
    this.#options = options;
  }

  /** Undefined while a snapshot loads, and from the moment at which damage is found. */
  get snapshot(): FinishedSnapshot | undefined {
    return this.#snapshot;
  }

  /** Switches to a newly written or loaded snapshot, or to none. Cancels a running pass. */
  watch(snapshot: FinishedSnapshot | undefined): void {
    this.#stop();
    this.#snapshot = snapshot;
    if (snapshot !== undefined) {
      const delayMs = Math.max(MIN_SCRUB_INTERVAL_MS, snapshot.info.sizeBytes / SCRUB_BYTES_PER_MS);
      this.#timer = this.#options.scheduler.after(delayMs, () => this.#begin(snapshot));
    }
    for (const done of this.#waiting.splice(0)) done();
  }

  /** Verifies at full speed. Calls `done` when the pass ends, or when `watch` is called. */
  verify(done: () => void): void {
    if (this.#snapshot === undefined) {
      done();
      return;
    }
    this.#waiting.push(done);
    if (this.#waiting.length === 1) this.#begin(this.#snapshot);
  }

  /** The node stops; no further callbacks are delivered. */
  end(): void {
    this.#waiting = [];
    this.watch(undefined);
  }

  #begin(snapshot: FinishedSnapshot): void {
    this.#stop();
    // Open the file anew, because an open handle would not notice that the file was deleted.
    const file = new StoredSnapshot(snapshot, this.#options);
    this.#file = file;
    const readFrom = (number: number): void => {
      file.read(number, () => {
        const next = (): void => readFrom(number + 1);
        if (number + 1 === snapshot.info.chunkCount) this.watch(snapshot);
        else if (this.#waiting.length > 0) next();
        else this.#timer = this.#options.scheduler.after(SNAPSHOT_PAUSE_MS, next);
      });
    };
    readFrom(0);
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#file?.close();
    this.#file = undefined;
  }
}
