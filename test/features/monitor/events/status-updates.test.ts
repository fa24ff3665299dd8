/** How polls of a cluster become the updates that `top` and the dashboard show. */

import { describe, expect, it } from 'vitest';
import {
  StatusUpdates,
  type StatusUpdate,
} from '../../../../src/features/monitor/events/status-updates.ts';
import type { PastEvent } from '../../../../src/features/monitor/events/past-events.ts';
import { labPicture, labStatus, type Lab } from '../../../support/lab-status.ts';

const WHOLE: Lab = { nodes: 3, leader: 1 };

/** One poll every half second. */
function updatesOf(labs: readonly Lab[], past: readonly PastEvent[] = []): readonly StatusUpdate[] {
  const updates = new StatusUpdates({
    startedAtEpochMs: 90_000,
    readPast: () => ({ nowEpochMs: 91_000, events: past }),
  });
  return labs.map((lab, at) =>
    updates.next({ status: labStatus(lab), overview: labPicture(lab), atMs: at * 500 }),
  );
}

const healthOf = (lab: Lab) => updatesOf([lab])[0]?.health;
const texts = (update: StatusUpdate | undefined) => update?.events.map(({ text }) => text);

describe('an update', () => {
  it('has a sequence number, the time of day, and the diagnosis that status prints', () => {
    const [first, second] = updatesOf([WHOLE, WHOLE]);
    expect(first).toMatchObject({ seq: 1, atMs: 90_000, events: [], writesPerSecond: 0 });
    expect(second).toMatchObject({ seq: 2, atMs: 90_500 });
    expect(second?.sentence).toBe(
      'all well: node 1 leads in ballot 4; can survive one more node failure',
    );
  });

  it('says whether writes succeed', () => {
    const leaderless = { nodes: 3, leader: 1, isServing: false } as const;
    expect(healthOf(WHOLE)).toBe('serving');
    expect(healthOf({ ...WHOLE, full: [1] })).toBe('unavailable');
    expect(healthOf({ ...leaderless, cut: ['1-2', '1-3'] })).toBe('changing');
    expect(healthOf({ ...leaderless, cut: ['1-2', '1-3', '2-3'] })).toBe('unavailable');
    expect(healthOf({ ...leaderless, down: [2, 3] })).toBe('unavailable');
    expect(healthOf({ nodes: 3, down: [1, 2, 3] })).toBe('stopped');
  });

  it('lists the events since the previous update, with their details', () => {
    const [, second] = updatesOf([WHOLE, { ...WHOLE, cut: ['2-3'] }]);
    expect(second?.events).toEqual([{ kind: 'linksCut', links: ['2-3'], text: 'link 2-3 cut' }]);
  });

  it('reports a clean restart as no trouble with links, and a later loss as one', () => {
    const lost = ['1-2', '1-3', '2-3'];
    const updates = updatesOf([
      WHOLE,
      { ...WHOLE, silent: [3], lost: ['1-3', '2-3'] },
      { nodes: 3, down: [1, 2, 3] },
      { nodes: 3, lost },
      { nodes: 3, lost },
      { nodes: 3, leader: 2, n: 5 },
      { nodes: 3, leader: 2, n: 5, lost: ['1-3'] },
      { nodes: 3, leader: 2, n: 5 },
    ]).map(texts);
    expect(updates.slice(0, -2).join()).not.toMatch(/link|reaches/);
    expect(updates.at(-3)).toContain('node 2 leads in ballot 5 after node 1, which was restarted');
    expect(updates.slice(-2)).toEqual([
      ['link 1-3 lost its connection'],
      ['link 1-3 connected again'],
    ]);
  });

  it('has a rate over the last second and a half', () => {
    const decided = [0, 100, 400, 900, 900, 900, 900].map((idx) => ({
      ...WHOLE,
      decided: { 1: idx, 2: idx, 3: idx },
    }));
    const rates = updatesOf(decided).map(({ writesPerSecond }) => writesPerSecond);
    expect(rates.map(Math.round)).toEqual([0, 200, 400, 600, 533, 333, 0]);
  });

  it("reports a write outage from the nodes' logs, or else from the polls", () => {
    const labs = [
      WHOLE,
      { ...WHOLE, leader: undefined, down: [1] },
      { nodes: 3, leader: 2, n: 5, down: [1] },
    ];
    expect(texts(updatesOf(labs)[2])).toContain('writes work again, after 1.0 s at most');
    const leads = { kind: 'leads', pid: 2, n: 5, before: 1, wasPaused: false } as const;
    const past = [{ ...leads, gapMs: 13, atEpochMs: 90_900 }];
    expect(texts(updatesOf(labs, past)[2])).toContain('writes were unavailable for 13 ms');
  });
});
