/**
 * Ticks come from a monotonic clock. A late node catches up by a few ticks, but never in a long
 * burst (P12).
 */

import { describe, expect, it } from 'vitest';

import { MAX_TICKS_AT_ONCE } from '../../../../src/core/base/limits.ts';
import {
  TickDriver,
  type TickDriverOptions,
} from '../../../../src/core/node/replica/tick-driver.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

function driven(options: Pick<TickDriverOptions, 'quietTicks'> = {}) {
  const scheduler = new ManualScheduler();
  let ticks = 0;
  const lateMs: (number | undefined)[] = [];
  const driver = new TickDriver({
    tickMs: 10,
    clock: scheduler,
    scheduler,
    ...options,
    onTicks: (count, late) => {
      ticks += count;
      lateMs.push(late);
    },
  });
  driver.start();
  /** Blocks the event loop for this long, and then runs its timers and its socket reads. */
  const hold = (ms: number): void => {
    scheduler.sleep(ms);
    scheduler.advance(0);
    scheduler.runDeferred();
  };
  return { scheduler, driver, hold, ticks: () => ticks, lateMs };
}

describe('the tick driver', () => {
  it('ticks once per interval, without drift', () => {
    const { scheduler, ticks } = driven();
    for (let i = 0; i < 1_000; i++) scheduler.advance(1);
    expect(ticks()).toBe(100);
  });

  it.each([3, 12, 25, 50, 99])('keeps time if each turn of the loop takes %i ms (E4)', (turnMs) => {
    const { hold, ticks } = driven();
    const turns = Math.ceil(10_000 / turnMs);
    for (let i = 0; i < turns; i++) hold(turnMs);
    expect(Math.abs(ticks() - (turns * turnMs) / 10)).toBeLessThanOrEqual(1);
  });

  it('delivers at most ten late ticks after a pause, and then continues as before (P12)', () => {
    const { scheduler, hold, ticks } = driven();
    scheduler.advance(100);
    hold(10_000);
    expect(ticks()).toBe(10 + MAX_TICKS_AT_ONCE);
    scheduler.advance(10);
    expect(ticks()).toBe(11 + MAX_TICKS_AT_ONCE);
  });

  it('lets the loop read its sockets before it delivers late ticks (P12)', () => {
    const { scheduler, ticks } = driven();
    scheduler.sleep(50);
    scheduler.advance(0);
    expect(ticks()).toBe(0);
    scheduler.runDeferred();
    expect(ticks()).toBe(5);
  });

  it('reports the delay of the first late tick (R8)', () => {
    const { scheduler, hold, lateMs } = driven();
    scheduler.advance(20);
    hold(750);
    scheduler.advance(10);
    expect(lateMs).toEqual([0, 0, 740, 0]);
  });

  it('delivers nothing once stopped, even between a late timer and its ticks', () => {
    const { scheduler, driver, ticks } = driven();
    scheduler.advance(50);
    scheduler.sleep(100);
    scheduler.advance(0);
    driver.stop();
    scheduler.runDeferred();
    scheduler.advance(1_000);
    expect(ticks()).toBe(5);
  });

  describe('the tick driver sleeps through idle ticks, and', () => {
    /** Every 30th tick has work, like the end of a heartbeat round. */
    function sleeping() {
      const quiet = { isPossible: true };
      const driver = driven({
        quietTicks: () => (quiet.isPossible ? 29 - (driver.ticks() % 30) : 0),
      });
      return { ...driver, quiet };
    }

    it('wakes up on time for the next tick that has work', () => {
      const { scheduler, ticks, lateMs } = sleeping();
      scheduler.advance(299);
      expect(ticks()).toBe(1);
      scheduler.advance(1);
      expect(ticks()).toBe(30);
      scheduler.advance(3_000);
      expect(ticks()).toBe(330);
      expect(lateMs).toEqual(Array.from({ length: 12 }, () => 0));
    });

    it('delivers the elapsed ticks before an input, and wakes up if there is work then', () => {
      const { scheduler, driver, ticks, quiet, lateMs } = sleeping();
      scheduler.advance(105);
      driver.catchUp();
      expect(ticks()).toBe(10);
      driver.review();
      scheduler.advance(50);
      expect(ticks()).toBe(10);
      driver.catchUp();
      quiet.isPossible = false;
      driver.review();
      expect(ticks()).toBe(15);
      scheduler.advance(50);
      expect(ticks()).toBe(20);
      expect(lateMs.slice(0, 3)).toEqual([0, undefined, undefined]);
    });

    it.each(['the timer', 'an input'])(
      'delivers ten ticks after a pause, if %s comes first (P12)',
      (first) => {
        const { scheduler, driver, hold, ticks } = sleeping();
        scheduler.advance(50);
        scheduler.sleep(10_000);
        if (first === 'an input') driver.catchUp();
        hold(0);
        expect(ticks()).toBe(1 + MAX_TICKS_AT_ONCE);
      },
    );

    it('delivers nothing once stopped', () => {
      const { scheduler, driver, ticks } = sleeping();
      scheduler.advance(55);
      driver.stop();
      driver.catchUp();
      driver.review();
      scheduler.advance(1_000);
      expect(ticks()).toBe(1);
    });
  });
});
