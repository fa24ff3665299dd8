/** Which flushes have been undone, what an undo does to jobs, and how it carries the newer ones. */

export {
  cannotCarry,
  intervalOf,
  laterSourcesOf,
  obstacleToCarrying,
  stateBefore,
  type Interval,
} from './archived-jobs.js';
export { carryJobs, jobsToCarry, readProgress, type SettledJob } from './carry-jobs.js';
export { forecastJobs, type Forecast } from './forecast.js';
export type { Job, Obstacle } from './libraries/job.js';
export { keysOfCluster, type State } from './job-keys.js';
export { listJobs, type Listing } from './list-jobs.js';
export { listState, planCarrying, type CarryingPlan } from './plan-carrying.js';
export { removeJobs } from './remove-carried.js';
export type { Fate, NewerJob } from './sort-jobs.js';
export {
  isBefore,
  markFlush,
  undoOf,
  type Entry,
  type MarkedFlush,
  type Undo,
} from './undone-flushes.js';
