/**
 * Where the next fdatasync runs: on the event loop while the disk is quick, else on a thread (R8).
 *
 * A thread costs about as much time as the sync of a quick disk. With a slow disk, it keeps
 * heartbeats alive. So the loop only waits for a disk that has been quick many times, and a single
 * slow sync sends the next ones back to the thread. It starts on the thread, so a disk that is
 * always slow never holds the loop.
 */

import { LOOP_SYNC_LIMIT_MS, QUICK_SYNC_LEAD } from '../../limits.js';
import type { Clock, SyncPace } from '../ports/index.js';

export class MeasuredSyncPace implements SyncPace {
  readonly #clock: Clock;
  /** Of the syncs on the thread: how many more were quick than slow; never below 0. */
  #lead = 0;
  #beganAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isQuick(): boolean {
    return this.#lead === QUICK_SYNC_LEAD;
  }

  syncBegan(): void {
    this.#beganAtMs = this.#clock.nowMs();
  }

  syncEnded(): void {
    const wasQuick = this.#clock.nowMs() - this.#beganAtMs <= LOOP_SYNC_LIMIT_MS;
    if (wasQuick) this.#lead = Math.min(QUICK_SYNC_LEAD, this.#lead + 1);
    else this.#lead = this.isQuick ? 0 : Math.max(0, this.#lead - 1);
  }
}
