/**
 * The words of a line as an operation: a verb, then words and flags as its command takes them.
 */

import { COMMAND_GROUPS } from '../base/command-groups.js';
import { nearest } from '../terminal/edit-distance.js';
import { GivenWords } from './fields.js';
import { LineError } from './line-error.js';
import type { Statement, Word } from './line-syntax.js';
import { OTHER_WORDS } from '../base/other-words.js';
import { quoteForMessage } from '../terminal/output.js';
import { VERBS, VERB_NAMES, toCamel, toFlag, type KeyOperation, type Verb } from './index.js';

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
  return verb.parse(sortWords(first, verb, words.slice(1)));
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

function sortWords(verbWord: Word, verb: Verb, typed: Statement): GivenWords {
  const words: Word[] = [];
  const switches = new Set<string>();
  const options = new Map<string, Word>();
  let areFlagsOver = false;
  for (let at = 0; at < typed.length; at += 1) {
    const word = typed[at]!;
    const isFlag = !areFlagsOver && word.text.startsWith('-') && word.text !== '-';
    // `--name='two words'` is one word, and a flag: what is quoted is its value.
    const isQuoted = word.isQuoted && !/^--[a-z-]+=/.test(word.text);
    if (!isFlag || isQuoted) {
      words.push(word);
      continue;
    }
    if (word.text === '--') {
      areFlagsOver = true;
      continue;
    }
    const [, flag = '', value] = /^--([^=]*)(?:=([^]*))?$/.exec(word.text) ?? [];
    const name = toCamel(flag);
    if (verb.switches.includes(name) && value === undefined) switches.add(name);
    else if (verb.options.includes(name)) {
      if (value === undefined) at += 1;
      const given = value === undefined ? typed[at] : { ...word, text: value };
      if (given === undefined) throw usage(word, verb, `--${flag} needs a value`);
      options.set(name, given);
    } else throw unknownFlag(word, verb);
  }
  checkCount(verbWord, verb, words);
  return new GivenWords(verb, words, { options, switches });
}

function unknownFlag(word: Word, verb: Verb): LineError {
  const guess = nearest(word.text, [...verb.switches, ...verb.options].map(toFlag));
  const next = [
    ...(guess === undefined ? [] : [guess]),
    'quotes around a key or a value that begins with -',
    verb.usage,
  ];
  return new LineError(word.at, `there is no flag ${quoteForMessage(word.text)} here`, next);
}

function checkCount(verbWord: Word, verb: Verb, words: readonly Word[]): void {
  const extra = words[verb.maxWords];
  if (extra !== undefined) {
    const message = `one word too many: ${quoteForMessage(extra.text)}`;
    throw new LineError(extra.at, message, ['put quotes around a word with spaces', verb.usage]);
  }
  if (words.length >= verb.minWords) return;
  const missing = verb.words.slice(words.length, verb.minWords).join(' and ').toUpperCase();
  throw usage(words.at(-1) ?? verbWord, verb, `${verbWord.text} needs ${missing}`);
}

function usage(word: Word, verb: Verb, message: string): LineError {
  return new LineError(word.at, message, [verb.usage]);
}
