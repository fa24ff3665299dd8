/** Examines one segment or snapshot, and puts its contents back under its name (D50). */

import { FILL_BYTES } from '../../../base/limits.ts';
import type {
  FileHandle,
  FileStatus,
  FileSystem,
  FileSystemError,
  Logger,
} from '../../../base/platform/ports/index.ts';
import { parentOf } from '../../../base/platform/replace-file.ts';
import { removing, type BackgroundCalls, type DiskCall } from '../directory/background-calls.ts';
import type { DirectoryIdentity } from '../format/identity.ts';
import { corruptData } from '../format/storage-errors.ts';
import type { RecordsEnd, SegmentWriter } from '../log/segment-writer.ts';
import {
  comparing,
  reading,
  readingBack,
  sampleOf,
  verifyingRecords,
  verifyingSegment,
} from './file-contents.ts';
import { stampOf, type NeededFile, type NeededFiles } from './needed-files.ts';

export interface FileRestorerOptions {
  readonly fileSystem: FileSystem;
  readonly logger: Logger | undefined;
  readonly identity: DirectoryIdentity;
  readonly calls: BackgroundCalls;
  readonly files: NeededFiles;
  readonly writer: () => SegmentWriter;
  /** Called when another file has this name, so that the handles of the former are obsolete. */
  readonly replaced: (path: string) => void;
  /** Throws unless the directory is still this node's. */
  readonly requireOwnership: () => void;
  /** The storage cannot decode a snapshot, so its owner must verify one that has changed (D42). */
  readonly snapshotChanged: () => void;
}

type Steps<Result> = Generator<DiskCall, Result>;

/** How many of the files that were set aside a status names. The node's log names all. */
const NAMED_FILES = 8;

export class FileRestorer {
  /** The new paths of the latest files that were set aside. */
  asidePaths: readonly string[] = [];
  /** Whether `examining` is reading a segment that another program has changed. */
  isVerifyingChange = false;
  readonly #options: FileRestorerOptions;

  constructor(options: FileRestorerOptions) {
    this.#options = options;
  }

  /** Whether the file has records that have not been read back. */
  hasNewRecords(file: NeededFile): boolean {
    return (file.sample?.offset ?? Infinity) < (this.#endOf(file)?.offset ?? 0);
  }

  /** Returns false if the file may need a repair. The log goes on writing meanwhile. */
  *examining(file: NeededFile): Steps<boolean> {
    const { fileSystem, files, identity, snapshotChanged } = this.#options;
    const { path, seen, sample } = file;
    const writer = this.#options.writer();
    const status = fileSystem.status(path);
    if (files.isDisplaced(file, status)) return false;
    const end = this.#endOf(file);
    if (this.hasNewRecords(file)) {
      const next = yield* this.#using(path, 'read', (found) =>
        readingBack(found, sample!, end!, identity),
      );
      if (next === undefined) return false;
      file.sample = next;
    } else if (stampOf(status) === stampOf(seen)) return true;
    else if (file.kind === 'snapshot') snapshotChanged();
    // A segment switch or a write that is in flight explains the change.
    else if (end === undefined || (path === writer.path && writer.offset > end.offset)) return true;
    else {
      this.isVerifyingChange = true;
      const isIntact = yield* this.#using(path, 'read', (found) => this.#verifying(file, found));
      this.isVerifyingChange = false;
      if (isIntact !== true) return false;
    }
    if (file.seen === seen) file.seen = status;
    return true;
  }

  /**
   * Reads all records of a segment that `examining` has only sampled. The log's own writes hide the
   * time of another program's, so damage between the samples shows in no other way.
   */
  *rereading(file: NeededFile): Steps<boolean> {
    const { identity, writer } = this.#options;
    const end = this.#endOf(file);
    if (end === undefined) return true;
    const isTail = file.path === writer().path;
    const verifying = isTail ? verifyingRecords : verifyingSegment;
    const isIntact = yield* this.#using(file.path, 'read', (found) =>
      verifying(found, end, identity),
    );
    if (isIntact === true && !isTail) file.sample = undefined;
    return isIntact === true;
  }

  /**
   * Keeps the file at the path if it is intact, and otherwise copies it from an intact handle. Sets
   * `file.loss` if there is neither. Returns true after a copy. The log must be suspended.
   */
  *restoring(file: NeededFile): Steps<boolean> {
    const { fileSystem, files, logger, snapshotChanged } = this.#options;
    const { path, handle } = file;
    const status = fileSystem.status(path);
    if (status !== undefined && (yield* this.#isUsable(file, status))) {
      if (files.has(file)) this.#adopt(file, status);
      logger?.warn('storage.fileReopened', { file: path });
      return false;
    }
    if (handle !== undefined && (yield* this.#verifying(file, handle))) {
      file.loss = undefined;
      yield* this.#rewriting(file, handle);
      return true;
    }
    const kind = status === undefined && handle === undefined ? 'missing' : 'damaged';
    if (file.kind === 'snapshot' && kind === 'damaged') {
      // A new snapshot from memory replaces this one, and needs a log that accepts writes.
      if (files.has(file)) files.release(path);
      snapshotChanged();
      return false;
    }
    if (kind === 'damaged' && file.loss?.kind !== kind)
      logger?.error('storage.fileDamaged', { file: path });
    file.loss = { kind, stamp: stampOf(status) };
    return false;
  }

  /** Gives a foreign file a name that recovery ignores. The file may be another log's only copy. */
  setAside(path: string): void {
    const { fileSystem, logger, files } = this.#options;
    const status = fileSystem.status(path);
    if (status === undefined) return;
    // An empty file in a needed one's place holds nothing, and may be the repair's own placeholder.
    if (status.kind === 'file' && status.sizeBytes === 0 && files.get(path) !== undefined) return;
    let number = 1;
    while (fileSystem.status(`${path}.${number}.aside`) !== undefined) number += 1;
    const aside = `${path}.${number}.aside`;
    fileSystem.rename(path, aside);
    this.asidePaths = [...this.asidePaths, aside].slice(-NAMED_FILES);
    logger?.warn('storage.fileSetAside', { file: path, as: aside });
  }

  /** Undefined for a snapshot, and for a segment to which the log is still switching. */
  #endOf(file: NeededFile): RecordsEnd | undefined {
    const writer = this.#options.writer();
    return file.path === writer.path ? writer.end : file.end;
  }

  *#verifying(file: NeededFile, found: FileHandle): Steps<boolean> {
    if (file.kind === 'snapshot') return found.size() === (file.sizeBytes ?? found.size());
    return yield* verifyingSegment(found, this.#endOf(file)!, this.#options.identity);
  }

  /** Whether the file at the path is intact. If so, it is synced, which copy tools do not do. */
  *#isUsable(file: NeededFile, status: FileStatus): Steps<boolean> {
    const { path, handle, seen } = file;
    // A copy tool may still be filling a short file, and would overwrite the log's next records.
    const isTail = path === this.#options.writer().path;
    if (status.kind !== 'file' || (isTail && status.sizeBytes < (seen?.sizeBytes ?? 0)))
      return false;
    const hasOriginal =
      file.kind === 'snapshot' && handle !== undefined && (yield* this.#verifying(file, handle));
    const verifying = (found: FileHandle): Steps<boolean> =>
      hasOriginal ? comparing(handle, found) : this.#verifying(file, found);
    const isUsable = yield* this.#using(path, 'readWrite', function* (found) {
      if (!(yield* verifying(found))) return false;
      yield (done) => found.sync(done);
      return true;
    });
    return isUsable === true;
  }

  *#rewriting(file: NeededFile, source: FileHandle): Steps<void> {
    const { fileSystem, files, requireOwnership } = this.#options;
    const temporary = `${file.path}.copy.tmp`;
    if (fileSystem.status(temporary) !== undefined) fileSystem.remove(temporary);
    // A copy that filled the disk would stop other nodes that share it.
    if (fileSystem.freeBytes(parentOf(file.path)) < source.size())
      throw Object.assign(new Error(`no space to write ${file.path} again`), { code: 'ENOSPC' });
    yield* this.#using(temporary, 'create', (target) => copying(source, target));
    // During the copy, the source may have been cut, or a new snapshot may have replaced it.
    const isIntact = yield* this.#using(temporary, 'read', (copy) => this.#verifying(file, copy));
    if (isIntact === false && (yield* this.#verifying(file, source)))
      throw corruptData(temporary, 0, 'the disk does not return what was written');
    if (isIntact !== true || !files.has(file)) {
      yield removing(fileSystem, temporary);
      return;
    }
    requireOwnership();
    this.setAside(file.path);
    fileSystem.rename(temporary, file.path);
    const status = fileSystem.status(file.path);
    if (status !== undefined) this.#adopt(file, status);
  }

  #adopt(file: NeededFile, status: FileStatus): void {
    const { fileSystem, files, replaced, snapshotChanged } = this.#options;
    const writer = this.#options.writer();
    fileSystem.syncDirectory(parentOf(file.path));
    // The whole folder may be a copy, whose name is not durable yet.
    fileSystem.syncDirectory(parentOf(parentOf(file.path)));
    replaced(file.path);
    const isTail = file.path === writer.path;
    files.adopt(file, status, isTail ? writer.offset : undefined);
    file.sample = isTail ? sampleOf(file.handle, writer.offset) : undefined;
    if (file.kind === 'snapshot') snapshotChanged();
  }

  /** Runs `work` on the opened file. Returns undefined if the file is missing or another user's. */
  *#using<Result>(
    path: string,
    mode: Parameters<FileSystem['open']>[1],
    work: (file: FileHandle) => Steps<Result>,
  ): Steps<Result | undefined> {
    const { fileSystem, calls } = this.#options;
    let file: FileHandle;
    try {
      file = fileSystem.open(path, mode);
    } catch (error) {
      const { code } = error as FileSystemError;
      if (mode !== 'create' && (code === 'ENOENT' || code === 'EACCES')) return undefined;
      throw error;
    }
    let result: Result | undefined;
    function* working(): Steps<void> {
      result = yield* work(file);
    }
    // A task is not resumed after an error, so a `finally` would not close the file.
    yield (done) =>
      calls.run(working(), (error) => {
        let failure = error;
        try {
          file.close();
        } catch (closeError) {
          failure ??= closeError as Error;
        }
        done(failure);
      });
    return result;
  }
}

function* copying(source: FileHandle, target: FileHandle): Steps<void> {
  const sizeBytes = source.size();
  for (let position = 0; position < sizeBytes; position += FILL_BYTES) {
    const piece = yield* reading(source, position, FILL_BYTES);
    yield (done) => target.write(piece, position, done);
  }
  yield (done) => target.sync(done);
}
