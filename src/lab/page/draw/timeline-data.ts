/**
 * Derives the timeline's data from scenes: leadership periods, events and the write rate. A scene
 * is the cluster's state at one poll.
 */

import type { Scene } from '../state/scene.ts';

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

/** A longer gap between two scenes means that the dashboard was not running. */
const AWAY_MS = 4_000;
const RELAY_FOLLOWS_MS = 10_000;
/** The timeline spans at least a minute, even if there is less history. */
const SHORTEST_MS = 60_000;

export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export function spanOf(scenes: readonly Scene[]): Span {
  const toMs = scenes.at(-1)?.atMs ?? 0;
  return { fromMs: Math.min(scenes[0]?.atMs ?? toMs, toMs - SHORTEST_MS), toMs };
}

export function leadershipPeriodsOf(scenes: readonly Scene[]): readonly LeadershipPeriod[] {
  const periods: LeadershipPeriod[] = [];
  let before: Scene | undefined;
  for (const scene of scenes) {
    const { atMs, picture: overview } = scene;
    const last = periods.at(-1);
    const isAway = before !== undefined && atMs - before.atMs > AWAY_MS;
    if (last !== undefined && !isAway) periods[periods.length - 1] = { ...last, toMs: atMs };
    if (last === undefined || isAway || last.leader !== overview.leader) {
      periods.push({ leader: overview.leader, fromMs: atMs, toMs: atMs });
    }
    before = scene;
  }
  return periods;
}

export function eventsOf(scenes: readonly Scene[]): readonly TimelineEvent[] {
  return scenes.flatMap(({ atMs, events }) => {
    return events.length === 0 ? [] : [{ atMs, text: events.map(({ text }) => text).join('; ') }];
  });
}

/**
 * The last event at or before a time. A relay follows its cause within moments, so it is added to that
 * event instead of replacing it.
 */
export function latestEventOf(
  scenes: readonly Scene[],
  untilMs: number,
): TimelineEvent | undefined {
  const past = scenes.filter(({ atMs, events }) => atMs <= untilMs && events.length > 0);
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
  scenes: readonly Scene[],
  span: Span,
  count: number,
): readonly (readonly { readonly x: number; readonly y: number }[])[] {
  const most = Math.max(10, ...scenes.map(({ writesPerSecond }) => writesPerSecond));
  const stepMs = (span.toMs - span.fromMs) / count;
  const runs: { x: number; y: number }[][] = [];
  let lastMs = Number.NEGATIVE_INFINITY;
  for (const { atMs, writesPerSecond } of scenes) {
    const run = runs.at(-1);
    const point = {
      x: (atMs - span.fromMs) / (span.toMs - span.fromMs),
      y: writesPerSecond / most,
    };
    if (run === undefined || atMs - lastMs > AWAY_MS) runs.push([point]);
    // Skip a scene that is too close to the previous point, unless writes stopped in it.
    else if (atMs - lastMs < stepMs && (writesPerSecond > 0 || run.at(-1)?.y === 0)) continue;
    else run.push(point);
    lastMs = atMs;
  }
  return runs;
}
