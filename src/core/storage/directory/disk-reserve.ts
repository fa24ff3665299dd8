/**
 * Whether the disk still has its reserve of free space (D19). Asks the disk now and then.
 *
 * The server rejects new writes below the reserve and keeps serving reads. Deletes may use nearly all
 * of the reserve, because they can free space. If the query fails, the last result stays in force: the
 * failure says nothing about free space, and a broken disk is reported by the next write.
 */

import { DISK_RESERVE_SEGMENTS, LOG_RESERVE_SEGMENTS } from '../../limits.js';
import type { FileSystem, Logger, Scheduler, Timer } from '../../platform/ports/index.js';

const REFRESH_MS = 1_000;
/** While less than this is free above the reserve: a second of writes could pass over the part for deletes. */
const NEAR_BYTES = 128 * 1024 * 1024;
const NEAR_REFRESH_MS = 100;

export type DiskRoom = 'enough' | 'forDeletes' | 'none';

export interface DiskReserveOptions {
  readonly fileSystem: FileSystem;
  readonly scheduler: Scheduler;
  readonly logger: Logger | undefined;
  readonly path: string;
  /** Of the log. */
  readonly segmentBytes: number;
}

export class DiskReserve {
  readonly #options: DiskReserveOptions;
  #timer: Timer | undefined;
  #room: DiskRoom = 'enough';
  #isClosed = false;
  #snapshotBytes = 0;
  #freeBytes: number | undefined;

  constructor(options: DiskReserveOptions) {
    this.#options = options;
  }

  /** The next snapshot must find room, as only a snapshot frees log (D35). */
  makeRoomForSnapshot(sizeBytes: number): void {
    this.#snapshotBytes = sizeBytes;
  }

  /** Calls `refreshed` if the disk was asked again and has room. */
  room(refreshed: () => void): DiskRoom {
    if (this.#timer !== undefined || this.#isClosed) return this.#room;
    this.#room = this.#ask();
    const isNear = (this.#freeBytes ?? Infinity) < this.#reserveBytes + NEAR_BYTES;
    this.#timer = this.#options.scheduler.after(isNear ? NEAR_REFRESH_MS : REFRESH_MS, () => {
      this.#timer = undefined;
    });
    if (this.#room !== 'none') refreshed();
    return this.#room;
  }

  /** As last seen; undefined if the disk has not answered. */
  get space(): { readonly freeBytes: number; readonly reserveBytes: number } | undefined {
    const freeBytes = this.#freeBytes;
    return freeBytes === undefined ? undefined : { freeBytes, reserveBytes: this.#reserveBytes };
  }

  /** And for the log beside it, as last seen. */
  hasRoomFor(sizeBytes: number): boolean {
    // Nobody has looked yet.
    if (this.#freeBytes === undefined) this.room(() => undefined);
    const logBytes = LOG_RESERVE_SEGMENTS * this.#options.segmentBytes;
    return (this.#freeBytes ?? Infinity) >= sizeBytes + logBytes;
  }

  close(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#isClosed = true;
  }

  get #reserveBytes(): number {
    return DISK_RESERVE_SEGMENTS * this.#options.segmentBytes + this.#snapshotBytes;
  }

  #ask(): DiskRoom {
    const { fileSystem, logger, path } = this.#options;
    try {
      this.#freeBytes = fileSystem.freeBytes(path);
      if (this.#freeBytes >= this.#reserveBytes) return 'enough';
      return this.hasRoomFor(0) ? 'forDeletes' : 'none';
    } catch (error) {
      logger?.error('storage.freeBytesFailed', { path, error: String(error) });
      return this.#room;
    }
  }
}
