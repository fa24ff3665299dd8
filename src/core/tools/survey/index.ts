/** Shows a cluster's keys of every type: their sizes, their sums by prefix, their queues and their elements. */

export { readElements, readPage, type Element } from './elements.js';
export { KeySurvey, type PrefixUsage } from './key-survey.js';
export { measureKeys, walkKeys, type MeasuredKey } from './measure-keys.js';
export { QueueFinder, type QueueReading } from './queue-finder.js';
export type { Queue, QueuePart } from './queue-rows.js';
