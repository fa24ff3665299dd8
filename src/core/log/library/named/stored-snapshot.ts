/**
 * The snapshot that the log refers to. This class saves and loads it, one call at a time. The result
 * of a call takes effect in `tick`, so that a server changes only during its inputs (Z11).
 */

import { errorIdOf, OmnikvError, reasonOf, type ErrorId } from '../../../base/errors.ts';
import type { Configuration } from '../../../base/membership.ts';
import { copyBytes } from '../../storage/format/copy-value.ts';
import { MemoryStorage } from '../../storage/memory-storage.ts';
import {
  isSameSnapshot,
  keepsSnapshots,
  type SavedSnapshot,
  type StorageWithSnapshots,
} from '../../storage/own-snapshots.ts';
import { PersistentStorage } from '../../storage/persistent-storage.ts';
import type { LogIndex } from '../../omnipaxos/model/ballot.ts';
import type { SnapshotInfo } from '../../omnipaxos/model/messages.ts';
import { storedStateOf } from '../../omnipaxos/model/storage-port.ts';
import type { ServerContext } from './server-context.ts';
import { configurationOfTrim, describeSnapshot, isTrim } from './trim-record.ts';

/**
 * The configuration at a snapshot's index, or undefined if the members had never changed. A storage
 * holds only the latest configuration, so that of an older snapshot is `unknown` after a restart.
 */
export type SnapshotConfiguration = Configuration | undefined | 'unknown';

/** After a failed attempt, no snapshot is saved for this many election timeouts. */
const RETRY_TIMEOUTS = 20;

/** Methods on `MemoryStorage` could collide with those of a subclass, and would need the event loop. */
const IN_MEMORY = new WeakMap<object, SavedSnapshot>();

export class StoredSnapshot<T> {
  /** Undefined if there is no snapshot, if it is not loaded yet, or if the program manages it. */
  info: SnapshotInfo | undefined;
  configuration: SnapshotConfiguration;
  readonly #context: ServerContext<T>;
  readonly #methods: StorageWithSnapshots<T> | undefined;
  #isOpen = false;
  #bytes: Uint8Array | undefined;
  #isBusy = false;
  #finish: (() => void) | undefined;
  #retryAtTick = 0;
  #loadAtTick = 0;
  #lastFailure: ErrorId | undefined;

  /** Unless snapshots are automatic, this class manages only trims. */
  constructor(context: ServerContext<T>, { isAutomatic }: { readonly isAutomatic: boolean }) {
    const { storage, server } = context;
    this.#context = context;
    if (keepsSnapshots(storage)) this.#methods = storage;
    if (isAutomatic) this.requireSupport();
    const { snapshotIdx } = storedStateOf(storage);
    this.#isOpen = snapshotIdx === 0;
    if (this.#isOpen) return;
    this.#load((saved) => {
      this.#isOpen = true;
      if (!isAutomatic && (saved === undefined || !isTrim(saved.info))) return;
      if (saved?.info.snapshotIdx !== snapshotIdx) this.#haltWithout(snapshotIdx);
      this.info = saved.info;
      this.configuration = isTrim(saved.info)
        ? configurationOfTrim(saved.bytes)
        : this.configurationAt(snapshotIdx);
      this.#bytes = saved.bytes;
      // The protocol offers a snapshot only once it has its description.
      context.compact(saved.info, server.getCompactedIdx());
    });
  }

  get idx(): LogIndex {
    return this.info?.snapshotIdx ?? 0;
  }
  /** False until the snapshot of an earlier run has been read. */
  get isOpen(): boolean {
    return this.#isOpen;
  }
  get isBusy(): boolean {
    return this.#isBusy;
  }
  get isSupported(): boolean {
    return this.#methods !== undefined || this.#context.storage.constructor === MemoryStorage;
  }
  get canSave(): boolean {
    return !this.#isBusy && this.#context.nowTicks() >= this.#retryAtTick;
  }

  requireSupport(): void {
    if (this.isSupported) return;
    const message = 'snapshots and trim need a storage with saveSnapshot and loadSnapshot';
    throw new OmnikvError('OMNIKV_INVALID_INPUT', message);
  }

  configurationAt(idx: LogIndex): SnapshotConfiguration {
    const current = this.#context.server.getConfiguration();
    if (current === undefined || current.sinceIdx === 0) return undefined;
    return current.sinceIdx <= idx ? current : 'unknown';
  }

  /** Returns the snapshot's bytes, or undefined while they are being loaded. */
  read(): Uint8Array | undefined {
    const { info } = this;
    if (info === undefined || this.#bytes !== undefined || this.#isBusy) return this.#bytes;
    if (this.#context.nowTicks() < this.#loadAtTick) return undefined;
    this.#load((saved) => {
      if (saved === undefined || !isSameSnapshot(saved.info, info)) this.#haltWithout(this.idx);
      this.#bytes = saved.bytes;
    });
    return this.#bytes;
  }

  /** Frees the memory of the bytes, and leaves the last result of `read` to its caller. */
  release(): void {
    this.#bytes = undefined;
  }

  /**
   * Saves a copy of the bytes. Once that is durable, `record` makes the log refer to it, or returns
   * false if the log no longer needs it.
   */
  save(
    { info, bytes }: SavedSnapshot,
    configuration: SnapshotConfiguration,
    record: () => boolean,
  ): void {
    const adopt = (): boolean => {
      if (!record()) return false;
      this.info = info;
      this.configuration = configuration;
      this.#bytes = undefined;
      return true;
    };
    const copy = this.#unshared(bytes);
    if (this.#methods !== undefined)
      this.#start(this.#methods.saveSnapshot(info.snapshotIdx, copy), adopt);
    else if (adopt()) IN_MEMORY.set(this.#context.storage, { info, bytes: copy });
  }

  postponeSaving(): void {
    this.#retryAtTick = this.#context.nowTicks() + RETRY_TIMEOUTS * this.#context.timeoutTicks;
  }

  tick(): void {
    const finish = this.#finish;
    if (finish === undefined) return;
    this.#finish = undefined;
    this.#isBusy = false;
    finish();
  }

  #load(done: (saved: SavedSnapshot | undefined) => void): void {
    // A storage of the program's own may compute its digests in another way.
    const describe = (saved: SavedSnapshot | undefined): void =>
      done(
        saved && {
          info: describeSnapshot(saved.info.snapshotIdx, saved.bytes),
          bytes: this.#unshared(saved.bytes),
        },
      );
    if (this.#methods === undefined) describe(IN_MEMORY.get(this.#context.storage));
    else this.#start(this.#methods.loadSnapshot(), describe);
  }

  /** Only a `PersistentStorage` is known to keep no reference to the bytes that it gets or returns. */
  #unshared(bytes: Uint8Array): Uint8Array {
    return this.#context.storage instanceof PersistentStorage ? bytes : copyBytes(bytes);
  }

  #start<Result>(call: Promise<Result>, done: (result: Result) => void): void {
    this.#isBusy = true;
    Promise.resolve(call).then(
      (result) => (this.#finish = () => done(result)),
      (error: unknown) => (this.#finish = () => this.#handleFailure(error)),
    );
  }

  /** While the log itself works, a full disk or a busy database is no reason to stop serving. */
  #handleFailure(cause: unknown): void {
    const { server, warn, nowTicks, timeoutTicks } = this.#context;
    const code = errorIdOf(cause) ?? 'OMNIKV_IO';
    const message = `the storage cannot save or load a snapshot: ${reasonOf(cause)}`;
    if (!this.#isOpen || code === 'OMNIKV_CORRUPT_DATA')
      server.haltWith(new OmnikvError(code, message, { cause }));
    // The reason may name a new file each time, so only the first failure of a kind is reported.
    if (code !== this.#lastFailure) warn(`${message}. The server keeps its log, and tries again`);
    this.#lastFailure = code;
    this.#loadAtTick = nowTicks() + timeoutTicks;
    this.postponeSaving();
  }

  #haltWithout(snapshotIdx: LogIndex): never {
    const message = `the log refers to a snapshot of ${snapshotIdx} entries, which the storage does not return`;
    const suggestions = ['Let loadSnapshot return the snapshot that state().snapshotIdx names.'];
    return this.#context.server.haltWith(
      new OmnikvError('OMNIKV_DATA_MISSING', message, { suggestions }),
    );
  }
}
