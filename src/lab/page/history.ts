/**
 * The page's copy of the last ten minutes of updates, so that the timeline's slider needs no
 * requests. An update is the cluster's state at one poll.
 *
 * Every update of the last minute is kept. Older updates are thinned to one per second, plus those
 * with events. The history survives a restart of the dashboard server.
 */

import type { DashboardUpdate } from './state/api-types.ts';

export const KEPT_MS = 600_000;
const FULL_DETAIL_MS = 60_000;

/** Appends new updates and thins out old ones. Both inputs and the result are sorted by time. */
export function remember(
  updates: readonly DashboardUpdate[],
  incoming: readonly DashboardUpdate[],
): readonly DashboardUpdate[] {
  const [first] = incoming;
  const last = incoming.at(-1);
  if (first === undefined || last === undefined) return updates;
  const before = updates.filter(({ atMs }) => atMs < first.atMs);
  return thin([...before, ...incoming], last.atMs);
}

function thin(updates: readonly DashboardUpdate[], nowMs: number): readonly DashboardUpdate[] {
  let second = Number.NaN;
  return updates.filter(({ atMs, events }) => {
    if (atMs < nowMs - KEPT_MS) return false;
    if (atMs >= nowMs - FULL_DETAIL_MS) return true;
    const isNew = Math.floor(atMs / 1_000) !== second;
    second = Math.floor(atMs / 1_000);
    return isNew || events.length > 0;
  });
}

/** Returns the last update at or before `atMs`, or the oldest update if there is none. */
export function updateAt(
  updates: readonly DashboardUpdate[],
  atMs: number,
): DashboardUpdate | undefined {
  return updates.findLast((update) => update.atMs <= atMs) ?? updates[0];
}
