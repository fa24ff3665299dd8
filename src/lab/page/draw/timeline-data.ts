/**
 * Derives the timeline's data from updates: leadership periods, events and the write rate. An update
 * is the cluster's state at one poll.
 */

import type { DashboardUpdate } from '../state/api-types.ts';

export interface LeadershipPeriod {
  /** Undefined for a period without a leader. */
  readonly leader: number | undefined;
  readonly fromMs: number;
  readonly toMs: number;
}

export interface TimelineEvent {
  readonly atMs: number;
  readonly text: string;
}

/** A longer gap between two updates means that the dashboard was not running. */
const AWAY_MS = 4_000;
const RELAY_FOLLOWS_MS = 10_000;
/** The timeline spans at least a minute, even if there is less history. */
const SHORTEST_MS = 60_000;

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export function spanOf(updates: readonly DashboardUpdate[]): Span {
  const toMs = updates.at(-1)?.atMs ?? 0;
  return { fromMs: Math.min(updates[0]?.atMs ?? toMs, toMs - SHORTEST_MS), toMs };
}

export function leadershipPeriodsOf(
  updates: readonly DashboardUpdate[],
): readonly LeadershipPeriod[] {
  const periods: LeadershipPeriod[] = [];
  let before: DashboardUpdate | undefined;
  for (const update of updates) {
    const { atMs, picture: overview } = update;
    const last = periods.at(-1);
    const isAway = before !== undefined && atMs - before.atMs > AWAY_MS;
    if (last !== undefined && !isAway) periods[periods.length - 1] = { ...last, toMs: atMs };
    if (last === undefined || isAway || last.leader !== overview.leader) {
      periods.push({ leader: overview.leader, fromMs: atMs, toMs: atMs });
    }
    before = update;
  }
  return periods;
}

export function eventsOf(updates: readonly DashboardUpdate[]): readonly TimelineEvent[] {
  return updates.flatMap(({ atMs, events }) => {
    return events.length === 0 ? [] : [{ atMs, text: events.map(({ text }) => text).join('; ') }];
  });
}

/**
 * The last event at or before a time. A relay follows its cause within moments, so it is added to that
 * event instead of replacing it.
 */
export function latestEventOf(
  updates: readonly DashboardUpdate[],
  untilMs: number,
): TimelineEvent | undefined {
  const past = updates.filter(({ atMs, events }) => atMs <= untilMs && events.length > 0);
  const lastMs = past.at(-1)?.atMs ?? 0;
  const cause = past.findLastIndex(({ atMs, events }) => {
    return lastMs - atMs <= RELAY_FOLLOWS_MS && events.some(({ kind }) => kind !== 'relay');
  });
  const shown = eventsOf(past.slice(cause));
  return shown[0] && { atMs: shown[0].atMs, text: shown.map(({ text }) => text).join('; ') };
}

/**
 * Returns the write rate as about `count` points with coordinates from 0 to 1. A gap in the history
 * starts a new run of points.
 */
export function curveOf(
  updates: readonly DashboardUpdate[],
  span: Span,
  count: number,
): readonly (readonly { readonly x: number; readonly y: number }[])[] {
  const most = Math.max(10, ...updates.map(({ writesPerSecond }) => writesPerSecond));
  const stepMs = (span.toMs - span.fromMs) / count;
  const runs: { x: number; y: number }[][] = [];
  let lastMs = Number.NEGATIVE_INFINITY;
  for (const { atMs, writesPerSecond } of updates) {
    const run = runs.at(-1);
    const point = {
      x: (atMs - span.fromMs) / (span.toMs - span.fromMs),
      y: writesPerSecond / most,
    };
    if (run === undefined || atMs - lastMs > AWAY_MS) runs.push([point]);
    // Skip an update that is too close to the previous point, unless writes stopped in it.
    else if (atMs - lastMs < stepMs && (writesPerSecond > 0 || run.at(-1)?.y === 0)) continue;
    else run.push(point);
    lastMs = atMs;
  }
  return runs;
}
