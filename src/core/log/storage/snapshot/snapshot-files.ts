/**
 * Manages the files in `snap/`: the snapshot that the log refers to, and the next one.
 *
 * `<S>.snap` is a complete snapshot of all entries below S; a `.tmp` file is never read. The
 * contents are opaque here. A full disk aborts only the snapshot that is being written (D35). Any
 * other error of a read or a write stops the storage (D17).
 */

import { assert } from '../../../base/assert.ts';
import { SNAPSHOT_RUN_BYTES } from '../../../base/limits.ts';
import type { LogIndex } from '../../omnipaxos/model/ballot.ts';
import type { AsyncFiles } from '../../../base/platform/ports/async-files.ts';
import type {
  FileSystem,
  LargeFile,
  LargeFiles,
  Logger,
} from '../../../base/platform/ports/index.ts';
import { removing, type BackgroundCalls, type DiskCall } from '../directory/background-calls.ts';
import { BufferedLargeFile } from './buffered-large-file.ts';
import {
  snapshotFile,
  snapshotFileName,
  snapshotIdxOf,
  snapshotPathOf,
} from '../directory/data-directory.ts';
import type { FileRepair } from '../repair/file-repair.ts';
import type { SnapshotReader, SnapshotWriter } from './snapshot-store.ts';
import { FileSnapshotWriter } from './snapshot-writer.ts';
import { ioError, missingSnapshot, withIo } from '../format/storage-errors.ts';

export interface SnapshotFilesOptions {
  readonly fileSystem: FileSystem;
  /** Direct I/O for snapshots. If undefined, they go through the page cache. */
  readonly largeFiles: LargeFiles | undefined;
  readonly asyncFiles: AsyncFiles | undefined;
  readonly calls: BackgroundCalls;
  readonly repair: FileRepair;
  readonly logger: Logger | undefined;
  /** The data directory. */
  readonly path: string;
  /** The index of the snapshot that the log refers to, or 0 if there is none. */
  readonly snapshotIdx: LogIndex;
  /** Called with a disk error, which must stop the storage (D17). */
  readonly failed: (error: Error) => void;
}

export class SnapshotFiles {
  readonly #options: SnapshotFilesOptions;
  readonly #directory: string;
  /** The indices of the complete snapshots on disk. Also holds 0 if the log began without one. */
  readonly #finished: Set<LogIndex>;
  #writer: FileSnapshotWriter | undefined;
  #writerCount = 0;

  constructor(options: SnapshotFilesOptions) {
    this.#options = options;
    this.#directory = snapshotPathOf(options.path);
    this.#finished = new Set([options.snapshotIdx]);
    if (options.snapshotIdx > 0)
      options.repair.addSnapshot(snapshotFile(options.path, options.snapshotIdx));
  }

  create(snapshotIdx: LogIndex, { isNamed }: { readonly isNamed: boolean }): SnapshotWriter {
    assert(this.#writer?.isOver !== false, 'one snapshot is written at a time');
    this.#writerCount += 1;
    const count = this.#writerCount;
    const name = snapshotFileName(snapshotIdx);
    const path = `${this.#directory}/${name}`;
    const { repair } = this.#options;
    if (!isNamed) repair.release(path);
    this.#writer = new FileSnapshotWriter({
      ...this.#options,
      directory: this.#directory,
      file: path,
      // The name is unique, because the file of an abandoned writer may still exist.
      temporary: `${this.#directory}/${name}.${count}.tmp`,
      // The file may exist already, if a download from a peer finished too late to be installed.
      isReplacing: !isNamed && this.#finished.delete(snapshotIdx),
      isNamed,
      isLatest: () => this.#writerCount === count,
      open: (file) => this.#open(file),
      finished: () => this.#finished.add(snapshotIdx),
    });
    return this.#writer;
  }

  open(snapshotIdx: LogIndex): SnapshotReader {
    const path = `${this.#directory}/${snapshotFileName(snapshotIdx)}`;
    const { calls, failed, fileSystem, repair } = this.#options;
    const status = withIo(path, 'looking at', () => fileSystem.status(path));
    const sizeBytes = status?.sizeBytes ?? repair.handleOf(path)?.size();
    if (sizeBytes === undefined) throw missingSnapshot(path);
    const file =
      status === undefined
        ? deletedFile(repair, path)
        : withIo(path, 'opening', () => this.#open(path));
    const ahead = new ReadAhead(file, sizeBytes);
    let readCount = 0;
    let isClosed = false;
    // Never close during a read, because the descriptor could be reused for another file.
    const closeUnread = (): void => {
      if (!isClosed || readCount > 0) return;
      try {
        file.close();
      } catch (error) {
        if (!calls.hasEnded) failed(error as Error);
      }
    };
    return {
      sizeBytes,
      read: (position, length, done) => {
        readCount += 1;
        calls.run(ahead.covering(position, length), (error) => {
          readCount -= 1;
          if (error !== undefined && !calls.hasEnded) failed(error);
          closeUnread();
          done(error && ioError(path, 'reading', error), ahead.bytesAt(position, length));
        });
      },
      close: () => {
        isClosed = true;
        closeUnread();
      },
    };
  }

  /** Whether a complete snapshot with this index is on disk. */
  has(snapshotIdx: LogIndex): boolean {
    return this.#finished.has(snapshotIdx);
  }

  /**
   * Removes the older snapshots that `keep` does not take over. Newer ones stay, because the log may
   * be about to refer to one.
   */
  *removeBefore(
    snapshotIdx: LogIndex,
    keep: (idx: LogIndex) => boolean,
  ): Generator<DiskCall, void> {
    const { fileSystem } = this.#options;
    for (const name of fileSystem.list(this.#directory)) {
      const idx = snapshotIdxOf(name);
      if (idx === undefined || idx >= snapshotIdx) continue;
      this.#finished.delete(idx);
      this.#options.repair.release(`${this.#directory}/${name}`);
      if (!keep(idx)) yield removing(fileSystem, `${this.#directory}/${name}`);
    }
  }

  /**
   * Closes the writer's file. No call may be in flight. The next start removes unfinished files.
   */
  close(): void {
    const error = this.#writer?.close();
    if (error !== undefined) this.#options.failed(error);
  }

  #open(path: string): LargeFile {
    const { fileSystem, largeFiles, calls } = this.#options;
    const direct = largeFiles?.open(path);
    if (direct !== undefined) return direct;
    return new BufferedLargeFile(fileSystem.open(path, 'readWrite'), () => calls.hasEnded);
  }
}

type ReadableFile = Pick<LargeFile, 'read' | 'close'>;

/** Reads through the repair's handle. The reads block, because the repair may close it at any time. */
function deletedFile(repair: FileRepair, path: string): ReadableFile {
  return {
    read: (position, { length }, done) =>
      done(undefined, repair.handleOf(path)?.read(position, length) ?? new Uint8Array(0)),
    close: () => undefined,
  };
}

/** Reads ahead, because chunks are usually requested in order and direct I/O has no page cache. */
class ReadAhead {
  readonly #file: ReadableFile;
  readonly #sizeBytes: number;
  #position = 0;
  #lastAsked = 0;
  /** The last bytes read. The buffer is never reused, because callers hold views of it. */
  #bytes: Uint8Array = new Uint8Array(0);

  constructor(file: ReadableFile, sizeBytes: number) {
    this.#file = file;
    this.#sizeBytes = sizeBytes;
  }

  *covering(position: number, length: number): Generator<DiskCall, void> {
    // Read ahead only for sequential access. Two nodes that fetch different parts would otherwise
    // keep discarding each other's read-ahead.
    const isOnward =
      position >= this.#lastAsked && position - this.#lastAsked <= SNAPSHOT_RUN_BYTES;
    this.#lastAsked = position;
    if (this.bytesAt(position, length).length === length) return;
    const aheadBytes = isOnward ? Math.min(SNAPSHOT_RUN_BYTES, this.#sizeBytes - position) : 0;
    yield (done) =>
      this.#file.read(position, new Uint8Array(Math.max(length, aheadBytes)), (error, bytes) => {
        this.#position = position;
        this.#bytes = bytes;
        done(error);
      });
  }

  /** Returns as much of the range as is buffered. */
  bytesAt(position: number, length: number): Uint8Array {
    const from = position - this.#position;
    return from < 0 ? new Uint8Array(0) : this.#bytes.subarray(from, from + length);
  }
}
