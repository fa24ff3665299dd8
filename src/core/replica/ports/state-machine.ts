/**
 * What a replica needs from the state machine that it replicates. Types only.
 *
 * The same entries must give the same state and the same answers on every node (C3).
 */

import type { Command, CommandReply } from '../../kv/operations/command.js';
import type { VersionedValue } from '../../kv/model/value.js';
import type { FrozenState, StatePart } from '../../kv/frozen-state.js';
import type { MemoryUse } from '../../kv/memory-use.js';
import type { ScanBounds, ScanResult } from '../../kv/model/scan.js';

export interface StateMachine {
  /** How many entries have been applied; the next one has this index. */
  readonly appliedIdx: number;
  /** About what the keys and values take in a snapshot. */
  readonly contentBytes: number;
  readonly memoryUse: MemoryUse;
  /** Grows with each key that is added; loading a snapshot resets it. */
  readonly addedKeyCount: number;
  apply(index: number, command: Command): CommandReply;
  /** Fetches into the cache what the next commands will touch. Changes nothing. */
  readAhead(commands: readonly Command[]): void;
  /** The stored reply of a repeated command. Undefined does not mean that the command is new. */
  findReply(command: Command): CommandReply | undefined;
  get(key: string): VersionedValue | undefined;
  /** May be called only when `sortKeys` has nothing left to do. */
  scan(bounds: ScanBounds): ScanResult;
  /** See `KvStateMachine.freeze`. */
  freeze(): FrozenState;
  /** Takes in the next part of another state. Nothing may be read until `endLoading`. */
  load(part: StatePart): void;
  endLoading(appliedIdx: number): void;
  /** Sorts at most this many keys for the next scan. False when nothing is left to do. */
  sortKeys(atMost: number): boolean;
}
