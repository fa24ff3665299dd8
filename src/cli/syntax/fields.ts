/**
 * The types that the fields of a verb can have, and how each is read from a word. A verb is an
 * operation such as `put`, and its fields are its arguments and flags.
 */

import { advice, omnikv } from '../../core/base/advice/index.ts';
import { checkKey, type Value } from '../../core/client/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import {
  checked,
  numberArgument,
  parsePid,
  parseWholeNumber,
  typedValue,
} from '../base/value-argument.ts';
import { parseSize, parseTtl } from '../base/units.ts';
import { quoteForMessage } from '../terminal/output.ts';
import { LineError } from './line-error.ts';
import type { Word } from './line-syntax.ts';

export interface FieldValues {
  key: string;
  /** Accepts all remaining words. */
  keys: readonly string[];
  value: Value;
  /** A number from 0 to 2^64 - 1. */
  amount: bigint;
  count: number;
  pid: number;
  /** Milliseconds. JSON has null for `never`. */
  ttl: number | 'never';
  /** Bytes. JSON has null for `none`. */
  size: number | 'none';
  text: string;
  /** Lines of statements. JSON may also have a list, with a string or an object for each line. */
  script: string;
  switch: boolean;
}

export type FieldValue = FieldValues[keyof FieldValues];

/** An argument or a flag. Its name is also its JSON field: `ifAbsent` is `--if-absent`. */
export interface Field {
  readonly type: keyof FieldValues;
  readonly description: string;
  readonly isRequired?: boolean;
  /** The name in JSON, if it differs from the flag's by naming the unit, as `ttlMs` does. */
  readonly jsonName?: string;
  /** What help shows for the value of a flag. */
  readonly placeholder?: string;
  /** The smallest valid count. */
  readonly min?: number;
  /** The valid texts. The first is the default. */
  readonly choices?: readonly string[];
  /**
   * A flag that cannot be combined with this one. It must be declared just before this one, and the
   * flags that it excludes are excluded too.
   */
  readonly excludes?: string;
  /** Where this flag is left out: on the command line, in JSON input, or in usage lines. */
  readonly notIn?: readonly ('command' | 'json' | 'help')[];
}

export type Fields = Readonly<Record<string, Field>>;

export type ValuesOf<F extends Fields> = {
  readonly [Name in keyof F]:
    | FieldValues[F[Name]['type']]
    | (F[Name] extends { readonly isRequired: true } ? never : undefined);
};

interface WordContext {
  readonly words: readonly Word[];
  readonly flags: ReadonlyMap<string, Word>;
  /** The value that a command has read from a file or from standard input. */
  readonly input: Value | undefined;
}

export const WORD_READERS: {
  readonly [T in keyof FieldValues]: (word: Word, context: WordContext) => FieldValues[T];
} = {
  key: ({ text }) => parseKey(text),
  keys: (first, { words }) =>
    words
      .slice(words.indexOf(first))
      .map(({ at, text }) => LineError.within(at, () => parseKey(text))),
  value: valueFromWord,
  amount: ({ text }) => numberArgument(text),
  count: ({ text }) => parseWholeNumber(text),
  pid: ({ text }) => parsePid(text),
  ttl: ({ text }) => parseTtl(text),
  size: ({ text }) => parseSize(text),
  text: ({ text }) => text,
  script: ({ text }) => text,
  switch: () => true,
};

export function toFlag(name: string): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** A word of the command line, from which the shell has removed the quotes. */
export function argument(text: string): Word {
  if (!text.includes('\uFFFD')) return { text, at: 0, isQuoted: true };
  // Node replaces invalid UTF-8 with U+FFFD, which would name another key.
  const message = 'an argument holds U+FFFD, which stands for bytes that are not UTF-8';
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [advice`to store bytes as they are: printf … | ${omnikv`put KEY -`}`],
  });
}

export function parseKey(text: string): string {
  const violation = checkKey(text);
  if (violation === undefined) return text;
  const suggestions = ['a key is 1 to 1024 bytes of UTF-8'];
  throw new OmnikvError(violation.code, violation.message, { suggestions });
}

function valueFromWord(word: Word, { words, flags, input }: WordContext): Value {
  const { at, text, isQuoted } = word;
  if (input !== undefined && words.includes(word)) return input;
  if (text === '-' && !isQuoted) {
    const message = 'a line cannot read standard input';
    throw new LineError(at, message, ["write '-' to store a dash", omnikv`put KEY -`]);
  }
  return flags.has('base64') ? fromBase64(text) : typedValue(text, flags.has('text'));
}

export function fromBase64(text: string): Value {
  const value = Buffer.from(text, 'base64');
  if (value.toString('base64') === text) return checked({ kind: 'bytes', value });
  throw new OmnikvError('OMNIKV_INVALID_VALUE', `${quoteForMessage(text)} is not base64`, {
    suggestions: ['base64 with its padding, as in RFC 4648: aGVsbG8='],
  });
}
