/**
 * Ten minutes of scenes: the last minute is complete, the rest is thinned, and no event is lost.
 */

import { expect, it } from 'vitest';

import { remember, sceneAt } from '../../../src/lab/page/history.ts';
import type { Scene } from '../../../src/lab/page/state/scene.ts';
import { sceneOf } from '../../support/made-up-scenes.ts';

const SCENE = sceneOf({ nodes: 3, leader: 1 });

function scenesAt(fromMs: number, toMs: number, stepMs = 200): readonly Scene[] {
  const count = Math.floor((toMs - fromMs) / stepMs) + 1;
  return Array.from({ length: count }, (_, index) => {
    return { ...SCENE, seq: index + 1, atMs: fromMs + index * stepMs };
  });
}

it('keeps the last minute complete, one scene per second before it, and nothing after ten minutes', () => {
  const kept = remember([], scenesAt(0, 700_000));
  expect(kept[0]!.atMs).toBe(100_000);
  expect(kept.filter(({ atMs }) => atMs < 640_000)).toHaveLength(540);
  expect(kept.filter(({ atMs }) => atMs >= 640_000)).toHaveLength(301);
});

it('keeps each scene in which something happened', () => {
  const event = { kind: 'relay', text: 'node 2 serves its clients through node 3' } as const;
  const scenes = scenesAt(0, 100_000).map((scene) => {
    return scene.atMs === 1_400 || scene.atMs === 1_600 ? { ...scene, events: [event] } : scene;
  });
  const kept = remember([], scenes).filter(({ events }) => events.length > 0);
  expect(kept.map(({ atMs }) => atMs)).toEqual([1_400, 1_600]);
});

it('continues without duplicates after the command has restarted', () => {
  const first = remember([], scenesAt(0, 10_000));
  const again = remember(first, scenesAt(9_000, 12_000));
  const times = again.map(({ atMs }) => atMs);
  expect(times).toEqual([...new Set(times)].sort((a, b) => a - b));
  expect(times).toHaveLength(61);
});

it('shows for a given time the last scene before it', () => {
  const scenes = scenesAt(1_000, 3_000);
  expect(sceneAt(scenes, 1_399)?.atMs).toBe(1_200);
  expect(sceneAt(scenes, 0)?.atMs).toBe(1_000);
  expect(sceneAt([], 0)).toBeUndefined();
});
