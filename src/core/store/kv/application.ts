/**
 * The part of the replicated state that executes operations: the key-value store, or a user's
 * machine. Sessions, idempotency keys, the feature level, log time and the members are the same for
 * both, and are kept by the state machine that owns the application.
 *
 * An application's content and replies must depend only on the entries that it has applied and the
 * snapshot that it has loaded, so that all nodes agree (C2).
 */

import { OmnikvError } from '../../base/errors.ts';
import type { Digest } from './digest.ts';
import type { ContentPart, FrozenContent, StateHead } from './frozen-state.ts';
import type { MemoryUse } from './memory-use.ts';
import type { Command, OperationReply } from './operations/command.ts';
import type { ApplicationOperation } from './operations/index.ts';
import type {
  Apply,
  RecordedChecks,
  RecordedEffect,
  RecordedOutcome,
} from './operations/machine.ts';

/** The content of the last clock entry, by which the leader advances the replicated time. */
export interface LogTime {
  readonly nowMs: number;
  /** The leader's Unix time. */
  readonly wallMs: number;
}

export interface Application {
  /** The name of a user's machine. Undefined for the store. */
  readonly machineName?: string;
  /** The level at which a new log starts, and to which an upgrade raises an old one. */
  readonly highestLevel: number;
  /** The earliest deadline in log time, or Infinity. A TTL that has not started sets none yet. */
  readonly nextDeadlineMs: number;
  /** Whether a TTL may be waiting for the clock entry that starts it. */
  readonly hasUnstartedTtls: boolean;
  /** Whether a snapshot should wait, until the state has been compared with the leader's (F11). */
  readonly awaitsComparison?: boolean;
  /** A restart from a snapshot below this index would run commands of a user's machine again (F18). */
  readonly snapshotNeededIdx?: number;

  /**
   * Executes the operation of the log entry at `index`. An exception stops the node. `recorded` is
   * given for a user's machine from feature level 7 on (F6).
   */
  execute(
    operation: ApplicationOperation,
    index: number,
    recorded?: RecordedOutcome,
  ): OperationReply;
  /** Changes the state of a user's machine, before the entry at `effect.index` is executed. */
  applyEffect?(effect: RecordedEffect): void;
  /** Applies the entry at `index`, which raises the feature level to 10. */
  reachEffectsLevel?(index: number): void;
  /** Returns a copy of a user's machine, on which a leader tries commands that are not decided. */
  dryRun?(): DryRunApplication;
  /** What the operation that was just executed costs to replay beyond its size (D44). */
  replayWorkOf?(operation: ApplicationOperation, reply: OperationReply): number;
  /** Applies the clock entry at `index`. */
  advance(time: LogTime, index: number): void;
  /** May prefetch what the next commands need. Does not change the state. */
  readAhead(commands: readonly Command[]): void;

  /** The approximate size of the content in a snapshot of this feature level (format version). */
  contentBytes(level: number): number;
  /** `replyBytes` is the memory of the replies that sessions store. */
  memoryUse(replyBytes: number): MemoryUse;

  /** Returns a view of the content that later operations do not change. */
  freeze(): FrozenContent;
  /** Prepares for the parts of a snapshot, which replace the content. */
  beginLoading(head: StateHead): void;
  load(part: ContentPart): void;
  endLoading(appliedIdx: number): void;

  /** Adds the content to the fingerprint of the state. */
  digestContent(digest: Digest): void;
  /** Adds what exists only from feature level 2 on, and so must not change older digests (O5). */
  digestCoordination(digest: Digest): void;
}

export interface DryRunApplication extends Application {
  /** Whether a command has thrown and may have left changes, which the next one must not see. */
  readonly needsRollback: boolean;
  /** Undefined if the machine's checks are off. */
  readonly checks: DryRunChecks | undefined;
  /** The effects since the last record, which may still change. Undefined below feature level 10. */
  readonly effects: readonly RecordedEffect[] | undefined;
  /** Why this node's release must not change the state, if it would drop stored data (F17). */
  readonly unfitness: string | undefined;
  /** Completes and removes `effects`. For a machine with `save`, that compares the whole state. */
  takeEffects(): readonly RecordedEffect[];
  /** While a rollback is needed, tries a later command and says whether it would need one too. */
  forecastsRollback(operation: Apply, index: number): boolean;
  /** Undoes those changes, which takes time in proportion to the size of the state. */
  rollBack(): void;
}

/** The checksums that a dry run has computed since the last record. */
export interface DryRunChecks {
  /** Undefined if no command has succeeded since. */
  readonly collected: RecordedChecks | undefined;
  /** The index of the last command whose state was compared, which may have been slow. */
  readonly stateIdx: number | undefined;
  /** Whether the caller must call `addDueState` before the next command or record. */
  readonly isStateDue: boolean;
  /** Whether the record has space for the result of the entry at `index`. */
  fits(index: number): boolean;
  /** Asks for the checksum of the state after the next command that succeeds. */
  requestState(): void;
  /** Takes time in proportion to the size of the state. */
  addDueState(): void;
  clear(): void;
}

/** The error for data or a node of another application. An undefined name means the store. */
export function wrongMachine(
  what: string,
  found: string | undefined,
  expected: string | undefined,
): OmnikvError {
  const describe = (name: string | undefined): string =>
    name === undefined ? 'the key-value store' : `machine ${JSON.stringify(name)}`;
  return new OmnikvError(
    'OMNIKV_WRONG_MACHINE',
    `${what} belongs to ${describe(found)}, not to ${describe(expected)}`,
  );
}
