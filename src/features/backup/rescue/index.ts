/** `omnikv rescue`: finds out what a disaster has left, and goes on with the newest of it. */

export { awaitLeader, crowdsOutNode, startHere } from './local-node.ts';
export type {
  Operator,
  Proposal,
  RescueOptions,
  RescueOutcome,
  Restored,
  Sources,
} from './options.ts';
export { readRecord, removeRecord, type RescueRecord } from './record.ts';
export { failureOf, rehearseRescue, type Rehearsal } from './rehearsal.ts';
export { rescueEmpty } from './rescue-empty.ts';
export { SurvivorRescue } from './rescue-survivor.ts';
export { parseSecrets, type Secrets } from './secrets.ts';
