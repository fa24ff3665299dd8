/** S13: how long a joining node runs at low priority. */

import { beforeEach, describe, expect, it } from 'vitest';

import { LOW_PRIORITY_MS, LOW_PRIORITY_RETRY_MS } from '../../../../src/core/base/limits.ts';
import { LowPriorityStart } from '../../../../src/core/node/server/low-priority-start.ts';
import { ManualScheduler } from '../../../support/manual-scheduler.ts';

let scheduler: ManualScheduler;
let isLowPriority: boolean;
let isTaken: boolean;
let start: LowPriorityStart;

beforeEach(() => {
  scheduler = new ManualScheduler();
  isLowPriority = false;
  isTaken = true;
  const setLowPriority = (wanted: boolean): boolean => {
    if (isTaken) isLowPriority = wanted;
    return isTaken;
  };
  start = new LowPriorityStart({ machine: { setLowPriority }, scheduler });
});

describe('a node that joins', () => {
  it('runs at low priority until it has caught up', () => {
    start.begin();
    expect(isLowPriority).toBe(true);
    start.end();
    expect(isLowPriority).toBe(false);
  });

  it('runs at low priority only for a limited time, however far behind it is', () => {
    start.begin();
    scheduler.advance(LOW_PRIORITY_MS - 1);
    expect(isLowPriority).toBe(true);
    scheduler.advance(1);
    expect(isLowPriority).toBe(false);
  });

  it('retries until the system lets it restore its priority', () => {
    start.begin();
    isTaken = false;
    start.end();
    scheduler.advance(3 * LOW_PRIORITY_RETRY_MS);
    expect(isLowPriority).toBe(true);
    isTaken = true;
    scheduler.advance(LOW_PRIORITY_RETRY_MS);
    expect(isLowPriority).toBe(false);
  });

  it('does not override a priority that was set later', () => {
    start.begin();
    start.end();
    isLowPriority = true;
    start.end();
    scheduler.advance(LOW_PRIORITY_MS);
    expect(isLowPriority).toBe(true);
  });
});
