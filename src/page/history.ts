/**
 * The scenes of the last ten minutes, so that looking back asks nobody. Pure.
 *
 * All of the last minute are kept; of the nine before it one a second, and each in which something
 * happened. They outlive the command: when it runs again, its scenes follow the old ones.
 */

import type { Scene } from './state/scene.js';

export const KEPT_MS = 600_000;
const WHOLE_MS = 60_000;

/** Scenes stand in the order of time, before and after. */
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
    if (atMs >= nowMs - WHOLE_MS) return true;
    const isNew = Math.floor(atMs / 1_000) !== second;
    second = Math.floor(atMs / 1_000);
    return isNew || events.length > 0;
  });
}

/** What was true at a time: the last scene until then. */
export function sceneAt(scenes: readonly Scene[], atMs: number): Scene | undefined {
  return scenes.findLast((scene) => scene.atMs <= atMs) ?? scenes[0];
}
