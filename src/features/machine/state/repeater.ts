/**
 * Repeats each command of the leader's dry run on a further copy of the state, the twin, and rejects
 * the command if the two runs differ (F10). No node has applied the command by then.
 *
 * Every result is compared, and the states as often as the budget allows. For such a command, the twin
 * is first restored as a restart would do it, so that it lacks whatever `save` omits. Otherwise the
 * twin lives on. It never runs a command that has thrown, and so needs no rollback.
 */

import { checksumOf } from './checksum.ts';
import { ComparisonBudget, type CommandKind } from './comparison-budget.ts';
import { withLaterClock } from './later-clock.ts';
import type { Attempt, MachineState } from './machine-state.ts';
import type { AnyMachine, ApplyContext } from './machine.ts';
import { savedChecksum, savesAlike } from './saved-checksum.ts';

/** The twin's clock is only a second ahead, because `apply` may also write a log of its own. */
const LATER_MS = 1_001;

/** A random choice between few values can agree by chance, but hardly this often. */
const CONFIRMATIONS = 8;

const NOT_REPEATABLE =
  'It may depend only on its arguments: pass random values in the command, and take ids and times from the context';
const NOT_SAVED =
  'The state has a part that a restart would lose: correct save and restore, and restart the nodes';
const OTHER_WAY = 'To accept that nodes differ, set isChecked to false in the machine';

/** The checksums of one run. */
export interface Checksums {
  readonly result: number;
  /** Undefined if the states were not compared. */
  readonly state: number | undefined;
}

const THREW: Checksums = { result: 0, state: undefined };

export interface RepeatedAttempt extends Attempt {
  /** Set if the command has succeeded. */
  readonly checksums?: Checksums;
}

/** The state after a command, and what the command has returned or thrown. */
export interface Run {
  readonly state: object;
  readonly result?: unknown;
  readonly thrown?: unknown;
}

export class Repeater {
  /** The second run of the last command if that was rejected, until the rollback. */
  difference: Run | undefined;
  readonly #machine: AnyMachine;
  readonly #state: MachineState;
  readonly #budget = new ComparisonBudget();
  #twin: object;
  /** The length of the last twin's encoding, which is newer than the checkpoint of that time. */
  #lengths = { twin: 0, checkpoint: 0 };
  #comparesStates = true;

  /** `state` belongs to the dry run. */
  constructor(machine: AnyMachine, state: MachineState) {
    this.#machine = machine;
    this.#state = state;
    this.#twin = state.restore(state.checkpoint());
  }

  /** Like `MachineState.attempt`. After a rollback, the caller must call `afterRollback`. */
  attempt(command: string, context: ApplyContext): RepeatedAttempt {
    const kind = this.#budget.kindOf(command);
    if (kind.rejection !== undefined)
      return { outcome: { kind: 'threw', message: kind.rejection }, needsRollback: false };
    const before = this.#mayCompare(kind, context) ? this.#renewTwin() : undefined;
    const attempt = this.#state.attempt(command, context);
    if (attempt.outcome.kind === 'threw') return attempt;
    const isCompared = before !== undefined && this.#comparesStates;
    const { current: state, lastResult: result } = this.#state;
    const first = this.#checksumsOf({ state, result }, isCompared);
    const repetition = withLaterClock(LATER_MS, () => this.#run(this.#twin, command, context));
    const second = this.#checksumsOf(repetition, isCompared);
    if (this.#agree(first, second))
      return { outcome: attempt.outcome, needsRollback: false, checksums: first };

    this.difference = repetition;
    this.#state.retractLast();
    this.#budget.suspect(kind);
    const isUnsaved = before !== undefined && this.#isUnsaved(second, command, context, before);
    const message = rejectionOf(first, second, isUnsaved);
    // The rollback also loses that part, so a retry would pass here and then stop every node.
    if (isUnsaved) kind.rejection = message;
    return { outcome: { kind: 'threw', message }, needsRollback: true };
  }

  /** Whether a command of this kind was rejected lately, so that this one probably will be too. */
  suspects(command: string): boolean {
    const { suspectCount, rejection } = this.#budget.kindOf(command);
    return suspectCount > 0 && rejection === undefined;
  }

  afterRollback(): void {
    if (this.difference === undefined) return;
    this.difference = undefined;
    this.#twin = this.#state.restore(this.#state.checkpoint());
  }

  #mayCompare(kind: CommandKind, { nowMs }: ApplyContext): boolean {
    const { checkpointLength } = this.#state;
    const { twin, checkpoint } = this.#lengths;
    return this.#budget.take(
      kind,
      checkpoint === checkpointLength ? twin : checkpointLength,
      nowMs,
    );
  }

  /** Returns the encoded state. */
  #renewTwin(): string {
    const encoded = this.#state.encode();
    this.#lengths = { twin: encoded.length, checkpoint: this.#state.checkpointLength };
    this.#twin = this.#state.restore(encoded);
    return encoded;
  }

  #run(state: object, command: string, context: ApplyContext): Run {
    try {
      return { state, result: this.#state.applyTo(state, command, context) };
    } catch (thrown) {
      return { state, thrown };
    }
  }

  #checksumsOf(run: Run, hasState: boolean): Checksums {
    if ('thrown' in run) return THREW;
    try {
      const result = checksumOf(run.result);
      return { result, state: hasState ? savedChecksum(this.#machine, run.state) : undefined };
    } catch {
      // A getter of the result has thrown.
      return THREW;
    }
  }

  #agree(first: Checksums, second: Checksums): boolean {
    if (second === THREW || first.result !== second.result) return false;
    if (first.state === undefined || first.state === second.state) return true;
    this.#comparesStates = savesAlike(this.#machine, this.#state.current, first.state);
    return !this.#comparesStates;
  }

  /** If restored copies agree with each other, the cause is what the restore has lost. */
  #isUnsaved(second: Checksums, command: string, context: ApplyContext, before: string): boolean {
    if (this.#machine.save === undefined) return false;
    for (let count = 0; count < CONFIRMATIONS; count++) {
      const run = this.#run(this.#state.restore(before), command, context);
      const next = this.#checksumsOf(run, second.state !== undefined);
      if (next.result !== second.result || next.state !== second.state) return false;
    }
    return true;
  }
}

function rejectionOf(first: Checksums, second: Checksums, isUnsaved: boolean): string {
  let what = first.result === second.result ? 'left another state' : 'returned another result';
  if (second === THREW) what = 'threw';
  const remedy = isUnsaved ? NOT_SAVED : NOT_REPEATABLE;
  return `the command had no effect, because apply ${what} when the leader repeated it on a restored copy of the state. ${remedy}. ${OTHER_WAY}`;
}
