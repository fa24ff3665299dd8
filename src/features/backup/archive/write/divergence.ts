/** Describes the archived entries that a cluster lacks, because it is an older or a rival copy (Y71). */

import { advice, omnikv } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { printableLine } from '../../../../core/base/text.ts';
import { byEnd, formatTime } from '../model/contents.ts';
import type { LogObject } from '../model/names.ts';
import type { Task } from '../model/ports.ts';
import type { Position, Tail } from '../model/position.ts';
import type { Catalog } from '../read/catalog.ts';
import { lastWriterOf } from '../read/last-writer.ts';
import { scanLog } from '../read/read-entries.ts';

export interface Divergence {
  /** A lower bound, because the nodes may no longer have the entries at which the two logs part. */
  readonly entryCount: number;
  /** The Unix times between which those entries were written. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The host and the directory of the archive's last writer, if it has recorded them. */
  readonly writer: string | undefined;
}

/** Whether the cluster is proven to lack the log that ends with this tail. */
type IsLacking = (tail: Tail) => Task<boolean>;

interface HistoryEnd {
  readonly history: string;
  readonly idx: number;
  readonly timeMs: number;
}

/** An archiver repeats this at each attempt, so it reads only one object whole, and the heads of a few others. */
export function* measureDivergence(
  catalog: Catalog,
  end: HistoryEnd,
  decidedIdx: number,
  isLacking: IsLacking,
): Task<Divergence> {
  const logs = catalog.contents.logs
    .filter(({ history, firstIdx, endIdx }) => history === end.history && firstIdx < endIdx)
    .sort(byEnd);
  const startsLacking = function* (log: LogObject): Task<boolean> {
    const start = yield* scanLog(catalog, log, () => true);
    return start !== undefined && (yield* isLacking(start));
  };
  const log = logs[Math.max(0, (yield* findFirst(logs, startsLacking)) - 1)];
  const first = log && (yield* findFirstLacking(catalog, log, isLacking));
  const sharedIdx = Math.min(decidedIdx, (first?.idx ?? end.idx) - 1);
  return {
    entryCount: end.idx - sharedIdx,
    fromMs: first?.timeMs ?? end.timeMs,
    toMs: end.timeMs,
    writer: yield* lastWriterOf(catalog),
  };
}

/** Returns the position after the object's first entry that the cluster lacks. */
function* findFirstLacking(
  catalog: Catalog,
  log: LogObject,
  isLacking: IsLacking,
): Task<Position | undefined> {
  // An object can have millions of entries, so the search first chooses among their stamps.
  const stampEnds = yield* positionsIn(catalog, log, ({ anchorIdx }) => anchorIdx);
  const stampEnd = stampEnds[yield* findFirst(stampEnds, isLacking)];
  if (stampEnd === undefined) return undefined;
  const positions = yield* positionsIn(catalog, log, ({ idx, anchorIdx }) =>
    anchorIdx === stampEnd.anchorIdx ? idx : undefined,
  );
  return positions[yield* findFirst(positions, isLacking)];
}

/** Returns the last position with each key, in the order of the log. */
function* positionsIn(
  catalog: Catalog,
  log: LogObject,
  keyOf: (position: Position) => number | undefined,
): Task<Position[]> {
  const positions = new Map<number, Position>();
  yield* scanLog(catalog, log, (position) => {
    const key = keyOf(position);
    if (key !== undefined) positions.set(key, { ...position });
    return false;
  });
  return [...positions.values()];
}

/** A binary search. Returns the number of items if none matches. */
function* findFirst<Item>(
  items: readonly Item[],
  matches: (item: Item) => Task<boolean>,
): Task<number> {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (yield* matches(items[middle]!)) high = middle;
    else low = middle + 1;
  }
  return low;
}

export function describeDivergence({ entryCount, fromMs, toMs, writer }: Divergence): string {
  const entries = `at least ${entryCount} archived ${entryCount === 1 ? 'entry' : 'entries'}`;
  const last = writer === undefined ? '' : `, last written by ${printableLine(writer)}`;
  return `${entries} from ${formatTime(fromMs)} to ${formatTime(toMs)}${last}`;
}

export function archiveDiffers(location: string, divergence: Divergence): OmnikvError {
  const message = `nothing is archived, because this cluster is an older or a rival copy, and lacks ${describeDivergence(divergence)}`;
  return new OmnikvError('OMNIKV_ARCHIVE_DIFFERS', message, {
    suggestions: [
      advice`If the archive is right, stop all nodes, and restore it: ${{ kind: 'restoreArchive', location }}`,
      advice`If this cluster is right, give those entries up where its archiver runs: ${omnikv`adopt ${location} --yes`}`,
    ],
  });
}
