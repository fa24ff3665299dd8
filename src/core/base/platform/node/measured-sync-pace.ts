/**
 * Decides whether the next fdatasync runs on the event loop or in the thread pool (R8).
 *
 * On a fast disk, the hand-off to a thread costs about as much as the sync itself. On a slow disk,
 * using a thread keeps heartbeats flowing. Syncs therefore start in the thread pool, and move to
 * the event loop only after many fast ones. A single slow sync moves them back.
 *
 * A cloud disk that always takes a millisecond passes that test, but would still block the leader for
 * much of its time. Only a sync on the event loop can tell it from a fast disk, because the duration of
 * a sync on a thread includes the wait for a busy loop. Such a disk thus gets a short trial now and then.
 */

import {
  LOOP_SYNC_LIMIT_MS,
  QUICK_SYNC_LEAD,
  SYNCS_BETWEEN_TRIALS,
  USUAL_LOOP_SYNC_MS,
} from '../../limits.ts';
import type { Clock, SyncPace } from '../ports/index.ts';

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
  /** By how many the syncs on the event loop above USUAL_LOOP_SYNC_MS outnumber the others. */
  #slowLead = 0;
  #syncsUntilTrial = 0;
  #beganAtMs = 0;
  #isOnLoop = false;
  #isSwitching = false;

  constructor(clock: Clock, onSync?: (durationMs: number) => void, observer?: SyncObserver) {
    this.#clock = clock;
    this.#observer = observer;
    this.#onSync = onSync;
  }

  get isQuick(): boolean {
    return this.#lead === QUICK_SYNC_LEAD && this.#syncsUntilTrial === 0;
  }

  syncBegan(sizeBytes: number, isOnLoop: boolean): void {
    this.#beganAtMs = this.#clock.nowMs();
    this.#isOnLoop = isOnLoop;
    this.#observer?.syncBegan(this.#beganAtMs, sizeBytes, isOnLoop);
  }

  syncEnded(): void {
    const nowMs = this.#clock.nowMs();
    const durationMs = nowMs - this.#beganAtMs;
    this.#observer?.syncEnded(nowMs);
    this.#onSync?.(durationMs);
    if (durationMs <= LOOP_SYNC_LIMIT_MS) this.#lead = Math.min(QUICK_SYNC_LEAD, this.#lead + 1);
    else this.#lead = this.#lead === QUICK_SYNC_LEAD ? 0 : Math.max(0, this.#lead - 1);
    if (this.#isOnLoop) this.#noteLoopSync(durationMs);
    else if (this.#syncsUntilTrial > 0) this.#syncsUntilTrial--;
  }

  switchStep(isWaiting: boolean): void {
    const nowMs = this.#clock.nowMs();
    if (this.#isSwitching) this.#observer?.syncEnded(nowMs);
    if (isWaiting) this.#observer?.syncBegan(nowMs, 0, false);
    this.#isSwitching = isWaiting;
  }

  #noteLoopSync(durationMs: number): void {
    this.#slowLead = Math.max(0, this.#slowLead + (durationMs > USUAL_LOOP_SYNC_MS ? 1 : -1));
    if (this.#slowLead < QUICK_SYNC_LEAD) return;
    this.#slowLead = 0;
    this.#syncsUntilTrial = SYNCS_BETWEEN_TRIALS;
  }
}
