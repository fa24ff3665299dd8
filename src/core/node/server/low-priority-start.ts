/**
 * Lowers the CPU priority of a joining node while it starts and catches up, so that it does not
 * slow down the serving nodes on the same machine (S13).
 *
 * The priority is restored when the node has caught up, or after a short time in any case. With too
 * little CPU time it would never reach the end of a growing log.
 */

import { LOW_PRIORITY_MS, LOW_PRIORITY_RETRY_MS } from '../../base/limits.ts';
import type { Machine } from '../../base/platform/machine.ts';
import type { Scheduler, Timer } from '../../base/platform/ports/index.ts';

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

  /** Restores the priority. Does nothing if it is not lowered. */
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
