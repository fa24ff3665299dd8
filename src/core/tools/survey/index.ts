/** Shows a cluster's keys of every type: their sizes, their sums by prefix, and their elements. */

export { readElements, readPage, type Element } from './elements.js';
export { KeySurvey, type PrefixUsage } from './key-survey.js';
export { measureKeys, walkKeys, type MeasuredKey } from './measure-keys.js';
