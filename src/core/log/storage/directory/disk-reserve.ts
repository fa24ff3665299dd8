/**
 * Tracks whether the disk still has its reserve of free space, by querying it on demand and caching
 * the result for up to a second (D19).
 *
 * Below the reserve the server rejects new writes and keeps serving reads. Deletes can free space,
 * so they are accepted down to a smaller reserve, which is kept for the log. If the query fails,
 * the last result stays in force: the failure says nothing about free space, and the next write
 * reports a broken disk.
 */

import { DISK_RESERVE_SEGMENTS, LOG_RESERVE_SEGMENTS } from '../../../base/limits.ts';
import type { AsyncFiles } from '../../../base/platform/ports/async-files.ts';
import type { FileSystem, Logger, Scheduler, Timer } from '../../../base/platform/ports/index.ts';

const REFRESH_MS = 1_000;
/**
 * Within this distance of the reserve, the disk is queried more often. Otherwise one second of
 * writes could also use up the space that is kept for deletes.
 */
const NEAR_BYTES = 128 * 1024 * 1024;
const NEAR_REFRESH_MS = 100;
const MARGIN_SHARE = 1 / 32;

export type DiskRoom = 'enough' | 'forDeletes' | 'none';

/** The free disk space above the reserve for all writes, and above the lower one for deletes (D19). */
export interface SpareDisk {
  readonly sizeBytes: number;
  readonly forDeletesBytes: number;
}

export interface DiskReserveOptions {
  readonly fileSystem: FileSystem;
  /** If present, only the first query blocks, and `room` returns the last result during the others. */
  readonly asyncFiles?: AsyncFiles | undefined;
  readonly scheduler: Scheduler;
  readonly logger: Logger | undefined;
  readonly path: string;
  /** The size of a log segment. */
  readonly segmentBytes: number;
  /** The files that are kept for an archive or an undo count as free, and give way after each query (D46). */
  readonly kept: { readonly sizeBytes: number; release(): void };
}

export class DiskReserve {
  readonly #options: DiskReserveOptions;
  #timer: Timer | undefined;
  #room: DiskRoom = 'enough';
  #isQuerying = false;
  #hasQueried = false;
  #isClosed = false;
  #snapshotBytes = 0;
  #freeBytes: number | undefined;

  constructor(options: DiskReserveOptions) {
    this.#options = options;
  }

  /**
   * Adds the size of the next snapshot to the reserve. That snapshot must always fit, because the
   * log cannot be trimmed without it (D35).
   */
  reserveForSnapshot(sizeBytes: number): void {
    this.#snapshotBytes = sizeBytes;
  }

  /**
   * Returns which writes the free space allows. If the cached result had expired, calls `refreshed`
   * once the new result is known, unless that is `none`.
   */
  room(refreshed: () => void): DiskRoom {
    if (this.#timer !== undefined || this.#isQuerying || this.#isClosed) return this.#room;
    this.#isQuerying = true;
    this.#query((result) => {
      this.#isQuerying = false;
      if (this.#isClosed) return;
      this.#record(result);
      const isNear = (this.#freeBytes ?? Infinity) < this.#reserveBytes() + NEAR_BYTES;
      this.#timer = this.#options.scheduler.after(isNear ? NEAR_REFRESH_MS : REFRESH_MS, () => {
        this.#timer = undefined;
      });
      if (this.#room !== 'none') refreshed();
    });
    return this.#room;
  }

  /** The result of the last successful query, or undefined if there was none. */
  get space(): { readonly freeBytes: number; readonly reserveBytes: number } | undefined {
    const freeBytes = this.#freeBytes;
    return freeBytes === undefined ? undefined : { freeBytes, reserveBytes: this.#reserveBytes() };
  }

  /** The free space above each of the two reserves, or undefined if no query has succeeded. */
  get spare(): SpareDisk | undefined {
    const freeBytes = this.#freeBytes;
    if (freeBytes === undefined) return undefined;
    const logBytes = LOG_RESERVE_SEGMENTS * this.#options.segmentBytes;
    return { sizeBytes: freeBytes - this.#reserveBytes(), forDeletesBytes: freeBytes - logBytes };
  }

  /**
   * Whether `sizeBytes` plus the space kept for the log were free at the last successful query.
   * True if no query has succeeded.
   */
  hasRoomFor(sizeBytes: number): boolean {
    // No query has succeeded yet.
    if (this.#freeBytes === undefined) this.room(() => undefined);
    const logBytes = LOG_RESERVE_SEGMENTS * this.#options.segmentBytes;
    return (this.#freeBytes ?? Infinity) >= sizeBytes + logBytes;
  }

  /**
   * How much the log may grow until `room` is `none`. The free space falls by a whole segment when
   * the current one, which has `openBytes` left, is full. A margin remains for the entries in flight.
   */
  freeLogBytes(openBytes: number): number {
    const { segmentBytes } = this.#options;
    const segmentCount = Math.floor((this.#freeBytes ?? Infinity) / segmentBytes);
    const furtherBytes = (segmentCount - LOG_RESERVE_SEGMENTS) * segmentBytes;
    return openBytes + furtherBytes - MARGIN_SHARE * segmentBytes;
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isClosed = true;
  }

  #reserveBytes(): number {
    return DISK_RESERVE_SEGMENTS * this.#options.segmentBytes + this.#snapshotBytes;
  }

  #query(done: (result: number | Error) => void): void {
    const { fileSystem, asyncFiles, path } = this.#options;
    if (asyncFiles !== undefined && this.#hasQueried) {
      asyncFiles.freeBytes(path, done);
      return;
    }
    this.#hasQueried = true;
    let result: number | Error;
    try {
      result = fileSystem.freeBytes(path);
    } catch (error) {
      result = error as Error;
    }
    done(result);
  }

  #record(result: number | Error): void {
    const { logger, path, kept } = this.#options;
    if (typeof result !== 'number') {
      logger?.error('storage.freeBytesFailed', { path, error: String(result) });
      return;
    }
    this.#freeBytes = result + kept.sizeBytes;
    kept.release();
    if (this.#freeBytes >= this.#reserveBytes()) this.#room = 'enough';
    else this.#room = this.hasRoomFor(0) ? 'forDeletes' : 'none';
  }
}
