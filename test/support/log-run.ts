/**
 * Drives a log on an in-memory disk step by step, and states what must be true of it after a crash.
 *
 * `history[k]` is the whole log after the k-th batch. The disk's record notes how many batches had
 * been submitted and acknowledged; an opened log acknowledges all that it shows. Every later state
 * of the disk can therefore be checked: no acknowledged batch is missing, no unsubmitted one is
 * present, and none is partial.
 */

import { errorIdOf } from '../../src/core/base/errors.ts';
import type { StorageOperation } from '../../src/core/log/omnipaxos/model/storage-port.ts';
import type { FlushOutcome } from '../../src/core/log/omnipaxos/model/storage-port.ts';
import type { Scheduler } from '../../src/core/base/platform/ports/index.ts';
import { snapshotFileName } from '../../src/core/log/storage/directory/data-directory.ts';
import {
  createDataDirectory,
  PersistentStorage,
  type SnapshotDone,
} from '../../src/core/log/storage/index.ts';
import { MemoryFileSystem } from './memory-file-system.ts';
import { CountingRandom, DATA_PATH, entry, StorageBench, texts } from './storage-bench.ts';
import { snapshotChunks } from './write-snapshot.ts';

export type Log = PersistentStorage<Uint8Array>;
export type Operation = StorageOperation<Uint8Array>;

export const ballot = (n: number) => ({ configurationId: 1, n, priority: 0, pid: 1 });
export const append = (
  fromIdx: number,
  names: readonly (string | number)[],
  sizeBytes = 60,
): Operation => ({
  kind: 'appendOnPrefix',
  fromIdx,
  entries: names.map((name) => entry(name, sizeBytes)),
});

type Note =
  | { readonly kind: 'submitted'; readonly count: number }
  | { readonly kind: 'acknowledged'; readonly count: number };

/** What the notes before a crash allow: `history[least]` to `history[most]`. */
export interface Bounds {
  readonly least: number;
  readonly most: number;
}

export function boundsOf(notes: readonly unknown[]): Bounds {
  let [least, most] = [0, 0];
  for (const note of notes as readonly Note[]) {
    if (note.kind === 'acknowledged') least = note.count;
    else most = note.count;
  }
  return { least, most: Math.max(least, most) };
}

/** Everything that a log holds, as text. */
export function snapshot(log: Log): string {
  const state = log.state();
  const entries = texts(log.entries(state.compactedIdx, state.acceptedIdx));
  return JSON.stringify({ ...state, entries });
}

/** Deferred tasks wait until the run continues, and timers wait until the test fires them. */
class StepScheduler implements Scheduler {
  readonly #tasks: (() => void)[] = [];
  #timers: { readonly delayMs: number; readonly task: () => void }[] = [];

  defer(task: () => void): void {
    this.#tasks.push(task);
  }

  after(delayMs: number, task: () => void): { cancel(): void } {
    const timer = { delayMs, task };
    this.#timers.push(timer);
    return {
      cancel: () => {
        this.#timers = this.#timers.filter((other) => other !== timer);
      },
    };
  }

  runOne(): boolean {
    const task = this.#tasks.shift();
    task?.();
    return task !== undefined;
  }

  fireAll(): void {
    const timers = this.#timers;
    this.#timers = [];
    for (const { task } of timers) task();
  }
}

export class LogRun {
  readonly fileSystem: MemoryFileSystem;
  readonly history: string[];
  readonly bench: StorageBench;
  #log: Log | undefined;
  #scheduler = new StepScheduler();
  readonly #path: string;

  /**
   * `history` lists the states that the disk may hold. Without it, the disk's current content is
   * the initial state.
   */
  constructor(fileSystem: MemoryFileSystem, history: readonly string[] = [], path = DATA_PATH) {
    fileSystem.completion = 'manual';
    this.fileSystem = fileSystem;
    this.history = [...history];
    this.#path = path;
    this.bench = StorageBench.after(fileSystem, { path });
  }

  /** A run on a new, empty log whose creation is not part of the record. */
  static onNewLog(): LogRun {
    const maker = new LogRun(new MemoryFileSystem());
    maker.create();
    const run = new LogRun(maker.fileSystem.copy());
    run.open();
    return run;
  }

  create(): void {
    const { fileSystem, bench } = this;
    const { identity } = bench.options;
    createDataDirectory({ fileSystem, random: new CountingRandom(), path: this.#path, identity });
  }

  get log(): Log {
    if (this.#log === undefined) throw new Error('the log was never opened');
    return this.#log;
  }

  /** The error that stopped the log, if any. */
  get failure(): Error | undefined {
    return this.#log?.failure;
  }

  /**
   * Opens the log, and treats an already open one as left by a dead process. Returns the index of
   * the matching history entry, and throws if none is within `bounds`.
   */
  open(bounds?: Bounds): number {
    this.#log = undefined;
    this.fileSystem.forgetWaiting();
    this.#scheduler = new StepScheduler();
    const { ports } = this.bench.options;
    const directoryIdentity = this.fileSystem.identityOf(this.#path);
    const guard = { release: () => Promise.resolve() };
    this.#log = PersistentStorage.openHeld(
      { ...this.bench.options, ports: { ...ports, scheduler: this.#scheduler } },
      { guard, directoryIdentity },
    );
    const found = snapshot(this.log);
    this.#checkSnapshot();
    if (this.history.length === 0) this.history.push(found);
    const { least, most } = bounds ?? { least: 0, most: this.history.length - 1 };
    const count = this.history.slice(0, most + 1).lastIndexOf(found);
    if (count < least) throw new Error(`not one of batches ${least} to ${most}: ${found}`);
    this.history.length = count + 1;
    this.note('submitted', count);
    this.note('acknowledged', count);
    return count;
  }

  submit(...batch: readonly Operation[]): void {
    this.log.submit(batch);
    this.history.push(snapshot(this.log));
    this.note('submitted', this.history.length - 1);
  }

  /** Other pending work, such as the spare segment, stays pending. */
  flush(): void {
    let outcome: FlushOutcome | undefined;
    const submitted = this.history.length - 1;
    this.log.startFlush((result) => {
      outcome = result;
    });
    while (outcome === undefined && this.#step());
    if (outcome === undefined) throw new Error('the flush never ended');
    if (outcome.kind === 'failed') throw outcome.error;
    this.note('acknowledged', submitted);
  }

  /**
   * Writes a snapshot, names it in the log, and removes what it covers as far as possible without
   * waiting. A full disk is the only tolerated failure.
   */
  snapshot(
    snapshotIdx: number,
    compactedIdx: number,
    ...others: readonly Operation[]
  ): 'named' | 'noRoom' {
    const writer = this.log.snapshots.create(snapshotIdx);
    const calls = [
      ...snapshotChunks(snapshotIdx).map((chunk) => (done: SnapshotDone) => {
        writer.write(chunk, done);
      }),
      (done: SnapshotDone) => writer.finish(done),
    ];
    for (const call of calls) {
      const error = this.#ended(call);
      if (error !== undefined && errorIdOf(error) === 'OMNIKV_DISK_FULL') return 'noRoom';
      if (error !== undefined) throw error;
    }
    this.submit({ kind: 'setSnapshot', snapshotIdx, compactedIdx }, ...others);
    this.flush();
    this.log.snapshots.removeCovered();
    return 'named';
  }

  /** Completes all pending work, and then writes the Mark of an idle log. */
  idle(): void {
    while (this.#step());
    // A Mark waits for two timers, each of half of its delay.
    for (let half = 0; half < 2; half++) {
      this.#scheduler.fireAll();
      while (this.#step());
    }
  }

  async close(): Promise<void> {
    const submitted = this.history.length - 1;
    let isOver = false;
    const closed = this.log.close().finally(() => {
      isOver = true;
    });
    // The rejection is handled below. This prevents an unhandled rejection until then.
    closed.catch(() => undefined);
    while (!isOver) {
      this.#step();
      await Promise.resolve();
    }
    await closed;
    this.note('acknowledged', submitted);
  }

  async reopen(): Promise<void> {
    await this.close();
    this.open({ least: this.history.length - 1, most: this.history.length - 1 });
  }

  note(kind: Note['kind'], count: number): void {
    this.fileSystem.note({ kind, count } satisfies Note);
  }

  #ended(call: (done: SnapshotDone) => void): Error | undefined {
    let outcome: { readonly error: Error | undefined } | undefined;
    call((error) => {
      outcome = { error };
    });
    while (outcome === undefined && this.#step());
    if (outcome === undefined) throw new Error('the call never ended');
    return outcome.error;
  }

  /** The snapshot that the log names must exist and be complete, whatever happened before (D25). */
  #checkSnapshot(): void {
    const { snapshotIdx } = this.log.state();
    if (snapshotIdx === 0) return;
    const file = `${this.#path}/snap/${snapshotFileName(snapshotIdx)}`;
    const found = Buffer.from(this.fileSystem.bytesOf(file));
    if (found.equals(Buffer.concat(snapshotChunks(snapshotIdx)))) return;
    throw new Error(`${file} is not the snapshot that was written`);
  }

  #step(): boolean {
    if (this.#scheduler.runOne()) return true;
    if (this.fileSystem.waitingCount === 0) return false;
    this.fileSystem.complete();
    return true;
  }
}
