/**
 * Decides whether the next fdatasync runs on the event loop or in the thread pool (R8).
 *
 * On a fast disk, the hand-off to a thread costs about as much as the sync itself. On a slow disk,
 * using a thread keeps heartbeats flowing. Syncs therefore start in the thread pool, and move to
 * the event loop only after many fast ones. A single slow sync moves them back.
 */

import { LOOP_SYNC_LIMIT_MS, QUICK_SYNC_LEAD } from '../../limits.js';
import type { Clock, SyncPace } from '../ports/index.js';

export class MeasuredSyncPace implements SyncPace {
  readonly #clock: Clock;
  readonly #onSync: ((durationMs: number) => void) | undefined;
  /**
   * The number of fast syncs minus the number of slow ones, from 0 to QUICK_SYNC_LEAD. A slow sync
   * at the maximum resets it to 0.
   */
  #lead = 0;
  #beganAtMs = 0;

  constructor(clock: Clock, onSync?: (durationMs: number) => void) {
    this.#clock = clock;
    this.#onSync = onSync;
  }

  get isQuick(): boolean {
    return this.#lead === QUICK_SYNC_LEAD;
  }

  syncBegan(): void {
    this.#beganAtMs = this.#clock.nowMs();
  }

  syncEnded(): void {
    const durationMs = this.#clock.nowMs() - this.#beganAtMs;
    this.#onSync?.(durationMs);
    if (durationMs <= LOOP_SYNC_LIMIT_MS) this.#lead = Math.min(QUICK_SYNC_LEAD, this.#lead + 1);
    else this.#lead = this.isQuick ? 0 : Math.max(0, this.#lead - 1);
  }
}
