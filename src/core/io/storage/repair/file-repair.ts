/**
 * Restores the segments and snapshots that were deleted under a running node (D50).
 *
 * A deleted file stays readable through an open handle, so this class keeps one for every file that
 * the next start needs. A repair copies the bytes back, which restores the promise and the undecided
 * entries exactly. The log confirms no write from the detection until the copies are durable.
 */

import { FILL_BYTES } from '../../../base/limits.js';
import { isMissingFile, isOutOfSpace, isShortage } from '../../../base/system-error.js';
import type { FileHandle, FileSystem, Logger, Scheduler } from '../../platform/ports/index.js';
import { dataMissing } from '../format/storage-errors.js';
import { BackgroundCalls, removing, type DiskCall } from '../directory/background-calls.js';
import { logPathOf, parentOf, snapshotPathOf } from '../directory/data-directory.js';
import { TailNote } from '../directory/tail-note.js';
import { watchOwnership, type Ownership } from './ownership.js';

export interface FileRepairOptions {
  readonly fileSystem: FileSystem;
  readonly scheduler: Scheduler;
  readonly logger: Logger | undefined;
  /** The data directory. */
  readonly path: string;
  /** The segment that the log is writing. */
  readonly tailPath: () => string;
  readonly tailSeq: () => number;
  /** Runs `task` once no write is in flight. The log writes and confirms nothing until `resume`. */
  readonly suspendLog: (task: (resume: () => void) => void) => void;
  /** Called when a copy has the name of the deleted file, whose handles are then obsolete. */
  readonly replaced: (path: string) => void;
  /** Called with an error that must stop the storage (D17). */
  readonly failed: (error: Error) => void;
}

interface NeededFile {
  readonly path: string;
  handle: FileHandle | undefined;
  isDeleted: boolean;
}

export class FileRepair {
  /** The number of repairs that have finished. */
  repairCount = 0;
  /** Why the current repair cannot go on. The next check tries again. */
  obstacle: string | undefined;
  readonly #options: FileRepairOptions;
  readonly #calls: BackgroundCalls;
  /** The files by path, oldest first. */
  readonly #files = new Map<string, NeededFile>();
  /** Undefined unless the files are watched. */
  #ownership: (() => Ownership) | undefined;
  #tailNote: TailNote | undefined;
  #freeHandles = 0;
  /** The file whose handle a copy is reading, so that it must not be closed. */
  #source: NeededFile | undefined;
  /** The callbacks that wait for the current repair, or undefined if no repair is running. */
  #waiters: (() => void)[] | undefined;
  #awaitsRetry = false;
  #isClosing = false;

  constructor(options: FileRepairOptions) {
    this.#options = options;
    this.#calls = new BackgroundCalls(options.scheduler);
  }

  get directories(): readonly string[] {
    return [logPathOf(this.#options.path), snapshotPathOf(this.#options.path)];
  }

  get isRepairing(): boolean {
    return this.#waiters !== undefined;
  }

  /** Opens the newest `maxHandles` files. Before this call, nothing is checked or repaired. */
  watch(maxHandles: number): void {
    if (this.#ownership !== undefined) return;
    this.#ownership = watchOwnership(this.#options.fileSystem, this.#options.path);
    this.#freeHandles = maxHandles;
    for (const file of this.#files.values()) this.#open(file);
    const { fileSystem, path } = this.#options;
    this.#try(() => (this.#tailNote = new TailNote(fileSystem, path)));
    this.noteTail();
  }

  /** Lets recovery miss the last segment even if no check has. The segment's name must be durable. */
  noteTail(): void {
    this.#try(() => this.#tailNote?.write(this.#options.tailSeq()));
  }

  /** Notes that the next start may need the file that now has this name. */
  add(path: string): void {
    this.release(path);
    const file = { path, handle: undefined, isDeleted: false };
    this.#files.set(path, file);
    if (this.#ownership !== undefined) this.#open(file);
  }

  /** Must be called before the storage itself removes or renames the file. */
  release(path: string): void {
    const file = this.#files.get(path);
    this.#files.delete(path);
    if (file !== undefined && file !== this.#source) this.#close(file);
  }

  /** The handle is valid until the caller returns. */
  handleOf(path: string): FileHandle | undefined {
    return this.#files.get(path)?.handle;
  }

  /** Whether `check` has work to do, if these are the paths in `directories`. */
  needsCheck(paths: ReadonlySet<string>): boolean {
    return this.isRepairing || [...this.#files.keys()].some((path) => !paths.has(path));
  }

  /**
   * Starts a repair if files are missing. Returns false if the files are not watched, or if the
   * directory is no longer this node's. The node's own watchdog stops it in that case (S12).
   */
  check(): boolean {
    if (this.#ownership === undefined || this.#calls.hasEnded) return false;
    try {
      if (!this.isRepairing && this.#ownership() === 'gone') return false;
      this.#findDeleted();
    } catch (error) {
      if (!isTemporary(error)) this.#options.failed(error as Error);
    }
    if (this.#awaitsRetry) this.#attempt();
    return true;
  }

  /** A step for a background task that must not run while files are missing. */
  *whenComplete(): Generator<DiskCall, void> {
    this.check();
    if (this.isRepairing) yield (done) => this.#waiters!.push(() => done(undefined));
  }

  /** Repairs what is missing before a shutdown, and halts. An obstacle now fails the storage. */
  async finish(lastFlush: Promise<void>, reason: Error): Promise<void> {
    this.#isClosing = true;
    this.check();
    await lastFlush;
    this.check();
    while (this.isRepairing) await new Promise<void>((resolve) => this.#waiters!.push(resolve));
    this.halt(reason);
  }

  /** Starts no further disk call. */
  halt(reason: Error): void {
    this.#calls.end(reason);
    if (this.#awaitsRetry) this.#attempt();
  }

  close(): void {
    for (const path of this.#files.keys()) this.release(path);
    this.#try(() => this.#tailNote?.close());
    this.#tailNote = undefined;
  }

  /** Runs a step that the log can do without. A real disk error still stops the storage (D17). */
  #try(step: () => void): void {
    try {
      step();
    } catch (error) {
      if (!isTemporary(error)) this.#options.failed(error as Error);
    }
  }

  #open(file: NeededFile): void {
    if (this.#freeHandles === 0) {
      const files = [...this.#files.values()];
      const oldest = files.find(({ handle, isDeleted }) => handle !== undefined && !isDeleted);
      if (oldest === undefined) return;
      this.#close(oldest);
    }
    this.#try(() => {
      file.handle = this.#options.fileSystem.open(file.path, 'read');
      this.#freeHandles -= 1;
    });
  }

  #close(file: NeededFile): void {
    const { handle } = file;
    if (handle === undefined) return;
    file.handle = undefined;
    this.#freeHandles += 1;
    try {
      handle.close();
    } catch (error) {
      this.#options.failed(error as Error);
    }
  }

  /** Marks the missing files, suspends the log, and returns all files that await their copy. */
  #findDeleted(): NeededFile[] {
    const { fileSystem, path, logger, tailPath } = this.#options;
    const present = this.directories.filter((each) => fileSystem.status(each) !== undefined);
    const paths = new Set(
      present.flatMap((each) => fileSystem.list(each).map((name) => `${each}/${name}`)),
    );
    const deleted = [...this.#files.values()].filter(
      (file) => (file.isDeleted && file.handle !== undefined) || !paths.has(file.path),
    );
    if (deleted.length === 0) return deleted;
    for (const file of deleted) file.isDeleted = true;
    this.#requireOwnership();
    if (!this.isRepairing) {
      logger?.warn('storage.filesDeleted', { file: deleted[0]!.path, count: deleted.length });
      const waiters: (() => void)[] = (this.#waiters = []);
      this.#options.suspendLog((resume) => {
        waiters.push(resume);
        this.#attempt();
      });
    }
    for (const directory of this.directories.filter((each) => !present.includes(each))) {
      fileSystem.makeDirectory(directory);
      fileSystem.syncDirectory(path);
    }
    // A power cut can lose the note of the last segment, and without that segment the log then only
    // looks shorter. An empty file in its place makes recovery reject the log until it is copied.
    if (!paths.has(tailPath())) {
      if (this.handleOf(tailPath()) === undefined) throw dataMissing(tailPath(), 'it was deleted');
      fileSystem.open(tailPath(), 'create').close();
      fileSystem.syncDirectory(logPathOf(path));
    }
    return deleted;
  }

  #requireOwnership(): void {
    if (this.#ownership?.() === 'own') return;
    throw dataMissing(this.#options.path, "files are gone, and the directory is not this node's");
  }

  #attempt(): void {
    this.#awaitsRetry = false;
    this.#calls.run(this.#repairing(), (error) => {
      const { path, failed, logger } = this.#options;
      if (error !== undefined && isTemporary(error) && !this.#isClosing && !this.#calls.hasEnded) {
        this.obstacle = isOutOfSpace(error) ? 'the disk is full' : error.message;
        this.#awaitsRetry = true;
        return;
      }
      if (error === undefined) {
        this.repairCount += 1;
        logger?.warn('storage.filesRewritten', { path });
      } else failed(error);
      const waiters = this.#waiters ?? [];
      this.#waiters = undefined;
      this.obstacle = undefined;
      for (const done of waiters) done();
    });
  }

  *#repairing(): Generator<DiskCall, void> {
    const { fileSystem } = this.#options;
    for (let deleted = this.#findDeleted(); deleted.length > 0; deleted = this.#findDeleted()) {
      const file = deleted.find(({ handle }) => handle !== undefined);
      // A file without a handle throws ENOENT here, until an operator has put it back.
      if (file === undefined) fileSystem.open(deleted[0]!.path, 'read').close();
      else yield* this.#restoring(file);
    }
  }

  *#restoring(file: NeededFile): Generator<DiskCall, void> {
    const { fileSystem, replaced } = this.#options;
    const temporary = `${file.path}.copy.tmp`;
    yield (done) => this.#copy(file, temporary, done);
    // A new snapshot may have replaced the file during the copy.
    if (this.#files.get(file.path) !== file) {
      yield removing(fileSystem, temporary);
      return;
    }
    this.#requireOwnership();
    fileSystem.rename(temporary, file.path);
    fileSystem.syncDirectory(parentOf(file.path));
    replaced(file.path);
    // If the copy has been deleted too, this throws while the old handle is still open.
    const handle = fileSystem.open(file.path, 'read');
    file.handle!.close();
    file.handle = handle;
    file.isDeleted = false;
  }

  #copy(file: NeededFile, temporary: string, done: (error: Error | undefined) => void): void {
    const { fileSystem, path } = this.#options;
    if (fileSystem.status(temporary) !== undefined) fileSystem.remove(temporary);
    // A copy that filled the disk would stop other nodes that share it.
    if (fileSystem.freeBytes(path) < file.handle!.size())
      throw Object.assign(new Error(`no space to write ${file.path} again`), { code: 'ENOSPC' });
    const target = fileSystem.open(temporary, 'create');
    this.#source = file;
    this.#calls.run(copying(file.handle!, target), (error) => {
      this.#source = undefined;
      if (this.#files.get(file.path) !== file) this.#close(file);
      let failure = error;
      try {
        target.close();
      } catch (closeError) {
        failure ??= closeError as Error;
      }
      done(failure);
    });
  }
}

/** A file or a directory can vanish at any step, while the deletion is still going on. */
function isTemporary(error: unknown): boolean {
  return isOutOfSpace(error) || isMissingFile(error) || isShortage(error);
}

function* copying(source: FileHandle, target: FileHandle): Generator<DiskCall, void> {
  const sizeBytes = source.size();
  for (let position = 0; position < sizeBytes; position += FILL_BYTES) {
    let piece: Uint8Array = new Uint8Array(0);
    yield (done) =>
      source.startRead(position, FILL_BYTES, (error, bytes) => {
        piece = bytes;
        done(error);
      });
    yield (done) => target.write(piece, position, done);
  }
  yield (done) => target.sync(done);
}
