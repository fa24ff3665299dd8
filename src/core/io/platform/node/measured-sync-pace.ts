/**
 * Decides whether the next fdatasync runs on the event loop or in the thread pool (R8).
 *
 * On a fast disk, the hand-off to a thread costs about as much as the sync itself. On a slow disk,
 * using a thread keeps heartbeats flowing. Syncs therefore start in the thread pool, and move to
 * the event loop only after many fast ones. A single slow sync moves them back.
 */

import { LOOP_SYNC_LIMIT_MS, QUICK_SYNC_LEAD } from '../../../base/limits.js';
import type { Clock, SyncPace } from '../ports/index.js';

/** Is told of each wait for the disk. There is one at a time. */
export interface SyncObserver {
  /** `isOnLoop` says that the sync blocks the event loop. */
  syncBegan(atMs: number, sizeBytes: number, isOnLoop: boolean): void;
  syncEnded(atMs: number): void;
}

export class MeasuredSyncPace implements SyncPace {
  readonly #clock: Clock;
  readonly #onSync: ((durationMs: number) => void) | undefined;
  readonly #observer: SyncObserver | undefined;
  /**
   * The number of fast syncs minus the number of slow ones, from 0 to QUICK_SYNC_LEAD. A slow sync
   * at the maximum resets it to 0.
   */
  #lead = 0;
  #beganAtMs = 0;
  #isSwitching = false;

  constructor(clock: Clock, onSync?: (durationMs: number) => void, observer?: SyncObserver) {
    this.#clock = clock;
    this.#observer = observer;
    this.#onSync = onSync;
  }

  get isQuick(): boolean {
    return this.#lead === QUICK_SYNC_LEAD;
  }

  syncBegan(sizeBytes: number, isOnLoop: boolean): void {
    this.#beganAtMs = this.#clock.nowMs();
    this.#observer?.syncBegan(this.#beganAtMs, sizeBytes, isOnLoop);
  }

  syncEnded(): void {
    const nowMs = this.#clock.nowMs();
    const durationMs = nowMs - this.#beganAtMs;
    this.#observer?.syncEnded(nowMs);
    this.#onSync?.(durationMs);
    if (durationMs <= LOOP_SYNC_LIMIT_MS) this.#lead = Math.min(QUICK_SYNC_LEAD, this.#lead + 1);
    else this.#lead = this.isQuick ? 0 : Math.max(0, this.#lead - 1);
  }

  switchStep(isWaiting: boolean): void {
    const nowMs = this.#clock.nowMs();
    if (this.#isSwitching) this.#observer?.syncEnded(nowMs);
    if (isWaiting) this.#observer?.syncBegan(nowMs, 0, false);
    this.#isSwitching = isWaiting;
  }
}
