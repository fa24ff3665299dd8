/**
 * Lists the store, and counts what it has lost.
 *
 * Providers charge for each page of a listing, and a directory needs a call for each file. The frequent
 * listings therefore cover only the objects that the latest state needs, so their cost does not grow
 * with --keep (Y26).
 */

import { lastTimeOf, lossesOf, objectsOf } from '../model/contents.ts';
import { GapCounter } from '../model/gap-counter.ts';
import { firstNeededName } from '../model/plan-upkeep.ts';
import type { Task } from '../model/ports.ts';
import { countParts } from '../model/runs.ts';
import type { Context } from './context.ts';

const PAGE_LENGTH = 1_000;

interface Owner {
  /** The earliest moment that --keep asks for. */
  keptSinceMs(): number;
  onLoss(problem: string): void;
}

export class StoreWatch {
  readonly #context: Context;
  readonly #owner: Owner;
  readonly #gaps = new GapCounter();
  #lossCount = 0;
  #pauseMs: number;
  #isFailing = false;
  /** Set if the store was empty at the start, until the nodes have said whether it was new. */
  #mayBeEmptied = false;
  /** The catalog's `listedCount` at `#answeredAtMs`. */
  #listedCount = 0;
  /** These three are readings of the monotonic clock. */
  #answeredAtMs = -Infinity;
  #listedAtMs = -Infinity;
  #listedAllAtMs = -Infinity;

  constructor(context: Context, owner: Owner) {
    this.#context = context;
    this.#owner = owner;
    this.#pauseMs = context.pace.listMs;
    context.catalog.foldedForm = context.isAppendOnly === true ? 'plain' : 'merged';
    context.catalog.givesUpCold = true;
  }

  /** The catalog must just have been opened. */
  begin(): void {
    const { catalog, host, maxBytes } = this.#context;
    this.#listedAtMs = this.#listedAllAtMs = host.nowMs();
    this.#mayBeEmptied = objectsOf(catalog.contents).length === 0;
    catalog.onLoss = ({ problem, objects, before }) => {
      const sinceMs = this.#owner.keptSinceMs();
      this.#lossCount += 1;
      const isGap = this.#gaps.noteLoss(before, catalog.contents, sinceMs);
      // A lifecycle rule may remove what --keep no longer asks for.
      if (isGap || objects.some((object) => lastTimeOf(object) > sinceMs))
        this.#owner.onLoss(problem);
    };
    // An interrupted deletion for --max-size also leaves recent log objects without a snapshot.
    if (maxBytes === Infinity) this.#gaps.noteStranded(catalog.contents);
    for (const problem of lossesOf(catalog.contents)) this.#owner.onLoss(problem);
  }

  /** Only the nodes know that an empty store has held an archive, until the next report (Y27). */
  *checkEmptied(): Task {
    const { catalog, cluster, host, keepMs } = this.#context;
    if (!this.#mayBeEmptied || cluster.recall === undefined) return;
    const { ageMs = null, gapCount } = (yield* cluster.recall()) ?? {};
    this.#mayBeEmptied = false;
    if (ageMs === null || ageMs >= keepMs) return;
    this.#gaps.noteEmptied(host.wallMs() - ageMs, gapCount ?? 0);
    this.#owner.onLoss(`${catalog.store.location} is empty, so its earlier archive is lost`);
  }

  /** Is called after each `listMs`. */
  *list(): Task {
    const { catalog, host, pace } = this.#context;
    const isAllDue = host.nowMs() - this.#listedAllAtMs >= this.#wholePauseMs();
    if (!isAllDue && host.nowMs() - this.#listedAtMs < this.#pauseMs - pace.listMs / 2) return;
    try {
      const from = isAllDue ? undefined : firstNeededName(catalog.contents);
      // Whatever has removed one object may have removed older ones too.
      if (from === undefined || (yield* this.#listFrom(from))) {
        yield* catalog.refresh();
        this.#listedAllAtMs = host.nowMs();
      }
      yield* catalog.confirmCold();
    } catch (error) {
      this.#isFailing = true;
      throw error;
    }
    this.#isFailing = false;
    this.#listedAtMs = host.nowMs();
  }

  /** Until when the catalog counts as current. A store that cannot be listed may have lost anything. */
  get trustedUntilMs(): number {
    const { catalog, host } = this.#context;
    // A whole listing of months takes minutes, during which the store is evidently answering.
    if (catalog.listedCount - this.#listedCount >= PAGE_LENGTH) this.#answeredAtMs = host.nowMs();
    this.#listedCount = catalog.listedCount;
    const answeredAtMs = this.#isFailing ? -Infinity : this.#answeredAtMs;
    return Math.max(this.#listedAtMs, answeredAtMs) + this.#pauseMs;
  }

  countGaps(isCurrent: boolean): number {
    return this.#gaps.count(this.#context.catalog.contents, isCurrent, this.#owner.keptSinceMs());
  }

  #wholePauseMs(): number {
    const { catalog, pace, isAppendOnly } = this.#context;
    if (isAppendOnly === true) return pace.verifyMs;
    if (pace.freeNameCount === 0) return pace.listAllMs;
    const share = countParts(objectsOf(catalog.contents)) / pace.freeNameCount;
    return Math.min(pace.listAllMs, pace.listMs * share);
  }

  /** Returns true if something is lost. */
  *#listFrom(from: string): Task<boolean> {
    const { catalog, pace, isAppendOnly } = this.#context;
    const [listedCount, lossCount] = [catalog.listedCount, this.#lossCount];
    yield* catalog.refresh(from);
    // Without merging, the objects of one day fill many pages.
    const pageCount = Math.ceil((catalog.listedCount - listedCount) / PAGE_LENGTH);
    this.#pauseMs = pace.listMs * (isAppendOnly === true ? Math.max(1, pageCount) : 1);
    return this.#lossCount > lossCount;
  }
}
