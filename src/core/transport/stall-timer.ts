/**
 * Detects a stalled transfer: one that moves no bytes at all for a whole timeout period. A slow
 * transfer never times out.
 */

import type { Scheduler, Timer } from '../base/platform/ports/index.ts';

export interface StallTimerOptions {
  readonly scheduler: Scheduler;
  readonly timeoutMs: number;
  /** Returns the bytes transferred so far, or undefined if no transfer is in progress. */
  readonly movedBytes: () => number | undefined;
  readonly stalled: () => void;
}

export class StallTimer {
  readonly #options: StallTimerOptions;
  #timer: Timer | undefined;

  constructor(options: StallTimerOptions) {
    this.#options = options;
  }

  /** Starts watching the transfer. The timer stops by itself when no transfer is in progress. */
  begin(): void {
    const { scheduler, timeoutMs, movedBytes, stalled } = this.#options;
    const before = movedBytes();
    if (this.#timer !== undefined || before === undefined) return;
    this.#timer = scheduler.after(timeoutMs, () => {
      // If this process was suspended, pending I/O must be handled before progress is checked.
      scheduler.defer(() => {
        if (this.#timer === undefined) return;
        this.#timer = undefined;
        if (movedBytes() === before) stalled();
        else this.begin();
      });
    });
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
