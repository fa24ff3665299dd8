/**
 * The storage interface for writing and reading snapshots.
 *
 * A snapshot is a file of chunks whose contents only the caller understands. The crash-safe order
 * is: `write` every chunk, `finish`, submit `setSnapshot`, then `removeCovered` (D25). A snapshot
 * that the log does not refer to has no effect, and is removed at the next start (D34).
 */

import type { LogIndex } from '../../omnipaxos/model/ballot.ts';

/**
 * Always called asynchronously. OMNIKV_DISK_FULL aborts only this snapshot, and its file is removed
 * (D35). Any other error means that the storage has failed or was closed.
 */
export type SnapshotDone = (error: Error | undefined) => void;

export interface SnapshotStore {
  /**
   * Starts a snapshot of all entries below `snapshotIdx`, which must not be below the log's current
   * snapshot. An equal index replaces a damaged file (D42). One snapshot is written at a time.
   */
  create(snapshotIdx: LogIndex): SnapshotWriter;

  /**
   * Opens the log's current snapshot or a finished one. Throws OMNIKV_CORRUPT_DATA if it is gone.
   */
  open(snapshotIdx: LogIndex): SnapshotReader;

  /**
   * Removes the snapshots older than the log's current one, and the segments whose entries are all
   * below `compactedIdx`. This runs in the background, once the records that allow it are confirmed
   * to be synced (D33). Call it when no reader uses an older snapshot and no peer needs the
   * entries.
   */
  removeCovered(): void;

  /**
   * Sets the expected size of the next snapshot, so that this much more disk space is kept free
   * (D35).
   */
  reserve(sizeBytes: number): void;

  /**
   * Whether `sizeBytes` plus the space kept for the log were free at the last successful check.
   * True if no check has succeeded.
   */
  hasRoomFor(sizeBytes: number): boolean;
}

/** Writes one snapshot. Only one call may be in flight at a time. */
export interface SnapshotWriter {
  /**
   * Appends one or more chunks. The bytes must not change until `done` is called. `checksum` is
   * their CRC-32, if the caller already has it.
   */
  write(chunk: Uint8Array, done: SnapshotDone, checksum?: number): void;

  /** Makes the file durable under its final name, and verifies it by reading it back (D28). */
  finish(done: SnapshotDone): void;

  /**
   * Discards the snapshot, unless it has already finished or failed. If a call is in flight, its
   * callback is never called.
   */
  abandon(): void;
}

/** Reads one snapshot. Only one call may be in flight at a time. */
export interface SnapshotReader {
  readonly sizeBytes: number;

  /** Reads `length` bytes, or fewer at the end of the file. */
  read(
    position: number,
    length: number,
    done: (error: Error | undefined, bytes: Uint8Array) => void,
  ): void;

  close(): void;
}
