/**
 * Converts anything that a command throws into an OmnikvError.
 *
 * oclif's parse errors become a one-line OMNIKV_USAGE; unconverted, they carry 11 kB of internals,
 * including the home directory. System errors become OMNIKV_IO, with advice for the errno. Anything
 * else is a bug and is reported as OMNIKV_INTERNAL, without a stack trace.
 */

import {
  again,
  omnikv,
  type Advice,
  type Invocation,
  type TypedPart,
} from '../../core/base/advice/index.ts';
import { oclifFlagProblemIn, oclifMissingFlagIn } from '../../core/base/error-texts.ts';
import { adviceOf, OmnikvError } from '../../core/base/errors.ts';
import { systemError } from '../../core/base/system-error.ts';
import { nearest } from '../../core/base/text.ts';
import { meantCommand } from './extra-words.ts';
import { OTHER_FLAGS } from './other-words.ts';
import { printable } from '../../core/base/text.ts';
import { quoteForMessage } from '../terminal/output.ts';
import { withOwnerAdvice } from '../../core/base/platform/node/ownership.ts';

/** Describes the command whose arguments were invalid. */
export interface CommandFacts {
  /** The name as typed, such as `leader move`. Empty if the command is unknown. */
  readonly command: string;
  readonly flags: readonly string[];
  /** The first example in the command's help, such as `omnikv crash 2`. */
  readonly example?: string | undefined;
  readonly invocation?: Invocation | undefined;
}

const NO_COMMAND: CommandFacts = { command: '', flags: [] };

export function toOmnikvError(thrown: unknown, facts: CommandFacts = NO_COMMAND): OmnikvError {
  if (thrown instanceof OmnikvError) {
    return withOwnerAdvice(withoutParserNoise(thrown, facts));
  }
  if (!(thrown instanceof Error)) {
    return new OmnikvError('OMNIKV_INTERNAL', `something was thrown: ${String(thrown)}`);
  }
  if ('oclif' in thrown) return parseError(thrown, facts);
  if ('code' in thrown && thrown.code === 'OMNIKV_INTERNAL') {
    return new OmnikvError('OMNIKV_INTERNAL', thrown.message, { cause: thrown });
  }
  if ('syscall' in thrown) {
    if (thrown.syscall === 'uv_cwd') {
      return new OmnikvError('OMNIKV_USAGE', 'the working directory no longer exists', {
        suggestions: ['cd to another directory, then try again'],
        cause: thrown,
      });
    }
    return withOwnerAdvice(systemError(thrown));
  }
  return new OmnikvError('OMNIKV_INTERNAL', `${thrown.name}: ${thrown.message}`, { cause: thrown });
}

/**
 * Removes the "Parsing --timeout \n\t…\nSee more help with --help" that oclif wraps around our
 * messages.
 */
function withoutParserNoise(error: OmnikvError, facts: CommandFacts): OmnikvError {
  const problem = oclifFlagProblemIn(error.message);
  const isUsage = error.code === 'OMNIKV_USAGE';
  if (problem === undefined && !(isUsage && error.suggestions.length === 0)) return error;
  const message = problem ?? error.message;
  const suggestions = error.suggestions.length > 0 ? adviceOf(error) : helpSuggestions(facts);
  return new OmnikvError(error.code, message, { suggestions, cause: error });
}

function parseError(thrown: Error, facts: CommandFacts): OmnikvError {
  const { message, hints } = describeParseError(thrown, facts);
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [...hints, ...helpSuggestions(facts)],
    cause: thrown,
  });
}

interface ParseErrorText {
  readonly message: string;
  readonly hints: readonly Advice[];
}

function describeParseError(thrown: Error, facts: CommandFacts): ParseErrorText {
  if ('flags' in thrown && Array.isArray(thrown.flags)) {
    return unknownFlags(thrown.flags.map(String), facts);
  }
  if ('args' in thrown && Array.isArray(thrown.args)) {
    if (thrown.constructor.name === 'RequiredArgsError') {
      const names = thrown.args.map((arg: { name: string }) => arg.name.toUpperCase());
      const hints = facts.example === undefined ? [] : [facts.example];
      return { message: `${facts.command} needs ${names.join(' and ')}`, hints };
    }
    const extra = thrown.args.map((arg: unknown) => quoteForMessage(String(arg))).join(', ');
    return {
      message: `too many arguments for ${facts.command}: ${extra}`,
      hints: [...meantAdvice(facts), 'put quotes around an argument with spaces'],
    };
  }
  const plain = thrown.message.replaceAll(/\u001b\[[0-9;]*m/g, '');
  const required = oclifMissingFlagIn(plain);
  if (required !== undefined) {
    return { message: `${facts.command} needs --${required}`, hints: [] };
  }
  const text = plain
    .replace(/\nSee more help with --help$/, '')
    .replace(/^The following errors? occurred:/, '')
    .replaceAll(/\s+/g, ' ')
    .trim();
  return { message: text, hints: [] };
}

/** The flags that `get` and `mget` share. */
const READ_FLAGS = ['dir', 'url', 'json', 'timeout', 'consistency', 'node'];

function meantAdvice({ command, invocation }: CommandFacts): readonly Advice[] {
  const parts = invocation?.parts ?? [];
  const words = parts.flatMap((part) =>
    part.flag === undefined ? part.words.slice(part.words[0] === '--' ? 1 : 0) : [],
  );
  const meant = meantCommand(command, words);
  if (meant === undefined) return [];
  const { name, args, flags } = meant;
  // `mget` lacks flags such as --db, and would read other keys without them.
  const isOwn = ({ flag }: TypedPart) => flag !== undefined && !READ_FLAGS.includes(flag);
  return name !== undefined && parts.some(isOwn) ? [] : [again(flags, { name, args })];
}

const TAKES_KEYS = /^(?:put|get|del|incr|cas|scan)$/;

function unknownFlags(flags: readonly string[], facts: CommandFacts): ParseErrorText {
  const shown = flags.map((flag) => printable(flag.slice(0, 60))).join(', ');
  const hints: Advice[] = [];
  for (const flag of flags) {
    const name = flag.replace(/^-+/, '').split('=')[0] ?? '';
    const other = OTHER_FLAGS.get(`${facts.command} --${name}`);
    if (other !== undefined) hints.push(other);
    const guess = flag.startsWith('--') ? nearest(name, facts.flags) : undefined;
    if (guess !== undefined) hints.push(`--${guess}`);
  }
  if (hints.length === 0 && TAKES_KEYS.test(facts.command)) {
    hints.push('-- before a key or a value that begins with -');
  }
  const kind = flags.length === 1 ? 'no flag' : 'no flags';
  return { message: `${facts.command} has ${kind} ${shown}`, hints };
}

function helpSuggestions(facts: CommandFacts): readonly Advice[] {
  return [helpOf(facts.command)];
}

/** `command` is the name as typed, such as `leader move`, or empty for the general help. */
export function helpOf(command: string): Advice {
  return omnikv`${command === '' ? [] : command.split(' ')} --help`;
}

/** Creates the error for arguments that are valid individually but not in combination. */
export function usageError(command: string, message: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', message, { suggestions: [helpOf(command)] });
}
