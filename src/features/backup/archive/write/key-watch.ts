/**
 * Follows the key file, and finds out which of its identities can restore which moments (Y41).
 *
 * The answer comes from the headers of the stored objects, so it also holds for a file that was
 * changed while no archiver ran, and for a rotation that was interrupted.
 */

import { errorIdOf } from '../../../../core/base/errors.ts';
import { reasonWithRemedies } from '../model/remedies.ts';
import { failureOf } from '../../object-store/store.ts';
import { byPlace, formatTime, objectsOf } from '../model/contents.ts';
import type { ArchiveObject, SnapshotObject } from '../model/names.ts';
import type { ArchiveKeys, Task } from '../model/ports.ts';
import { partsOf } from '../model/runs.ts';
import type { ArchiveEvent, Context } from './context.ts';
import { neededForLatest } from './upkeep.ts';

export class KeyWatch {
  /** Set while an identity of the file cannot restore the latest state. */
  isSnapshotWanted = false;
  readonly #context: Context;
  readonly #keys: ArchiveKeys;
  #publicKeys: readonly string[] = [];
  /** For each snapshot, the identities that cannot decrypt it or the log after it. */
  readonly #excluded = new Map<string, readonly string[]>();
  /** Set until the latest state was found to be readable by all current identities. */
  #isInDoubt = false;
  #fileProblem: string | undefined;
  #lossProblem: string | undefined;
  #lastEvent = '';

  constructor(context: Context, keys: ArchiveKeys) {
    this.#context = context;
    this.#keys = keys;
  }

  get problem(): string | undefined {
    return this.#fileProblem ?? this.#lossProblem;
  }

  /** Reads the store only if the file or the set of snapshots has changed. */
  *check(): Task {
    // A check that fails must not leave the wish for a snapshot that has just been stored.
    this.isSnapshotWanted = false;
    yield* this.#reload();
    const snapshots = objectsOf(this.#context.catalog.contents)
      .filter((object) => object.kind === 'snapshot')
      .sort(byPlace);
    const names = new Set(snapshots.map(({ name }) => name));
    for (const name of this.#excluded.keys()) if (!names.has(name)) this.#excluded.delete(name);
    if (this.#isInDoubt) yield* this.#checkLatest();
    if (this.#isInDoubt || snapshots.length === 0) return;
    for (const snapshot of snapshots) {
      // A cold snapshot may need any identity, but that is no reason to call a single one wrong.
      if (snapshot.isCold === true || this.#excluded.has(snapshot.name)) continue;
      this.#excluded.set(snapshot.name, yield* this.#excludedFrom(snapshot));
    }
    this.#conclude(snapshots);
  }

  *#reload(): Task {
    try {
      yield* this.#keys.reload();
      this.#fileProblem = undefined;
    } catch (error) {
      if (errorIdOf(error) !== 'OMNIKV_KEY_FILE') throw error;
      this.#fileProblem = `the archiver keeps its earlier key: ${reasonWithRemedies(error)}`;
    }
    const publicKeys = this.#keys.publicKeys().sort();
    if (publicKeys.join() === this.#publicKeys.join()) return;
    // At the start, the archiver's own verification covers a single identity.
    this.#isInDoubt = publicKeys.length > 1 || this.#publicKeys.length > 0;
    this.#publicKeys = publicKeys;
    this.#excluded.clear();
  }

  *#checkLatest(): Task {
    const needed = neededForLatest(this.#context.catalog.contents);
    if (needed.length === 0) return;
    for (const object of needed.flatMap((each) => partsOf(each))) {
      const excluded = yield* this.#excludedFrom(object);
      if (excluded.length === 0) continue;
      this.#excluded.set(needed[0]!.name, excluded);
      this.isSnapshotWanted = true;
      return;
    }
    // An idle cluster's new snapshot can have the name of the one that it replaces.
    this.#excluded.set(needed[0]!.name, []);
    this.#isInDoubt = false;
  }

  #conclude(snapshots: readonly SnapshotObject[]): void {
    const all = this.#publicKeys;
    const excluded = snapshots.map(({ name }) => this.#excluded.get(name));
    const lostAt = excluded.findLastIndex((keys) => keys?.length === all.length);
    const firstReadable = lostAt < 0 ? undefined : snapshots[lostAt + 1];
    this.#lossProblem =
      firstReadable &&
      `the key file cannot decrypt all moments before ${formatTime(firstReadable.timeMs)}; add the identity that encrypted them`;
    if (all.length === 1 || lostAt >= 0) {
      this.#lastEvent = '';
      return;
    }
    const added = all.filter((key) => excluded.some((keys) => keys?.includes(key)));
    const first = snapshots[excluded.findLastIndex((keys) => keys?.length !== 0) + 1];
    if (first === snapshots[0]) this.#announce({ kind: 'keysEqual' });
    else if (first !== undefined && added.length > 0) {
      const { timeMs: sinceMs } = first;
      this.#announce({ kind: 'keyAdded', added, sinceMs, untilMs: sinceMs + this.#context.keepMs });
    }
  }

  #announce(event: ArchiveEvent): void {
    const text = JSON.stringify(event);
    if (text !== this.#lastEvent) this.#context.onEvent(event);
    this.#lastEvent = text;
  }

  /** Other parts of the archiver report an object that is missing, cut short or cold. */
  *#excludedFrom({ name }: ArchiveObject): Task<string[]> {
    try {
      const readers = yield* this.#keys.readersOf(name);
      return this.#publicKeys.filter((key) => readers?.includes(key) === false);
    } catch (error) {
      if (failureOf(error) === 'missing' || failureOf(error) === 'cold') return [];
      throw error;
    }
  }
}
