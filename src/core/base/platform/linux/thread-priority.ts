/**
 * Gives the event loop priority over the other threads, such as those of V8's compiler and garbage
 * collector (S14).
 *
 * A new role or a membership change makes V8 recompile much of a node, just when clients are
 * waiting for it. On Linux, each thread has its own nice value.
 */

import { readdirSync } from 'node:fs';
import { constants, getPriority, setPriority } from 'node:os';

/** At this nice difference, a thread gets about a tenth of a CPU that the event loop also wants. */
const NICER_BY = 10;

/** Threads that start later are not affected. */
export function lowerOtherThreads(osPid: number): void {
  try {
    const nice = Math.min(getPriority(osPid) + NICER_BY, constants.priority.PRIORITY_LOW);
    for (const thread of readdirSync(`/proc/${osPid}/task`).map(Number)) {
      if (thread !== osPid) setPriority(thread, nice);
    }
  } catch {
    // A sandbox may forbid this, and the node works without it.
  }
}
