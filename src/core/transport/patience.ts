/**
 * Waits for the other end as long as something moves, however slowly.
 */

import type { Scheduler, Timer } from '../platform/ports/index.js';

export interface PatienceOptions {
  readonly scheduler: Scheduler;
  readonly patienceMs: number;
  /** Bytes that have moved so far; undefined: there is nothing to wait for. */
  readonly movedBytes: () => number | undefined;
  readonly stalled: () => void;
}

export class Patience {
  readonly #options: PatienceOptions;
  #timer: Timer | undefined;

  constructor(options: PatienceOptions) {
    this.#options = options;
  }

  /** Ends by itself when there is nothing to wait for any more. */
  begin(): void {
    const { scheduler, patienceMs, movedBytes, stalled } = this.#options;
    const before = movedBytes();
    if (this.#timer !== undefined || before === undefined) return;
    this.#timer = scheduler.after(patienceMs, () => {
      // A process that was stopped itself finds out first what has come meanwhile.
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
