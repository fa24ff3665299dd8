/**
 * The words and flags of one operation, from a line or from a command.
 *
 * Values are typed as for `put`; bytes are typed as base64. What is wrong is said with its place.
 */

import { checkKey, type Value } from '../../core/client/index.js';
import { OmnikvError } from '../../core/errors.js';
import type { Arguments } from './index.js';
import { LineError } from './line-error.js';
import type { Word } from './line-syntax.js';
import { quoteForMessage } from '../terminal/output.js';
import {
  checked,
  numberArgument,
  parsePid,
  parseWholeNumber,
  typedValue,
} from '../base/value-argument.js';
import { toFlag, type Verb } from './index.js';

export interface GivenFlags {
  /** Flags with the words behind them, by name. */
  readonly options: ReadonlyMap<string, Word>;
  readonly switches: ReadonlySet<string>;
  /** What `-` stands for: a command has an input, a line has none. */
  readonly input?: Value | undefined;
}

const NO_FLAGS: GivenFlags = { options: new Map(), switches: new Set() };

export class GivenWords implements Arguments {
  readonly #verb: Verb;
  readonly #words: readonly Word[];
  readonly #flags: GivenFlags;

  constructor(verb: Verb, words: readonly Word[], flags: GivenFlags = NO_FLAGS) {
    this.#verb = verb;
    this.#words = words;
    this.#flags = flags;
  }

  key(name: string): string {
    return parseKey(this.#word(name)!);
  }

  keys(): readonly string[] {
    return this.#words.map(parseKey);
  }

  value(name: string): Value {
    const { switches, input } = this.#flags;
    const { at, text, isQuoted } = this.#word(name)!;
    if (switches.has('text') && switches.has('base64')) {
      throw new LineError(at, '--text and --base64 exclude each other', ['choose one of them']);
    }
    if (text === '-' && !isQuoted) {
      if (input !== undefined) return input;
      const message = '- is standard input for a command, and not a value in a line';
      throw new LineError(at, message, ["'-' is the text", 'omnikv put KEY -']);
    }
    return LineError.within(at, () => {
      if (switches.has('base64')) return checked({ kind: 'bytes', value: decodeBase64(text) });
      return typedValue(text, switches.has('text'));
    });
  }

  amount(name: string): bigint | undefined {
    return this.#read(name, numberArgument);
  }

  count(name: string, min: number): number | undefined {
    const count = this.#read(name, parseWholeNumber);
    if (count === undefined || count >= min) return count;
    throw this.wrong(name, `is at least ${min}`);
  }

  pid(name: string): number | undefined {
    return this.#read(name, parsePid);
  }

  text(name: string): string | undefined {
    return this.#word(name)?.text;
  }

  isTrue(name: string): boolean {
    return this.#flags.switches.has(name);
  }

  wrong(name: string, problem: string, next: readonly string[] = []): LineError {
    return new LineError(this.#word(name)?.at ?? 0, `${toFlag(name)} ${problem}`, next);
  }

  #word(name: string): Word | undefined {
    return this.#flags.options.get(name) ?? this.#words[this.#verb.words.indexOf(name)];
  }

  #read<T>(name: string, parse: (text: string) => T): T | undefined {
    const word = this.#word(name);
    return word && LineError.within(word.at, () => parse(word.text));
  }
}

/** A word of the command line, whose quotes the shell has taken away. */
export function argument(text: string): Word {
  if (!text.includes('\uFFFD')) return { text, at: 0, isQuoted: true };
  // Node puts U+FFFD in the place of bytes that are not UTF-8: a key would be another.
  throw new OmnikvError(
    'OMNIKV_USAGE',
    'an argument holds U+FFFD, which stands for bytes that are not UTF-8',
    {
      suggestions: ['printf … | omnikv put KEY - stores bytes as they are'],
    },
  );
}

export function parseKey({ at, text }: Pick<Word, 'at' | 'text'>): string {
  const violation = checkKey(text);
  if (violation === undefined) return text;
  throw new LineError(at, violation.message, ['a key is 1 to 1024 bytes of UTF-8'], violation.code);
}

export function decodeBase64(text: string): Uint8Array {
  const bytes = Buffer.from(text, 'base64');
  if (bytes.toString('base64') === text) return bytes;
  throw new OmnikvError('OMNIKV_INVALID_VALUE', `${quoteForMessage(text)} is not base64`, {
    suggestions: ['base64 with its padding, as RFC 4648 has it: aGVsbG8='],
  });
}
