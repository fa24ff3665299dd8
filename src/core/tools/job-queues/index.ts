/** Knows how BullMQ, Bull, Celery, Sidekiq, RQ and Laravel store their jobs. */

export { clusterKeys } from './cluster-keys.js';
export type { Candidate, JobQueue, JobState, JobStore, LibraryName } from './declaration.js';
export type { KeyReader, StoredElement } from './key-reader.js';
export { addQueue, keysOfQueue, recogniseQueues } from './recognise.js';
