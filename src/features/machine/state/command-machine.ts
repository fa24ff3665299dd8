/** A machine with one function for each type of command, so that each has its own result type. */

import { OmnikvError } from '../../../core/base/errors.ts';
import { isObject } from '../../../core/base/json.ts';
import { defineMachine, type ApplyContext, type Machine } from './machine.ts';

/** The functions of a machine by the `type` of their command. Each follows the rules of `apply`. */
export type Handlers<State> = Readonly<
  Record<string, (state: State, command: never, context: ApplyContext) => unknown>
>;

/** The commands of the given types: a `type`, and the fields that its function takes. */
export type CommandOf<Commands, Type extends keyof Commands = keyof Commands> = {
  [Each in Type]: { readonly type: Each } & (Commands[Each] extends (
    state: never,
    command: infer Fields,
    context: never,
  ) => unknown
    ? [Fields] extends [never]
      ? unknown
      : Fields
    : never);
}[Type];

/** The results of the commands of the given types. */
export type ResultOf<
  Commands,
  Type extends keyof Commands = keyof Commands,
> = Commands[Type] extends (...parameters: never) => infer Result ? Result : never;

/** A machine from `defineCommandMachine`. */
export interface CommandMachine<State extends object, Commands, Saved = unknown> extends Machine<
  State,
  CommandOf<Commands>,
  ResultOf<Commands>,
  Saved
> {
  readonly commands: Commands;
}

/**
 * Like `defineMachine`, but takes `commands` instead of `apply`. A command is an object whose `type`
 * names one of these functions, and any other command fails.
 *
 * @typeParam Commands - The function that applies each type of command.
 */
export function defineCommandMachine<
  State extends object,
  Commands extends Handlers<State>,
  Saved = unknown,
>(
  definition: Omit<Machine<State, never, never, Saved>, 'apply'> & { readonly commands: Commands },
): CommandMachine<State, Commands, Saved> {
  const commands = checkedCommands(definition);
  const apply = (state: State, command: unknown, context: ApplyContext): unknown => {
    const type = isObject(command) ? command.type : undefined;
    if (typeof type === 'string' && Object.hasOwn(commands, type))
      return commands[type]!(state, command as never, context);
    const message = `the type of a command is one of ${Object.keys(commands).join(', ')}`;
    throw Object.assign(new Error(message), { code: 'OMNIKV_USAGE' });
  };
  const machine = defineMachine({ ...definition, apply });
  return machine as CommandMachine<State, Commands, Saved>;
}

function checkedCommands(definition: unknown): Handlers<unknown> {
  const commands = isObject(definition) && !('apply' in definition) && definition.commands;
  const functions = isObject(commands) ? Object.values(commands) : [];
  const isPlain = (each: unknown) => Object.prototype.toString.call(each) === '[object Function]';
  if (functions.length > 0 && functions.every(isPlain)) return commands as Handlers<unknown>;
  throw new OmnikvError(
    'OMNIKV_INVALID_MACHINE',
    'defineCommandMachine takes "commands" instead of "apply": an object of synchronous functions',
  );
}
