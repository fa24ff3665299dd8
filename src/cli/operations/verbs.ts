/**
 * The operations on keys as people name them: the changes, from core/operations, and the two reads.
 *
 * Commands, lines and JSON objects all end here, so a verb means the same wherever it is written.
 */

import type { Consistency } from '../../core/client/index.js';
import {
  DECLARATIONS,
  declarationOf,
  keysOf as keysOfChange,
  type Arguments,
  type Operation,
  type Said,
} from '../../core/kv/operations/index.js';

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

const CHANGES = Object.values(DECLARATIONS).map((declaration) => {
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
  return firstWord(DECLARATIONS[operation.operation.kind].usage);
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
      return { ...declarationOf(change).print(change), requestId, node };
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
