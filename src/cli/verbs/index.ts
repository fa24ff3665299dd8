/**
 * The operations on keys as people name them: the changes, from core/operations, and the two reads.
 *
 * Commands, lines and JSON objects all end here, so a verb means the same wherever it is written.
 */

import type { Consistency, Value } from '../../core/client/index.js';
import {
  keysOf as keysOfChange,
  type Condition,
  type Operation,
} from '../../core/kv/operations/index.js';

/**
 * What a person or a program said of an operation, by name: the words and flags of a command or a
 * line, or the fields of a JSON object. Each method throws if what was said is not of its kind.
 */
export interface Arguments {
  key(name: string): string;
  keys(name: string): readonly string[];
  value(name: string): Value;
  /** A number from 0 to 2^64 - 1. */
  amount(name: string): bigint | undefined;
  count(name: string, min: number): number | undefined;
  text(name: string): string | undefined;
  /** The number of a node. */
  pid(name: string): number | undefined;
  isTrue(name: string): boolean;
  /** The error for something that makes no sense beside the rest. */
  wrong(name: string, problem: string, next?: readonly string[]): Error;
}

/** The same by name, as `Arguments` reads it. */
export type Said = Readonly<
  Record<string, Value | string | readonly string[] | bigint | number | boolean | undefined>
>;

interface WriteVerb<O> {
  readonly usage: string;
  readonly summary: string;
  parse(given: Arguments): O;
  print(operation: O): Said;
}

const WRITES: { readonly [K in Operation['kind']]: WriteVerb<Extract<Operation, { kind: K }>> } = {
  put: {
    usage: 'put KEY VALUE [--text|--base64] [--if-absent|--if-version N]',
    summary: 'store a value',
    parse: (given) => {
      const [key, value] = [given.key('key'), given.value('value')];
      return { kind: 'put', key, value, condition: parseCondition(given) };
    },
    print: ({ key, value, condition }) => ({
      key,
      value,
      ifAbsent: condition?.kind === 'absent',
      ifVersion: condition?.kind === 'version' ? condition.version : undefined,
    }),
  },
  delete: {
    usage: 'del KEYS…',
    summary: 'remove keys; print how many had a value',
    parse: (given) => ({ kind: 'delete', keys: given.keys('keys') }),
    print: ({ keys }) => ({ keys }),
  },
  increment: {
    usage: 'incr KEY [BY]',
    summary: 'add to a number and print the sum',
    parse: (given) => ({
      kind: 'increment',
      key: given.key('key'),
      by: given.amount('by') ?? 1n,
    }),
    print: ({ key, by }) => ({ key, by }),
  },
  compareAndSet: {
    usage: 'cas KEY OLD NEW [--text|--base64]',
    summary: 'replace a value that is the expected one',
    parse: (given) => ({
      kind: 'compareAndSet',
      key: given.key('key'),
      expected: given.value('old'),
      replacement: given.value('new'),
    }),
    print: ({ key, expected, replacement }) => ({ key, old: expected, new: replacement }),
  },
};

function parseCondition(given: Arguments): Condition | undefined {
  const version = given.count('ifVersion', 0);
  const isIfAbsent = given.isTrue('ifAbsent');
  if (version === undefined) return isIfAbsent ? { kind: 'absent' } : undefined;
  if (isIfAbsent)
    throw given.wrong('ifVersion', 'and ifAbsent exclude each other', ['choose one of them']);
  return { kind: 'version', version };
}

export interface ScanRequest {
  readonly prefix: string;
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly limit: number | undefined;
  readonly isReverse: boolean;
  readonly isKeysOnly: boolean;
}

export type KeyOperation =
  | {
      readonly kind: 'change';
      readonly operation: Operation;
      /** Repeats an earlier request at most once (C5). */
      readonly requestId: string | undefined;
      /** The node to ask first. */
      readonly node: number | undefined;
    }
  | {
      readonly kind: 'get';
      readonly key: string;
      readonly fallback: string | undefined;
      readonly consistency: Consistency;
      readonly node: number | undefined;
    }
  | { readonly kind: 'scan'; readonly request: ScanRequest };

/** What `usage` says, taken apart. Names are those of `Arguments`: `--if-absent` is `ifAbsent`. */
export interface Verb {
  readonly usage: string;
  readonly summary: string;
  readonly words: readonly string[];
  readonly minWords: number;
  readonly maxWords: number;
  /** Flags without a word behind them. */
  readonly switches: readonly string[];
  readonly options: readonly string[];
  readonly parse: (given: Arguments) => KeyOperation;
}

const GET = declareVerb({
  usage: 'get KEY [--default X] [--consistency local [--node N]]',
  summary: 'print the value of a key',
  parse: (given) => ({
    kind: 'get',
    key: given.key('key'),
    fallback: given.text('default'),
    consistency: parseConsistency(given),
    node: given.pid('node'),
  }),
});

const SCAN = declareVerb({
  usage: 'scan [PREFIX] [--from KEY] [--to KEY] [--limit N] [--reverse] [--keys]',
  summary: 'list keys and values in the order of the keys',
  parse: (given) => ({
    kind: 'scan',
    request: {
      prefix: given.text('prefix') ?? '',
      from: given.text('from'),
      to: given.text('to'),
      limit: given.count('limit', 1),
      isReverse: given.isTrue('reverse'),
      isKeysOnly: given.isTrue('keys'),
    },
  }),
});

const CHANGES = Object.values(WRITES).map((declaration) => {
  return declareVerb({
    usage: `${declaration.usage} [--request-id ID] [--node N]`,
    summary: declaration.summary,
    parse: (given) => {
      const operation = declaration.parse(given);
      const requestId = given.text('requestId');
      return { kind: 'change', operation, requestId, node: given.pid('node') };
    },
  });
});

const [FIRST_CHANGE, ...OTHER_CHANGES] = CHANGES;

/** In the order in which people need them. */
export const VERBS: ReadonlyMap<string, Verb> = new Map(
  [FIRST_CHANGE!, GET, ...OTHER_CHANGES, SCAN].map((verb) => [firstWord(verb.usage), verb]),
);

export const VERB_NAMES = [...VERBS.keys()];

function declareVerb(verb: Pick<Verb, 'usage' | 'summary' | 'parse'>): Verb {
  const words: string[] = [];
  const switches: string[] = [];
  const options: string[] = [];
  let minWords = 0;
  let maxWords = 0;
  const parts = verb.usage.matchAll(/--([a-z\d-]+)( \w+)?|(\[?)\b([A-Z]+)\b(…?)/g);
  for (const [, flag, operand, bracket, word = '', many] of parts) {
    if (flag !== undefined) (operand === undefined ? switches : options).push(toCamel(flag));
    else {
      words.push(word.toLowerCase());
      if (bracket === '') minWords += 1;
      maxWords += many === '' ? 1 : Infinity;
    }
  }
  return { ...verb, words, minWords, maxWords, switches, options };
}

function parseConsistency(given: Arguments): Consistency {
  const text = given.text('consistency') ?? 'linearizable';
  if (text === 'local' || text === 'linearizable') return text;
  throw given.wrong('consistency', 'is linearizable or local', ['--consistency local']);
}

export function toCamel(flag: string): string {
  return flag.replaceAll(/-([a-z])/g, (_, letter: string) => letter.toUpperCase());
}

export function toFlag(name: string): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

function firstWord(text: string): string {
  return text.split(' ', 1)[0]!;
}

export function verbOf(operation: KeyOperation): string {
  if (operation.kind !== 'change') return operation.kind;
  return firstWord(WRITES[operation.operation.kind].usage);
}

/** Each key once. A scan names none: it stands between everything before and behind it. */
export function keysOf(operation: KeyOperation): readonly string[] {
  if (operation.kind === 'scan') return [];
  return operation.kind === 'get'
    ? [operation.key]
    : [...new Set(keysOfChange(operation.operation))];
}

/** What `parse` makes the same operation of. */
export function print(operation: KeyOperation): Said {
  switch (operation.kind) {
    case 'change': {
      const { operation: change, requestId, node } = operation;
      const verb: WriteVerb<Operation> = WRITES[change.kind];
      return { ...verb.print(change), requestId, node };
    }
    case 'get': {
      const { key, fallback, node } = operation;
      const consistency = operation.consistency === 'local' ? 'local' : undefined;
      return { key, default: fallback, consistency, node };
    }
    case 'scan': {
      const { prefix, from, to, limit, isReverse, isKeysOnly } = operation.request;
      const shown = prefix === '' ? undefined : prefix;
      return { prefix: shown, from, to, limit, reverse: isReverse, keys: isKeysOnly };
    }
  }
}
