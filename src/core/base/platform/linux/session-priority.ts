/**
 * Changes the CPU share of a session relative to other sessions; see "The autogroup feature" in
 * sched(7).
 *
 * An unprivileged user can lower this priority and raise it again. A process's own nice value is
 * unsuitable: it applies only within its session, and only root can raise the priority again.
 */

import { writeFileSync } from 'node:fs';

import { codeOf } from '../../errors.ts';
import { readProcessStat } from './processes.ts';

/** The lowest priority, which gets little more than otherwise idle CPU time. */
const LOWEST_PRIORITY_NICE = 19;

/** Errors that a retry cannot fix: no autogroup support, no such process, or no permission. */
const PERMANENT_ERRORS = new Set(['ENOENT', 'ESRCH', 'EACCES', 'EPERM', 'EROFS', 'EINVAL']);

/**
 * Lowers or restores the priority of the process's session, if the process leads that session.
 * Returns false if the caller should retry soon, because the kernel allows one such change per 100
 * ms across all users.
 */
export function setLowPriority(osPid: number, isLowPriority: boolean): boolean {
  try {
    // A node in the foreground shares its session with the terminal, which must not be slowed.
    if (readProcessStat(osPid)?.session !== osPid) return true;
    writeFileSync(`/proc/${osPid}/autogroup`, isLowPriority ? `${LOWEST_PRIORITY_NICE}` : '0');
  } catch (error) {
    return PERMANENT_ERRORS.has(codeOf(error));
  }
  return true;
}
