/** Which flush an undo takes back and from where, what it does to jobs, and how it carries the newer ones. */

export type { Job, Obstacle } from '../../queues/job-queues/index.ts';
export { carryJobs, type Carried, type SettledJob } from './carry-jobs.ts';
export { jobsToCarry, readProgress } from './carrying-progress.ts';
export type { QueueForecast } from './forecast.ts';
export type { State } from './job-keys.ts';
export type { QueuePlace } from './list-jobs.ts';
export { prepareCarrying, restsOf, type Carrying, type Rest } from './prepare-carrying.ts';
export { previewJobs, type JobPreview } from './preview-jobs.ts';
export { listState } from './plan-carrying.ts';
export type { Fate, NewerJob } from './sort-jobs.ts';
export { ArchivePast, type UndoRequirements } from './past/archive-past.ts';
export { forgetFlushes, type NodeAccess } from './past/ask-nodes.ts';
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
} from './past/choose-flush.ts';
export { choosePast, type FoundArchive, type Sources } from './past/choose-past.ts';
export { cannotCarry, intervalOf, obstacleToCarrying } from './past/interval.ts';
export { findLaterFlush, flushAfterExchange } from './past/later-flush.ts';
export { NodesPast } from './past/nodes-past.ts';
export { stateBefore, type Entry, type PastStates } from './past/past.ts';
export {
  isBefore,
  markFlush,
  originOf,
  type MarkedFlush,
  type Undo,
} from './past/undone-flushes.ts';
