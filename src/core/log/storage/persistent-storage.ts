/**
 * The on-disk log: append-only segments in a data directory that one process has locked.
 *
 * `submit` makes a batch visible to reads without waiting for a flush. A flush writes everything
 * submitted so far as one contiguous write per segment (group commit), which is durable unless
 * `sync` is `never`. The first disk error is final: after `#fail` nothing is written again, because
 * the state of the file is then unknown (D17).
 */

import { assert } from '../../base/assert.ts';
import { errorIdOf, OmnikvError, reasonOf } from '../../base/errors.ts';
import type { FileSystem } from '../../base/platform/ports/index.ts';
import type { DiskCall } from './directory/background-calls.ts';
import {
  DEFAULT_KEPT_LOG_BYTES,
  LOG_TAIL_CACHE_BYTES,
  MAX_RECORD_BYTES,
} from '../../base/limits.ts';
import type { Membership } from '../../base/membership.ts';
import type { LogIndex } from '../omnipaxos/model/ballot.ts';
import type { SnapshotInfo } from '../omnipaxos/model/messages.ts';
import type {
  FlushOutcome,
  StorageBatch,
  StorageOperation,
  StoredState,
} from '../omnipaxos/model/storage-port.ts';
import {
  batchBodyBytes,
  ENTRY_PREFIX_BYTES,
  isOperationWritable,
  type EncodedOperation,
} from './format/batch-codec.ts';
import { isDataAbsent, logPathOf, withoutTrailingSlash } from './directory/data-directory.ts';
import { DiskReserve, type DiskRoom } from './directory/disk-reserve.ts';
import { FileRepair } from './repair/file-repair.ts';
import { copyBytes, copyValue } from './format/copy-value.ts';
import { copyingCodec, jsonCodec, type EntryCodec } from './format/entry-codec.ts';
import { openKeptLog, type KeptLog } from './kept/kept-log.ts';
import { segmentAt } from './kept/kept-segments.ts';
import { EntryLog } from './log/entry-log.ts';
import { FlushQueue, type Placed } from './log/flush-queue.ts';
import { recordSeed, type DirectoryIdentity } from './format/identity.ts';
import type { Trim } from './snapshot/log-trimmer.ts';
import { MembershipFile } from './directory/membership-file.ts';
import { checkRange } from './memory-storage.ts';
import { OwnSnapshots, type SavedSnapshot, type StorageWithSnapshots } from './own-snapshots.ts';
import {
  createData,
  openData,
  openHeldData,
  type HeldDirectory,
  type OpenedData,
  type PersistentStorageOptions,
} from './open-data.ts';
import { RECORD_HEADER_BYTES } from './format/record.ts';
import { SegmentPreparer } from './log/segment-preparer.ts';
import { SegmentReader } from './log/segment-reader.ts';
import { SegmentWriter } from './log/segment-writer.ts';
import { SnapshotKeeper } from './snapshot/snapshot-keeper.ts';
import type { SnapshotStore } from './snapshot/snapshot-store.ts';
import { ioError } from './format/storage-errors.ts';
import { applyBatch, isUsedState } from './format/stored-state.ts';

/** A storage, and whether it was newly created or already existed. */
export interface OpenedStorage<T> {
  readonly storage: PersistentStorage<T>;
  readonly origin: 'created' | 'opened';
}

export class PersistentStorage<T> implements StorageWithSnapshots<T> {
  readonly identity: DirectoryIdentity;
  /** @internal */
  readonly keptLog: KeptLog;
  /** @internal */
  readonly repair: FileRepair;
  readonly #data: OpenedData;
  readonly #codec: EntryCodec<T>;
  readonly #isCopying: boolean;
  readonly #log: EntryLog<T>;
  readonly #reader: SegmentReader;
  readonly #writer: SegmentWriter;
  readonly #preparer: SegmentPreparer;
  readonly #queue: FlushQueue;
  readonly #reserve: DiskReserve;
  readonly #membership: MembershipFile;
  readonly #snapshots: SnapshotKeeper;
  readonly #ownSnapshots: OwnSnapshots;
  /**
   * True once the user has called `saveSnapshot`. Such snapshots are read in one piece, so older
   * files can be removed as soon as the log refers to a new snapshot.
   */
  #isTrimmedAtOnce = false;
  readonly #logger: PersistentStorageOptions<T>['ports']['logger'];
  readonly #advise: <Thrown>(error: Thrown) => Thrown;
  #state: StoredState;
  #position = 0;
  #failure: Error | undefined;
  #closed: Promise<void> | undefined;

  /**
   * Creates a log. Throws OMNIKV_STORAGE_EXISTS if anything but an empty directory is at the path.
   * The directory may be a mount point, with a `lost+found` that is empty or unreadable.
   */
  static async create<T>(options: PersistentStorageOptions<T>): Promise<PersistentStorage<T>> {
    return new PersistentStorage(options, await createData(options));
  }

  /** Opens an existing log and never creates one. Throws OMNIKV_DATA_MISSING if there is none. */
  static async open<T>(options: PersistentStorageOptions<T>): Promise<PersistentStorage<T>> {
    return new PersistentStorage(options, await openData(options));
  }

  /** Like `open`, but synchronous, for a caller that already holds the directory lock. */
  static openHeld<T>(
    options: PersistentStorageOptions<T>,
    held: HeldDirectory,
  ): PersistentStorage<T> {
    return new PersistentStorage(options, openHeldData(options, held));
  }

  /** Opens the log, or creates one if the path is missing or an empty directory. */
  static async openOrCreate<T>(options: PersistentStorageOptions<T>): Promise<OpenedStorage<T>> {
    const path = withoutTrailingSlash(options.path);
    if (isDataAbsent(options.ports.fileSystem, path)) {
      return { storage: await PersistentStorage.create(options), origin: 'created' };
    }
    return { storage: await PersistentStorage.open(options), origin: 'opened' };
  }

  private constructor(options: PersistentStorageOptions<T>, data: OpenedData) {
    const { fileSystem, scheduler, logger, syncPace } = options.ports;
    const { identity, log, logFiles, logOptions, path } = data;
    const { segmentBytes, sync } = logOptions;
    const logPath = logPathOf(path);
    const failed = (error: Error): void => this.#fail(error);
    this.identity = { ...identity };
    this.#data = data;
    this.#logger = logger;
    this.#advise = options.advise ?? ((error) => error);
    this.#state = log.state;
    this.#isCopying = options.isCopying ?? false;
    this.#codec = codecOf(options);
    this.repair = this.#openRepair(options);
    const files = { fileSystem, logPath, onDeleted: () => this.repair.check() };
    this.#preparer = new SegmentPreparer({ ...files, logFiles, segmentBytes, failed });
    this.#writer = new SegmentWriter({
      ...files,
      identity,
      syncPace,
      mayBlock: sync === 'always',
      preparer: this.#preparer,
      onNamed: (segment) => this.repair.addSegment(segment),
      onClosing: () => this.repair.segmentEnds(),
      dataLsn: log.dataLsn,
      segment: log.segment,
      offset: log.offset,
      head: log.head,
    });
    this.#reader = readerOf(fileSystem, data, this.repair);
    this.#log = new EntryLog({
      index: log.index,
      codec: this.#codec,
      reader: this.#reader,
      tailBudgetBytes: options.tailCacheBytes ?? LOG_TAIL_CACHE_BYTES,
      durableEndOf: (seq) => this.#durableEndOf(seq),
    });
    this.#queue = new FlushQueue({
      writer: this.#writer,
      scheduler,
      state: log.state,
      failed,
      synced: (state) => this.#handleSynced(state),
      switched: () => {
        log.paths.set(this.#writer.seq, this.#writer.path);
        this.repair.noteTail();
        this.#preparer.start();
      },
    });
    this.keptLog = this.#openKeptLog(options);
    const kept = this.keptLog;
    this.#reserve = new DiskReserve({ ...options.ports, logger, path, segmentBytes, kept });
    this.#membership = new MembershipFile(fileSystem, path);
    this.#snapshots = this.#openSnapshots(options);
    this.#ownSnapshots = new OwnSnapshots(this.#snapshots);
    this.#preparer.start();
  }

  #openRepair({ ports }: PersistentStorageOptions<T>): FileRepair {
    const { log, logFiles, path } = this.#data;
    const repair = new FileRepair({
      ...ports,
      logger: ports.logger,
      path,
      identity: this.#data.identity,
      recoveredLsn: log.dataLsn,
      writer: () => this.#writer,
      suspendLog: (task) => this.#queue.suspend(task),
      replaced: (file) => {
        this.#reader.close();
        if (file !== this.#writer.path) return;
        this.#writer.replaceFile(logFiles.openTail(file, this.#writer.offset));
      },
      failed: (error) => this.#fail(error),
    });
    for (const [segment, end] of log.ends) repair.addSegment(segment, end);
    return repair;
  }

  #openKeptLog({ ports, keptLogBytes }: PersistentStorageOptions<T>): KeptLog {
    const { identity, log, path, retention } = this.#data;
    const options = {
      path,
      asyncFiles: ports.asyncFiles,
      fileSystem: ports.fileSystem,
      logger: ports.logger,
      seed: recordSeed(identity),
      found: log.kept,
      state: () => this.#state,
      live: log.paths,
      maxBytes: keptLogBytes ?? DEFAULT_KEPT_LOG_BYTES,
      spareBytes: () => this.#reserve.spare?.sizeBytes,
      durableEndOf: (seq: number) => this.#durableEndOf(seq),
      failed: (error: Error) => this.#fail(error),
    };
    return openKeptLog(options, retention, ports.scheduler);
  }

  #openSnapshots({ ports }: PersistentStorageOptions<T>): SnapshotKeeper {
    const { log, logOptions } = this.#data;
    return new SnapshotKeeper({
      ...this.#data,
      ports,
      failed: (error) => this.#fail(error),
      reserve: this.#reserve,
      repair: this.repair,
      snapshotIdx: log.state.snapshotIdx,
      segments: log.paths,
      removing: (firstSeq) => this.#reader.forgetBefore(firstSeq),
      keep: (path) => this.keptLog.segments.adopt(path),
      retention: this.keptLog.retention,
      // Only the current segment needs this, as older ones are always synced (D16). The sync uses
      // its own handle, because the writer may close this segment and start the next meanwhile.
      syncLog:
        logOptions.sync === 'never'
          ? syncing(ports.fileSystem, () => this.#writer.path)
          : undefined,
      covered: () => this.#covered(),
    });
  }

  #durableEndOf(seq: number): number {
    return seq === this.#writer.seq ? this.#writer.durableEnd : Infinity;
  }

  /** The number of bytes of a torn write that recovery truncated and saved in a `.torn` file. */
  get tornBytes(): number {
    return this.#data.log.tornBytes;
  }

  /**
   * Writes and reads snapshots, and removes the files that they replace.
   *
   * @internal
   */
  get snapshots(): SnapshotStore {
    return this.#snapshots;
  }

  /**
   * Saves your snapshot of all entries below `snapshotIdx` next to the log, and verifies it by
   * reading it back. Pass the result to `OmniPaxos.compact` to remove those entries and free their
   * disk space. The bytes are copied during the call.
   *
   * Saving the current snapshot again, or an older one, stores nothing. Rejects with
   * OMNIKV_INVALID_INPUT if a different snapshot is being saved, or is the current one at this index.
   * Rejects with OMNIKV_DISK_FULL if the snapshot does not fit; the log then remains usable.
   */
  async saveSnapshot(snapshotIdx: LogIndex, bytes: Uint8Array): Promise<SnapshotInfo> {
    this.#refuseWhenClosed();
    const namedIdx = this.#state.snapshotIdx;
    if (!Number.isSafeInteger(snapshotIdx) || snapshotIdx < 1) {
      const message = `the snapshot index ${snapshotIdx} must be an integer of at least 1`;
      throw new OmnikvError('OMNIKV_INVALID_INPUT', message);
    }
    this.#isTrimmedAtOnce = true;
    return await this.#advised(this.#ownSnapshots.save(snapshotIdx, copyBytes(bytes), namedIdx));
  }

  /**
   * Reads the snapshot that the log refers to, to restore your state after a restart or to send it
   * to another server. Resolves to undefined if there is none. Rejects with OMNIKV_CORRUPT_DATA if
   * the file is missing or damaged.
   */
  async loadSnapshot(): Promise<SavedSnapshot | undefined> {
    this.#refuseWhenClosed();
    const { snapshotIdx } = this.#state;
    return snapshotIdx === 0
      ? undefined
      : await this.#advised(this.#ownSnapshots.load(snapshotIdx));
  }

  async #advised<Result>(result: Result | Promise<Result>): Promise<Result> {
    try {
      return await result;
    } catch (error) {
      throw this.#advise(error);
    }
  }

  hasSnapshot(snapshotIdx: LogIndex): boolean {
    return this.#snapshots.has(snapshotIdx);
  }

  /**
   * The first index after the damaged segments, if all are closed and the snapshot covers them.
   *
   * @internal
   */
  get idxAfterDamage(): number | undefined {
    const last = this.repair.damagedPaths.at(-1);
    const next = last && this.#data.log.paths.get(segmentAt(last)!.seq + 1);
    const idx = next ? segmentAt(next)!.firstIdx : Infinity;
    return idx <= this.#state.snapshotIdx ? idx : undefined;
  }

  /**
   * Resumes the log without the damaged segments that are compacted. An ordinary trim removes them,
   * once the compaction and a later State record are proven to be on the disk (D33, D7).
   *
   * @internal
   */
  dropDamaged(): void {
    const { firstSeq } = this.#covered();
    const paths = this.repair.damagedPaths.filter((path) => segmentAt(path)!.seq < firstSeq);
    for (const path of paths) this.repair.giveUp(path);
    this.#snapshots.removeCovered();
  }

  get isUsed(): boolean {
    return isUsedState(this.#state);
  }

  get durablePosition(): number {
    return this.#queue.durablePosition;
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  state(): StoredState {
    return this.#isCopying ? copyValue(this.#state) : this.#state;
  }

  copyEntry(entry: T): T {
    return this.#codec.decode(this.#encode(entry));
  }

  holdToMembership(pid: number, membership: Membership, isJoining = false): void {
    // After a stop sign the log defines the membership, so `isJoining` no longer has to match.
    const hasJoined = this.#state.configuration !== undefined;
    const holder = { pid, membership: copyValue(membership), isJoining: isJoining || hasJoined };
    this.#membership.hold(holder, { isUsed: this.isUsed });
  }

  holdToClusterName(clusterName: string): void {
    this.#membership.holdName(clusterName, { isUsed: this.isUsed });
  }

  get logId(): string | undefined {
    return this.#membership.logId;
  }

  setLogId(logId: string): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#refuseWhenClosed();
    this.#membership.setLogId(logId);
    this.#writeMembership();
  }

  sizeOf(entry: T): number {
    return ENTRY_PREFIX_BYTES + this.#encode(entry).length;
  }

  entries(fromIdx: number, toIdx: number, maxBytes = Infinity): readonly T[] {
    const { compactedIdx, acceptedIdx } = this.#state;
    checkRange({ fromIdx, toIdx, compactedIdx, acceptedIdx });
    try {
      return this.#log.read(fromIdx, toIdx, maxBytes);
    } catch (error) {
      // The caller cannot go on without the entries. The storage can, if a repair has taken over.
      if (error !== this.repair.readError) this.#fail(error);
      throw error;
    }
  }

  /** If an entry cannot be encoded, throws OMNIKV_INVALID_ENTRY and changes nothing. */
  submit(given: StorageBatch<T>): number {
    if (this.#failure !== undefined) throw this.#failure;
    this.#refuseWhenClosed();
    const batch = this.#isCopying ? given.map(copyUnlessAppend) : given;
    // `map` returns another kind of array once V8 has compiled its caller, which would deoptimise
    // everything that reads the result.
    const operations: EncodedOperation[] = [];
    for (const operation of batch) operations.push(this.#encodeOperation(operation));
    const bodyBytes = batchBodyBytes(operations);
    if (RECORD_HEADER_BYTES + bodyBytes > MAX_RECORD_BYTES) {
      throw new OmnikvError(
        'OMNIKV_INVALID_ENTRY',
        `a batch of ${bodyBytes} bytes does not fit a record of ${MAX_RECORD_BYTES}`,
      );
    }
    this.#writeMembership();
    for (const operation of batch) {
      if (operation.kind === 'setSnapshot') this.#snapshots.prepareToName(operation.snapshotIdx);
      if (operation.kind === 'setConfiguration') this.#snapshots.requireNewProgram();
    }
    const state = applyBatch(this.#state, batch);
    this.#state = state;
    const placed = this.#appendAll(operations);
    const firstIdx = lowestIndex(operations, state.acceptedIdx);
    this.#position += 1;
    const position = this.#position;
    this.#queue.push({ position, operations, bodyBytes, firstIdx, state, placed });
    if (this.#isTrimmedAtOnce && batch.some(({ kind }) => kind === 'setSnapshot')) {
      this.#snapshots.removeCovered();
    }
    return position;
  }

  startFlush(done: (outcome: FlushOutcome) => void): void {
    this.#queue.start(done);
  }

  flush(): Promise<number> {
    return new Promise((resolve, reject) => {
      this.startFlush((outcome) => {
        if (outcome.kind === 'durable') resolve(outcome.position);
        else reject(outcome.error);
      });
    });
  }

  get diskSpace(): DiskReserve['space'] {
    return this.#reserve.space;
  }

  /**
   * The free space above the disk's reserves.
   *
   * @internal
   */
  get spareDisk(): DiskReserve['spare'] {
    return this.#reserve.spare;
  }

  /** False if the disk is nearly full. The free space is cached for up to a second. */
  hasDiskReserve(): boolean {
    return this.diskRoom() === 'enough';
  }

  /**
   * Returns which writes the free disk space allows: all, only deletes, or none.
   *
   * @internal
   */
  diskRoom(): DiskRoom {
    return this.#reserve.room(() => {
      if (this.#preparer.isStarved && this.#failure === undefined) this.#preparer.start();
    });
  }

  /**
   * Returns how much the log may grow until `diskRoom` is `none`.
   *
   * @internal
   */
  freeLogBytes(): number {
    return this.#reserve.freeLogBytes(this.#writer.freeBytes);
  }

  /** Makes everything durable and releases the directory lock. Rejects if the disk has failed. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#reserve.close();
    // If the flush fails, #failure has the error, and it is thrown at the end.
    const flushed = new Promise<void>((resolve) => this.startFlush(() => resolve()));
    await this.repair.finish(flushed, this.#closedError());
    await new Promise<void>((resolve) => {
      if (this.#failure === undefined) this.#queue.sealCleanly(resolve);
      else this.#queue.settle(resolve);
    });
    await new Promise<void>((resolve) => this.#preparer.stop(resolve));
    await new Promise<void>((resolve) => this.#snapshots.stop(this.#closedError(), resolve));
    this.keptLog.calls.end(this.#closedError());
    await new Promise<void>((resolve) => this.keptLog.calls.settle(resolve));
    await this.#closeFiles();
    await this.#data.guard.release();
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #closeFiles(): Promise<void> {
    try {
      this.#reader.close();
    } catch (error) {
      this.#fail(error);
    }
    const error = await new Promise<Error | undefined>((resolve) => {
      if (this.#failure === undefined) this.#writer.close(resolve);
      else resolve(this.#writer.abandon());
    });
    if (error !== undefined) this.#fail(error);
    if (this.#failure === undefined) this.repair.noteCleanStop();
    this.repair.close();
  }

  #handleSynced({ decidedIdx }: StoredState): void {
    this.keptLog.retention?.synced(decidedIdx, this.#writer.seq);
    this.#log.evict(this.#writer.durableLsn);
    this.#snapshots.proven(this.#queue.provenPosition);
  }

  /** Handles every disk error: stops all writes for good, and fails all waiting flushes (D17). */
  #fail(cause: unknown): void {
    if (this.#failure !== undefined) return;
    const error = this.#advise(ioError(this.#data.path, 'writing', cause));
    this.#failure = error;
    this.#logger?.error('storage.failed', { path: this.#data.path, error: error.message });
    this.#data.logFiles.halt(error);
    this.repair.halt(error);
    this.#preparer.halt();
    this.#snapshots.halt(error);
    this.keptLog.calls.end(error);
    this.#queue.fail(error);
  }

  /** The membership must be durable before the first promise, which relies on its quorums (M12). */
  #writeMembership(): void {
    try {
      if (this.#membership.write()) this.repair.rememberSmallFiles();
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  #refuseWhenClosed(): void {
    if (this.#closed !== undefined) throw this.#closedError();
  }

  #closedError(): OmnikvError {
    return this.#advise(new OmnikvError('OMNIKV_SHUTTING_DOWN', `${this.#data.path} is closed`));
  }

  /**
   * Returns what the current state allows to be removed. That state may not be durable yet, so no
   * file is removed until a later record confirms that `position` was synced (D33).
   */
  #covered(): Trim {
    const { snapshotIdx, compactedIdx, acceptedIdx } = this.#state;
    const seq = compactedIdx < acceptedIdx ? this.#log.segmentOf(compactedIdx) : undefined;
    // Keep the current segment even if it has no entries: its first record holds the promise and
    // the rest of the protocol state (D7).
    const firstSeq = Math.min(seq ?? Infinity, this.#writer.seq);
    return { position: this.#position, firstSeq, snapshotIdx };
  }

  #encodeOperation(operation: StorageOperation<T>): EncodedOperation {
    if (operation.kind !== 'appendOnPrefix') {
      assert(isOperationWritable(operation), `${operation.kind} does not fit its format`);
      return operation;
    }
    const encoded: Uint8Array[] = [];
    for (const entry of operation.entries) encoded.push(this.#encode(entry));
    return { kind: operation.kind, fromIdx: operation.fromIdx, encoded };
  }

  #encode(entry: T): Uint8Array {
    try {
      return this.#codec.encode(entry);
    } catch (error) {
      if (errorIdOf(error) !== undefined) throw error;
      throw new OmnikvError(
        'OMNIKV_INVALID_ENTRY',
        `the codec refused an entry: ${reasonOf(error)}`,
        {
          cause: error,
        },
      );
    }
  }

  /**
   * Makes the entries visible to reads. Returns a callback for each append, which records its
   * location when it is written.
   */
  #appendAll(operations: readonly EncodedOperation[]): (Placed | undefined)[] {
    const placed: (Placed | undefined)[] = [];
    for (const operation of operations) {
      if (operation.kind === 'setSnapshot') {
        this.#log.compact(operation.compactedIdx, operation.snapshotIdx);
      }
      if (operation.kind !== 'appendOnPrefix') continue;
      const pending = this.#log.append(operation);
      placed.push(pending && ((place, record) => this.#log.place(pending, place, record)));
    }
    return placed;
  }
}

function codecOf<T>({ codec, isCopying }: PersistentStorageOptions<T>): EntryCodec<T> {
  if (codec === undefined) return jsonCodec<T>();
  return isCopying === true ? copyingCodec(codec) : codec;
}

function readerOf(
  fileSystem: FileSystem,
  { identity, log }: OpenedData,
  repair: FileRepair,
): SegmentReader {
  return new SegmentReader({
    fileSystem,
    seed: recordSeed(identity),
    handleOf: (path) => repair.handleOf(path),
    onDamage: (path, error) => repair.readFailed(path, error),
    pathOf: (seq) => log.paths.get(seq) ?? `segment ${seq}`,
  });
}

/** An append needs no copy: `submit` encodes its entries during the call. */
function copyUnlessAppend<T>(operation: StorageOperation<T>): StorageOperation<T> {
  return operation.kind === 'appendOnPrefix' ? operation : copyValue(operation);
}

function syncing(fileSystem: FileSystem, path: () => string): DiskCall {
  return (done) => {
    const file = fileSystem.open(path(), 'readWrite');
    file.sync((error) => {
      file.close();
      done(error);
    });
  };
}

/** Returns the lowest index that the batch touches, for the record's header. */
function lowestIndex(operations: readonly EncodedOperation[], acceptedIdx: number): number {
  let lowest = acceptedIdx;
  for (const operation of operations) {
    if (operation.kind === 'appendOnPrefix') lowest = Math.min(lowest, operation.fromIdx);
  }
  return lowest;
}
