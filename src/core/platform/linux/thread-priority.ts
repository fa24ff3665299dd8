/**
 * Lets the event loop go before the threads on which the engine compiles and collects garbage (S14).
 *
 * A new role, or a change of members, makes the engine compile much of a node anew, at the moment at which clients wait
 * for it. On Linux each thread has a nice value of its own.
 */

import { readdirSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';

/** They get a tenth of a processor that the loop wants, too. */
const NICER_BY = 10;

/** Threads that start later are not affected. */
export function lowerOtherThreads(osPid: number): void {
  try {
    const nice = Math.min(getPriority(osPid) + NICER_BY, constants.priority.PRIORITY_LOW);
    for (const thread of readdirSync(`/proc/${osPid}/task`).map(Number)) {
      if (thread !== osPid) setPriority(thread, nice);
    }
  } catch {
    // A sandbox may forbid it, and a node works without.
  }
}
