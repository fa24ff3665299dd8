/**
 * The words of a line as an operation: a verb, then words and flags as its command takes them.
 */

import { COMMAND_GROUPS } from '../base/command-groups.js';
import { nearest } from '../../core/text.js';
import { toFlag } from './fields.js';
import { LineError } from './line-error.js';
import type { Statement, Word } from './line-syntax.js';
import { OTHER_WORDS } from '../base/other-words.js';
import { quoteForMessage } from '../terminal/output.js';
import { VERBS, VERB_NAMES } from './index.js';
import { readWords, usageOf, type KeyOperation, type Verb } from './verb.js';

/** `omnikv put …` is `put …`: what a message tells people to type can be pasted. LineError. */
export function parseStatement(statement: Statement): KeyOperation {
  const words = statement[0]?.text === 'omnikv' ? statement.slice(1) : statement;
  const [first] = words;
  if (first === undefined) {
    throw new LineError(statement[0]?.at ?? 0, 'an operation is missing', [verbList()]);
  }
  const verb = VERBS.get(first.text);
  if (verb === undefined) {
    const message = `there is no operation ${quoteForMessage(first.text)}`;
    throw new LineError(first.at, message, [nextFor(first.text)]);
  }
  return readVerb(first, verb, words.slice(1));
}

function nextFor(word: string): string {
  const isCommand = COMMAND_GROUPS.some(({ commands }) => commands.includes(word));
  if (isCommand) return `omnikv ${word} is a command of its own`;
  const other = OTHER_WORDS.get(word.toLowerCase());
  if (other !== undefined) return other.next;
  const guess = nearest(word, VERB_NAMES);
  return guess === undefined ? verbList() : `did you mean ${guess}?`;
}

function verbList(): string {
  return `the operations are ${VERB_NAMES.join(', ')}`;
}

function readVerb(verbWord: Word, verb: Verb, typed: Statement): KeyOperation {
  const words: Word[] = [];
  const flags = new Map<string, Word>();
  let areFlagsOver = false;
  for (let at = 0; at < typed.length; at += 1) {
    const word = typed[at]!;
    const isFlag = !areFlagsOver && word.text.startsWith('-') && word.text !== '-';
    const [, flag = '', value] = /^([^=]*)(?:=([^]*))?$/.exec(word.text) ?? [];
    const name = isFlag ? flagName(verb, flag) : undefined;
    // `--name='two words'` is one word, and a flag: what is quoted is its value.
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
function flagName(verb: Verb, flag: string): string | undefined {
  return Object.keys(verb.flags).find((name) => flag === toFlag(name) || flag === `--${name}`);
}

function unknownFlag(word: Word, verb: Verb): LineError {
  const guess = nearest(word.text, Object.keys(verb.flags).map(toFlag));
  const next = [
    ...(guess === undefined ? [] : [guess]),
    'quotes around a key or a value that begins with -',
    usageOf(verb),
  ];
  return new LineError(word.at, `there is no flag ${quoteForMessage(word.text)} here`, next);
}

function checkCount(verbWord: Word, verb: Verb, words: readonly Word[], last?: Word): void {
  const args = Object.entries(verb.args);
  const extra = args.at(-1)?.[1].type === 'keys' ? undefined : words[args.length];
  if (extra !== undefined) {
    const message = `one word too many: ${quoteForMessage(extra.text)}`;
    throw new LineError(extra.at, message, ['put quotes around a word with spaces', usageOf(verb)]);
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

/** `word` is the last word of the statement. */
function missing(word: Word, verb: Verb, message: string): LineError {
  if (word.isBeforeComment !== true) return new LineError(word.at, message, [usageOf(verb)]);
  const next = "put quotes around a word that begins with #: '#ff0000'";
  return new LineError(word.at, `${message}; # began a comment`, [next, usageOf(verb)]);
}
