/** Knows how BullMQ, Bull, Celery, Sidekiq, RQ and Laravel store their jobs. */

export { clusterKeys } from './cluster-keys.js';
export {
  countJobs,
  detailsOf,
  type CountedQueue,
  type JobCounts,
  type QueueDetails,
} from './count-jobs.js';
export type { Candidate, JobQueue, JobState, JobStore, LibraryName } from './declaration.js';
export { bytesIn, objectOf, parsePayload, type Payload } from './elements.js';
export { commonestFailure, type CommonFailure } from './failure-reasons.js';
export type { KeyReader, MessageReader } from './key-reader.js';
export { timeFieldsOfJob } from './bull.js';
export {
  groupByOwner,
  keysOfQueue,
  ownersOf,
  recogniseQueues,
  type Owner,
  type Recognition,
} from './recognise.js';
