/**
 * Below feature level 10, checks that a user's machine is deterministic (invariant 30), and that a command which throws
 * changes nothing (31).
 *
 * The first replica to run a command sets the expected outcome and state, and every other one must
 * match them. The command is also run on a replica that was just restored from the saved state, so
 * that data which a snapshot loses is noticed at once and not only after a well-timed crash.
 */

import { errorIdOf, OmnikvError, reasonOf } from '../../../src/core/base/errors.ts';
import { KvStateMachine } from '../../../src/core/store/kv/kv-state-machine.ts';
import { encodeData } from '../../../src/features/machine/state/data-codec.ts';
import type { MachineApplication } from '../../../src/features/machine/state/application/machine-application.ts';
import { MachineState, type Outcome } from '../../../src/features/machine/state/machine-state.ts';
import type { AnyMachine, ApplyContext } from '../../../src/features/machine/state/machine.ts';
import { InvariantViolation } from '../../../src/lab/simulator/invariants/invariant-violation.ts';
import { Level9Application } from '../../features/machine/state/level-9-application.ts';

/** What one replica did. The state and the outcome are encoded. */
interface Observation {
  readonly replica: string;
  readonly state: string;
  /** Undefined for the initial state, and for a state that was only restored. */
  readonly outcome?: Outcome;
}

/** `command` is undefined before the first command. */
interface Position {
  readonly index: number;
  readonly command: string | undefined;
}

type MachineFault = Position &
  (
    | { readonly kind: 'diverged'; readonly seen: readonly [Observation, Observation] }
    /** The machine broke its contract, or the user's own check threw. */
    | { readonly kind: 'rejected'; readonly error: unknown; readonly state: string | undefined }
  );

const RESTORED = 'a replica restored from a snapshot';
const DRY_RUN = "the leader's dry run, before the command succeeded there";
const FIRST_RUN = "the leader's dry run";
const REPETITION = "the leader's repetition, on a restored copy";
const ROLLED_BACK = 'a replica that has undone the command';
const NOT_ROLLED_BACK = "the leader's dry run, where apply changed nothing when it got proxies";
const UNKNOWN_COMMAND = 'the older code does not know this command';

export class CommandCheck {
  /** The first fault of the machine. The run then ends with a violation. */
  fault: MachineFault | undefined;
  appliedCount = 0;
  threwCount = 0;
  /** How often a node has stopped because its older code threw. */
  stopCount = 0;
  readonly #machine: AnyMachine;
  readonly #checkState: ((state: object) => void) | undefined;
  readonly #expected = new Map<number, Observation>();
  #initial: Observation | undefined;
  /** The state after the latest command, and a replica that was restored from it. */
  #latest: { readonly state: string; readonly restored: MachineState } | undefined;

  /** `checkState` is called with a copy of every state, and throws if it is wrong. */
  constructor(machine: AnyMachine, checkState?: (state: object) => void) {
    this.#machine = machine;
    this.#checkState = checkState;
  }

  /** Returns a state machine that reports each command to this check. See `Workload`. */
  newStateMachine(replica: string, isUnknown?: (index: number) => boolean): KvStateMachine {
    const machine = isUnknown === undefined ? this.#machine : olderCode(this.#machine, isUnknown);
    const start = { index: 0, command: undefined };
    const application = this.#guard(start, () => {
      const created = new Level9Application(machine);
      const seen = { replica, state: created.runner.state.encode() };
      if (this.#initial === undefined) this.#advance(start, (this.#initial = seen));
      else this.#compare(start, this.#initial, seen);
      return created;
    });
    const execute = application.execute.bind(application);
    application.execute = (operation, index, recorded) => {
      if (operation.kind !== 'apply') return execute(operation, index, recorded);
      const position = { index, command: operation.command };
      return this.#guard(position, () => {
        let outcome: Outcome;
        let alarm: unknown;
        try {
          outcome = execute(operation, index, recorded) as Outcome;
        } catch (error) {
          if (errorIdOf(error) !== 'OMNIKV_COMMAND_DIVERGED') throw error;
          if ('cause' in (error as Error)) {
            if (isUnknown?.(index) !== true)
              this.#threwAlone(
                position,
                { replica, state: application.runner.state.encode() },
                error,
              );
            this.stopCount += 1;
            throw error;
          }
          // The node differs from the record (F11). The comparisons below can usually show how.
          [outcome, alarm] = [appliedWith(application.runner.state.lastResult), error];
        }
        const seen = { replica, state: application.runner.state.encode(), outcome };
        const expected = this.#expected.get(index);
        if (expected !== undefined) this.#compare(position, expected, seen);
        else this.#firstRun(position, { index, ...application.time }, seen);
        if (alarm === undefined) return outcome;
        return this.#fail({ ...position, kind: 'rejected', error: alarm, state: undefined });
      });
    };
    const dryRun = application.dryRun.bind(application);
    application.dryRun = () => this.#guarded(dryRun());
    return new KvStateMachine(undefined, application);
  }

  /**
   * Checks each rejection that a dry run does not roll back (F8). A rollback may also be the first
   * to meet a state that cannot be saved.
   */
  #guarded(dryRun: MachineApplication): MachineApplication {
    let position: Position = { index: 0, command: undefined };
    const [execute, rollBack] = [dryRun.execute.bind(dryRun), dryRun.rollBack.bind(dryRun)];
    dryRun.execute = (operation, index, recorded) => {
      const reply = this.#guard(position, () => execute(operation, index, recorded));
      if (operation.kind !== 'apply') return reply;
      const current = { index, command: operation.command };
      this.#checkRepetition(current, dryRun);
      if (reply.kind === 'applied') position = current;
      else if (!dryRun.needsRollback) {
        const kept = this.#guard(position, () => dryRun.runner.state.encode());
        dryRun.rollBack();
        const undone = { replica: ROLLED_BACK, state: dryRun.runner.state.encode() };
        this.#compare(current, undone, { replica: NOT_ROLLED_BACK, state: kept });
      }
      return reply;
    };
    dryRun.rollBack = () => this.#guard(position, rollBack);
    return dryRun;
  }

  /** Reports a command that the leader has rejected because its repetition differed (F10). */
  #checkRepetition(position: Position, { runner: { state, repeater } }: MachineApplication): void {
    if (repeater?.difference === undefined) return;
    const { state: twin, result, thrown } = repeater.difference;
    const seen = this.#guard(position, (): [Observation, Observation] => [
      { replica: FIRST_RUN, state: state.encode(), outcome: appliedWith(state.lastResult) },
      {
        replica: REPETITION,
        state: state.encode(twin),
        outcome:
          thrown === undefined ? appliedWith(result) : { kind: 'threw', message: reasonOf(thrown) },
      },
    ]);
    this.#fail({ ...position, kind: 'diverged', seen });
  }

  /** Reports a command that threw on a replica with the current code, against its record. */
  #threwAlone(position: Position, seen: Observation, error: unknown): never {
    const outcome = { kind: 'threw', message: reasonOf((error as Error).cause) } as const;
    const other = this.#expected.get(position.index) ?? {
      replica: DRY_RUN,
      state: this.#latest!.state,
    };
    this.#fail({ ...position, kind: 'diverged', seen: [other, { ...seen, outcome }] });
  }

  #firstRun(
    position: Position & { readonly command: string },
    context: ApplyContext,
    seen: Required<Observation>,
  ): void {
    const { state: before, restored } = this.#latest!;
    const isByOlderCode = seen.outcome.kind === 'threw' && seen.outcome.message === UNKNOWN_COMMAND;
    const outcome = isByOlderCode ? seen.outcome : restored.run(position.command, context);
    this.#compare(position, seen, { replica: RESTORED, state: restored.encode(), outcome });
    if (outcome.kind === 'applied') this.appliedCount += 1;
    else this.threwCount += 1;
    if (outcome.kind === 'threw' && seen.state !== before) {
      throw new InvariantViolation(
        31,
        `entry ${position.index} changed the state on ${seen.replica}`,
      );
    }
    this.#expected.set(position.index, seen);
    this.#advance(position, seen);
  }

  #advance(position: Position, { replica, state }: Observation): void {
    const restored = new MachineState(this.#machine, state);
    this.#compare(position, { replica, state }, { replica: RESTORED, state: restored.encode() });
    this.#latest = { state, restored };
    if (this.#checkState === undefined) return;
    const copy = new MachineState(this.#machine, state).current;
    try {
      this.#checkState(copy);
    } catch (error) {
      this.#fail({ ...position, kind: 'rejected', error, state });
    }
  }

  #compare(position: Position, a: Observation, b: Observation): void {
    if (a.state === b.state && JSON.stringify(a.outcome) === JSON.stringify(b.outcome)) return;
    this.#fail({ ...position, kind: 'diverged', seen: [a, b] });
  }

  /** Blames the machine for an error that would stop a real node. */
  #guard<Result>(position: Position, run: () => Result): Result {
    try {
      return run();
    } catch (error) {
      if (!(error instanceof OmnikvError) || error.code !== 'OMNIKV_INVALID_MACHINE') throw error;
      return this.#fail({ ...position, kind: 'rejected', error, state: undefined });
    }
  }

  #fail(fault: MachineFault): never {
    this.fault ??= fault;
    throw new InvariantViolation(
      30,
      `the machine ${fault.kind === 'diverged' ? 'diverged' : 'failed'} at entry ${fault.index}`,
    );
  }
}

function appliedWith(result: unknown): Outcome {
  return { kind: 'applied', result: encodeData(result) };
}

function olderCode(machine: AnyMachine, isUnknown: (index: number) => boolean): AnyMachine {
  return {
    ...machine,
    apply(state, command, context) {
      const result = machine.apply(state, command, context);
      if (isUnknown(context.index)) throw new Error(UNKNOWN_COMMAND);
      return result;
    },
  };
}
