/**
 * The log on disk: append-only segments under a data path that one process holds.
 *
 * `submit` changes what reads see, and never waits. A flush writes everything submitted so far as
 * one contiguous write that ends on the disk (group commit). The first error of the disk ends the
 * instance: after `#fail` nothing is ever written again (D17).
 */

import { assert } from '../assert.js';
import { errorIdOf, OmnikvError, reasonOf } from '../errors.js';
import type { FileSystem } from '../platform/ports/index.js';
import type { DiskCall } from './snapshot/background-calls.js';
import { LOG_TAIL_CACHE_BYTES, MAX_RECORD_BYTES } from '../limits.js';
import type { Membership } from '../membership.js';
import type { LogIndex } from '../omnipaxos/model/ballot.js';
import type { SnapshotInfo } from '../omnipaxos/model/messages.js';
import type {
  FlushOutcome,
  Storage,
  StorageBatch,
  StorageOperation,
  StoredState,
} from '../omnipaxos/model/storage-port.js';
import {
  batchBodyBytes,
  ENTRY_PREFIX_BYTES,
  isOperationWritable,
  type EncodedOperation,
} from './format/batch-codec.js';
import { isDataAbsent, logPathOf, withoutTrailingSlash } from './directory/data-directory.js';
import { DiskReserve, type DiskRoom } from './directory/disk-reserve.js';
import { copyBytes, copyValue } from './format/copy-value.js';
import { copyingCodec, jsonCodec, type EntryCodec } from './format/entry-codec.js';
import { EntryLog } from './log/entry-log.js';
import { FlushQueue, type Placed } from './log/flush-queue.js';
import { recordSeed, type DirectoryIdentity } from './format/identity.js';
import type { Trim } from './snapshot/log-trimmer.js';
import { MembershipFile } from './directory/membership-file.js';
import { checkRange } from './memory-storage.js';
import { OwnSnapshots, type SavedSnapshot } from './own-snapshots.js';
import {
  createData,
  openData,
  openHeldData,
  type HeldDirectory,
  type OpenedData,
} from './open-data.js';
import type { PersistentStorageOptions } from './format/persistent-storage-config.js';
import { RECORD_HEADER_BYTES } from './format/record.js';
import { SegmentPreparer } from './log/segment-preparer.js';
import { SegmentReader } from './log/segment-reader.js';
import { SegmentWriter } from './log/segment-writer.js';
import { SnapshotKeeper } from './snapshot/snapshot-keeper.js';
import type { SnapshotStore } from './snapshot/snapshot-store.js';
import { ioError } from './format/storage-errors.js';
import { applyBatch, isUsedState } from './format/stored-state.js';

/** A log, and whether there was one before. */
export interface OpenedStorage<T> {
  readonly storage: PersistentStorage<T>;
  readonly origin: 'created' | 'opened';
}

export class PersistentStorage<T> implements Storage<T> {
  readonly identity: DirectoryIdentity;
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
  /** Its owner saves snapshots here, and reads them whole: what one covers may go as soon as the log names it. */
  #isTrimmedAtOnce = false;
  readonly #logger: PersistentStorageOptions<T>['ports']['logger'];
  #state: StoredState;
  #position = 0;
  #failure: Error | undefined;
  #closed: Promise<void> | undefined;

  /** Creates a log. Throws OMNIKV_STORAGE_EXISTS if there is one already. */
  static async create<T>(options: PersistentStorageOptions<T>): Promise<PersistentStorage<T>> {
    return new PersistentStorage(options, await createData(options));
  }

  /** Opens an existing log and never creates one. Throws OMNIKV_DATA_MISSING if there is none. */
  static async open<T>(options: PersistentStorageOptions<T>): Promise<PersistentStorage<T>> {
    return new PersistentStorage(options, await openData(options));
  }

  /** The same without waiting, for an owner that holds the guard of the directory already. */
  static openHeld<T>(
    options: PersistentStorageOptions<T>,
    held: HeldDirectory,
  ): PersistentStorage<T> {
    return new PersistentStorage(options, openHeldData(options, held));
  }

  /** Creates a log only if there is nothing at the path, and says which it did. */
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
    this.#state = log.state;
    this.#isCopying = options.isCopying ?? false;
    this.#codec = codecOf(options);
    this.#preparer = new SegmentPreparer({ fileSystem, logFiles, logPath, segmentBytes, failed });
    this.#writer = new SegmentWriter({
      fileSystem,
      logPath,
      identity,
      syncPace: sync === 'always' ? syncPace : undefined,
      preparer: this.#preparer,
      segment: log.segment,
      offset: log.offset,
      head: log.head,
    });
    this.#reader = readerOf(fileSystem, data);
    this.#log = new EntryLog({
      index: log.index,
      codec: this.#codec,
      reader: this.#reader,
      tailBudgetBytes: options.tailCacheBytes ?? LOG_TAIL_CACHE_BYTES,
      durableEndOf: (seq) => (seq === this.#writer.seq ? this.#writer.durableEnd : Infinity),
    });
    this.#queue = new FlushQueue({
      writer: this.#writer,
      scheduler,
      state: log.state,
      failed,
      synced: () => this.#handleSynced(),
      switched: () => {
        log.paths.set(this.#writer.seq, this.#writer.path);
        this.#preparer.start();
      },
    });
    this.#reserve = new DiskReserve({ fileSystem, scheduler, logger, path, segmentBytes });
    this.#membership = new MembershipFile(fileSystem, path);
    this.#snapshots = new SnapshotKeeper({
      ...data,
      ports: options.ports,
      failed,
      reserve: this.#reserve,
      snapshotIdx: log.state.snapshotIdx,
      segments: log.paths,
      removing: (firstSeq) => this.#reader.forgetBefore(firstSeq),
      // Sealed segments are synced in any case (D16). By a handle of its own: this one may be sealed meanwhile.
      syncLog: sync === 'never' ? syncing(fileSystem, () => this.#writer.path) : undefined,
      covered: () => this.#covered(),
    });
    this.#ownSnapshots = new OwnSnapshots(this.#snapshots);
    this.#preparer.start();
  }

  /** Bytes of a torn write that opening cut off and kept as a `.torn` copy. */
  get tornBytes(): number {
    return this.#data.log.tornBytes;
  }

  /**
   * Makes and reads snapshots, and removes what they cover.
   *
   * @internal
   */
  get snapshots(): SnapshotStore {
    return this.#snapshots;
  }

  /**
   * Keeps your snapshot of all entries below `snapshotIdx` beside the log, and reads it back. Give `OmniPaxos.compact`
   * what it resolves to: then the entries go that it stands for, and their space on the disk. The bytes are copied
   * during the call.
   *
   * Rejects with OMNIKV_INVALID_INPUT while another one is saved, or if the log names one of as many entries; with
   * OMNIKV_DISK_FULL, and then the log goes on without it.
   */
  async saveSnapshot(snapshotIdx: LogIndex, bytes: Uint8Array): Promise<SnapshotInfo> {
    this.#refuseWhenClosed();
    const namedIdx = this.#state.snapshotIdx;
    if (!Number.isSafeInteger(snapshotIdx) || snapshotIdx <= namedIdx) {
      const message = `a snapshot of ${snapshotIdx} entries: the log names one of ${namedIdx}`;
      throw new OmnikvError('OMNIKV_INVALID_INPUT', message);
    }
    this.#isTrimmedAtOnce = true;
    return await this.#ownSnapshots.save(snapshotIdx, copyBytes(bytes));
  }

  /**
   * The snapshot that the log names, after a start or for another server; undefined: it names none. Rejects with
   * OMNIKV_CORRUPT_DATA if the disk does not give it back.
   */
  async loadSnapshot(): Promise<SavedSnapshot | undefined> {
    this.#refuseWhenClosed();
    const { snapshotIdx } = this.#state;
    return snapshotIdx === 0 ? undefined : await this.#ownSnapshots.load(snapshotIdx);
  }

  hasSnapshot(snapshotIdx: LogIndex): boolean {
    return this.#snapshots.has(snapshotIdx);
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
    // Once it has met a stop sign, the log says what the server is.
    const hasJoined = this.#state.configuration !== undefined;
    const holder = { pid, membership: copyValue(membership), isJoining: isJoining || hasJoined };
    this.#membership.hold(holder, { isUsed: this.isUsed });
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
      // Damaged data, or a disk that cannot be read: the node must not go on with either.
      this.#fail(error);
      throw error;
    }
  }

  /** If an entry cannot be encoded, throws OMNIKV_INVALID_ENTRY and changes nothing. */
  submit(given: StorageBatch<T>): number {
    if (this.#failure !== undefined) throw this.#failure;
    this.#refuseWhenClosed();
    const batch = this.#isCopying ? given.map(copyUnlessAppend) : given;
    const operations = batch.map((operation): EncodedOperation => {
      if (operation.kind !== 'appendOnPrefix') {
        assert(isOperationWritable(operation), `${operation.kind} does not fit its format`);
        return operation;
      }
      const { kind, fromIdx, entries } = operation;
      return { kind, fromIdx, encoded: entries.map((entry) => this.#encode(entry)) };
    });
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

  /** False if the disk is nearly full. Asks the disk now and then. */
  hasDiskReserve(): boolean {
    return this.diskRoom() === 'enough';
  }

  /**
   * For what the disk has room.
   *
   * @internal
   */
  diskRoom(): DiskRoom {
    return this.#reserve.room(() => {
      if (this.#preparer.isStarved && this.#failure === undefined) this.#preparer.start();
    });
  }

  /** Makes everything durable and gives the directory back. Rejects if the disk has failed. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#reserve.close();
    // If the flush fails, #failure has the error, and it is thrown at the end.
    await new Promise<void>((resolve) => this.startFlush(() => resolve()));
    await new Promise<void>((resolve) => {
      if (this.#failure === undefined) this.#queue.sealCleanly(resolve);
      else this.#queue.settle(resolve);
    });
    await new Promise<void>((resolve) => this.#preparer.stop(resolve));
    await new Promise<void>((resolve) => this.#snapshots.stop(this.#closedError(), resolve));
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
  }

  #handleSynced(): void {
    this.#log.evict(this.#writer.durableLsn);
    this.#snapshots.proven(this.#queue.provenPosition);
  }

  /** Every error of the disk comes here, and no caller may go on after it (D17). */
  #fail(cause: unknown): void {
    if (this.#failure !== undefined) return;
    const error = ioError(this.#data.path, 'writing', cause);
    this.#failure = error;
    this.#logger?.error('storage.failed', { path: this.#data.path, error: error.message });
    this.#data.logFiles.halt(error);
    this.#preparer.halt();
    this.#snapshots.halt(error);
    this.#queue.fail(error);
  }

  /** Membership must be on the disk before the first promise (M12). */
  #writeMembership(): void {
    try {
      this.#membership.write();
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  #refuseWhenClosed(): void {
    if (this.#closed !== undefined) throw this.#closedError();
  }

  #closedError(): OmnikvError {
    return new OmnikvError('OMNIKV_SHUTTING_DOWN', `${this.#data.path} is closed`);
  }

  /** What is visible now decides; all of it must be durable, and proven, before anything goes. */
  #covered(): Trim {
    const { snapshotIdx, compactedIdx, acceptedIdx } = this.#state;
    const seq = compactedIdx < acceptedIdx ? this.#log.segmentOf(compactedIdx) : undefined;
    // The current segment begins with the whole state (D7), so it stays even if it has no entry.
    const firstSeq = Math.min(seq ?? Infinity, this.#writer.seq);
    return { position: this.#position, firstSeq, snapshotIdx };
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
   * Makes the entries visible to reads. Each append is told its place when its record is written.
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

function readerOf(fileSystem: FileSystem, { identity, log }: OpenedData): SegmentReader {
  return new SegmentReader({
    fileSystem,
    seed: recordSeed(identity),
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

/** For the record's header: the lowest index that the batch touches. */
function lowestIndex(operations: readonly EncodedOperation[], acceptedIdx: number): number {
  let lowest = acceptedIdx;
  for (const operation of operations) {
    if (operation.kind === 'appendOnPrefix') lowest = Math.min(lowest, operation.fromIdx);
  }
  return lowest;
}
