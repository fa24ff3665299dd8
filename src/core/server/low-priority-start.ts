/**
 * A node that joins lets the others on its machine go first while it starts and learns (S13).
 *
 * It ends when the node has learned, and soon in any case: with too little of the processors it would never reach the
 * end of a log that grows.
 */

import { LOW_PRIORITY_MS, LOW_PRIORITY_RETRY_MS } from '../limits.js';
import type { Machine } from '../platform/machine.js';
import type { Scheduler, Timer } from '../platform/ports/index.js';

export interface LowPriorityStartOptions {
  readonly machine: Pick<Machine, 'setLowPriority'>;
  readonly scheduler: Pick<Scheduler, 'after'>;
}

export class LowPriorityStart {
  readonly #options: LowPriorityStartOptions;
  #timer: Timer | undefined;

  constructor(options: LowPriorityStartOptions) {
    this.#options = options;
  }

  begin(): void {
    this.#options.machine.setLowPriority(true);
    this.#endAfter(LOW_PRIORITY_MS);
  }

  /** Does nothing if it is over, or never began. */
  end(): void {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
    if (!this.#options.machine.setLowPriority(false)) this.#endAfter(LOW_PRIORITY_RETRY_MS);
  }

  #endAfter(delayMs: number): void {
    this.#timer = this.#options.scheduler.after(delayMs, () => this.end());
  }
}
