/** Gives a user's storage the same batches as a `MemoryStorage`, and compares the two. */

import { AssertionError } from 'node:assert';
import { inspect } from 'node:util';

import { MemoryStorage } from '../../../core/log/storage/memory-storage.ts';
import type { StorageWithSnapshots } from '../../../core/log/storage/own-snapshots.ts';
import type { LogIndex, StoragePosition } from '../../../core/log/omnipaxos/model/ballot.ts';
import { areEntriesEqual } from '../../../core/log/omnipaxos/model/entry-equality.ts';
import type { StopSigns } from '../../../core/log/omnipaxos/model/stop-sign.ts';
import {
  storedStateOf,
  type Storage,
  type StorageBatch,
  type StorageOperation,
  type StoredState,
} from '../../../core/log/omnipaxos/model/storage-port.ts';

/** Tells `storageContract` how to create your storage and its entries. */
export interface StorageContractOptions<T, S extends Storage<T> = Storage<T>> {
  /** Creates an empty storage. Each test has a new temporary `directory`, which it later removes. */
  readonly create: (directory: string) => S | Promise<S>;
  /**
   * Opens the data that `create` was given this `directory` for, as after a restart. Pass `false`
   * if the storage keeps its data only in memory.
   */
  readonly open: ((directory: string) => S | Promise<S>) | false;
  /**
   * Releases a storage without flushing it, as the death of its process would. Without this
   * function, no test notices a `durablePosition` that runs ahead of the writes.
   */
  readonly crash?: ((storage: S) => void | Promise<void>) | undefined;
  /** Returns a typical entry of your program, and a different one for each number. */
  readonly makeEntry: (number: number) => T;
  /** The option of this name that your program passes to `build`, if any. */
  readonly isEqualEntry?: ((a: T, b: T) => boolean) | undefined;
  /** The option of this name that your program passes to `build`, if any. */
  readonly stopSigns?: StopSigns<T> | undefined;
}

const SHOWN_STEPS = 8;

export function show(value: unknown): string {
  const limits = { depth: 4, maxArrayLength: 8, maxStringLength: 80 };
  return inspect(value, { ...limits, breakLength: Infinity, compact: true });
}

function describeOperation(operation: StorageOperation<unknown>): string {
  if (operation.kind === 'appendOnPrefix') {
    return `appendOnPrefix of ${operation.entries.length} at ${operation.fromIdx}`;
  }
  const { kind, ...fields } = operation;
  return `${kind} ${show(fields)}`;
}

export class CheckedStorage<T> {
  storage: Storage<T> & Partial<StorageWithSnapshots<T>>;
  readonly options: StorageContractOptions<T>;
  readonly #directory: string;
  #model = new MemoryStorage<T>();
  readonly #batches: StorageBatch<T>[] = [];
  readonly #steps = ['create'];
  /** The number of batches since the storage was opened. */
  #position = 0;
  #entryCount = 0;
  #isOpen = true;

  constructor(storage: Storage<T>, options: StorageContractOptions<T>, directory: string) {
    this.storage = storage;
    this.options = options;
    this.#directory = directory;
  }

  get expected(): StoredState {
    return storedStateOf(this.#model);
  }

  fail(problem: string): never {
    const lines = [`${problem}. The last steps were:`, ...this.#steps.slice(-SHOWN_STEPS)];
    throw new AssertionError({ message: lines.join('\n  ') });
  }

  expect(what: string, actual: unknown, expected: unknown): void {
    if (areEntriesEqual(actual, expected)) return;
    this.fail(`${what} is ${show(actual)}, but must be ${show(expected)}`);
  }

  /** No entry is used twice, so that a stale one can never pass for its replacement. */
  appendAt(fromIdx: LogIndex, count: number): StorageOperation<T> {
    const entries = Array.from({ length: count }, () => this.options.makeEntry(this.#entryCount++));
    return { kind: 'appendOnPrefix', fromIdx, entries };
  }

  submit(...batch: StorageBatch<T>): StoragePosition {
    this.#steps.push(`submit: ${batch.map(describeOperation).join(', ')}`);
    this.#model.submit(batch);
    this.#batches.push(batch);
    this.#position += 1;
    this.expect('the result of submit()', this.storage.submit(batch), this.#position);
    this.compare();
    return this.#position;
  }

  async flush(): Promise<void> {
    this.#steps.push('flush');
    this.expect('the result of flush()', await this.storage.flush(), this.#position);
    this.expect('durablePosition', this.storage.durablePosition, this.#position);
    this.compare();
  }

  /** Closes the storage and opens it again, unless it keeps its data only in memory. */
  async restart(): Promise<void> {
    if (this.options.open === false) return;
    this.#steps.push('close');
    await this.close();
    await this.#open();
    this.compare();
  }

  /** The storage may lose its last batches, but only whole ones that it has not called durable. */
  async crash(): Promise<void> {
    const { durablePosition } = this.storage;
    const durableCount = this.#batches.length - (this.#position - durablePosition);
    this.#steps.push(`crash with durablePosition ${durablePosition} of ${this.#position}`);
    this.#isOpen = false;
    await this.options.crash?.(this.storage);
    await this.#open();
    const found = storedStateOf(this.storage);
    while (this.#batches.length > durableCount && !areEntriesEqual(found, this.expected)) {
      this.#batches.pop();
      this.#model = new MemoryStorage<T>();
      for (const batch of this.#batches) this.#model.submit(batch);
    }
    this.compare();
  }

  async close(): Promise<void> {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    await this.storage.close();
  }

  compare(): void {
    const { expected } = this;
    const actual = storedStateOf(this.storage);
    for (const field of Object.keys(expected) as (keyof StoredState)[]) {
      this.expect(`state().${field}`, actual[field], expected[field]);
    }
    this.expect('failure', this.storage.failure, undefined);
    this.compareRange(expected.compactedIdx, expected.acceptedIdx);
  }

  /** With a `limit`, the storage must return only the first `count` entries of the range. */
  compareRange(
    fromIdx: LogIndex,
    toIdx: LogIndex,
    limit?: { maxBytes: number; count: number },
  ): void {
    const { isEqualEntry } = this.options;
    const call = `entries(${fromIdx}, ${toIdx}${limit ? `, ${limit.maxBytes}` : ''})`;
    const actual = this.storage.entries(fromIdx, toIdx, limit?.maxBytes);
    const expected = this.#model.entries(fromIdx, limit ? fromIdx + limit.count : toIdx);
    this.expect(`the length of ${call}`, actual.length, expected.length);
    expected.forEach((entry, at) => {
      if ((isEqualEntry ?? areEntriesEqual)(actual[at] as T, entry)) return;
      this.fail(`${call}[${at}] is ${show(actual[at])}, but must be ${show(entry)}`);
    });
  }

  async #open(): Promise<void> {
    const { open } = this.options;
    if (open === false) return;
    this.#steps.push('open');
    this.storage = await open(this.#directory);
    this.#isOpen = true;
    this.#position = 0;
    this.expect('durablePosition', this.storage.durablePosition, 0);
  }
}
