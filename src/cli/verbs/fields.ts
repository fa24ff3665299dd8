/**
 * The types that the fields of a verb can have, and how each is read from a word and from JSON.
 *
 * A JSON value is a whole number below 2^53, or {"kind":"u64"|"text"|"bytes","value":"…"} as in
 * responses. A bare string is rejected, because "5" could mean the number or the text.
 */

import { checkKey, type Value } from '../../core/client/index.js';
import { OmnikvError } from '../../core/errors.js';
import {
  checked,
  numberArgument,
  parsePid,
  parseWholeNumber,
  typedValue,
} from '../base/value-argument.js';
import { quoteForMessage, type JsonObject } from '../terminal/output.js';
import { LineError } from './line-error.js';
import type { Word } from './line-syntax.js';

interface FieldValues {
  key: string;
  /** Accepts all remaining words. */
  keys: readonly string[];
  value: Value;
  /** A number from 0 to 2^64 - 1. */
  amount: bigint;
  count: number;
  pid: number;
  text: string;
  switch: boolean;
}

export type FieldValue = FieldValues[keyof FieldValues];

/** An argument or a flag. Its name is also its JSON field: `ifAbsent` is `--if-absent`. */
export interface Field {
  readonly type: keyof FieldValues;
  readonly description: string;
  readonly isRequired?: boolean;
  /** What help shows for the value of a flag. */
  readonly placeholder?: string;
  /** The smallest valid count. */
  readonly min?: number;
  /** The valid texts. The first is the default. */
  readonly choices?: readonly string[];
  /** The flag declared just before this one, if the two cannot be used together. */
  readonly excludes?: string;
  /** The syntaxes that do not have this flag. */
  readonly notIn?: readonly ('command' | 'json')[];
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

interface JsonContext {
  readonly name: string;
  readonly field: Field;
  readonly wrong: (name: string, problem: string, next: readonly string[]) => LineError;
}

interface FieldType<T> {
  fromWord(word: Word, context: WordContext): T;
  fromJson(json: unknown, context: JsonContext): T;
}

export const FIELD_TYPES: { readonly [T in keyof FieldValues]: FieldType<FieldValues[T]> } = {
  key: { fromWord: ({ text }) => parseKey(text), fromJson: keyFromJson },
  keys: {
    fromWord: (first, { words }) =>
      words
        .slice(words.indexOf(first))
        .map(({ at, text }) => LineError.within(at, () => parseKey(text))),
    fromJson: (json, context) => {
      if (Array.isArray(json)) return json.map((item) => keyFromJson(item, context));
      throw context.wrong(context.name, 'is not a list', [`"${context.name}":["a","b"]`]);
    },
  },
  value: { fromWord: valueFromWord, fromJson: valueFromJson },
  amount: {
    fromWord: ({ text }) => numberArgument(text),
    fromJson: (json, context) => {
      if (typeof json === 'number') return exactNumber(json, context);
      // A JSON number cannot hold every u64, so a string of digits is accepted as well.
      if (typeof json === 'string') return numberArgument(json);
      throw context.wrong(context.name, 'is not a number', [`"${context.name}":1`]);
    },
  },
  count: { fromWord: ({ text }) => parseWholeNumber(text), fromJson: countFromJson },
  pid: {
    fromWord: ({ text }) => parsePid(text),
    fromJson: (json, context) => parsePid(String(countFromJson(json, context))),
  },
  text: {
    fromWord: ({ text }) => text,
    fromJson: (json, { name, wrong }) => {
      if (typeof json === 'string') return json;
      throw wrong(name, 'is not a string', [`"${name}":"…"`]);
    },
  },
  switch: {
    fromWord: () => true,
    fromJson: (json, { name, wrong }) => {
      if (typeof json === 'boolean' || json === null) return json === true;
      throw wrong(name, 'is neither true nor false', [`"${name}":true`]);
    },
  },
};

export function toFlag(name: string): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

export function isJsonObject(json: unknown): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

/** A word of the command line, from which the shell has removed the quotes. */
export function argument(text: string): Word {
  if (!text.includes('\uFFFD')) return { text, at: 0, isQuoted: true };
  // Node replaces invalid UTF-8 with U+FFFD, which would name another key.
  const message = 'an argument holds U+FFFD, which stands for bytes that are not UTF-8';
  throw new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: ['printf … | omnikv put KEY - stores bytes as they are'],
  });
}

function parseKey(text: string): string {
  const violation = checkKey(text);
  if (violation === undefined) return text;
  const suggestions = ['a key is 1 to 1024 bytes of UTF-8'];
  throw new OmnikvError(violation.code, violation.message, { suggestions });
}

function keyFromJson(json: unknown, { name, wrong }: JsonContext): string {
  if (typeof json === 'string') return parseKey(json);
  throw wrong(name, 'is not a key: a string of 1 to 1024 bytes', [`"${name}":"a"`]);
}

function valueFromWord({ at, text, isQuoted }: Word, { flags, input }: WordContext): Value {
  if (input !== undefined) return input;
  if (text === '-' && !isQuoted) {
    const message = '- is standard input for a command, and not a value in a line';
    throw new LineError(at, message, ["'-' is the text", 'omnikv put KEY -']);
  }
  return flags.has('base64') ? fromBase64(text) : typedValue(text, flags.has('text'));
}

const VALUE_FORMS = [
  '{"kind":"u64","value":"5"}',
  '{"kind":"text","value":"hello"}',
  '{"kind":"bytes","value":"aGVsbG8="}',
];

function valueFromJson(json: unknown, context: JsonContext): Value {
  const { name, wrong } = context;
  if (typeof json === 'number') return { kind: 'u64', value: exactNumber(json, context) };
  if (!isJsonObject(json) || typeof json.value !== 'string') {
    throw wrong(name, 'is not a value: a number, or an object that names its kind', VALUE_FORMS);
  }
  const { kind, value } = json;
  // Responses include `version`, and must be valid as input.
  const extra = Object.keys(json).find((key) => !['kind', 'value', 'version'].includes(key));
  if (extra !== undefined) throw wrong(extra, 'is not a field of a value', VALUE_FORMS);
  if (kind === 'u64') return { kind, value: numberArgument(value) };
  if (kind === 'text') return checked({ kind, value });
  if (kind === 'bytes') return fromBase64(value);
  throw wrong(name, 'has no kind of ours', VALUE_FORMS);
}

function countFromJson(json: unknown, { name, field: { min = 0 }, wrong }: JsonContext): number {
  if (typeof json === 'number' && Number.isSafeInteger(json) && json >= min) return json;
  throw wrong(name, `is not a whole number from ${min}`, [`"${name}":${min + 1}`]);
}

function exactNumber(json: number, { name, wrong }: JsonContext): bigint {
  if (Number.isSafeInteger(json) && json >= 0 && !Object.is(json, -0)) return BigInt(json);
  const next = '{"kind":"u64","value":"18446744073709551615"} is exact';
  throw wrong(name, 'is not a whole number from 0 to 2^53 - 1', [next]);
}

function fromBase64(text: string): Value {
  const value = Buffer.from(text, 'base64');
  if (value.toString('base64') === text) return checked({ kind: 'bytes', value });
  throw new OmnikvError('OMNIKV_INVALID_VALUE', `${quoteForMessage(text)} is not base64`, {
    suggestions: ['base64 with its padding, as RFC 4648 has it: aGVsbG8='],
  });
}
