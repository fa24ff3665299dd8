/** The entry point of the state machine module, which applies commands and knows no consensus. */

export type { Command, CommandReply, OperationReply } from './operations/command.ts';
export type { VersionedValue } from './model/value.ts';
export type { Condition, Operation } from './operations/index.ts';
export { KvStateMachine } from './kv-state-machine.ts';
export type { ScanRange, ScanResult, StoredItem } from './model/scan.ts';
export type { Violation } from './model/validate.ts';
export type { Value } from './model/value.ts';
