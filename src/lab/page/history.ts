/**
 * The page's copy of the last ten minutes of scenes, so that the timeline's slider needs no
 * requests. A scene is the cluster's state at one poll.
 *
 * Every scene of the last minute is kept. Older scenes are thinned to one per second, plus those
 * with events. The history survives a restart of the dashboard server.
 */

import type { Scene } from './state/scene.ts';

export const KEPT_MS = 600_000;
const FULL_DETAIL_MS = 60_000;

/** Appends new scenes and thins out old ones. Both inputs and the result are sorted by time. */
export function remember(scenes: readonly Scene[], incoming: readonly Scene[]): readonly Scene[] {
  const [first] = incoming;
  const last = incoming.at(-1);
  if (first === undefined || last === undefined) return scenes;
  const before = scenes.filter(({ atMs }) => atMs < first.atMs);
  return thin([...before, ...incoming], last.atMs);
}

function thin(scenes: readonly Scene[], nowMs: number): readonly Scene[] {
  let second = Number.NaN;
  return scenes.filter(({ atMs, events }) => {
    if (atMs < nowMs - KEPT_MS) return false;
    if (atMs >= nowMs - FULL_DETAIL_MS) return true;
    const isNew = Math.floor(atMs / 1_000) !== second;
    second = Math.floor(atMs / 1_000);
    return isNew || events.length > 0;
  });
}

/** Returns the last scene at or before `atMs`, or the oldest scene if there is none. */
export function sceneAt(scenes: readonly Scene[], atMs: number): Scene | undefined {
  return scenes.findLast((scene) => scene.atMs <= atMs) ?? scenes[0];
}
