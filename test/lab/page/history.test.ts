/**
 * Ten minutes of updates: the last minute is complete, the rest is thinned, and no event is lost.
 */

import { expect, it } from 'vitest';

import { remember, updateAt } from '../../../src/lab/page/history.ts';
import type { DashboardUpdate } from '../../../src/lab/page/state/api-types.ts';
import { updateOf } from '../../support/made-up-updates.ts';

const UPDATE = updateOf({ nodes: 3, leader: 1 });

function updatesAt(fromMs: number, toMs: number, stepMs = 200): readonly DashboardUpdate[] {
  const count = Math.floor((toMs - fromMs) / stepMs) + 1;
  return Array.from({ length: count }, (_, index) => {
    return { ...UPDATE, seq: index + 1, atMs: fromMs + index * stepMs };
  });
}

it('keeps the last minute complete, one update per second before it, and nothing after ten minutes', () => {
  const kept = remember([], updatesAt(0, 700_000));
  expect(kept[0]!.atMs).toBe(100_000);
  expect(kept.filter(({ atMs }) => atMs < 640_000)).toHaveLength(540);
  expect(kept.filter(({ atMs }) => atMs >= 640_000)).toHaveLength(301);
});

it('keeps each update in which something happened', () => {
  const event = { kind: 'relay', text: 'node 2 serves its clients through node 3' } as const;
  const updates = updatesAt(0, 100_000).map((update) => {
    return update.atMs === 1_400 || update.atMs === 1_600 ? { ...update, events: [event] } : update;
  });
  const kept = remember([], updates).filter(({ events }) => events.length > 0);
  expect(kept.map(({ atMs }) => atMs)).toEqual([1_400, 1_600]);
});

it('continues without duplicates after the command has restarted', () => {
  const first = remember([], updatesAt(0, 10_000));
  const again = remember(first, updatesAt(9_000, 12_000));
  const times = again.map(({ atMs }) => atMs);
  expect(times).toEqual([...new Set(times)].sort((a, b) => a - b));
  expect(times).toHaveLength(61);
});

it('shows for a given time the last update before it', () => {
  const updates = updatesAt(1_000, 3_000);
  expect(updateAt(updates, 1_399)?.atMs).toBe(1_200);
  expect(updateAt(updates, 0)?.atMs).toBe(1_000);
  expect(updateAt([], 0)).toBeUndefined();
});
