/** Tab completion in `omnikv shell`: verbs (operations such as `put`), their flags, and keys. */

import { looksLikeTtl } from '../base/units.ts';
import { splitLine } from '../syntax/line-syntax.ts';
import { VERBS, VERB_NAMES } from '../verbs/index.ts';
import { toFlag } from '../syntax/fields.ts';
import { scanKey } from '../terminal/render-value.ts';

export const SHELL_WORDS = ['help', 'exit', 'quit'] as const;

export type Completion = [readonly string[], string];

/**
 * Completes the last word of `line`. `findKeys` should quickly return a few keys with the prefix.
 * Throws if the line has a syntax error.
 */
export async function completeLine(
  line: string,
  findKeys: (prefix: string) => Promise<readonly string[]>,
): Promise<Completion> {
  // The word being typed, with its escapes. Nothing is completed inside quotes.
  const typed = /(?:\\.|[^\s;'"\\])*$/.exec(line)?.[0] ?? '';
  const before = splitLine(line.slice(0, line.length - typed.length));
  const isStart = /(?:^|;)[ \t]*$/.test(line.slice(0, line.length - typed.length));
  const words = isStart ? [] : (before.at(-1) ?? []);
  if (words.length === 0) return offer([...VERB_NAMES, ...SHELL_WORDS], typed);
  const name = words[0]?.text ?? '';
  if (name === 'help') return offer(VERB_NAMES, typed);
  const verb = VERBS.get(name);
  if (verb === undefined) return [[], typed];
  if (typed.startsWith('-')) {
    return offer(Object.keys(verb.flags).map(toFlag), typed);
  }
  const hasManyKeys = Object.values(verb.args).some(({ type }) => type === 'keys');
  if (verb.name === 'transaction') return [[], typed];
  if (verb.name === 'quota') return offer(words.length === 1 ? ['none'] : [], typed);
  if (verb.name === 'expire' && words.length === 2) {
    if (!looksLikeTtl(words[1]!.text)) return offer(['never'], typed);
  } else if (words.length > 1 && !hasManyKeys) return [[], typed];
  const keys = await findKeys(typed.replaceAll(/\\(.)/g, '$1'));
  // A control character cannot be written without quotes.
  const plain = keys.filter((key) => scanKey(key) === key);
  return offer(plain.map(escapeWord), typed);
}

function offer(candidates: readonly string[], typed: string): Completion {
  const hits = candidates.filter((word) => word.startsWith(typed));
  return [hits.map((word) => `${word} `), typed];
}

/**
 * Escapes with backslashes rather than quotes, so that the result still begins with the typed text.
 */
export function escapeWord(word: string): string {
  return word.replaceAll(/[\s;'"\\]/g, '\\$&').replace(/^[#{-]/, '\\$&');
}
