/** Tells the user what a command is waiting for, without a line for each poll. */

import { nowMs } from '../../base/platform/node/real-time.ts';
import type { OnStep } from './managed-cluster.ts';

/** Most waits end sooner than this, and need no explanation. */
const QUIET_MS = 2_000;

/**
 * Returns a function to call after each poll that has failed, with the reason. It reports a reason
 * once the wait has lasted two seconds, and a different one no sooner than two seconds later.
 */
export function waitNotice(onStep: OnStep | undefined, now = nowMs): (reason: string) => void {
  let quietUntilMs = now() + QUIET_MS;
  let shown: string | undefined;
  return (reason) => {
    if (reason === shown || now() < quietUntilMs) return;
    shown = reason;
    quietUntilMs = now() + QUIET_MS;
    onStep?.(`waiting, because ${reason}`);
  };
}

/** `problem` is the client's error, which may already say the same. */
export function describeSilence(pid: number, problem: string | undefined): string {
  const silence = `node ${pid} does not answer`;
  if (problem === undefined) return silence;
  return problem.startsWith(silence) ? problem : `${silence}: ${problem}`;
}
