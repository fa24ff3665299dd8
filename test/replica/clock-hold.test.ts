import { expect, it } from 'vitest';

import { ZERO_BALLOT } from '../../src/core/omnipaxos/model/ballot.js';
import { ClockHold } from '../../src/core/replica/redis/clock-hold.js';
import { ManualScheduler } from '../support/manual-scheduler.js';

it('a long read does not end the hold for applying an earlier write (G13)', () => {
  const clock = new ManualScheduler();
  const notices: number[] = [];
  const hold = new ClockHold({
    pid: 1,
    consensus: { getCurrentLeader: () => ({ pid: 1, ballot: ZERO_BALLOT, isReady: true }) },
    clock,
    connected: new Set([2]),
    workLimit: 1_000_000,
    send: (_to, { forMs }) => notices.push(forMs),
  });
  const run = (ms: number, hasEffects: boolean): void => {
    hold.mayRunLong();
    const command = (): boolean => {
      clock.advance(ms);
      return hasEffects;
    };
    hold.runLong(command, (result) => result);
  };
  run(500, true);
  run(100, false);
  expect(notices).toEqual([100, 2_000, 2_100, 1_900]);
  expect(hold.onTick()).toBe(false);
  clock.advance(1_900);
  expect(hold.onTick()).toBe(true);
});
