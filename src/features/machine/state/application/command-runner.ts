/**
 * The state of a user's machine below feature level 10, where every node runs every command. It serves
 * a cluster whose upgrade is not finished, and replays the logs of earlier releases.
 */

import { assertRule } from '../../../../core/base/assert.ts';
import type {
  RecordedFailure,
  RecordedSuccess,
} from '../../../../core/store/kv/operations/machine.ts';
import { CheckRecorder } from '../check-recorder.ts';
import { MachineCode, type Lineage } from '../machine-code.ts';
import { MachineState, type Outcome } from '../machine-state.ts';
import type { AnyMachine, ApplyContext } from '../machine.ts';
import { ParsedCommands } from '../parsed-commands.ts';
import { Repeater, type RepeatedAttempt } from '../repeater.ts';
import { savedChecksum } from '../saved-checksum.ts';
import { Verifier } from '../verifier.ts';

export class CommandRunner {
  /** These two are set if this is a dry run of a machine that is checked. */
  readonly repeater: Repeater | undefined;
  readonly checks: CheckRecorder | undefined;
  readonly #machine: AnyMachine;
  readonly #code: MachineCode;
  readonly #verifier: Verifier;
  readonly #commands: ParsedCommands;
  /** The state from which this one was copied, if this is a dry run. */
  readonly #original: MachineState | undefined;
  #state: MachineState;
  #lineage: Lineage;
  #needsRollback = false;

  /** Throws `OMNIKV_INVALID_MACHINE` if the initial state is unusable, or not repeatable. */
  constructor(machine: AnyMachine, original?: CommandRunner) {
    this.#machine = machine;
    this.#original = original?.state;
    this.#commands = original === undefined ? new ParsedCommands() : original.#commands;
    const decode = original === undefined ? this.#commands.take : this.#commands.copy;
    const state = (this.#state = new MachineState(machine, this.#original?.checkpoint(), decode));
    this.#code = original === undefined ? new MachineCode(machine, state) : original.#code;
    this.#lineage = original === undefined ? this.#code.lineage : original.#lineage;
    this.#verifier = new Verifier(machine, this.#code);
    const { revision } = this.#code;
    if (original === undefined || revision === undefined) return;
    this.repeater = new Repeater(machine, state);
    const stateChecksum = (): number | undefined => savedChecksum(machine, state.current);
    this.checks = new CheckRecorder({ revision, origin: this.#lineage.origin, stateChecksum });
  }

  get state(): MachineState {
    return this.#state;
  }

  get lineage(): Lineage {
    return this.#lineage;
  }

  get awaitsComparison(): boolean {
    return this.#verifier.awaitsComparison;
  }

  get needsRollback(): boolean {
    return this.#needsRollback;
  }

  /** `recorded` is what the log says about the command, from feature level 7 on (F6). */
  run(
    command: string,
    context: ApplyContext,
    recorded: 'succeeded' | RecordedSuccess | RecordedFailure | undefined,
  ): Outcome {
    const { index } = context;
    if (recorded === 'succeeded' || (recorded !== undefined && 'result' in recorded)) {
      const outcome = this.#state.runSucceeded(command, context);
      const checks = recorded === 'succeeded' ? undefined : recorded;
      this.#verifier.verify(this.#state, this.#lineage.origin, index, checks);
      return outcome;
    }
    if (recorded !== undefined) return { kind: 'threw', message: recorded.message };
    if (this.#original === undefined) return this.#state.run(command, context);
    assertRule(!this.#needsRollback, 'F2', 'a dry run undoes a failed command before the next');
    this.#state.shareCheckpoint(this.#original);
    const attempt: RepeatedAttempt = (this.repeater ?? this.#state).attempt(command, context);
    this.#needsRollback = attempt.needsRollback;
    if (attempt.checksums !== undefined) this.checks?.add(index, attempt.checksums);
    return attempt.outcome;
  }

  forecastsRollback(command: string, context: ApplyContext): boolean {
    assertRule(this.#needsRollback, 'F9', 'a forecast runs only on a state that will be discarded');
    if (this.repeater?.suspects(command) === true) return true;
    return this.#state.forecastsRollback(command, context);
  }

  rollBack(): void {
    this.#state.rollBack();
    this.repeater?.afterRollback();
    this.#needsRollback = false;
  }

  /** Replaces the state by that of a snapshot. */
  load(encoded: string, lineage: Partial<Lineage>): void {
    this.#state = new MachineState(this.#machine, encoded, this.#commands.take);
    this.#lineage = this.#code.adopt(this.#state, lineage);
    this.#verifier.awaitsComparison = false;
  }
}
