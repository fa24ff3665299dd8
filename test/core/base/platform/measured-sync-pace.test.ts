/** R8: syncs block the event loop only after the disk has been fast many times. */

import { describe, expect, it } from 'vitest';

import {
  LOOP_SYNC_LIMIT_MS,
  QUICK_SYNC_LEAD,
  SYNCS_BETWEEN_TRIALS,
} from '../../../../src/core/base/limits.ts';
import { MeasuredSyncPace } from '../../../../src/core/base/platform/node/measured-sync-pace.ts';

class Disk {
  nowMs = 0;
  readonly pace = new MeasuredSyncPace({ nowMs: () => this.nowMs });

  sync(tookMs: number, count = 1): void {
    for (let i = 0; i < count; i++) {
      this.pace.syncBegan(100, this.pace.isQuick);
      this.nowMs += tookMs;
      this.pace.syncEnded();
    }
  }
}

const SLOW_MS = LOOP_SYNC_LIMIT_MS + 0.1;

describe('the pace of syncs (R8)', () => {
  it('syncs start on a thread until the disk has been measured', () => {
    const disk = new Disk();
    expect(disk.pace.isQuick).toBe(false);
    disk.sync(0.2, QUICK_SYNC_LEAD - 1);
    expect(disk.pace.isQuick).toBe(false);
    disk.sync(0.2);
    expect(disk.pace.isQuick).toBe(true);
  });

  it('a disk that always exceeds the limit never blocks the loop', () => {
    const disk = new Disk();
    for (let i = 0; i < 1_000; i++) {
      expect(disk.pace.isQuick).toBe(false);
      disk.sync(SLOW_MS);
    }
  });

  it('a disk that is slow half of the time never blocks the loop', () => {
    const disk = new Disk();
    for (let i = 0; i < 1_000; i++) {
      disk.sync(0.2);
      disk.sync(SLOW_MS);
      expect(disk.pace.isQuick).toBe(false);
    }
  });

  it('one slow sync on the loop sends the next ones back to the thread', () => {
    const disk = new Disk();
    disk.sync(0.2, 1_000);
    disk.sync(SLOW_MS);
    expect(disk.pace.isQuick).toBe(false);
    disk.sync(0.2, QUICK_SYNC_LEAD - 1);
    expect(disk.pace.isQuick).toBe(false);
    disk.sync(0.2);
    expect(disk.pace.isQuick).toBe(true);
  });

  it('a disk that always takes 1 ms blocks the loop in under 1 % of its syncs', () => {
    const disk = new Disk();
    let onLoopCount = 0;
    for (let i = 0; i < 10_000; i++) {
      onLoopCount += Number(disk.pace.isQuick);
      disk.sync(1);
    }
    expect(onLoopCount).toBeLessThan(100);
  });

  it('a disk that has become fast returns to the loop, although a busy loop delays the thread', () => {
    const disk = new Disk();
    disk.sync(1, 2 * QUICK_SYNC_LEAD);
    expect(disk.pace.isQuick).toBe(false);
    disk.sync(1.5, SYNCS_BETWEEN_TRIALS);
    for (let i = 0; i < 1_000; i++) {
      expect(disk.pace.isQuick).toBe(true);
      disk.sync(i % 4 === 0 ? 1 : 0.2);
    }
  });

  it('occasional slow measurements on the thread do not prevent the move to the loop', () => {
    const disk = new Disk();
    for (let i = 0; i < QUICK_SYNC_LEAD - 1; i++) {
      disk.sync(SLOW_MS);
      disk.sync(0.2, 2);
    }
    expect(disk.pace.isQuick).toBe(true);
  });
});
