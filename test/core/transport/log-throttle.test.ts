import { expect, it } from 'vitest';

import { BAD_INPUT_LOG_INTERVAL_MS } from '../../../src/core/base/limits.ts';
import { LogThrottle } from '../../../src/core/transport/log-throttle.ts';
import { AuditLines } from '../../support/audit-lines.ts';
import { ManualScheduler } from '../../support/manual-scheduler.ts';

it('counts every suppressed warning, after a minute without a further one and at the close', () => {
  const [log, scheduler] = [new AuditLines(), new ManualScheduler()];
  const throttle = new LogThrottle(log.logger, scheduler, scheduler);
  const warn = (count: number): void => {
    for (let at = 1; at <= count; at++) throttle.warn('source', 'audit-test', { at });
  };
  warn(10);
  scheduler.advance(BAD_INPUT_LOG_INTERVAL_MS);
  expect(log.take()).toMatchObject([{ at: 1 }, { at: 10, heldBack: 8 }]);
  warn(3);
  throttle.close();
  expect(log.take()).toMatchObject([{ at: 3, heldBack: 2 }]);
  scheduler.advance(2 * BAD_INPUT_LOG_INTERVAL_MS);
  expect(log.take()).toEqual([]);
});
