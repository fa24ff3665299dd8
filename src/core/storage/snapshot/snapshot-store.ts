/**
 * What whoever makes and reads snapshots needs of the disk.
 *
 * A snapshot is a file of chunks, and only its owner knows what they say. This order keeps it safe
 * (D25): `write` every chunk, `finish`, submit `setSnapshot`, then `removeCovered`. A snapshot that
 * the log does not name counts for nothing, and is gone after the next start (D34).
 */

import type { LogIndex } from '../../omnipaxos/model/ballot.js';

/**
 * Never called inline. OMNIKV_DISK_FULL ends this snapshot only, and its file is removed (D35).
 * After any other error the storage has failed.
 */
export type SnapshotDone = (error: Error | undefined) => void;

export interface SnapshotStore {
  /**
   * Begins the snapshot of all entries below `snapshotIdx`, which must not be below that of the log.
   * An equal index replaces a damaged file (D42). One snapshot is written at a time.
   */
  create(snapshotIdx: LogIndex): SnapshotWriter;

  /** The snapshot that the log names, or one that is finished. Throws OMNIKV_CORRUPT_DATA. */
  open(snapshotIdx: LogIndex): SnapshotReader;

  /**
   * Removes all snapshots but the one that the log names, and the segments whose entries are all
   * below `compactedIdx`: in the background, and not before the disk can prove that they may go
   * (D33). Call it when nobody reads an older snapshot any more, and no server still needs the
   * entries from here.
   */
  removeCovered(): void;

  /** How large the next snapshot may get: the disk reserve has room for it from now on (D35). */
  reserve(sizeBytes: number): void;

  /** Whether the disk had room for so much, and for the log, when it was last asked. */
  hasRoomFor(sizeBytes: number): boolean;
}

/** One call at a time. */
export interface SnapshotWriter {
  /** Appends one chunk, or several. The bytes may not change until `done`. `checksum`: their CRC-32, if it is known. */
  write(chunk: Uint8Array, done: SnapshotDone, checksum?: number): void;

  /** Brings the file to the disk under its name, and reads it back (D28). Nothing follows. */
  finish(done: SnapshotDone): void;

  /** Removes the file instead. Also while a call is under way, which then never ends. */
  abandon(): void;
}

/** One call at a time. */
export interface SnapshotReader {
  readonly sizeBytes: number;

  /** Fewer bytes than `length` only at the end of the file. */
  read(
    position: number,
    length: number,
    done: (error: Error | undefined, bytes: Uint8Array) => void,
  ): void;

  close(): void;
}
