/** An object store in memory, whose calls take time, fail, and may have an effect although they fail. */

import { ByteWriter } from '../../../base/codec/byte-writer.js';
import type { ArchiveStore, Sink, Source, Task } from '../../archive/model/ports.js';
import { alreadyExists, byName, StoreError, type StoredObject } from '../../object-store/store.js';
import type { Prng } from '../base/prng.js';

const CHUNK_BYTES = 4_096;

export class SimulatedStore {
  readonly objects = new Map<string, Uint8Array>();
  capacityBytes = Infinity;
  failureChance = 0;
  ignoresConditions = false;
  deletionCount = 0;

  get sizeBytes(): number {
    return [...this.objects.values()].reduce((sum, { length }) => sum + length, 0);
  }

  delete(name: string): void {
    this.objects.delete(name);
    this.deletionCount += 1;
  }
}

/** One process's access to the store. Without a `prng`, no call fails. */
export class StoreClient implements ArchiveStore {
  readonly location = 'store';
  readonly #store: SimulatedStore;
  readonly #prng: Prng | undefined;
  #ownDeletionCount = 0;
  /** How many objects others had deleted when the last complete listing began. */
  #listedDeletionCount = 0;

  constructor(store: SimulatedStore, prng?: Prng) {
    this.#store = store;
    this.#prng = prng;
  }

  /** Whether the process can know of every deletion. */
  get isInformed(): boolean {
    return this.#listedDeletionCount + this.#ownDeletionCount === this.#store.deletionCount;
  }

  *put(name: string, produce: (write: Sink) => Task, ifAbsent = false): Task<number> {
    const store = this.#store;
    const content = new ByteWriter(new Uint8Array(256));
    yield* produce(function* (bytes) {
      content.fixedBytes(bytes);
      yield 0;
    });
    yield* this.#travel();
    if (ifAbsent && !store.ignoresConditions && store.objects.has(name)) throw alreadyExists(name);
    if (store.sizeBytes + content.sizeBytes > store.capacityBytes)
      throw new StoreError('full', 'the store is full');
    const bytes = content.finish();
    store.objects.set(name, bytes);
    yield* this.#travel();
    return bytes.length;
  }

  get(name: string): Source {
    const chunks: Uint8Array[] = [];
    const opening = this.#open(name, chunks);
    return {
      *next() {
        yield* opening;
        return chunks.shift();
      },
      close: () => undefined,
    };
  }

  *list(): Task<StoredObject[]> {
    const { objects, deletionCount } = this.#store;
    const othersCount = deletionCount - this.#ownDeletionCount;
    const listing = [...objects].map(([name, { length }]) => ({ name, sizeBytes: length }));
    yield* this.#travel();
    this.#listedDeletionCount = othersCount;
    return listing.sort(byName);
  }

  *delete(name: string): Task {
    yield* this.#travel();
    this.#store.delete(name);
    this.#ownDeletionCount += 1;
    yield* this.#travel();
  }

  *freeBytes(): Task<number> {
    yield 0;
    return this.#store.capacityBytes - this.#store.sizeBytes;
  }

  *#open(name: string, chunks: Uint8Array[]): Task {
    yield* this.#travel();
    const bytes = this.#store.objects.get(name);
    if (bytes === undefined) throw new StoreError('missing', `${name} does not exist`);
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
      chunks.push(bytes.subarray(at, at + CHUNK_BYTES));
  }

  *#travel(): Task {
    yield this.#prng?.exponential(5) ?? 0;
    if (this.#prng?.chance(this.#store.failureChance) === true)
      throw new StoreError('unavailable', 'the store does not answer');
  }
}
