/** The entry point of the state machine module, which applies commands and knows no consensus. */

export type { Command, CommandReply, OperationReply } from './operations/command.js';
export type { VersionedValue } from './model/value.js';
export type { Condition, Operation } from './operations/index.js';
export { KvStateMachine } from './kv-state-machine.js';
export type { ScanRange, ScanResult, StoredItem } from './model/scan.js';
export type { Violation } from './model/validate.js';
export type { Value } from './model/value.js';
