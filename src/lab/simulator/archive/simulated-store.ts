/** An object store in memory, whose calls take time, fail, and may have an effect although they fail. */

import { ByteWriter } from '../../../core/base/codec/byte-writer.ts';
import type {
  ArchiveStore,
  Sink,
  Source,
  Task,
} from '../../../features/backup/archive/model/ports.ts';
import {
  alreadyExists,
  byName,
  StoreError,
  type StoredObject,
} from '../../../features/backup/object-store/store.ts';
import type { Prng } from '../base/prng.ts';

const CHUNK_BYTES = 4_096;
const PAGE_LENGTH = 1_000;

export class SimulatedStore {
  readonly objects = new Map<string, Uint8Array>();
  capacityBytes = Infinity;
  failureChance = 0;
  ignoresConditions = false;
  deniesDeletion = false;
  /** The store calls this when a put has succeeded, before its caller continues. */
  onStored: ((name: string) => void) | undefined;
  /** The objects that are listed, but cannot be read. */
  readonly cold = new Set<string>();
  /** The name of each deletion, in order. */
  readonly deletions: string[] = [];
  /** A listing counts once for each of its pages. */
  readonly requestCounts = { put: 0, get: 0, list: 0, delete: 0 };

  get sizeBytes(): number {
    return this.objects.values().reduce((sum, { length }) => sum + length, 0);
  }

  get freeBytes(): number {
    return this.capacityBytes === Infinity ? Infinity : this.capacityBytes - this.sizeBytes;
  }

  delete(name: string): void {
    this.objects.delete(name);
    this.deletions.push(name);
  }
}

/** One process's access to the store. Without a `prng`, no call fails. */
export class StoreClient implements ArchiveStore {
  readonly location = 'store';
  readonly #store: SimulatedStore;
  readonly #prng: Prng | undefined;
  /** The deletions of which the process cannot know yet, among the first `#sortedCount`. */
  #unknown: string[] = [];
  #sortedCount = 0;

  constructor(store: SimulatedStore, prng?: Prng) {
    this.#store = store;
    this.#prng = prng;
  }

  /** Whether the process can know of every deletion. */
  get isInformed(): boolean {
    return this.#unknown.length === 0 && this.#sortedCount === this.#store.deletions.length;
  }

  *put(name: string, produce: (write: Sink) => Task, ifAbsent = false): Task<number> {
    const store = this.#store;
    store.requestCounts.put += 1;
    const content = new ByteWriter(new Uint8Array(256));
    yield* produce(function* (bytes) {
      content.fixedBytes(bytes);
      yield 0;
    });
    yield* this.#travel();
    if (ifAbsent && !store.ignoresConditions && store.objects.has(name)) throw alreadyExists(name);
    if (content.sizeBytes > store.freeBytes) throw new StoreError('full', 'the store is full');
    const bytes = content.finish();
    store.objects.set(name, bytes);
    yield* this.#travel();
    store.onStored?.(name);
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

  *scan(visit: (object: StoredObject) => void, from = ''): Task {
    const { objects, cold, requestCounts } = this.#store;
    this.#collectUnknown();
    const knowableCount = this.#unknown.length;
    const listing: StoredObject[] = [];
    for (const [name, { length: sizeBytes }] of objects) {
      if (name >= from) listing.push({ name, sizeBytes, ...(cold.has(name) && { isCold: true }) });
    }
    requestCounts.list += Math.max(1, Math.ceil(listing.length / PAGE_LENGTH));
    yield* this.#travel();
    this.#unknown = this.#unknown.filter((name, at) => at >= knowableCount || name < from);
    for (const object of listing.sort(byName)) visit(object);
  }

  *delete(name: string): Task {
    this.#store.requestCounts.delete += 1;
    yield* this.#travel();
    if (this.#store.deniesDeletion) throw new StoreError('rejected', 'deleting is denied');
    this.#collectUnknown();
    this.#store.delete(name);
    this.#sortedCount += 1;
    yield* this.#travel();
  }

  *freeBytes(): Task<number> {
    yield 0;
    return this.#store.freeBytes;
  }

  #collectUnknown(): void {
    const { deletions } = this.#store;
    this.#unknown = this.#unknown.concat(deletions.slice(this.#sortedCount));
    this.#sortedCount = deletions.length;
  }

  *#open(name: string, chunks: Uint8Array[]): Task {
    this.#store.requestCounts.get += 1;
    yield* this.#travel();
    const bytes = this.#store.objects.get(name);
    if (bytes === undefined) throw new StoreError('missing', `${name} does not exist`);
    if (this.#store.cold.has(name)) throw new StoreError('cold', `${name} is in cold storage`);
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
      chunks.push(bytes.subarray(at, at + CHUNK_BYTES));
  }

  *#travel(): Task {
    yield this.#prng?.exponential(5) ?? 0;
    if (this.#prng?.chance(this.#store.failureChance) === true)
      throw new StoreError('unavailable', 'the store does not answer');
  }
}
