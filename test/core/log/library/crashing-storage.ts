import assert from 'node:assert/strict';

import {
  MemoryStorage,
  type FlushOutcome,
  type SavedSnapshot,
  type Storage,
  type StorageBatch,
  type StorageWithSnapshots,
} from '../../../../src/index.ts';
import { infoOf } from '../../../../src/core/log/storage/own-snapshots.ts';

/** A storage of a program's own. A crash loses its unflushed batches and unfinished snapshots. */
export class CrashingStorage<T> implements StorageWithSnapshots<T> {
  readonly files;
  readonly failure = undefined;
  durablePosition = 0;
  entryBytes = 20;
  saveError: Error | undefined;
  /** The state that a crash leaves. */
  readonly durable = new MemoryStorage<T>();
  readonly #visible = new MemoryStorage<T>();
  readonly #flushed: StorageBatch<T>[];
  readonly #unflushed: StorageBatch<T>[] = [];
  readonly #calls: (() => void)[] = [];

  constructor(batches: readonly StorageBatch<T>[] = [], files = new Map<number, SavedSnapshot>()) {
    this.files = files;
    this.#flushed = [...batches];
    for (const batch of batches)
      for (const log of [this.#visible, this.durable]) log.submit(batch, 'byReference');
  }

  get isUsed() {
    return this.#visible.isUsed;
  }
  state = () => this.#visible.state();
  entries = (...range: Parameters<Storage<T>['entries']>) => this.#visible.entries(...range);
  sizeOf = () => this.entryBytes;
  hasSnapshot = (idx: number) => this.files.has(idx);
  flush = () => Promise.resolve(this.sync());
  startFlush = (done: (outcome: FlushOutcome) => void) =>
    done({ kind: 'durable', position: this.sync() });
  close = () => Promise.resolve();

  submit(batch: StorageBatch<T>) {
    this.#visible.submit(batch, 'byReference');
    return this.durablePosition + this.#unflushed.push(batch);
  }

  sync() {
    for (const batch of this.#unflushed.splice(0)) {
      this.durable.submit(batch, 'byReference');
      this.#flushed.push(batch);
      this.durablePosition += 1;
    }
    return this.durablePosition;
  }

  async saveSnapshot(snapshotIdx: number, bytes: Uint8Array) {
    assert(snapshotIdx > this.state().snapshotIdx);
    await new Promise<void>((resolve) => this.#calls.push(resolve));
    if (this.saveError) throw this.saveError;
    const info = infoOf(snapshotIdx, bytes);
    this.files.set(snapshotIdx, { info, bytes });
    return info;
  }

  async loadSnapshot() {
    await new Promise<void>((resolve) => this.#calls.push(resolve));
    return this.files.get(this.state().snapshotIdx);
  }

  /** Lets the oldest call of `saveSnapshot` or `loadSnapshot` finish. */
  finishCall() {
    this.#calls.shift()?.();
  }

  afterCrash() {
    return new CrashingStorage(this.#flushed, new Map(this.files));
  }
}
