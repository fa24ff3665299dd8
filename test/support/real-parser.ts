/** Parses a command line as the CLI does, with the real commands, but runs none of them. */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Command, Config } from '@oclif/core';
import { normalizeArgv } from '@oclif/core/help';

import { prepareArguments } from '../../src/cli/base/arguments.ts';
import { checkFlags } from '../../src/cli/base/check-flags.ts';
import { invocationOf } from '../../src/cli/base/invocation.ts';
import type { Invocation } from '../../src/core/base/advice/index.ts';

export interface Parsed {
  /** The command's name as it is typed, such as `member remove`. */
  readonly name: string;
  readonly args: Readonly<Record<string, unknown>>;
  readonly flags: Readonly<Record<string, unknown>>;
}

type CommandClass = Pick<typeof Command, 'flags' | 'baseFlags' | 'args'> &
  (new (argv: string[], config: Config) => Command);

const DIRECTORY = join(import.meta.dirname, '../../src/commands');

const COMMANDS = new Map<string, CommandClass>();
for (const file of readdirSync(DIRECTORY, { recursive: true, encoding: 'utf8' })) {
  if (!file.endsWith('.ts')) continue;
  const loaded = (await import(join(DIRECTORY, file))) as { default: CommandClass };
  COMMANDS.set(file.replace(/(?:\/index)?\.ts$/, '').replace('/', ':'), loaded.default);
}

/** The part of oclif's configuration that finding and parsing a command reads. */
const CONFIG = {
  topicSeparator: ' ',
  commandIDs: [...COMMANDS.keys()],
  findCommand: (id: string) => COMMANDS.get(id),
  runHook: () => Promise.resolve({ successes: [] }),
} as unknown as Config;

/** `words` follow `omnikv`. Throws what the user would see if the CLI rejects them. */
export async function parseCommand(words: readonly string[]): Promise<Parsed> {
  const [id = '', ...argv] = normalizeArgv(CONFIG, [...prepareArguments(words)]);
  if (['--help', '--version'].includes(id) || [id, ...argv].join() === '--all,--help')
    return { name: '', args: {}, flags: { help: true } };
  const name = id.replace(':', ' ');
  const Class = COMMANDS.get(id);
  if (Class === undefined) throw new Error(`there is no command "${name}"`);
  if (argv[0] === '--help') return { name, args: {}, flags: { help: true } };
  checkFlags(argv, { flags: { ...Class.baseFlags, ...Class.flags }, args: Class.args });
  const command = new Class(argv, CONFIG) as unknown as Pick<Command, 'run'> & {
    parse: (...given: readonly unknown[]) => Promise<Omit<Parsed, 'name'>>;
  };
  // Only `join` changes its arguments before it parses them, so only its `run` has to be entered.
  if (name !== 'join') return { name, ...(await command.parse(Class)) };
  const parse = command.parse.bind(command);
  return await new Promise((resolve, reject) => {
    command.parse = (...given) => {
      parse(...given).then((parsed) => resolve({ name, ...parsed }), reject);
      return new Promise(() => undefined);
    };
    command.run().catch(reject);
  });
}

/** Returns what a command records about a call with these words. */
export function typed(words: readonly string[], isAtTerminal = false): Invocation {
  const [id = '', ...argv] = normalizeArgv(CONFIG, [...prepareArguments(words)]);
  const { baseFlags, flags, args } = COMMANDS.get(id)!;
  const syntax = { flags: { ...baseFlags, ...flags }, args };
  return invocationOf(id.replace(':', ' '), argv, syntax, isAtTerminal);
}

/** Values that a careless rendering would split, expand, or turn into a flag. */
export const AWKWARD_VALUES = [
  'two words',
  `ada's "db"`,
  '$HOME `id` $(id) \\ !! *',
  '-x y',
  'line\nbreak; exit',
];
