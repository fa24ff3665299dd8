/** Which flush an undo takes back and from where, what it does to jobs, and how it carries the newer ones. */

export type { Job, Obstacle } from '../../logic/job-queues/index.js';
export { carryJobs, type Carried, type SettledJob } from './carry-jobs.js';
export { jobsToCarry, readProgress } from './carrying-progress.js';
export type { QueueForecast } from './forecast.js';
export type { State } from './job-keys.js';
export type { QueuePlace } from './list-jobs.js';
export { prepareCarrying, restsOf, type Carrying, type Rest } from './prepare-carrying.js';
export { previewJobs, type JobPreview } from './preview-jobs.js';
export { listState } from './plan-carrying.js';
export type { Fate, NewerJob } from './sort-jobs.js';
export { ArchivePast, type Need } from './past/archive-past.js';
export { forgetFlushes, type NodeAccess } from './past/ask-nodes.js';
export {
  describeFlush,
  earlierUndoOf,
  standingUndoOf,
  nameDatabases,
  objectionTo,
  objectionToList,
  proposeFlushes,
  remainingOf,
  targetAt,
  targetOf,
  type UndoTarget,
} from './past/choose-flush.js';
export { choosePast, type FoundArchive, type Sources } from './past/choose-past.js';
export { cannotCarry, intervalOf, obstacleToCarrying } from './past/interval.js';
export { findLaterFlush, flushAfterExchange } from './past/later-flush.js';
export { NodesPast } from './past/nodes-past.js';
export { stateBefore, type Entry, type Past } from './past/past.js';
export {
  isBefore,
  markFlush,
  originOf,
  type MarkedFlush,
  type Undo,
} from './past/undone-flushes.js';
