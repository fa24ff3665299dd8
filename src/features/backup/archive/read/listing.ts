/** Collects one listing of a store as it arrives, without holding every name in memory. */

import { byName, type StoredObject } from '../../object-store/store.ts';
import { isLeaseName, parseObject, type ArchiveObject, type LogObject } from '../model/names.ts';
import {
  continuesRun,
  countParts,
  fold,
  isFoldable,
  partBytesOf,
  partsOf,
  runOf,
  spansName,
} from '../model/runs.ts';

/** An archive that is merged has fewer small objects than this, and about this many merged ones a day. */
const UNFOLDED_COUNT = { plain: 2_000, merged: 300 };
/**
 * A search for a time reads a whole run, so one of plain objects is about as long as a merged object.
 * Only a writer folds merged objects, and it searches for no time.
 */
const RUN_LENGTH = { plain: 60, merged: 300 };
/** Only the highest number matters to a writer, which deletes the others in batches. */
const KEPT_LEASES = 1_000;

/** The form of the objects that a catalog folds. A writer that merges needs each plain one singly. */
export type FoldedForm = 'plain' | 'merged';

export class Listing {
  /** The earlier sizes of the parts of known runs that have changed. */
  readonly resized = new Map<string, number>();
  readonly #foldedForm: FoldedForm;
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
  constructor(known: readonly ArchiveObject[], foldedForm: FoldedForm) {
    this.#foldedForm = foldedForm;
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
      this.#endRun();
      this.#objects.push(object);
      return;
    }
    const last = this.#pending.at(-1);
    if (last !== undefined && !continuesRun(last, object)) this.#endRun();
    if (this.#pending.length === RUN_LENGTH[this.#foldedForm])
      this.#objects.push(fold(this.#pending.splice(0)));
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

  /** The last object before a snapshot or the end stays single, because a restore may begin in it. */
  #endRun(): void {
    const pending = this.#pending;
    // A snapshot a day would otherwise leave the merged objects single.
    if (this.#foldedForm === 'merged' && pending.length > 2)
      this.#objects.push(fold(pending.splice(0, pending.length - 1)));
    this.#objects.push(...pending.splice(0));
  }

  #tickOff(object: ArchiveObject): void {
    const { name, sizeBytes } = object;
    this.#awaited.delete(name);
    const runs = this.#awaitedRuns;
    while (runs.length > 0 && runOf(runs.at(-1)!)!.lastName < name) runs.pop();
    const run = runs.at(-1);
    if (object.kind !== 'log' || run?.kind !== 'log') return;
    if (object.form !== run.form || !spansName(run, name)) return;
    const missingCount = this.#missingParts.get(run)!;
    this.#missingParts.set(run, missingCount - 1);
    if (partBytesOf(run.run!, countParts([run]) - missingCount) === sizeBytes) return;
    const known = partsOf(run).find((part) => part.name === name);
    if (known !== undefined && known.sizeBytes !== sizeBytes)
      this.resized.set(name, known.sizeBytes);
  }

  #isFolded(log: LogObject): boolean {
    if (log.form === 'merged') this.#merged = log;
    if (log.form !== this.#foldedForm || this.resized.has(log.name)) return false;
    // Runs end elsewhere after each prune, and a cold one would then be reported again.
    if (log.form === 'merged' ? log.isCold === true : this.#isReplaced(log)) return false;
    return isFoldable(log) && (this.#foldableCount += 1) > UNFOLDED_COUNT[this.#foldedForm];
  }

  #isReplaced({ history, endIdx, toMs }: LogObject): boolean {
    const merged = this.#merged;
    return merged?.history === history && endIdx <= merged.endIdx && toMs <= merged.toMs;
  }
}
