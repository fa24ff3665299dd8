/**
 * The base class of the commands that run a verb, which is an operation such as `put` or `get`
 * (syntax/verb.ts). oclif's arguments and flags are derived from those that the verb declares.
 */

import { string } from '@oclif/core/args';
import { boolean, custom } from '@oclif/core/flags';
import type { Arg, Flag, Input, ParserOutput } from '@oclif/core/interfaces';
import type { Value } from '../../core/client/index.ts';
import type { DirectoryFlags } from '../base/cluster-command.ts';
import { timeoutFlag } from '../base/flags.ts';
import { argument, toFlag, WORD_READERS, type Field } from '../syntax/fields.ts';
import { VERBS } from '../verbs/index.ts';
import type { Word } from '../syntax/line-syntax.ts';
import { readWords, type Verb } from '../syntax/verb.ts';
import { writeAnswer } from './operation-outcome.ts';
import { StoreCommand, type StoreFlags } from './store-command.ts';

type VerbFlags = Record<string, Flag<unknown>> & { timeout: ReturnType<typeof timeoutFlag> };
type ParsedArgs = Readonly<Record<string, string | string[] | undefined>>;
type ParsedFlags = Readonly<Record<string, unknown>>;

export abstract class VerbCommand extends StoreCommand {
  async run(): Promise<void> {
    const { args, flags } = await this.parse<StoreFlags & ParsedFlags, ParsedFlags, ParsedArgs>();
    const words = Object.values(args).flatMap((word) => word ?? []);
    await this.runVerb(flags, words);
  }

  /** Replaces the name of a host in --node by the id, which is what a verb reads. */
  protected override async parse<
    F extends ParsedFlags,
    B extends ParsedFlags,
    A extends ParsedFlags,
  >(options?: Input<F, B, A>, argv?: string[]): Promise<ParserOutput<F, B, A>> {
    const parsed = await super.parse(options, argv);
    const flags = parsed.flags as DirectoryFlags & { node?: string };
    if (flags.node !== undefined && !/^\d+$/.test(flags.node))
      flags.node = String(await this.nodeId(this.reachCluster(flags), flags.node));
    return parsed;
  }

  /** Runs the operation that the words and flags describe, and prints its answer. */
  protected async runVerb(
    flags: StoreFlags & ParsedFlags,
    words: readonly string[],
    input?: Value,
  ): Promise<void> {
    const operation = readCommand(VERBS.get(this.commandName)!, flags, words, input);
    writeAnswer(this.output, operation, await this.answerTo(operation, flags));
  }
}

export function readCommand<R>(
  verb: Verb<R>,
  flags: ParsedFlags,
  words: readonly (string | Word)[],
  input?: Value,
): R {
  const given = Object.keys(verb.flags).flatMap((name) => {
    const value = flags[toFlag(name).slice(2)] as string | boolean | undefined;
    return value === undefined || value === false ? [] : [[name, argument(String(value))] as const];
  });
  const positional = words.map((word) => (typeof word === 'string' ? argument(word) : word));
  return readWords(verb, positional, new Map(given), input);
}

/**
 * `optional` names an argument that the command can also get elsewhere, such as from standard
 * input.
 */
export function argsOf<Name extends string>(
  verb: { readonly args: Readonly<Record<Name, Field>> },
  optional?: NoInfer<Name>,
): Record<Name, Arg<string | undefined>> {
  const args = Object.entries<Field>(verb.args).map(([name, { type, description, isRequired }]) => {
    const required = isRequired === true && name !== optional;
    return [name, string({ description, required, multiple: type === 'keys', ignoreStdin: true })];
  });
  return Object.fromEntries(args) as Record<Name, Arg<string | undefined>>;
}

/** The verb's flags and --timeout. Help lists the command's own flags after the flag `after`. */
export function flagsOf<Own extends object>(
  verb: Verb,
  own?: Own,
  after?: string,
): Own & VerbFlags {
  const flags: Record<string, unknown> = after === undefined ? { ...own } : {};
  for (const [name, field] of Object.entries(verb.flags)) {
    if (field.notIn?.includes('command') !== true) flags[toFlag(name).slice(2)] = flagOf(field);
    if (name === after) Object.assign(flags, own);
  }
  return { ...flags, timeout: timeoutFlag() } as Own & VerbFlags;
}

function flagOf({ type, description, placeholder, choices }: Field): unknown {
  if (type === 'switch') return boolean({ description });
  return custom({
    description: type === 'pid' ? `${description}, by its id or its host` : description,
    ...(placeholder === undefined ? {} : { helpValue: type === 'pid' ? 'NODE' : placeholder }),
    ...(choices === undefined ? {} : { options: [...choices], default: choices[0]! }),
    // The value is checked here because oclif adds the name of the flag to the error.
    parse: async (text) => {
      const context = { words: [], flags: new Map(), input: undefined };
      // Values and host names are checked later, once --text and the cluster are known.
      if (type !== 'value' && (type !== 'pid' || /^\d+$/.test(text)))
        WORD_READERS[type](argument(text), context);
      return await Promise.resolve(text);
    },
  })();
}

export function onlyNodeFlag() {
  return custom({
    description: 'ask no other node; a follower passes the request on to the leader',
    helpValue: 'NODE',
    exclusive: ['node'],
  })();
}
