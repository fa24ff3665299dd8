/** Shows a cluster's keys of every type: their sums by prefix, and their queues. */

export { clusterKeys } from './cluster-keys.ts';
export { KeySurvey, type PrefixUsage } from './key-survey.ts';
export { QueueFinder, type QueueReading } from './queue-finder.ts';
export type { Queue, QueuePart } from './queue-rows.ts';
