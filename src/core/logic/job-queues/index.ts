/** Knows how BullMQ, Bull, Celery, Sidekiq, RQ and Laravel store their jobs. */

export {
  backlogOf,
  countJobs,
  detailsOf,
  type CountedQueue,
  type JobCounts,
  type QueueDetails,
} from './count-jobs.js';
export type {
  Candidate,
  JobQueue,
  JobState,
  JobStore,
  LibraryName,
  Outcomes,
} from './model/declaration.js';
export { carrierOf, CARRIERS } from './libraries.js';
export type { Carrier, Guard, Job, JobKeys, Obstacle, StoredJob, Write } from './model/carrier.js';
export { commonestFailure, type CommonFailure } from './failure-reasons.js';
export type { KeyReader, MessageReader, WorkerReader } from './model/key-reader.js';
export { timeFieldsOfJob } from './bull/queues.js';
export { stateKeys, stringIn, type RunRead } from './state-keys.js';
export { workerKeys } from './worker-keys.js';
export {
  addQueue,
  groupByOwner,
  keysOfQueue,
  ownersOf,
  recogniseQueues,
  type Owner,
  type Recognition,
} from './recognise.js';
