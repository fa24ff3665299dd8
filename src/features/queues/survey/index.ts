/** Shows a cluster's keys of every type: their sizes, their sums by prefix, their queues and their elements. */

export { clusterKeys } from './cluster-keys.ts';
export { readElements, readPage, type Element } from '../../redis/key-readers/elements.ts';
export { KeySurvey, type PrefixUsage } from './key-survey.ts';
export { measureKeys, walkKeys, type MeasuredKey } from '../../redis/key-readers/measure-keys.ts';
export { QueueFinder, type QueueReading } from './queue-finder.ts';
export type { Queue, QueuePart } from './queue-rows.ts';
