/**
 * A verb declares its arguments and flags as data. The command line, the line syntax, JSON input,
 * usage and completion are all derived from that, so a verb means the same wherever it is written.
 */

import type {
  Client,
  Consistency,
  Operation,
  Value,
  VersionedValue,
} from '../../core/client/index.js';
import { commandLine } from '../../core/text.js';
import type { JsonObject, Output } from '../terminal/output.js';
import { versionedToJson, writeValue } from '../terminal/render-value.js';
import {
  FIELD_TYPES,
  toFlag,
  type Field,
  type Fields,
  type FieldValue,
  type ValuesOf,
} from './fields.js';
import { LineError } from './line-error.js';
import { quoteWord, type Word } from './line-syntax.js';

export interface WriteRequest {
  readonly kind: 'change';
  readonly operation: Operation;
  /** Repeats an earlier request at most once (C5). */
  readonly requestId: string | undefined;
  /** The node to ask first. */
  readonly node: number | undefined;
}

export interface GetRequest {
  readonly kind: 'get';
  readonly key: string;
  readonly fallback: string | undefined;
  readonly consistency: Consistency;
  readonly node: number | undefined;
}

export interface ScanRequest {
  readonly kind: 'scan';
  readonly prefix: string;
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly limit: number | undefined;
  readonly isReverse: boolean;
  readonly isKeysOnly: boolean;
  readonly consistency: Consistency;
  readonly node: number | undefined;
}

export type KeyOperation = WriteRequest | GetRequest | ScanRequest;

/** The result of a successful operation, ready to be shown. */
export interface Answer {
  readonly json: JsonObject;
  readonly print?: (output: Output) => void;
  /** The value that was read or written, if the answer is one value. */
  readonly found?: VersionedValue;
}

export interface RunOptions {
  readonly deadlineMs: number;
  readonly changesAs: 'oneShots' | 'sessions';
}

export type Values = Readonly<Record<string, FieldValue | undefined>>;

export interface Verb<R = KeyOperation, A extends Fields = Fields, F extends Fields = Fields> {
  readonly name: string;
  readonly summary: string;
  readonly args: A;
  readonly flags: F;
  build(values: ValuesOf<A> & ValuesOf<F>): R;
  /** The inverse of `build`. */
  valuesOf(request: R): Values;
  /** Throws if the operation did not succeed; an AnsweredError carries additional JSON fields. */
  run(client: Client, request: R, options: RunOptions): Promise<Answer>;
}

export const KEY = { type: 'key', description: '1 to 1024 bytes', isRequired: true } as const;
export const NODE = {
  type: 'pid',
  description: 'the node to ask first',
  placeholder: 'N',
  min: 1,
} as const;

/** Reads a request from the positional words and the flags of a command or a line. */
export function readWords<R>(
  verb: Verb<R>,
  words: readonly Word[],
  flags: ReadonlyMap<string, Word> = new Map(),
  input?: Value,
): R {
  const names = Object.keys(verb.args);
  const context = { words, flags, input };
  const wordOf = (name: string) => flags.get(name) ?? words[names.indexOf(name)];
  const read = (name: string, { type }: Field) => {
    const word = wordOf(name);
    return word && LineError.within(word.at, () => FIELD_TYPES[type].fromWord(word, context));
  };
  return readFields(verb, { read, label: toFlag, placeOf: (name) => wordOf(name)?.at ?? 0 });
}

interface FieldSource {
  readonly read: (name: string, field: Field) => FieldValue | undefined;
  readonly label: (name: string) => string;
  readonly placeOf: (name: string) => number;
}

/** Checks the constraints that do not depend on the syntax, and builds the request. */
export function readFields<R>(verb: Verb<R>, { read, label, placeOf }: FieldSource): R {
  const values: Record<string, FieldValue | undefined> = {};
  const isSet = (name: string) => values[name] !== undefined && values[name] !== false;
  const wrong = (name: string, problem: string, next: readonly string[] = []) =>
    new LineError(placeOf(name), `${label(name)} ${problem}`, next);
  for (const fields of [verb.args, verb.flags]) {
    for (const [name, field] of Object.entries(fields)) {
      const value = (values[name] = read(name, field));
      const { min = 0, choices, excludes } = field;
      if (typeof value === 'number' && value < min) throw wrong(name, `is at least ${min}`);
      if (typeof value === 'string' && choices?.includes(value) === false) {
        throw wrong(name, `is ${choices.join(' or ')}`, [`${toFlag(name)} ${choices.at(-1)}`]);
      }
      if (excludes !== undefined && isSet(name) && isSet(excludes)) {
        throw wrong(name, `and ${label(excludes)} exclude each other`, ['choose one of them']);
      }
    }
  }
  return verb.build(values);
}

/** For example `incr KEY [BY] [--request-id ID] [--node N]`. */
export function usageOf(verb: Verb): string {
  const args = Object.entries(verb.args).map(([name, { type, isRequired = false }]) => {
    const word = `${name.toUpperCase()}${type === 'keys' ? '…' : ''}`;
    return isRequired ? word : `[${word}]`;
  });
  const flags: string[] = [];
  for (const [name, { placeholder, choices, excludes }] of Object.entries(verb.flags)) {
    const flag = `${toFlag(name)} ${placeholder ?? choices?.slice(1).join('|') ?? ''}`.trimEnd();
    flags.push(excludes === undefined ? flag : `${flags.pop()}|${flag}`);
  }
  return [verb.name, ...args, ...flags.map((flag) => `[${flag}]`)].join(' ');
}

export function valueAnswer(found: VersionedValue): Answer {
  return {
    json: { value: versionedToJson(found) },
    print: (output) => writeValue(output, found.value),
    found,
  };
}

/** A command to suggest. A word that begins with a dash must follow `--`. */
export function keyCommand(
  verb: string,
  words: readonly string[],
  flags: readonly string[] = [],
): string {
  // An argument ends at a zero byte, so only the line syntax can name such a key. It has no --meta.
  if (words.some((word) => word.includes('\0'))) {
    const line = [
      verb,
      ...flags.filter((flag) => flag !== '--meta'),
      '--',
      ...words.map(quoteWord),
    ];
    return commandLine(['omnikv', 'shell', '-c', line.join(' ')]);
  }
  const hasDash = words.some((word) => word.startsWith('-'));
  const rest = hasDash ? [...flags, '--', ...words] : [...words, ...flags];
  return commandLine(['omnikv', verb, ...rest]);
}
