/** The figures that the benchmark of sick nodes derives from a client's report. */

import { expect, it } from 'vitest';

import type { Write } from '../../bench/sick/clients.ts';
import { compareOutcomes, outcomeOf } from '../../bench/sick/outcome.ts';

const TIMELINE = { faultMs: 100, healedMs: 200, endMs: 300 };
const write = (startedMs: number, acknowledgedMs: number): Write => ({ startedMs, acknowledgedMs });
const outcome = (...writes: Write[]) => outcomeOf({ writes, isLockKept: true }, TIMELINE);

it('measures gaps between acknowledgements in the order of their arrival', () => {
  const writes = [write(0, 1), write(110, 290), write(120, 130), write(150, 220)];
  expect(outcome(...writes)).toMatchObject({ gapMs: 90, medianMs: 70 });
});

it('counts a gap that outlasts the run, and ignores gaps that begin after it', () => {
  expect(outcome(write(110, 120), write(130, 400), write(140, 2_000)).gapMs).toBe(280);
});

it('counts a write without an acknowledgement as infinitely slow', () => {
  expect(outcome({ startedMs: 110 })).toMatchObject({ gapMs: 200, medianMs: Infinity });
});

it('misses the goal if the gap is clearly longer, or if only etcd keeps its lock', () => {
  const etcd = { gapMs: 100, medianMs: 1, isLockKept: true };
  const holds = (own: object) => compareOutcomes('', { ...etcd, ...own }, etcd).target?.holds;
  expect([{ gapMs: 120 }, { gapMs: 200 }, { isLockKept: false }].map(holds)).toEqual([
    true,
    false,
    false,
  ]);
});
