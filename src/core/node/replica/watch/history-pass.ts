/**
 * One pass over the history, from the oldest cursor of a batch of watches to the applied index.
 *
 * The pass reads each record once for all of them (W9). If every watch read the history for itself,
 * the work would grow with watches × writes, and a busy node would overwrite the history of
 * thousands of watches before it had served them.
 */

import type { KeySelector } from '../../../store/kv/model/change.ts';
import type { ChangeHistory, ChangeRecord, Selection } from './change-history.ts';
import { SelectorIndex } from './selector-index.ts';

export interface Cursor {
  readonly selector: KeySelector;
  /** The index of the first entry that may have a change for this watch. The pass advances it. */
  since: number;
}

/** Every watch leaves the pass through exactly one of these callbacks, or through `remaining`. */
export interface PassHandlers<Watch> {
  /** `records` has the watch's changes before the index `next`, and may begin before its cursor. */
  changed(watch: Watch, records: readonly ChangeRecord[], next: number): void;
  /** The watch has no change up to the applied index. */
  caughtUp(watch: Watch): void;
  /** The history no longer reaches back to the watch's cursor. */
  gone(watch: Watch): void;
}

/** The watches of one selector. They share a list of records, which bounds the pass's memory. */
interface Group<Watch> extends Selection {
  readonly selector: KeySelector;
  watches: Watch[];
}

export class ChangeHistoryPass<Watch extends Cursor> {
  readonly #history: ChangeHistory;
  readonly #handlers: PassHandlers<Watch>;
  readonly #index = new SelectorIndex<Group<Watch>>();
  #groups: Group<Watch>[] = [];

  constructor(history: ChangeHistory, watches: readonly Watch[], handlers: PassHandlers<Watch>) {
    this.#history = history;
    this.#handlers = handlers;
    for (const watch of watches) {
      const { selector, since } = watch;
      const known = this.#index.get(selector);
      if (known === undefined) {
        const group = { selector, watches: [watch], since, records: [], sizeBytes: 0 };
        this.#index.add(selector, group);
        this.#groups.push(group);
      } else {
        known.watches.push(watch);
        known.since = Math.min(known.since, since);
      }
    }
  }

  get isDone(): boolean {
    return this.#groups.length === 0;
  }

  get remaining(): readonly Watch[] {
    return this.#groups.flatMap(({ watches }) => watches);
  }

  /** Reads one slice of the history. The pass must not be done. */
  advance(appliedIdx: number): void {
    const { firstIdx } = this.#history;
    const oldest = this.#groups.reduce((index, { since }) => Math.min(index, since), Infinity);
    const since = Math.max(oldest, firstIdx);
    const next = this.#history.select(this.#index, since, appliedIdx);
    this.#groups = this.#groups.filter((group) => {
      const { records } = group;
      group.watches = group.watches.filter((watch) =>
        this.#stays(watch, records, next, appliedIdx),
      );
      group.since = group.watches.reduce((index, watch) => Math.min(index, watch.since), Infinity);
      group.records = [];
      group.sizeBytes = 0;
      if (group.watches.length === 0) this.#index.delete(group.selector);
      return group.watches.length > 0;
    });
  }

  #stays(
    watch: Watch,
    records: readonly ChangeRecord[],
    next: number,
    appliedIdx: number,
  ): boolean {
    if (watch.since < this.#history.firstIdx) this.#handlers.gone(watch);
    else if (watch.since <= (records.at(-1)?.index ?? -1)) {
      this.#handlers.changed(watch, records, next);
    } else {
      watch.since = Math.max(watch.since, next);
      if (watch.since < appliedIdx) return true;
      this.#handlers.caughtUp(watch);
    }
    return false;
  }
}
