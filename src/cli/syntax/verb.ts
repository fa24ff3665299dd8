/**
 * A verb is an operation that users can type, such as `put` or `scan`. It declares its arguments
 * and flags as data. The command line, the line syntax of `batch` and `shell`, JSON input, usage
 * and completion are all derived from that, so a verb means the same wherever it is written.
 */

import { omnikv, type Advice } from '../../core/base/advice/index.ts';
import type {
  Client,
  Consistency,
  Operation,
  Value,
  VersionedValue,
} from '../../core/client/index.ts';
import { keysOf as keysOfWrite } from '../../core/store/kv/operations/index.ts';
import type { JsonObject, Output } from '../terminal/output.ts';
import { versionedToJson, writeValue } from '../terminal/render-value.ts';
import {
  toFlag,
  WORD_READERS,
  type Field,
  type Fields,
  type FieldValue,
  type ValuesOf,
} from './fields.ts';
import { LineError } from './line-error.ts';
import { quoteWord, type Word } from './line-syntax.ts';

export interface WriteRequest {
  readonly kind: 'change';
  readonly operation: Operation;
  /** The id of an earlier request to retry, which then takes effect at most once (C5). */
  readonly requestId: string | undefined;
  /** The node to ask first. */
  readonly node: number | undefined;
  /** Says that a statement inside a transaction is probably not what the user meant. */
  readonly warning?: string | undefined;
  /** The Unix time at which the put of an export expires. It replaces the put's TTL. */
  readonly expiresAtMs?: number | undefined;
}

export interface GetRequest {
  readonly kind: 'get';
  readonly key: string;
  readonly fallback: string | undefined;
  readonly showsMeta?: true | undefined;
  readonly consistency: Consistency;
  readonly node: number | undefined;
}

export interface GetManyRequest {
  readonly kind: 'getMany';
  readonly keys: readonly string[];
  readonly consistency: Consistency;
  readonly node: number | undefined;
}

/** Reads the size of the stored data and its limit, the quota. */
export interface UsageRequest {
  readonly kind: 'usage';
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
  /** The user accepts that the keys which only Redis clients can read are left out. */
  readonly isNativeOnly?: true | undefined;
  readonly consistency: Consistency;
  readonly node: number | undefined;
}

export type KeyOperation = WriteRequest | GetRequest | GetManyRequest | ScanRequest | UsageRequest;

/** The result of a successful operation, ready to be shown. */
export interface Answer {
  readonly json: JsonObject;
  readonly print?: (output: Output) => void;
  /** The values that were read. */
  readonly found?: readonly VersionedValue[];
  /** The last key of a scan that a limit has ended. */
  readonly lastKey?: string | undefined;
}

export interface RunOptions {
  readonly deadlineMs: number;
  readonly changesAs: 'oneShots' | 'sessions';
}

export type Values = Readonly<Record<string, FieldValue | undefined>>;

/** What is needed to print a request. */
export interface PrintedForm<R, A extends Fields = Fields, F extends Fields = Fields> {
  readonly name: string;
  readonly args: A;
  readonly flags: F;
  valuesOf(request: R): Values;
}

/** What is needed to print a request and to read it back. */
export interface Syntax<
  R,
  A extends Fields = Fields,
  F extends Fields = Fields,
> extends PrintedForm<R, A, F> {
  /** Puts positional words that may come in another order into the order of `args`. */
  readonly arrange?: (words: readonly Word[]) => readonly Word[];
  /** The inverse of `valuesOf`. Throws an OmnikvError if the values do not fit together. */
  build(values: ValuesOf<A> & ValuesOf<F>): R;
}

export interface Verb<
  R = KeyOperation,
  A extends Fields = Fields,
  F extends Fields = Fields,
> extends Syntax<R, A, F> {
  readonly summary: string;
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

export const READ_FLAGS = {
  consistency: {
    type: 'text',
    description: 'how fresh the answer must be',
    choices: ['linearizable', 'local'],
  },
  node: NODE,
} as const;

/** Infers the types of the values that `build` receives from the fields. */
export function defineVerb<R, const A extends Fields, const F extends Fields>(
  verb: Verb<R, A, F>,
): Verb<R, A, F> {
  return verb;
}

/** The distinct keys of a request. A request about the whole store, such as a scan, names none. */
export function keysOf(request: KeyOperation): readonly string[] {
  switch (request.kind) {
    case 'get':
      return [request.key];
    case 'getMany':
      return [...new Set(request.keys)];
    case 'change':
      return [...new Set(keysOfWrite(request.operation))];
    case 'scan':
    case 'usage':
      return [];
  }
}

/** Reads a request from the positional words and the flags of a command or a line. */
export function readWords<R>(
  verb: Syntax<R>,
  typed: readonly Word[],
  flags: ReadonlyMap<string, Word> = new Map(),
  input?: Value,
): R {
  const words = verb.arrange?.(typed) ?? typed;
  const names = Object.keys(verb.args);
  const context = { words, flags, input };
  const wordOf = (name: string) => flags.get(name) ?? words[names.indexOf(name)];
  const read = (name: string, { type }: Field) => {
    const word = wordOf(name);
    return word && LineError.within(word.at, () => WORD_READERS[type](word, context));
  };
  return readFields(verb, { read, label: toFlag, placeOf: (name) => wordOf(name)?.at ?? 0 });
}

interface FieldSource {
  readonly read: (name: string, field: Field) => FieldValue | undefined;
  readonly label: (name: string) => string;
  readonly placeOf: (name: string) => number;
}

/** Checks the constraints that do not depend on the syntax, and builds the request. */
export function readFields<R>(verb: Syntax<R>, { read, label, placeOf }: FieldSource): R {
  const values: Record<string, FieldValue | undefined> = {};
  const isSet = (name: string) => values[name] !== undefined && values[name] !== false;
  const wrong = (name: string, problem: string, next: readonly Advice[] = []) =>
    new LineError(placeOf(name), `${label(name)} ${problem}`, next);
  for (const fields of [verb.args, verb.flags]) {
    for (const [name, field] of Object.entries(fields)) {
      const value = (values[name] = read(name, field));
      const { min = 0, choices, excludes } = field;
      if (typeof value === 'number' && value < min) throw wrong(name, `is at least ${min}`);
      if (typeof value === 'string' && choices?.includes(value) === false) {
        throw wrong(name, `is ${choices.join(' or ')}`, [`${toFlag(name)} ${choices.at(-1)}`]);
      }
      for (let other = excludes; other !== undefined; other = fields[other]?.excludes) {
        if (!isSet(name) || !isSet(other)) continue;
        throw wrong(name, `and ${label(other)} exclude each other`, ['choose one of them']);
      }
    }
  }
  const [firstName = ''] = Object.keys(verb.args);
  return LineError.within(placeOf(firstName), () => verb.build(values));
}

/** For example `incr KEY [BY] [--request-id ID] [--node N]`. */
export function usageOf(verb: PrintedForm<never>): string {
  const args = Object.entries(verb.args).map(([name, { type, isRequired = false }]) => {
    const word = `${name.toUpperCase()}${type === 'keys' ? '…' : ''}`;
    return isRequired ? word : `[${word}]`;
  });
  const flags: string[] = [];
  for (const [name, { placeholder, choices, excludes, notIn }] of Object.entries(verb.flags)) {
    if (notIn?.includes('help') === true) continue;
    const flag = `${toFlag(name)} ${placeholder ?? choices?.slice(1).join('|') ?? ''}`.trimEnd();
    flags.push(excludes === undefined ? flag : `${flags.pop()}|${flag}`);
  }
  return [verb.name, ...args, ...flags.map((flag) => `[${flag}]`)].join(' ');
}

export function valueAnswer(found: VersionedValue): Answer {
  return {
    json: { value: versionedToJson(found) },
    print: (output) => writeValue(output, found.value),
    found: [found],
  };
}

/** A command to suggest. A word that begins with a dash must follow `--`. */
export function keyCommand(
  verb: string,
  words: readonly string[],
  flags: readonly string[] = [],
): Advice {
  // An argument ends at a zero byte, so only the line syntax can name such a key.
  if (words.some((word) => word.includes('\0'))) {
    const line = [verb, ...flags, '--', ...words.map(quoteWord)];
    return omnikv`shell -c ${line.join(' ')}`;
  }
  const hasDash = words.some((word) => word.startsWith('-'));
  const rest = hasDash ? [...flags, '--', ...words] : [...words, ...flags];
  return omnikv`${verb} ${rest}`;
}
