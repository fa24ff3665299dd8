/**
 * When this process began, in seconds since 1970, rounded down as `ps` does it.
 *
 * Asked once: the clock may be set while the process runs.
 */

import { epochMs } from '../node/real-time.js';

const OWN_START_TIME = Math.floor(epochMs() / 1_000 - process.uptime());

export function ownStartTime(): number {
  return OWN_START_TIME;
}
