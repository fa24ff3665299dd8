/**
 * Runs the releases of a user's machine in a simulated cluster, and finds their faults (invariant 30).
 *
 * That the nodes have equal states and replies is checked as for the store, against a replica that only
 * applies the log. This class checks what depends on the user's code: each release can read each state
 * that it meets, that state passes the user's check, and omnikv has to reject no command (F16, F17).
 */

import { errorIdOf, reasonOf } from '../../../core/base/errors.ts';
import { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import type { RecordedEffect } from '../../../core/store/kv/operations/machine.ts';
import { isEffect } from '../../../core/store/kv/operations/machine.ts';
import { MachineApplication } from '../../../features/machine/state/application/machine-application.ts';
import type { AnyMachine } from '../../../features/machine/state/machine.ts';
import type { Prng } from '../base/prng.ts';
import { REPLAYING } from '../base/workload.ts';
import { InvariantViolation } from './invariant-violation.ts';

export interface Position {
  /** The position of the release in the list. */
  readonly release: number;
  readonly index: number;
  /** The encoded command, or undefined for the initial state. */
  readonly command: string | undefined;
}

export interface MachineFault extends Position {
  /** `checkFailed` means that the user's own check threw. */
  readonly kind: 'unusable' | 'rejected' | 'checkFailed';
  readonly reason: string;
  readonly cause?: unknown;
  /** The state that failed the check, as `save` returns it. */
  readonly state?: unknown;
}

export class ReleaseCheck {
  /** The first fault of the machine. The run then ends with a violation. */
  fault: MachineFault | undefined;
  /** The decided commands, by outcome. `refused` counts those that an older release could not write. */
  readonly counts = { applied: 0, threw: 0, refused: 0 };
  readonly #releases: readonly AnyMachine[];
  readonly #prng: Prng;
  readonly #checkState: ((state: object) => void) | undefined;
  readonly #started = new Set<string>();
  /** For each release, the index of the last command whose state it has read. */
  readonly #checkedIdxs: number[];
  #countedIdx = 0;

  /** The releases are listed oldest first. `checkState` gets a copy of each state, and throws if it is wrong. */
  constructor(releases: readonly AnyMachine[], prng: Prng, checkState?: (state: object) => void) {
    this.#releases = releases;
    this.#prng = prng;
    this.#checkState = checkState;
    this.#checkedIdxs = releases.map(() => -1);
  }

  /** A node begins with the oldest release, and draws one at each later start. See `Workload`. */
  readonly newStateMachine = (replica: string): KvStateMachine => {
    const isRestart = replica !== REPLAYING && this.#started.has(replica);
    this.#started.add(replica);
    const release = isRestart ? this.#prng.int(0, this.#releases.length - 1) : 0;
    const start = { release, index: 0, command: undefined };
    const application = this.#guard(start, () => new MachineApplication(this.#releases[release]!));
    if (replica !== REPLAYING) this.#observe(application, release);
    return new KvStateMachine(undefined, application);
  };

  #observe(application: MachineApplication, release: number): void {
    const execute = application.execute.bind(application);
    const applyEffect = application.applyEffect.bind(application);
    const dryRun = application.dryRun.bind(application);
    const read = (index: number, command?: string): void =>
      this.#read({ release, index, command }, () => dryRun().current);
    application.applyEffect = (effect) => {
      const isFirst = application.effectsRange === undefined;
      applyEffect(effect);
      if (isFirst) read(effect.index);
    };
    application.execute = (operation, index, recorded) => {
      if (operation.kind === 'apply' && isEffect(recorded)) {
        this.#count(recorded);
        if (recorded.reply.kind === 'applied') read(index, operation.command);
      }
      return execute(operation, index, recorded);
    };
    application.dryRun = () => this.#observeDryRun(dryRun(), release);
  }

  /** A reply without a thrown value is omnikv's own rejection. */
  #observeDryRun(dryRun: MachineApplication, release: number): MachineApplication {
    const commands = new Map<number, string>();
    const execute = dryRun.execute.bind(dryRun);
    const takeEffects = dryRun.takeEffects.bind(dryRun);
    dryRun.execute = (operation, index, recorded) => {
      if (operation.kind === 'apply') commands.set(index, operation.command);
      return execute(operation, index, recorded);
    };
    dryRun.takeEffects = () => {
      const effects = takeEffects();
      const mayRefuse = dryRun.unfitness !== undefined && release < this.#releases.length - 1;
      for (const { index, reply } of mayRefuse ? [] : effects) {
        if (reply.kind !== 'threw') continue;
        const command = commands.get(index);
        this.#fail({ release, index, command, kind: 'rejected', reason: reply.message });
      }
      commands.clear();
      return effects;
    };
    return dryRun;
  }

  #count({ index, reply }: RecordedEffect): void {
    if (index <= this.#countedIdx) return;
    this.#countedIdx = index;
    const names = { applied: 'applied', threwValue: 'threw', threw: 'refused' } as const;
    this.counts[names[reply.kind]] += 1;
  }

  #read(position: Position, copyState: () => object): void {
    const { release, index } = position;
    const machine = this.#releases[release]!;
    if (index <= this.#checkedIdxs[release]!) return;
    this.#checkedIdxs[release] = index;
    if (this.#checkState === undefined && machine.save === undefined) return;
    const copy = this.#guard(position, copyState);
    try {
      this.#checkState?.(copy);
    } catch (cause) {
      const state = machine.save === undefined ? copyState() : machine.save(copyState());
      this.#fail({ ...position, kind: 'checkFailed', reason: reasonOf(cause), cause, state });
    }
  }

  #guard<Result>(position: Position, run: () => Result): Result {
    try {
      return run();
    } catch (cause) {
      if (errorIdOf(cause) !== 'OMNIKV_INVALID_MACHINE') throw cause;
      return this.#fail({ ...position, kind: 'unusable', reason: reasonOf(cause), cause });
    }
  }

  #fail(fault: MachineFault): never {
    this.fault ??= fault;
    throw new InvariantViolation(30, `the machine failed at entry ${fault.index}: ${fault.reason}`);
  }
}
