/** `omnikv rescue`: finds out what a disaster has left, and goes on with the newest of it. */

export { awaitLeader, crowdsOutNode, startHere } from './local-node.js';
export type {
  Operator,
  Proposal,
  RescueOptions,
  RescueOutcome,
  Restored,
  Sources,
} from './options.js';
export { readRecord, removeRecord, type RescueRecord } from './record.js';
export { failureOf, rehearseRescue, type Rehearsal } from './rehearsal.js';
export { rescueEmpty } from './rescue-empty.js';
export { SurvivorRescue } from './rescue-survivor.js';
export { parseSecrets, type Secrets } from './secrets.js';
