/**
 * The start time of this process in Unix seconds, rounded down as `ps` does. It is computed once,
 * because the system clock may be changed later.
 */

import { epochMs } from '../node/real-time.ts';

const OWN_START_TIME = Math.floor(epochMs() / 1_000 - process.uptime());

export function ownStartTime(): number {
  return OWN_START_TIME;
}
