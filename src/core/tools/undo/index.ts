/** Which flush an undo takes back and from where, what it does to jobs, and how it carries the newer ones. */

export { carryJobs, jobsToCarry, readProgress, type SettledJob } from './carry-jobs.js';
export { forecastJobs, type Forecast } from './forecast.js';
export type { Job, Obstacle } from './libraries/job.js';
export { keysOfCluster, type State } from './job-keys.js';
export { listJobs, type Listing } from './list-jobs.js';
export { listState, planCarrying, type CarryingPlan } from './plan-carrying.js';
export { removeJobs } from './remove-carried.js';
export type { Fate, NewerJob } from './sort-jobs.js';
export { ArchivePast, type Need } from './past/archive-past.js';
export { forgetFlushes, type NodeAccess } from './past/ask-nodes.js';
export {
  describeFlush,
  earlierUndoOf,
  nameDatabases,
  objectionTo,
  proposeFlushes,
  remainingOf,
  targetAt,
  targetOf,
  type UndoTarget,
} from './past/choose-flush.js';
export { archiveOr, choosePast, type FoundArchive, type Sources } from './past/choose-past.js';
export {
  cannotCarry,
  intervalOf,
  laterSourcesOf,
  obstacleToCarrying,
  type Interval,
} from './past/interval.js';
export { NodesPast } from './past/nodes-past.js';
export { stateBefore, type Entry, type Past } from './past/past.js';
export {
  isBefore,
  markFlush,
  originOf,
  undoOf,
  type MarkedFlush,
  type Undo,
} from './past/undone-flushes.js';
