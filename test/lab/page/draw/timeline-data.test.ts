/** The timeline's data: leadership periods, events and write rates. */

import { expect, it } from 'vitest';

import {
  curveOf,
  eventsOf,
  leadershipPeriodsOf,
  spanOf,
} from '../../../../src/lab/page/draw/timeline-data.ts';
import { tell } from '../../../support/made-up-updates.ts';

const FIVE = { nodes: 5, leader: 1, n: 4 };
const UPDATES = tell([
  { lab: FIVE, seconds: 20, writesPerSecond: 400 },
  { lab: { ...FIVE, leader: undefined, down: [1] }, seconds: 1 },
  { lab: { ...FIVE, leader: 2, n: 5, down: [1] }, seconds: 9, writesPerSecond: 400 },
]);
const START_MS = UPDATES[0]!.atMs;

it('a leadership period ends where the next begins, with leaderless periods in between', () => {
  const periods = leadershipPeriodsOf(UPDATES).map(({ leader, fromMs, toMs }) => {
    return [leader, fromMs - START_MS, toMs - START_MS];
  });
  expect(periods).toEqual([
    [1, 0, 20_000],
    [undefined, 20_000, 21_000],
    [2, 21_000, 29_800],
  ]);
});

it('says why the leader changed', () => {
  const last = eventsOf(UPDATES).at(-1)!;
  expect(last.atMs - START_MS).toBe(21_000);
  expect(last.text).toContain('node 2 leads in ballot 5 after node 1, which is down');
});

it('leaves a gap for the time in which the dashboard command was not running', () => {
  const later = UPDATES.map((update) => ({ ...update, atMs: update.atMs + 60_000 }));
  const all = [...UPDATES, ...later];
  expect(leadershipPeriodsOf(all)).toHaveLength(6);
  expect(curveOf(all, spanOf(all), 300)).toHaveLength(2);
});

it('the curve has a point for every few pixels, and still shows a short gap', () => {
  const [points = []] = curveOf(UPDATES, spanOf(UPDATES), 30);
  expect(points.length).toBeLessThan(30);
  expect(Math.min(...points.map(({ y }) => y))).toBe(0);
  expect(Math.max(...points.map(({ x }) => x))).toBeLessThanOrEqual(1);
});

it('a page that has just been opened shows a minute', () => {
  const { fromMs, toMs } = spanOf(UPDATES);
  expect(toMs - fromMs).toBe(60_000);
});
