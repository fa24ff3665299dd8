/** The checks that Redis makes before it runs or queues a command. */

import type { Arguments, CommandSignature } from './command.ts';
import { asCString, wrongArity } from './errors.ts';

/** Redis quotes at most about this many bytes of an unknown command's arguments. */
const QUOTED_BYTES = 128;

/** Returns the message for a wrong number of arguments or an unknown subcommand. */
export function checkSignature(
  { name, arity, subcommands, lacks }: CommandSignature,
  args: Arguments,
): string | undefined {
  if (subcommands === undefined || args.length === 1) return checkArity(name, arity, args);
  const subcommand = args[1]!.toLowerCase();
  if (Object.hasOwn(subcommands, subcommand)) {
    return checkArity(`${name}|${subcommand}`, subcommands[subcommand]!, args);
  }
  const unknown = `unknown subcommand '${asCString(args[1]!)}'`;
  return lacks === undefined
    ? `${unknown}. Try ${name.toUpperCase()} HELP.`
    : `${unknown}: omnikv does not support ${lacks}`;
}

/** The name in CLIENT LIST and INFO, such as `get` or `xinfo|stream`. The signature must be valid. */
export function fullNameOf({ name, subcommands }: CommandSignature, args: Arguments): string {
  return subcommands === undefined || args.length === 1
    ? name
    : `${name}|${args[1]!.toLowerCase()}`;
}

/** The action of the command's audit line, or undefined if it gets none. The signature must be valid. */
export function auditedActionOf(command: CommandSignature, args: Arguments): string | undefined {
  const { audited } = command;
  if (audited === undefined) return undefined;
  if (audited !== true && !audited.includes(args[1]?.toLowerCase() ?? '')) return undefined;
  return `redis.${fullNameOf(command, args)}`;
}

export function unknownCommand(args: Arguments): string {
  let quoted = '';
  for (let at = 1; at < args.length && quoted.length < QUOTED_BYTES; at++) {
    quoted += `'${asCString(args[at]!, QUOTED_BYTES - quoted.length)}' `;
  }
  return `unknown command '${asCString(args[0]!)}', with args beginning with: ${quoted}`;
}

function checkArity(name: string, arity: number, { length }: Arguments): string | undefined {
  return length === arity || (arity < 0 && length >= -arity) ? undefined : wrongArity(name);
}
