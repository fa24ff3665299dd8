/**
 * Derives availability, gaps and leader changes from a run's acknowledgements and status samples.
 *
 * All times are milliseconds since the load began.
 */

import type { NodeView } from './cluster.ts';

export const WINDOW_MS = 100;

/** A write that was acknowledged. */
export interface Acknowledgement {
  readonly node: number;
  readonly beganMs: number;
  readonly endedMs: number;
}

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

/** Counts the acknowledged writes in each complete window of the span. */
export function windowsOf(
  acknowledgements: readonly Acknowledgement[],
  { fromMs, toMs }: Span,
): readonly number[] {
  const counts = new Array<number>(Math.max(0, Math.floor((toMs - fromMs) / WINDOW_MS))).fill(0);
  for (const { endedMs } of acknowledgements) {
    const index = Math.floor((endedMs - fromMs) / WINDOW_MS);
    const count = counts[index];
    if (count !== undefined) counts[index] = count + 1;
  }
  return counts;
}

/**
 * Returns the share of windows that have an acknowledgement, from 0 to 1, or NaN if the span has no
 * complete window.
 */
export function availabilityOf(
  acknowledgements: readonly Acknowledgement[],
  node: number,
  span: Span,
): number {
  const windows = windowsOf(
    acknowledgements.filter((each) => each.node === node),
    span,
  );
  return windows.filter((count) => count > 0).length / windows.length;
}

/** Windows in which no node acknowledged anything. */
export function emptyWindows(acknowledgements: readonly Acknowledgement[], span: Span): number {
  return windowsOf(acknowledgements, span).filter((count) => count === 0).length;
}

/**
 * Returns the time from the start of the span to the first acknowledgement of a write that began
 * within it, or undefined if there was none before the span ended.
 */
export function firstNewWriteMs(
  acknowledgements: readonly Acknowledgement[],
  { fromMs, toMs }: Span,
): number | undefined {
  const firstMs = acknowledgements
    .filter(({ beganMs, endedMs }) => beganMs >= fromMs && endedMs <= toMs)
    .reduce((first, { endedMs }) => Math.min(first, endedMs), Infinity);
  return firstMs === Infinity ? undefined : firstMs - fromMs;
}

export interface Sample {
  readonly askedMs: number;
  /** The time of the last response. */
  readonly atMs: number;
  /** The statuses of the nodes that responded. */
  readonly views: readonly NodeView[];
}

/** A leader whose round is later than that of every earlier leader. */
export interface Leadership {
  readonly node: number;
  readonly round: readonly number[];
  /** When this leader was first seen. */
  readonly sinceMs: number;
}

/**
 * Returns the leaders in order. A deposed leader that still believes that it leads is not counted
 * again, because its round is older.
 */
export function leadershipsOf(samples: readonly Sample[]): readonly Leadership[] {
  const leaderships: Leadership[] = [];
  for (const { atMs, views } of samples) {
    const [latest] = views
      .filter(({ isLeading }) => isLeading)
      .toSorted((a, b) => compareRounds(b.round, a.round));
    const last = leaderships.at(-1);
    if (latest === undefined) continue;
    if (last !== undefined && compareRounds(latest.round, last.round) <= 0) continue;
    leaderships.push({ node: latest.node, round: latest.round, sinceMs: atMs });
  }
  return leaderships;
}

export function leaderChanges(samples: readonly Sample[], span: Span): number {
  return changesIn(samples, span).length;
}

/**
 * Returns the time from the start of the span until a new leader was seen, or undefined if there
 * was none.
 */
export function newLeaderMs(samples: readonly Sample[], span: Span): number | undefined {
  const [first] = changesIn(samples, span);
  return first === undefined ? undefined : first.sinceMs - span.fromMs;
}

function changesIn(samples: readonly Sample[], { fromMs, toMs }: Span): readonly Leadership[] {
  return leadershipsOf(samples)
    .slice(1)
    .filter(({ sinceMs }) => sinceMs > fromMs && sinceMs <= toMs);
}

/**
 * Returns the time from the healing until every node has decided all entries that any node had
 * decided at the healing, or undefined if that was not observed. Under load, the nodes never have
 * the same index at the same moment.
 */
export function levelAfterMs(
  samples: readonly Sample[],
  nodeCount: number,
  healedMs: number,
): number | undefined {
  const later = samples.filter(({ askedMs }) => askedMs >= healedMs);
  const wholeAt = later.filter(({ views }) => views.length === nodeCount);
  const goal = Math.max(...(later[0]?.views.map(({ decidedIdx }) => decidedIdx) ?? []));
  const level = wholeAt.find(({ views }) => views.every(({ decidedIdx }) => decidedIdx >= goal));
  return level === undefined ? undefined : level.atMs - healedMs;
}

function compareRounds(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((number, i) => number !== b[i]);
  return at === -1 ? a.length - b.length : (a[at] ?? 0) - (b[at] ?? 0);
}
