/** The table of all commands, and the checks that Redis makes before it runs or queues one. */

import type { Logger } from '../../platform/ports/index.js';
import type { Arguments, CommandSignature, ConnectionCommand } from '../model/connection.js';
import { COUNTER_COMMANDS } from './counters.js';
import { asCString, wrongArity } from '../../keyspace/model/errors.js';
import { EXPIRY_COMMANDS } from './expiry.js';
import { KEY_SPACE_COMMANDS } from './key-space.js';
import { KEY_COMMANDS } from './keys.js';
import { ALL_KEYS, NO_KEYS, type DataCommand, type KeyPositions } from './plan.js';
import { scriptCommands } from './scripts.js';
import { STRING_COMMANDS } from './strings.js';
import { SUBSTRING_COMMANDS } from './substrings.js';

/** These commands change the transaction state of their connection, which implements them. */
export interface TransactionCommand extends CommandSignature {
  readonly kind: 'transaction';
  readonly name: 'multi' | 'exec' | 'discard' | 'watch' | 'unwatch';
  readonly keys: KeyPositions;
}

export type Command<C> = DataCommand | TransactionCommand | ConnectionCommand<C>;

const TRANSACTION_COMMANDS: readonly TransactionCommand[] = [
  { kind: 'transaction', name: 'multi', arity: 1, keys: NO_KEYS },
  { kind: 'transaction', name: 'exec', arity: 1, keys: NO_KEYS },
  { kind: 'transaction', name: 'discard', arity: 1, keys: NO_KEYS },
  { kind: 'transaction', name: 'watch', arity: -2, keys: ALL_KEYS },
  { kind: 'transaction', name: 'unwatch', arity: 1, keys: NO_KEYS },
];

/** Redis quotes at most about this many bytes of an unknown command's arguments. */
const QUOTED_BYTES = 128;

export class CommandTable<C> {
  readonly commands: readonly Command<C>[];
  /** Has each name in lower and in upper case, so that the usual spellings need no conversion. */
  readonly #byName = new Map<string, Command<C>>();

  constructor(connectionCommands: readonly ConnectionCommand<C>[], logger: Logger) {
    this.commands = [
      ...STRING_COMMANDS,
      ...SUBSTRING_COMMANDS,
      ...COUNTER_COMMANDS,
      ...EXPIRY_COMMANDS,
      ...KEY_COMMANDS,
      ...KEY_SPACE_COMMANDS,
      ...scriptCommands(logger),
      ...TRANSACTION_COMMANDS,
      ...connectionCommands,
    ];
    for (const command of this.commands) {
      this.#byName.set(command.name, command).set(command.name.toUpperCase(), command);
    }
  }

  find(name: string): Command<C> | undefined {
    return this.#byName.get(name) ?? this.#byName.get(name.toLowerCase());
  }
}

/** Returns the message for a wrong number of arguments or an unknown subcommand. */
export function checkSignature(
  { name, arity, subcommands }: CommandSignature,
  args: Arguments,
): string | undefined {
  if (subcommands === undefined || args.length === 1) return checkArity(name, arity, args);
  const subcommand = args[1]!.toLowerCase();
  if (Object.hasOwn(subcommands, subcommand)) {
    return checkArity(`${name}|${subcommand}`, subcommands[subcommand]!, args);
  }
  return `unknown subcommand '${asCString(args[1]!)}'. Try ${name.toUpperCase()} HELP.`;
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
