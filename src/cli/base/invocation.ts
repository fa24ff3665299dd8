/** Records how a command was called, without its secrets, so that advice can repeat the call. */

import type { Invocation, TypedPart } from '../../core/base/advice/index.ts';
import { spellingsOf, splitFlag, type Syntax } from './check-flags.ts';
import { fixedTime } from './parse-time.ts';

/** The arguments and flags that can be a URL. A stored value may be one too, and must stay as it is. */
const LOCATIONS: readonly string[] = ['file', 'archive', 'url', 'save', 'output'];

export function invocationOf(
  name: string,
  argv: readonly string[],
  syntax: Syntax,
  isAtTerminal: boolean,
): Invocation {
  const spellings = spellingsOf(syntax);
  const argumentNames = Object.keys(syntax.args);
  const nextArgument = (word: string): string => repeatable(argumentNames.shift() ?? '', word);
  const parts: TypedPart[] = [];
  const rest = [...argv];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const { flag: spelling, value } = splitFlag(word, spellings);
    const known = spellings.get(spelling);
    if (word === '--') parts.push({ words: [word, ...rest.splice(0).map(nextArgument)] });
    else if (known === undefined) parts.push({ words: [nextArgument(word)] });
    else if (value !== undefined) {
      const start = word.slice(0, word.length - value.length);
      parts.push({ flag: known.name, words: [start + repeatable(known.name, value)] });
    } else {
      const hasValue = known.isValueOptional ? isOptionalValue(rest[0]) : known.type !== 'boolean';
      const values = rest.splice(0, hasValue ? 1 : 0).map((each) => repeatable(known.name, each));
      parts.push({ flag: known.name, words: [word, ...values] });
    }
  }
  return { name: name.split(' '), parts, flagNames: Object.keys(syntax.flags), isAtTerminal };
}

/** Whether the word after a flag such as `--redis [PORT]` is its value, and not a flag or an invitation. */
export function isOptionalValue(word: string | undefined): boolean {
  return /^[^-/][^/]*$/.test(word ?? '');
}

/** Substitutes a placeholder for a secret, and for a pipe that the shell has since closed. */
function repeatable(name: string, value: string): string {
  // By the time that the advice is followed, "10m ago" may be after the mistake.
  if (name === 'at') return fixedTime(value, Date.now());
  if (name === 'invitation') return value === '-' ? value : 'INVITATION';
  if (name.endsWith('file') && /AGE-SECRET-KEY-|^\/(?:dev|proc\/\w+)\/fd\/\d\d/i.test(value))
    return 'FILE';
  if (!LOCATIONS.includes(name)) return value;
  if (value.includes('PRIVATE KEY')) return name.toUpperCase();
  // A key in a bucket may contain an @, but the bucket's name contains no colon.
  return value.replace(/^((?!omnikv:)\w+:\/\/[^:/]*:).*@/s, '$1PASSWORD@');
}
