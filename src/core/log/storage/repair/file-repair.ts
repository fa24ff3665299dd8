/**
 * Notices files that were deleted, replaced, cut or overwritten under a running node (D50).
 *
 * Invariant: once a check has seen such a file, the next start finds every confirmed write or rejects
 * the log. The steps are therefore in this order:
 * 1. The log is suspended, and confirms no write until all files are intact and durable again.
 * 2. The tail note is synced, so that recovery rejects an older copy of the last segment.
 * 3. Each file is copied from its open handle, which restores the promise and the undecided entries
 *    exactly. Without an intact handle the log stays suspended, and the node lives on, because its
 *    memory may hold the last copy of the data.
 */

import { isMissingFile, isOutOfSpace, isShortage } from '../../../base/system-error.ts';
import type { FileHandle, FileStatus, Scheduler } from '../../../base/platform/ports/index.ts';
import { parseSegmentFileName } from '../format/segment-header.ts';
import { corruptData, dataMissing } from '../format/storage-errors.ts';
import { BackgroundCalls, type DiskCall } from '../directory/background-calls.ts';
import { logPathOf, snapshotPathOf } from '../directory/data-directory.ts';
import { TailNote, type NotedTail } from '../directory/tail-note.ts';
import type { RecordsEnd } from '../log/segment-writer.ts';
import { requireSegmentInPlace } from './closed-segment.ts';
import { FIRST_SAMPLE, sampleOf } from './file-contents.ts';
import { FileRestorer, type FileRestorerOptions } from './file-restorer.ts';
import { NeededFiles, stampOf, type NeededFile } from './needed-files.ts';
import { watchOwnership, type Ownership } from './ownership.ts';
import { SmallFiles } from './small-files.ts';

export interface FileRepairOptions extends Pick<
  FileRestorerOptions,
  'fileSystem' | 'logger' | 'identity' | 'writer' | 'replaced'
> {
  readonly scheduler: Scheduler;
  /** The data directory. */
  readonly path: string;
  /** The last record with data that recovery has made durable. */
  readonly recoveredLsn: number;
  /** Runs `task` once no write is in flight. The log writes and confirms nothing until `resume`. */
  readonly suspendLog: (task: (resume: () => void) => void) => void;
  /** Called with an error that must stop the storage (D17). */
  readonly failed: (error: Error) => void;
}

/** What the directory held a moment ago. It only selects the files that are examined. */
export interface Listing {
  readonly logNames: readonly string[];
  readonly statusOf: (path: string) => FileStatus | undefined;
}

export class FileRepair {
  /** The number of finished repairs that have changed a file. */
  repairCount = 0;
  /** The number of segments that thorough inspections have read, which shows their progress. */
  rereadCount = 0;
  /** Why the current repair cannot go on. The next check tries again. */
  obstacle: string | undefined;
  /** The error of the last read that has met a damaged or missing segment, and left it to a repair. */
  readError: Error | undefined;
  readonly #options: FileRepairOptions;
  readonly #calls: BackgroundCalls;
  readonly #files: NeededFiles;
  readonly #smallFiles: SmallFiles;
  readonly #restorer: FileRestorer;
  readonly #tailNote: TailNote;
  #notedLsn: number;
  /** Undefined unless the files are watched. */
  #ownership: (() => Ownership) | undefined;
  #snapshotChanged: (() => void) | undefined;
  /** The segment that a trim has released, and is removing. */
  #trimmed: string | undefined;
  /** The callbacks that wait for the current repair, or undefined if no repair is running. */
  #waiters: (() => void)[] | undefined;
  /** The callbacks of `inspect` that wait for the current attempt. */
  readonly #inspections: (() => void)[] = [];
  #hasChangedFiles = false;
  #awaitsRetry = false;
  #isClosing = false;
  /** A shutdown has no next check, so it repeats at once an attempt that a deletion has disturbed. */
  #closingRetries = 3;

  constructor(options: FileRepairOptions) {
    const { fileSystem, path, identity } = options;
    this.#options = options;
    this.#calls = new BackgroundCalls(options.scheduler);
    this.#files = new NeededFiles(fileSystem, (step) => this.#try(step));
    this.#smallFiles = new SmallFiles(fileSystem, path, identity);
    this.#tailNote = new TailNote(fileSystem, path);
    this.#notedLsn = options.recoveredLsn;
    this.#restorer = new FileRestorer({
      ...options,
      calls: this.#calls,
      files: this.#files,
      requireOwnership: () => this.#requireOwnership(),
      snapshotChanged: () => this.#snapshotChanged?.(),
    });
  }

  get directories(): readonly [log: string, snapshots: string] {
    return [logPathOf(this.#options.path), snapshotPathOf(this.#options.path)];
  }

  /** The paths that a `Listing` must cover. */
  get paths(): readonly string[] {
    return [...this.#smallFiles.paths, ...this.#files.all.map(({ path }) => path)];
  }

  get isRepairing(): boolean {
    return this.#waiters !== undefined;
  }

  get isVerifyingChange(): boolean {
    return this.#restorer.isVerifyingChange;
  }

  /** The segments that were cut or overwritten, and of which the node has no intact copy. */
  get damagedPaths(): readonly string[] {
    return this.#files.all.filter(({ loss }) => loss?.kind === 'damaged').map(({ path }) => path);
  }

  /** Whether a file has no intact copy, so that no repair can end without an operator. */
  get hasLoss(): boolean {
    return this.#files.all.some(({ loss }) => loss !== undefined);
  }

  /** Whether a damaged segment awaits its trim, before which a start still rejects the log. */
  get hasGivenUp(): boolean {
    return this.#files.hasGivenUp;
  }

  isGivenUp(path: string): boolean {
    return this.#files.get(path)?.isGivenUp === true;
  }

  /** Lets the log go on without a damaged segment, none of whose entries it reads any more. */
  giveUp(path: string): void {
    this.#files.get(path)!.isGivenUp = true;
    const effect =
      'the snapshot has its entries, but an undo or an archive can no longer read them';
    this.#options.logger?.warn('storage.segmentGivenUp', { file: path, effect });
    this.check();
  }

  get asidePaths(): readonly string[] {
    return this.#restorer.asidePaths;
  }

  /** Opens the newest `maxHandles` files. Before this call, nothing is repaired. */
  watch(maxHandles: number, snapshotChanged?: () => void): void {
    if (this.#ownership !== undefined) return;
    const { fileSystem, path, identity, writer } = this.#options;
    this.#ownership = watchOwnership(fileSystem, path, identity.dirId);
    this.#snapshotChanged = snapshotChanged;
    this.#files.hold(maxHandles);
    const tail = this.#files.get(writer().path)!;
    this.#try(() => (tail.sample = sampleOf(tail.handle, writer().durableEnd)));
    this.rememberSmallFiles();
    this.#try(() => this.#tailNote.open());
    this.noteTail();
  }

  /** Must be called after the storage has created `members.json`. */
  rememberSmallFiles(): void {
    if (this.#ownership !== undefined) this.#try(() => this.#findDamagedSmallFiles());
  }

  /** Lets recovery miss the last segment even if no check has. The segment's name must be durable. */
  noteTail(): void {
    this.#try(() => this.#tailNote.write({ seq: this.#options.writer().seq, lsn: this.#notedLsn }));
  }

  /** Notes a segment that the next start needs. A new one has no `end` yet. */
  addSegment(path: string, end?: RecordsEnd): void {
    this.#files.add({ path, kind: 'segment', end, sample: end ? undefined : FIRST_SAMPLE });
  }

  /** Notes that the next start may need the snapshot that now has this name. */
  addSnapshot(path: string): void {
    this.#files.add({ path, kind: 'snapshot' });
  }

  /** Whether another program has removed or replaced the file that the storage gave this name. */
  isDisplaced(path: string): boolean {
    const file = this.#files.get(path);
    return !file || this.#files.isDisplaced(file, this.#options.fileSystem.status(path));
  }

  /** Must be called before the storage itself removes or renames a snapshot. */
  release(path: string): void {
    this.#files.release(path);
  }

  /** Must be called before the storage removes or renames a segment, one at a time. */
  beginTrim(path: string): void {
    this.#files.release(path);
    this.#trimmed = path;
  }

  endTrim(): void {
    this.#trimmed = undefined;
  }

  /** The handle is valid until the caller returns. */
  handleOf(path: string): FileHandle | undefined {
    return this.#files.get(path)?.handle;
  }

  /** Must be called after the last write to a segment, and before the writer closes it. */
  segmentEnds(): void {
    if (this.#calls.hasEnded) return;
    const writer = this.#options.writer();
    this.#files.get(writer.path)!.end = writer.end;
    this.#try(() => {
      if (this.#ownership === undefined) requireSegmentInPlace(this.#options, writer);
      else if (!writer.isInPlace()) this.check();
    });
  }

  /**
   * Starts a repair if files are missing or replaced. Returns false if the files are not watched, or
   * if the directory is no longer this node's. The node's own watchdog stops it in that case (S12).
   */
  check(): boolean {
    if (this.#ownership === undefined || this.#calls.hasEnded) return false;
    try {
      const ownership = this.#ownership();
      if (ownership === 'copy') this.#noteDurably();
      if (!this.isRepairing && (ownership === 'gone' || ownership === 'copy')) return false;
      this.#findSuspects();
    } catch (error) {
      if (!isTemporary(error)) this.#options.failed(error as Error);
    }
    if (this.#awaitsRetry) this.#attempt();
    return true;
  }

  /**
   * Like `check`, but also reads back what has changed, and so finds a file that was overwritten in
   * place. With a listing that shows no change, it makes no disk call. `done` is called once any
   * repair has ended or met an obstacle, because only then is it known whether a stop is safe.
   * A thorough inspection also reads all of each segment that was only sampled.
   */
  inspect(done: () => void, listing?: Listing, isThorough = false): void {
    this.#calls.run(this.#inspecting(listing, isThorough), (error) => {
      // A task is not resumed after an error.
      this.#restorer.isVerifyingChange = false;
      if (error !== undefined && !isTemporary(error) && !this.#calls.hasEnded)
        this.#options.failed(error);
      if (this.isRepairing && !this.#awaitsRetry) this.#inspections.push(done);
      else done();
    });
  }

  /** Starts the repair of a segment in which a read has found damage, perhaps before any check. */
  readFailed(path: string, error: Error): void {
    const file = this.#files.get(path);
    if (file === undefined) return;
    this.#suspect(file);
    if (this.isRepairing) this.readError = error;
  }

  /** A step for a background task that must not run during a repair. */
  *whenComplete(): Generator<DiskCall, void> {
    if (this.isRepairing) yield (done) => this.#waiters!.push(() => done(undefined));
  }

  /** Repairs the files before a shutdown, and halts. An obstacle or damage now fails the storage. */
  async finish(lastFlush: Promise<void>, reason: Error): Promise<void> {
    this.#isClosing = true;
    this.check();
    await lastFlush;
    if (this.#ownership === undefined) this.segmentEnds();
    else await new Promise<void>((resolve) => this.inspect(resolve));
    this.halt(reason);
    await new Promise<void>((resolve) => this.#calls.settle(resolve));
  }

  /** Starts no further disk call. */
  halt(reason: Error): void {
    this.#calls.end(reason);
    if (this.#awaitsRetry) this.#attempt();
  }

  /** Notes the end of a closed and synced log, so that no older copy of it opens unnoticed. */
  noteCleanStop(): void {
    this.#try(() => {
      const ownership = this.#ownership?.();
      if (ownership === 'own' || ownership === 'copy') this.#tailNote.open();
      this.#tailNote.write(this.#tail());
    });
  }

  close(): void {
    this.#files.close();
    this.#try(() => this.#tailNote.close());
  }

  /** Runs a step that the log can do without. A real disk error still stops the storage (D17). */
  #try(step: () => unknown): void {
    try {
      step();
    } catch (error) {
      if (!isTemporary(error)) this.#options.failed(error as Error);
    }
  }

  #tail(): NotedTail {
    const { seq, dataLsn } = this.#options.writer();
    return { seq, lsn: dataLsn };
  }

  /** Returns false if the disk has no space even for the note. */
  #noteDurably(): boolean {
    this.#notedLsn = this.#tail().lsn;
    try {
      this.#tailNote.writeDurably(this.#tail());
      return true;
    } catch (error) {
      if (!isTemporary(error)) throw error;
      return false;
    }
  }

  *#inspecting(given: Listing | undefined, isThorough: boolean): Generator<DiskCall, void> {
    const { fileSystem, writer } = this.#options;
    const statusOf = given?.statusOf ?? ((path: string) => fileSystem.status(path));
    const isAmiss =
      given === undefined ||
      this.isRepairing ||
      this.#straysAmong(given.logNames).length > 0 ||
      this.#smallFiles.findDamaged(statusOf).length > 0;
    if (isAmiss && !this.check()) return;
    this.#files.testInodes(writer().path, writer().durableEnd);
    for (const file of this.#files.all) {
      if (this.#calls.hasEnded || file.isSuspect === true || !this.#files.has(file)) continue;
      const isUnchanged =
        file.seen !== undefined && stampOf(statusOf(file.path)) === stampOf(file.seen);
      const isIdle = isUnchanged && !this.#restorer.hasNewRecords(file);
      let isIntact = isIdle || (yield* this.#restorer.examining(file));
      if (isIntact && isThorough && file.sample !== undefined) {
        isIntact = yield* this.#restorer.rereading(file);
        this.rereadCount += 1;
      }
      if (!isIntact && this.#files.has(file)) this.#suspect(file);
    }
  }

  #suspect(file: NeededFile): void {
    file.isSuspect = true;
    this.check();
    // The directory is away, or a descriptor was lacking. The next inspection tries again.
    if (!this.isRepairing) file.isSuspect = false;
  }

  /** A segment that is put back after its trim would leave a gap, for which recovery rejects the log. */
  #straysAmong(names: readonly string[]): string[] {
    return names
      .filter((name) => parseSegmentFileName(name) !== undefined)
      .map((name) => `${logPathOf(this.#options.path)}/${name}`)
      .filter((path) => this.#files.get(path) === undefined && path !== this.#trimmed)
      .sort();
  }

  #findStrays(): string[] {
    const { fileSystem, path } = this.#options;
    const isListable = fileSystem.status(logPathOf(path)) !== undefined;
    return isListable ? this.#straysAmong(fileSystem.list(logPathOf(path))) : [];
  }

  #findDamagedSmallFiles(): string[] {
    return this.#smallFiles.findDamaged((path) => this.#options.fileSystem.status(path));
  }

  /** Suspends the log if any file is amiss, and returns the segments and snapshots among those. */
  #findSuspects(): NeededFile[] {
    const { fileSystem, path, logger, writer } = this.#options;
    this.#files.testInodes(writer().path, writer().durableEnd);
    const suspects = this.#files.all.filter(
      (file) =>
        file.isSuspect === true || this.#files.isDisplaced(file, fileSystem.status(file.path)),
    );
    const paths = [
      ...suspects.map((file) => file.path),
      ...this.#findStrays(),
      ...this.#findDamagedSmallFiles(),
    ];
    if (paths.length === 0) return suspects;
    this.#requireOwnership();
    for (const file of suspects) file.isSuspect = true;
    if (!this.isRepairing) {
      logger?.warn('storage.filesDeleted', { file: paths[0], count: paths.length });
      const waiters: (() => void)[] = (this.#waiters = []);
      this.#options.suspendLog((resume) => {
        waiters.push(resume);
        this.#attempt();
      });
    }
    // With `sync: 'never'`, the note could get ahead of a last segment that no repair syncs. A stop
    // needs the note anyway, because it may fail before it has examined that segment.
    if (this.#isClosing) this.#try(() => this.handleOf(writer().path)?.syncNow());
    const isTailAtRisk = this.#isClosing || paths.includes(writer().path);
    const isUnnoted = isTailAtRisk && !this.#noteDurably();
    for (const directory of this.directories) {
      if (fileSystem.status(directory) !== undefined) continue;
      fileSystem.makeDirectory(directory);
      fileSystem.syncDirectory(path);
    }
    if (isUnnoted && paths.includes(writer().path)) this.#emptyTail();
    return suspects;
  }

  /** An empty last segment needs no free block, and makes recovery reject the log without a note. */
  #emptyTail(): void {
    const { fileSystem, path, writer } = this.#options;
    this.#restorer.setAside(writer().path);
    if (fileSystem.status(writer().path) !== undefined) return;
    fileSystem.open(writer().path, 'create').close();
    fileSystem.syncDirectory(logPathOf(path));
  }

  #requireOwnership(): void {
    if (this.#ownership?.() === 'own') return;
    throw dataMissing(this.#options.path, "files are gone, and the directory is not this node's");
  }

  #attempt(): void {
    this.#awaitsRetry = false;
    this.#calls.run(this.#repairing(), (thrown) => {
      const { path, failed, logger } = this.#options;
      this.#files.pin(undefined);
      const error = thrown ?? this.#lossError();
      if (this.#isClosing && isMissingFile(thrown) && this.#closingRetries-- > 0) {
        this.#attempt();
        return;
      }
      const canWait = !this.#isClosing && !this.#calls.hasEnded;
      if (error !== undefined && canWait && (thrown === undefined || isTemporary(thrown))) {
        this.obstacle = isOutOfSpace(error) ? 'the disk is full' : error.message;
        this.#awaitsRetry = true;
        for (const done of this.#inspections.splice(0)) done();
        return;
      }
      if (error !== undefined) failed(error);
      else if (this.#hasChangedFiles) {
        this.repairCount += 1;
        logger?.warn('storage.filesRewritten', { path });
      }
      const waiters = this.#waiters ?? [];
      this.#waiters = undefined;
      this.obstacle = undefined;
      this.#hasChangedFiles = false;
      for (const done of [...waiters, ...this.#inspections.splice(0)]) done();
    });
  }

  #lossError(): Error | undefined {
    const lost = this.#files.all.find(({ loss }) => loss !== undefined);
    if (lost?.loss?.kind === 'missing') return dataMissing(lost.path, 'it was deleted');
    return lost && corruptData(lost.path, 0, 'the file was cut or overwritten while the node ran');
  }

  *#repairing(): Generator<DiskCall, void> {
    const { fileSystem, path } = this.#options;
    // A lost file is verified again only after it has changed, as when an operator has put it back.
    const isUntried = (file: NeededFile): boolean =>
      file.loss?.stamp !== stampOf(fileSystem.status(file.path));
    for (
      let file = this.#findSuspects().find(isUntried);
      file;
      file = this.#findSuspects().find(isUntried)
    ) {
      this.#files.pin(file);
      if (yield* this.#restorer.restoring(file)) this.#hasChangedFiles = true;
    }
    for (const stray of this.#findStrays()) {
      this.#hasChangedFiles = true;
      this.#restorer.setAside(stray);
      fileSystem.syncDirectory(logPathOf(path));
    }
    for (const file of this.#findDamagedSmallFiles()) {
      this.#hasChangedFiles = true;
      this.#smallFiles.restore(file, (damaged) => this.#restorer.setAside(damaged));
    }
  }
}

/** A file or a directory can vanish at any step, while the deletion is still going on. */
function isTemporary(error: unknown): boolean {
  return isOutOfSpace(error) || isMissingFile(error) || isShortage(error);
}
