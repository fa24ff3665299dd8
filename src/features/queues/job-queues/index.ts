/** Knows how BullMQ, Bull, Celery, Sidekiq, RQ and Laravel store their jobs. */

export {
  backlogOf,
  countJobs,
  detailsOf,
  type CountedQueue,
  type JobCounts,
  type QueueDetails,
} from './count-jobs.ts';
export type {
  Candidate,
  JobQueue,
  JobState,
  JobStore,
  LibraryName,
  Outcomes,
} from './model/declaration.ts';
export { carrierOf, CARRIERS } from './libraries.ts';
export type { Carrier, Guard, Job, JobKeys, Obstacle, StoredJob, Write } from './model/carrier.ts';
export { commonestFailure, type CommonFailure } from './failure-reasons.ts';
export type { KeyReader, MessageReader, WorkerReader } from './model/key-reader.ts';
export { timeFieldsOfJob } from './bull/queues.ts';
export { stateKeys, stringIn, type RunRead } from './state-keys.ts';
export { workerKeys } from './worker-keys.ts';
export {
  addQueue,
  groupByOwner,
  keysOfQueue,
  ownersOf,
  recogniseQueues,
  type Owner,
  type Recognition,
} from './recognise.ts';
