/**
 * Writes one snapshot to a temporary file, then syncs it, renames it and reads it back (D25, D28).
 *
 * The snapshot has no effect until the log refers to it, so it can be discarded at any step. The
 * exception is a new copy of the log's current snapshot, which stays once it has been renamed.
 */

import { assert } from '../../../base/assert.ts';
import { OmnikvError } from '../../../base/errors.ts';
import type { AsyncFiles } from '../../../base/platform/ports/async-files.ts';
import type { FileSystem, LargeFile, Logger } from '../../../base/platform/ports/index.ts';
import { isMissingFile, isOutOfSpace } from '../../../base/system-error.ts';
import { crc32 } from '../../../base/codec/checksum.ts';
import { parentOf } from '../../../base/platform/replace-file.ts';
import { removing, type BackgroundCalls, type DiskCall } from '../directory/background-calls.ts';
import type { FileRepair } from '../repair/file-repair.ts';
import type { SnapshotDone, SnapshotWriter } from './snapshot-store.ts';
import { corruptData, DamageError, dataMissing, ioError } from '../format/storage-errors.ts';

export interface FileSnapshotWriterOptions {
  readonly fileSystem: FileSystem;
  readonly asyncFiles: AsyncFiles | undefined;
  readonly calls: BackgroundCalls;
  readonly repair: FileRepair;
  readonly logger: Logger | undefined;
  readonly directory: string;
  readonly file: string;
  readonly temporary: string;
  /** Whether `file` already exists, although the log does not refer to it. */
  readonly isReplacing: boolean;
  /** Whether the log refers to `file`. It is then replaced atomically and never discarded (D42). */
  readonly isNamed: boolean;
  readonly open: (file: string) => LargeFile;
  /** Returns false once a newer writer has started, possibly for the same file name. */
  readonly isLatest: () => boolean;
  /** Called when the snapshot is durable and has been read back. */
  readonly finished: () => void;
  /** Called with a disk error, which must stop the storage (D17). */
  readonly failed: (error: Error) => void;
}

/** The location and checksum of a write, for verifying the file when it is read back. */
interface WrittenChunk {
  readonly position: number;
  readonly sizeBytes: number;
  readonly checksum: number;
}

export class FileSnapshotWriter implements SnapshotWriter {
  readonly #options: FileSnapshotWriterOptions;
  readonly #chunks: WrittenChunk[] = [];
  #sizeBytes = 0;
  #largestChunkBytes = 0;
  #file: LargeFile | undefined;
  /** The file to remove if the snapshot is discarded. */
  #path: string | undefined;
  #isBusy = false;
  #isAbandoned = false;
  #isOver = false;
  /** Whether the file that is read back is another program's, so that a difference is no disk error. */
  #isForeign = false;

  constructor(options: FileSnapshotWriterOptions) {
    this.#options = options;
  }

  /** Whether this writer has finished, failed or been abandoned, so that the next may start. */
  get isOver(): boolean {
    return this.#isOver;
  }

  write(chunk: Uint8Array, done: SnapshotDone, checksum = crc32(chunk)): void {
    const { length: sizeBytes } = chunk;
    this.#chunks.push({ position: this.#sizeBytes, sizeBytes, checksum });
    this.#sizeBytes += sizeBytes;
    this.#largestChunkBytes = Math.max(this.#largestChunkBytes, sizeBytes);
    this.#run(this.#writing(chunk), done);
  }

  finish(done: SnapshotDone): void {
    this.#run(this.#finishing(), (error) => {
      this.#isOver = true;
      if (error === undefined) this.#options.finished();
      done(error);
    });
  }

  abandon(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#isAbandoned = true;
    if (!this.#isBusy) this.#discard(() => undefined);
  }

  /** Closes the file without removing it. Returns the error, if any. */
  close(): Error | undefined {
    const file = this.#file;
    this.#file = undefined;
    try {
      file?.close();
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }

  *#writing(chunk: Uint8Array): Generator<DiskCall, void> {
    const file = yield* this.#opened();
    yield (done) => file.append(chunk, done);
  }

  *#finishing(): Generator<DiskCall, void> {
    const { fileSystem, directory, file, temporary, isReplacing } = this.#options;
    const written = yield* this.#opened();
    yield (done) => written.sync(done);
    // Check for abandonment after every disk call. By then a newer writer may use the same name, or
    // the cleanup of old snapshots may have removed this file.
    if (this.#isGivenUp()) return;
    this.#closeOrThrow();
    // Remove the old file asynchronously first. A rename over a large file would block the event
    // loop while that file is freed.
    if (isReplacing) yield removing(fileSystem, file);
    if (this.#isGivenUp()) return;
    fileSystem.rename(temporary, file);
    this.#options.repair.addSnapshot(file);
    this.#path = this.#options.isNamed ? undefined : file;
    yield (done) => fileSystem.startDirectorySync(directory, done);
    if (this.#isGivenUp()) return;
    // Read through a new handle, to see the file and not what the writer has buffered.
    const found = this.#options.open(file);
    this.#file = found;
    this.#isForeign = this.#options.repair.isDisplaced(file);
    const memory = new Uint8Array(this.#largestChunkBytes);
    for (const chunk of this.#chunks) {
      yield (done) =>
        found.read(chunk.position, memory.subarray(0, chunk.sizeBytes), (error, bytes) => {
          done(error ?? this.#differenceOf(chunk, bytes));
        });
      if (this.#isGivenUp()) return;
    }
    this.#closeOrThrow();
  }

  /** This is a method so that TypeScript does not narrow the flag, which changes across yields. */
  #isGivenUp(): boolean {
    return this.#isAbandoned;
  }

  #closeOrThrow(): void {
    const error = this.close();
    if (error !== undefined) throw error;
  }

  #differenceOf(
    { position, sizeBytes, checksum }: WrittenChunk,
    bytes: Uint8Array,
  ): Error | undefined {
    if (bytes.length === sizeBytes && crc32(bytes) === checksum) return undefined;
    return corruptData(this.#options.file, position, 'the disk does not return what was written');
  }

  *#opened(): Generator<DiskCall, LargeFile> {
    if (this.#file !== undefined) return this.#file;
    const { fileSystem, asyncFiles, directory, temporary, open } = this.#options;
    // Some copy tools skip empty directories, so `snap/` may be missing.
    if (fileSystem.status(directory) === undefined) {
      fileSystem.makeDirectory(directory);
      fileSystem.syncDirectory(parentOf(directory));
    }
    if (asyncFiles === undefined) fileSystem.open(temporary, 'create').close();
    else yield (done) => asyncFiles.create(temporary, done);
    this.#path = temporary;
    this.#file = open(temporary);
    return this.#file;
  }

  #run(work: Generator<DiskCall, void>, done: SnapshotDone): void {
    assert(!this.#isBusy && !this.#isOver, 'one call at a time, and none after the last');
    this.#isBusy = true;
    this.#options.calls.run(work, (error) => {
      this.#isBusy = false;
      this.#ended(error, this.#isAbandoned ? () => undefined : done);
    });
  }

  #ended(error: Error | undefined, done: SnapshotDone): void {
    const { calls, file, logger } = this.#options;
    if (error === undefined && !this.#isAbandoned) {
      done(undefined);
      return;
    }
    // The log does not need an unfinished snapshot, so its deletion only ends this attempt (D50).
    if (isMissingFile(error) && this.#options.repair.check()) {
      this.#isOver = true;
      this.#discard(() => done(dataMissing(file, 'the unfinished snapshot was deleted')));
      return;
    }
    if (this.#isForeign && error instanceof DamageError && this.#options.repair.check()) {
      this.#isOver = true;
      // The repair sets the foreign file aside, because it is not this node's to remove.
      this.#path = undefined;
      this.#discard(() => done(dataMissing(file, 'the unfinished snapshot was replaced')));
      return;
    }
    const isFull = error !== undefined && isOutOfSpace(error);
    if (error !== undefined && (calls.hasEnded || !isFull)) {
      this.#fail(error, done);
      return;
    }
    this.#isOver = true;
    if (isFull) logger?.warn('storage.snapshotWithoutRoom', { file, sizeBytes: this.#sizeBytes });
    this.#discard(() => done(isFull ? fullDisk(file, error) : undefined));
  }

  /** Fails the storage. Nothing more may be written, so the next start removes the file (D34). */
  #fail(error: Error, done: SnapshotDone): void {
    this.#isOver = true;
    this.close();
    if (!this.#options.calls.hasEnded) this.#options.failed(error);
    done(ioError(this.#options.file, 'writing', error));
  }

  #discard(done: () => void): void {
    const closeError = this.close();
    this.#options.calls.run(this.#discarding(), (removeError) => {
      const error = closeError ?? removeError;
      if (error !== undefined && !this.#options.calls.hasEnded) this.#options.failed(error);
      done();
    });
  }

  *#discarding(): Generator<DiskCall, void> {
    if (this.#path === undefined) return;
    const { fileSystem, temporary } = this.#options;
    // Rename the file first, because removing a large file is slow and its name may be reused.
    if (this.#path !== temporary) {
      if (this.#options.isLatest()) this.#options.repair.release(this.#path);
      if (!this.#options.isLatest() || fileSystem.status(this.#path) === undefined) return;
      fileSystem.rename(this.#path, temporary);
    }
    yield removing(fileSystem, temporary);
  }
}

function fullDisk(file: string, cause: Error): OmnikvError {
  return new OmnikvError('OMNIKV_DISK_FULL', `${file}: not enough disk space for the snapshot`, {
    cause,
  });
}
