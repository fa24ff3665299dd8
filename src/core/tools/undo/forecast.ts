/** Says what an undo would do to the jobs of each queue. The workers may change that until the exchange. */

import type { Job } from './libraries/job.js';
import { hasKey } from './job-keys.js';
import { hashOf, type Listing } from './list-jobs.js';
import { identityOf, sortJobs, type NewerJob, type Restored } from './sort-jobs.js';

export interface Forecast {
  /** The jobs of the restored state that no worker has started since. */
  readonly returning: readonly Job[];
  /** The other jobs of the restored state. */
  readonly repeating: readonly Job[];
  /** The jobs that the restored state lacks. */
  readonly newer: readonly NewerJob[];
  /** The running jobs whose id another job has in the restored state. Their workers may write to its hash. */
  readonly clashing: readonly Job[];
}

/**
 * `newer` ends with the cluster's current jobs. `isAfterFlush` says that a flush has removed the restored
 * jobs, so that none of them can have started since.
 */
export function forecastJobs(
  restored: Restored,
  newer: readonly Listing[],
  isAfterFlush: boolean,
): Forecast {
  const current = newer.at(-1)!.jobs;
  const isRunning = ({ store }: Job): boolean => store.state === 'running';
  const restoredJobs = new Set(restored.jobs.map(identityOf));
  const unstarted = new Set(current.filter((job) => !isRunning(job)).map(identityOf));
  const mayRepeat = (job: Job): boolean =>
    isAfterFlush ? isRunning(job) : isRunning(job) || !unstarted.has(identityOf(job));
  const isNewer = (job: Job): boolean => !restoredJobs.has(identityOf(job));
  const clashes = (job: Job): boolean => {
    const hash = hashOf(job);
    return (
      hash !== undefined && isRunning(job) && isNewer(job) && hasKey(restored.state, job.db, hash)
    );
  };
  return {
    returning: restored.jobs.filter((job) => !mayRepeat(job)),
    repeating: restored.jobs.filter(mayRepeat),
    newer: sortJobs(restored, newer).filter(({ job }) => isAfterFlush || isNewer(job)),
    clashing: current.filter(clashes),
  };
}
