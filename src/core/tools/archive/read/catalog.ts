/** Knows what a store holds: from its last listing, and from the reads, puts and deletions since. */

import { AssertionCounter } from '../../../base/assert.js';
import { errorIdOf, reasonOf } from '../../../base/errors.js';
import { SnapshotDecoder } from '../../../logic/wire/snapshot-codec.js';
import type { StoredObject } from '../../object-store/store.js';
import { contentsOf, lossesOf, type Contents } from '../model/contents.js';
import { isFormat1, parseObject, type ArchiveObject } from '../model/names.js';
import type { ArchiveStore, Sink, Task } from '../model/ports.js';
import { VERSION_MARK } from '../model/records.js';
import { Format1Files } from './format-1.js';
import { isDamage, withReader, type ObjectReader, type Origin } from './object-reader.js';

/** A damaged header looks like a wrong key, so this many objects must reject the key. */
const KEY_ATTEMPTS = 3;

export class Catalog implements Origin {
  readonly store: ArchiveStore;
  /** Undefined if no readable object names the cluster. */
  clusterId: string | undefined;
  /** The last listing, with the names that are no part of the archive. */
  listing: readonly StoredObject[] = [];
  /** Called when objects turn out to be missing or damaged. */
  onLoss: ((problem: string) => void) | undefined;
  readonly #objects = new Map<string, ArchiveObject>();
  readonly #problems = new Map<string, string>();
  /** For each listing in progress, the names that it may show either way. */
  readonly #changes = new Set<Set<string>>();
  readonly #assertions = new AssertionCounter();
  #deleting: string | undefined;
  #format1 = new Format1Files(this, []);
  #contents: Contents | undefined;

  constructor(store: ArchiveStore) {
    this.store = store;
  }

  get contents(): Contents {
    return (this.#contents ??= contentsOf(
      this.store.location,
      this.#objects.values(),
      this.#problems,
    ));
  }

  /** Sentences about files that are unusable or cut short, which need not prevent a restore. */
  get warnings(): string[] {
    return [...this.#format1.warnings, ...this.contents.unusable.map(({ problem }) => problem)];
  }

  has(name: string): boolean {
    return this.#objects.has(name) && !this.#problems.has(name);
  }

  /** Lists the store and finds its cluster. Throws OMNIKV_KEY_FILE if the key does not fit. */
  *open(): Task {
    yield* this.refresh();
    // A listing is not atomic, so it may have missed an object that a writer added meanwhile.
    if (lossesOf(this.contents).length > 0) yield* this.refresh();
    const keyErrors: unknown[] = [];
    for (const object of [...this.contents.snapshots, ...this.contents.logs].reverse()) {
      if (this.clusterId !== undefined || keyErrors.length === KEY_ATTEMPTS) break;
      try {
        yield* this.read(object, function* (reader) {
          if (object.kind === 'log') yield* reader.logHead(object);
          else yield* reader.part(new SnapshotDecoder(object.idx));
        });
      } catch (error) {
        if (errorIdOf(error) !== 'OMNIKV_KEY_FILE') throw error;
        keyErrors.push(error);
      }
    }
    if (this.clusterId === undefined && keyErrors.length > 0) throw keyErrors[0];
  }

  *refresh(): Task {
    const changed = new Set(this.#deleting === undefined ? [] : [this.#deleting]);
    this.#changes.add(changed);
    const listed = new Map<string, ArchiveObject>();
    try {
      for (const object of yield* this.#list()) listed.set(object.name, object);
    } finally {
      this.#changes.delete(changed);
    }
    const gone = [...this.#objects.keys()].filter(
      (name) => !listed.has(name) && !changed.has(name),
    );
    for (const name of gone) this.#forget(name);
    const others = gone.length > 1 ? `, and so are ${gone.length - 1} more` : '';
    if (gone.length > 0) this.onLoss?.(`${this.store.location}/${gone[0]} is missing${others}`);
    for (const [name, object] of listed) {
      if (changed.has(name)) continue;
      const problem = this.#problemOf(object);
      this.#objects.set(name, object);
      if (problem !== undefined) this.#reject(name, problem);
    }
    this.#contents = undefined;
  }

  /** Returns false if the object is missing or damaged, which leaves it out of all later plans. */
  *read(object: ArchiveObject, use: (reader: ObjectReader) => Task): Task<boolean> {
    try {
      yield* withReader(this, object.name, use);
      return true;
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.#reject(object.name, reasonOf(error));
      return false;
    }
  }

  verify(object: ArchiveObject): Task<boolean> {
    return this.read(object, (reader) => reader.verify(object));
  }

  /** Reads every object, and returns a sentence about each one that is missing or damaged. */
  *check(): Task<string[]> {
    const checked = new Set<string>();
    for (let isIntact = false; !isIntact;) {
      isIntact = true;
      for (const object of [...this.contents.snapshots, ...this.contents.logs]) {
        if (!checked.has(object.name) && !(yield* this.verify(object))) isIntact = false;
        checked.add(object.name);
      }
      // The writer may have merged or pruned the object.
      if (!isIntact) yield* this.refresh();
    }
    return [...new Set([...this.#format1.problems.values(), ...lossesOf(this.contents)])];
  }

  /** Throws once an assertion has failed, also in another loop than the caller's (Y15). */
  checkWritable(): void {
    const { last } = this.#assertions;
    if (last !== undefined) throw last;
  }

  /** A name determines what its object means, so a put whose outcome is unknown can be repeated. */
  *put(name: string, produce: (write: Sink) => Task): Task<ArchiveObject> {
    this.checkWritable();
    const object = parseObject({ name, sizeBytes: yield* this.store.put(name, produce) })!;
    this.#forget(name);
    this.#objects.set(name, object);
    return object;
  }

  /** Only one deletion may be in progress. */
  *delete({ name }: ArchiveObject): Task {
    this.checkWritable();
    this.#forget(name);
    this.#deleting = name;
    try {
      // An end file without its log file would report a loss.
      if (isFormat1(name) && name.endsWith('.log'))
        yield* this.store.delete(name.replace('.log', '.end'));
      yield* this.store.delete(name);
    } finally {
      this.#deleting = undefined;
    }
  }

  *#list(): Task<ArchiveObject[]> {
    const listing = yield* this.store.list();
    const files = listing.filter(({ name }) => isFormat1(name) && name !== VERSION_MARK.name);
    if (!this.#format1.describes(files)) {
      const format1 = new Format1Files(this, files);
      yield* format1.read();
      this.#format1 = format1;
    }
    this.listing = listing;
    const objects = listing.flatMap((object) => parseObject(object) ?? []);
    return [...this.#format1.snapshots, ...this.#format1.logs, ...objects];
  }

  #problemOf({ name, sizeBytes }: ArchiveObject): string | undefined {
    const path = `${this.store.location}/${name}`;
    const knownBytes = this.#objects.get(name)?.sizeBytes ?? sizeBytes;
    if (isFormat1(name) && sizeBytes >= knownBytes) return this.#format1.problems.get(name);
    if (sizeBytes !== knownBytes) return `${path} has ${sizeBytes} bytes instead of ${knownBytes}`;
    return sizeBytes === 0 ? `${path} is empty` : undefined;
  }

  #reject(name: string, problem: string): void {
    if (this.#problems.has(name) || !this.#objects.has(name)) return;
    this.#problems.set(name, problem);
    this.#contents = undefined;
    this.onLoss?.(problem);
  }

  #forget(name: string): void {
    this.#objects.delete(name);
    this.#problems.delete(name);
    for (const changed of this.#changes) changed.add(name);
    this.#contents = undefined;
  }
}
