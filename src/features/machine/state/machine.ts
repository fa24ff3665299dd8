/** The definition of a user's state machine. */

import { OmnikvError } from '../../../core/base/errors.ts';
import { isMachineName } from '../../../core/store/kv/operations/machine.ts';

/** What `apply` may know besides the state and the command. */
export interface ApplyContext {
  /** The position of the command in the log. It grows with each command, so it can be an id. */
  readonly index: number;
  /**
   * The log's own clock, for timeouts. It starts at 0, never runs faster than real time, and falls
   * behind by the length of each election. An outage of more than 5 s counts.
   */
  readonly nowMs: number;
  /** The leader's Unix time, for timestamps. It never goes back. */
  readonly wallMs: number;
}

/** A class of errors, whatever its constructor takes. */
export type ErrorClass = abstract new (...parameters: never) => Error;

/** A state machine, which `replicate` runs and `simulate` tests. */
export interface Machine<State extends object, Command, Result, Saved = unknown> {
  /**
   * Identifies the machine in its log, such as `bank/1`. Data and nodes with another name are
   * rejected.
   */
  readonly name: string;
  /**
   * Raise this in a release whose `save` and `restore` drop a stored property on purpose. Until an
   * upgrade from 0.11.0 is finished, also raise it if old commands get other results. Default: 0.
   */
  readonly revision?: number | undefined;
  /**
   * False turns off the check that `save` omits nothing and, until an upgrade from 0.11.0 is finished,
   * the checks that `apply` is deterministic. Default: true.
   */
  readonly isChecked?: boolean | undefined;
  /**
   * The classes of the errors that `apply` throws. The `cause` of a rejected `submit` is an instance
   * of the one that has the thrown class's name.
   */
  readonly errors?: readonly ErrorClass[] | undefined;
  /** Returns a new object with the state before the first command. */
  initial(): State;
  /**
   * Changes `state` in place and returns the result for the caller. It must be synchronous. The
   * leader may call it more than once for a command. If it throws, its changes are undone.
   */
  apply(state: State, command: Command, context: ApplyContext): Result;
  /** Converts the state to plain data. A state that contains class instances needs this. */
  save?(state: State): Saved;
  /** The inverse of `save`. */
  restore?(saved: Saved): State;
}

export type AnyMachine = Machine<object, unknown, unknown>;

/** Checks a definition, and infers its types. Throws `OMNIKV_INVALID_MACHINE`. */
export function defineMachine<State extends object, Command, Result, Saved = unknown>(
  definition: Machine<State, Command, Result, Saved>,
): Machine<State, Command, Result, Saved> {
  const problem = problemOf(definition);
  if (problem !== undefined) throw new OmnikvError('OMNIKV_INVALID_MACHINE', problem);
  return definition;
}

function problemOf(definition: unknown): string | undefined {
  if (typeof definition !== 'object' || definition === null) {
    return 'a machine is an object with name, initial and apply';
  }
  const fields = definition as Partial<Record<keyof AnyMachine, unknown>>;
  const { name, revision = 0, isChecked, errors = [], save, restore } = fields;
  if (typeof name !== 'string' || !isMachineName(name)) {
    return 'the name of a machine is 1 to 128 printable ASCII characters without spaces, such as "bank/1"';
  }
  if (!Number.isSafeInteger(revision) || (revision as number) < 0)
    return `"revision" of machine ${name} is an integer from 0`;
  if (isChecked !== undefined && typeof isChecked !== 'boolean')
    return `"isChecked" of machine ${name} is true or false`;
  const names = Array.isArray(errors) ? errors.map(nameOfClass) : [''];
  if (names.includes('') || new Set(names).size < names.length)
    return `"errors" of machine ${name} is an array of classes that have different names`;
  const conversions = (save ?? restore) === undefined ? [] : (['save', 'restore'] as const);
  for (const key of ['initial', 'apply', ...conversions] as const) {
    if (typeof fields[key] !== 'function') return `machine ${name} needs a function "${key}"`;
    if (Object.prototype.toString.call(fields[key]) !== '[object Function]') {
      return `"${key}" of machine ${name} must be synchronous: it cannot be async or a generator`;
    }
  }
  return undefined;
}

function nameOfClass(value: unknown): string {
  return typeof value === 'function' && value.prototype !== undefined ? value.name : '';
}
