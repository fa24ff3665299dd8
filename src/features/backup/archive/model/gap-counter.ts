/**
 * Counts an archive's gaps within the kept time. A listing shows those between two ranges, but not
 * that the beginning of a range is gone, so such losses are remembered here (Y27).
 */

import type { Contents, Range } from './contents.ts';

/** In all methods, `sinceMs` is the earliest moment that --keep asks for. */
export class GapCounter {
  #losses: { readonly untilMs: number; readonly count: number }[] = [];

  /** Log objects before the first range show a loss from before the archiver started. */
  noteStranded({ ranges: [first], logs }: Contents): void {
    const stranded = logs.findLast(({ history, endIdx, form }) => {
      if (form === 'early') return false;
      if (first === undefined || history < first.history) return true;
      return history === first.history && endIdx < first.fromIdx;
    });
    if (stranded !== undefined) this.#losses.push({ untilMs: stranded.toMs, count: 1 });
  }

  /** The store has lost everything up to that time, and `gapCount` earlier gaps with it. */
  noteEmptied(untilMs: number, gapCount: number): void {
    this.#losses.push({ untilMs, count: 1 + gapCount });
  }

  /** Returns true if the loss has cost the beginning of a range within the kept time. */
  noteLoss(before: Contents, after: Contents, sinceMs: number): boolean {
    const untilMs = Math.max(...before.ranges.map((range) => lostUntil(range, after.ranges)));
    if (untilMs <= sinceMs) return false;
    // The alert fires when the count rises. A loss can also remove earlier gaps from the listing,
    // so those are added back here.
    const vanished = countBetween(before.ranges, sinceMs) - countBetween(after.ranges, sinceMs);
    this.#losses.push({ untilMs, count: 1 + Math.max(0, vanished) });
    return true;
  }

  /** Unless `isCurrent`, a gap follows the last range. */
  count({ ranges }: Contents, isCurrent: boolean, sinceMs: number): number {
    this.#losses = this.#losses.filter(({ untilMs }) => untilMs > sinceMs);
    const lostCount = this.#losses.reduce((sum, { count }) => sum + count, 0);
    return lostCount + countBetween(ranges, sinceMs) + Number(!isCurrent && ranges.length > 0);
  }
}

/** A lifecycle rule deletes old objects in any order, so the gaps before `sinceMs` do not count. */
function countBetween(ranges: readonly Range[], sinceMs: number): number {
  return ranges.slice(1).filter(({ fromMs }) => fromMs > sinceMs).length;
}

/** Returns -Infinity if the range still has its beginning. */
function lostUntil({ history, fromIdx, toIdx, fromMs, toMs }: Range, ranges: readonly Range[]) {
  const rest = ranges.find(
    (each) => each.history === history && each.toIdx >= fromIdx && each.fromIdx <= toIdx,
  );
  if (rest === undefined) return toMs;
  return rest.fromIdx > fromIdx || rest.fromMs > fromMs ? rest.fromMs : -Infinity;
}
