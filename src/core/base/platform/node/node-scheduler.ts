/**
 * The real `Scheduler`, on Node's event loop.
 *
 * `defer` runs in the check phase, after all I/O events of the current turn of the loop. This lets
 * all the work of one turn be batched.
 */

import type { Scheduler, Timer } from '../ports/index.ts';

export const nodeScheduler: Scheduler = {
  defer(task: () => void): void {
    setImmediate(task);
  },

  after(delayMs: number, task: () => void): Timer {
    const timeout = setTimeout(task, delayMs);
    return {
      cancel: () => {
        clearTimeout(timeout);
      },
    };
  },
};
