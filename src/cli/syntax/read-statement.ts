/**
 * Reads the words that follow a verb (an operation name such as `put`) in a line of `batch` or
 * `shell`: arguments and flags, as the command of the same name accepts them.
 */

import { nearest } from '../../core/base/text.ts';
import { flagWordsOf, meantCommand } from '../base/extra-words.ts';
import { quoteForMessage } from '../terminal/output.ts';
import { toFlag } from './fields.ts';
import { LineError } from './line-error.ts';
import { columnOf, type Statement, type Word } from './line-syntax.ts';
import { readWords, usageOf, type Syntax } from './verb.ts';

/** Throws LineError. */
export function readStatement<R>(verb: Syntax<R>, verbWord: Word, typed: Statement): R {
  const words: Word[] = [];
  const flags = new Map<string, Word>();
  let areFlagsOver = false;
  for (let at = 0; at < typed.length; at += 1) {
    const word = typed[at]!;
    const isFlag = !areFlagsOver && word.text.startsWith('-') && word.text !== '-';
    const [, flag = '', value] = /^([^=]*)(?:=([^]*))?$/.exec(word.text) ?? [];
    const name = isFlag ? flagName(verb, flag) : undefined;
    // `--name='two words'` is still a flag, because only its value is quoted.
    const isAssignment =
      /^--[a-z-]+=/.test(word.text) || (name !== undefined && word.plain?.includes('=') === true);
    const isQuoted = word.isQuoted && !isAssignment;
    if (!isFlag || isQuoted) {
      words.push(word);
      continue;
    }
    if (word.text === '--') {
      areFlagsOver = true;
      continue;
    }
    if (name === undefined) throw unknownFlag(word, verb);
    if (verb.flags[name]!.type === 'switch') {
      if (value !== undefined)
        throw new LineError(word.at, `${flag} takes no value`, [`write ${flag} alone, or omit it`]);
      flags.set(name, word);
      continue;
    }
    const given = value === undefined ? typed[++at] : { ...word, text: value };
    if (given === undefined) throw missing(word, verb, `${flag} needs a value`);
    flags.set(name, given);
  }
  checkCount(verbWord, verb, words, typed.at(-1));
  return readWords(verb, words, flags);
}

/** The JSON spelling, --ifAbsent, is accepted too. */
function flagName(verb: Syntax<unknown>, flag: string): string | undefined {
  return Object.keys(verb.flags).find((name) => flag === toFlag(name) || flag === `--${name}`);
}

function unknownFlag(word: Word, verb: Syntax<unknown>): LineError {
  const guess = nearest(word.text, Object.keys(verb.flags).map(toFlag));
  const next = [
    ...(guess === undefined ? [] : [guess]),
    'quotes around a key or a value that begins with -',
    usageOf(verb),
  ];
  return new LineError(word.at, `there is no flag ${quoteForMessage(word.text)} here`, next);
}

function checkCount(
  verbWord: Word,
  verb: Syntax<unknown>,
  words: readonly Word[],
  last?: Word,
): void {
  const args = Object.entries(verb.args);
  const extra = args.at(-1)?.[1].type === 'keys' ? undefined : words[args.length];
  if (extra !== undefined) {
    const message = `one word too many: ${quoteForMessage(extra.text)}`;
    const next = ['put quotes around a word with spaces', usageOf(verb)];
    throw new LineError(extra.at, message, [...meantLine(verb.name, words), ...next]);
  }
  const absent = args.slice(words.length).filter(([, { isRequired }]) => isRequired);
  if (absent.length === 0) return;
  const names = absent.map(([name]) => name.toUpperCase()).join(' and ');
  throw missing(
    last?.isBeforeComment === true ? last : (words.at(-1) ?? verbWord),
    verb,
    `${verbWord.text} needs ${names}`,
  );
}

/** Returns only the words that change, because the line may have further flags. */
function meantLine(name: string, words: readonly Word[]): string[] {
  const meant = meantCommand(
    name,
    words.map(({ text }) => text),
  );
  if (meant === undefined) return [];
  return [
    meant.name === undefined ? flagWordsOf(meant).join(' ') : `${meant.name} in place of ${name}`,
  ];
}

/** `word` is the last word of the statement. */
function missing(word: Word, verb: Syntax<unknown>, message: string): LineError {
  if (word.isBeforeComment !== true) return new LineError(word.at, message, [usageOf(verb)]);
  const next = "put quotes around a word that begins with #: '#ff0000'";
  return new LineError(word.at, `${message}; # began a comment`, [next, usageOf(verb)]);
}

export function backslashWarning(line: string, statement: Statement): string | undefined {
  const word = statement.find(({ lostBackslashAt }) => lostBackslashAt !== undefined);
  if (word === undefined) return undefined;
  return (
    `column ${columnOf(line, word.lostBackslashAt!)}: a backslash was dropped, so the word is ` +
    `${quoteForMessage(word.text)}; to keep it, put the word in single quotes or write \\\\`
  );
}
