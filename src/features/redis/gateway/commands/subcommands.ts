import type { Hint } from '../../engine/model/command.ts';
import { errorReply, type Reply } from '../../engine/model/reply.ts';
import type { GatewayCommand } from './client-state.ts';

interface Subcommand {
  /** Counts the command's name and the subcommand's name, too. */
  readonly arity: number;
  /** The arguments, as HELP shows them. */
  readonly usage?: string;
  readonly hints?: readonly Hint[];
  readonly run: GatewayCommand['run'];
}

export function unsupported(feature: string): Reply {
  return errorReply(`ERR omnikv does not support ${feature}`);
}

/** Builds a command from its subcommands, and adds HELP. `bare` runs if no subcommand is given. */
export function withSubcommands(
  name: string,
  subcommands: Readonly<Record<string, Subcommand>>,
  bare?: Subcommand['run'],
): GatewayCommand {
  const help = (): Reply => {
    const lines = Object.entries(all).map(([word, { usage = '' }]) => {
      return `${word.toUpperCase()} ${usage}`.trimEnd();
    });
    const head = `${name.toUpperCase()} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:`;
    return [head, ...lines].map((text) => ({ kind: 'status', text }));
  };
  const all: Record<string, Subcommand> = { ...subcommands, help: { arity: 2, run: help } };
  return {
    kind: 'connection',
    name,
    arity: bare === undefined ? -2 : -1,
    subcommands: Object.fromEntries(Object.entries(all).map(([word, { arity }]) => [word, arity])),
    subcommandHints: Object.fromEntries(
      Object.entries(all).map(([word, { hints }]) => [word, hints]),
    ),
    run(args, client) {
      const [, word] = args;
      return word === undefined ? bare!(args, client) : all[word.toLowerCase()]!.run(args, client);
    },
  };
}
