/** Decides which flushes stay when a node's files or its record reach a bound (Y51, Y52). */

import { REDIS_DATABASES } from '../kv/model/format-constants.ts';
import { lastOfEachDatabase, type RecordedChange } from '../wire/kept-flushes.ts';

interface Row {
  readonly change: RecordedChange;
}

/**
 * Returns the flushes that still have files, with the likeliest accident first. Each database's latest
 * and largest flush precede all others. Within both groups, an unusual flush precedes a routine one,
 * however large that is, and then the size decides. `flushes` is in the order of the log.
 */
export function rankFlushes<Flush extends Row>(flushes: readonly Flush[]): Flush[] {
  const sorted = largestFirst(flushes);
  const peerCounts = countPeers(sorted);
  const kept = sorted.filter(hasFiles);
  const first = new Set([
    ...lastOfEach(flushes.filter(hasFiles)),
    ...lastOfEach(kept.toReversed()),
  ]);
  return kept.sort(
    (a, b) =>
      Number(first.has(b)) - Number(first.has(a)) || peerCounts.get(a)! - peerCounts.get(b)!,
  );
}

/** Of equal flushes the earlier one comes first, so that a repeat does not displace the first mistake. */
export function largestFirst<Flush extends Row>(flushes: readonly Flush[]): Flush[] {
  return flushes.toSorted(
    ({ change: a }, { change: b }) => b.sizeBytes - a.sizeBytes || a.index - b.index,
  );
}

/** Returns the last flush of each database. */
export function lastOfEach<Flush extends Row>(flushes: readonly Flush[]): Set<Flush> {
  return lastOfEachDatabase(flushes, ({ change }) => change.databases);
}

export function hasFiles({ change }: Row): boolean {
  return change.dropped === undefined;
}

/**
 * Measures how routine each flush is: its peers are the flushes of its database that removed at least
 * half as much. For a flush of several databases, the one with the fewest peers counts.
 */
function countPeers(sorted: readonly Row[]): Map<Row, number> {
  const countByDb = new Uint32Array(REDIS_DATABASES);
  const result = new Map<Row, number>();
  let next = 0;
  for (const flush of sorted) {
    const { sizeBytes, databases } = flush.change;
    for (; next < sorted.length && 2 * sorted[next]!.change.sizeBytes >= sizeBytes; next++)
      for (const db of sorted[next]!.change.databases) countByDb[db]! += 1;
    result.set(flush, Math.min(...databases.map((db) => countByDb[db]!)));
  }
  return result;
}
