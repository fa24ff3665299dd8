/** The history of the last ten minutes, and its size limit. */

import { expect, it } from 'vitest';
import type { DashboardUpdate } from '../../../src/lab/dashboard/api-types.ts';
import { Timeline } from '../../../src/lab/dashboard/timeline.ts';
import { labPicture } from '../../support/lab-status.ts';

const POLL_MS = 200;
const PICTURE = labPicture({ nodes: 3, leader: 1 });

function updateAt(seq: number, events: DashboardUpdate['events'] = []): DashboardUpdate {
  return {
    seq,
    atMs: seq * POLL_MS,
    picture: PICTURE,
    health: 'serving',
    sentence: '',
    findings: [],
    events,
    writesPerSecond: 0,
    writers: [],
  };
}

function keptOf(timeline: Timeline, after = 0): readonly number[] {
  return timeline.after(after).map((json) => (JSON.parse(json) as DashboardUpdate).seq);
}

it('keeps all updates of the last minute, and of older ones one per second and all with events', () => {
  const timeline = new Timeline();
  const told = 1_003;
  const last = 5_000;
  for (let seq = 1; seq <= last; seq++) {
    const events = seq === told ? [{ kind: 'linksCut', text: 'link 1-2 cut' } as const] : [];
    timeline.add(updateAt(seq, events));
    if (seq === 2_000) expect(keptOf(timeline)).toContain(told);
  }
  const kept = keptOf(timeline);
  const whole = kept.filter((seq) => seq >= last - 300);
  expect(whole).toHaveLength(301);
  const older = kept.filter((seq) => seq < last - 300);
  expect(older.length).toBeGreaterThanOrEqual(539);
  expect(older.length).toBeLessThanOrEqual(541);
  expect(Math.min(...kept)).toBeGreaterThanOrEqual(last - 3_000);
  expect(kept).toEqual([...kept].sort((a, b) => a - b));
});

it('returns only new updates', () => {
  const timeline = new Timeline();
  for (const seq of [1, 2, 3]) timeline.add(updateAt(seq));
  expect(keptOf(timeline, 1)).toEqual([2, 3]);
  expect(keptOf(timeline, 3)).toEqual([]);
});

it('never exceeds its size limit, and always holds the latest update', () => {
  const length = JSON.stringify(updateAt(1_000)).length;
  const timeline = new Timeline(10 * length);
  for (let seq = 1_000; seq <= 2_000; seq++) {
    timeline.add(updateAt(seq));
    expect(timeline.after(0).join('').length).toBeLessThanOrEqual(10 * length);
  }
  expect(keptOf(timeline)).toHaveLength(10);
  const small = new Timeline(1);
  small.add(updateAt(1));
  small.add(updateAt(2));
  expect(keptOf(small)).toEqual([2]);
});

it('a client that has all updates waits for the next one', async () => {
  const timeline = new Timeline();
  const answers: (readonly number[])[] = [];
  const ask = async (after: number) => {
    await timeline.waitBeyond(after);
    answers.push(keptOf(timeline, after));
  };
  const first = ask(0);
  timeline.add(updateAt(1));
  await first;
  await ask(0);
  const next = ask(1);
  expect(answers).toEqual([[1], [1]]);
  timeline.add(updateAt(2));
  await next;
  expect(answers.at(-1)).toEqual([2]);
});
