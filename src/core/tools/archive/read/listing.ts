/** Collects one listing of a store as it arrives, without holding every name in memory. */

import { byName, type StoredObject } from '../../object-store/store.js';
import { isLeaseName, parseObject, type ArchiveObject, type LogObject } from '../model/names.js';
import { continuesRun, countParts, fold, isFoldable, runOf, spansName } from '../model/runs.js';

/** An archive that is merged has fewer small objects than this, so none of them is folded. */
const UNFOLDED_COUNT = 2_000;
/** A search for a time reads a whole run, so a run is about as long as a merged object. */
const RUN_LENGTH = 60;
/** Only the highest number matters to a writer, which deletes the others in batches. */
const KEPT_LEASES = 1_000;

export class Listing {
  readonly #mayFold: boolean;
  readonly #objects: ArchiveObject[] = [];
  readonly #others: StoredObject[] = [];
  readonly #leases: StoredObject[] = [];
  /** The known objects that have not appeared yet. */
  readonly #awaited = new Map<string, ArchiveObject>();
  /** The known runs that later names can belong to, last one first. */
  readonly #awaitedRuns: ArchiveObject[];
  readonly #missingParts = new Map<ArchiveObject, number>();
  readonly #pending: LogObject[] = [];
  #merged: LogObject | undefined;
  #foldableCount = 0;

  /** `known` are the objects that the listing should show. */
  constructor(known: readonly ArchiveObject[], mayFold: boolean) {
    this.#mayFold = mayFold;
    for (const object of known) {
      if (runOf(object) === undefined) this.#awaited.set(object.name, object);
      else this.#missingParts.set(object, countParts([object]));
    }
    this.#awaitedRuns = [...this.#missingParts.keys()].sort((a, b) => byName(b, a));
  }

  add(stored: StoredObject): void {
    const object = parseObject(stored);
    if (object !== undefined) this.addObject(object);
    else if (!isLeaseName(stored.name)) this.#others.push(stored);
    else if (this.#leases.push(stored) > 2 * KEPT_LEASES)
      this.#leases.sort(byName).splice(0, KEPT_LEASES);
  }

  addObject(object: ArchiveObject): void {
    this.#tickOff(object);
    if (object.kind !== 'log' || !this.#isFolded(object)) {
      this.#objects.push(...this.#pending.splice(0), object);
      return;
    }
    const last = this.#pending.at(-1);
    if (last !== undefined && !continuesRun(last, object))
      this.#objects.push(...this.#pending.splice(0));
    // The last object before a snapshot or the end stays single, because a restore may begin in it.
    if (this.#pending.length === RUN_LENGTH) this.#objects.push(fold(this.#pending.splice(0)));
    this.#pending.push(object);
  }

  get objects(): ArchiveObject[] {
    return [...this.#objects, ...this.#pending];
  }

  /** The names that are no snapshot or log object of the current format, with the last leases. */
  get others(): StoredObject[] {
    return [...this.#others, ...this.#leases].sort(byName);
  }

  /** The known objects that the listing lacks, or of which it lacks a part. */
  get missing(): ArchiveObject[] {
    const runs = [...this.#missingParts].filter(([, count]) => count > 0).map(([run]) => run);
    return [...this.#awaited.values(), ...runs];
  }

  #tickOff({ kind, name }: ArchiveObject): void {
    this.#awaited.delete(name);
    const runs = this.#awaitedRuns;
    while (runs.length > 0 && runOf(runs.at(-1)!)!.lastName < name) runs.pop();
    const run = runs.at(-1);
    if (kind === 'log' && run !== undefined && spansName(run, name))
      this.#missingParts.set(run, this.#missingParts.get(run)! - 1);
  }

  #isFolded(log: LogObject): boolean {
    if (log.form === 'merged') this.#merged = log;
    const isReplaced =
      this.#merged?.history === log.history &&
      log.endIdx <= this.#merged.endIdx &&
      log.toMs <= this.#merged.toMs;
    if (!this.#mayFold || isReplaced || !isFoldable(log)) return false;
    return (this.#foldableCount += 1) > UNFOLDED_COUNT;
  }
}
