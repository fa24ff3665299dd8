/** The verbs that write: their fields, the operation that they send, and how its reply is shown. */

import { assert } from '../../core/assert.js';
import type { Operation, OperationReply, Value, VersionedValue } from '../../core/client/index.js';
import { OmnikvError, type ErrorId } from '../../core/errors.js';
import { AnsweredError } from '../terminal/answered-error.js';
import { valueToLine, versionedToJson } from '../terminal/render-value.js';
import type { Fields, ValuesOf } from './fields.js';
import {
  KEY,
  NODE,
  keyCommand,
  valueAnswer,
  type Answer,
  type Values,
  type Verb,
  type WriteRequest,
} from './verb.js';

const REQUEST_FLAGS = {
  requestId: {
    type: 'text',
    description: 'repeat the request with this id: it takes effect at most once',
    placeholder: 'ID',
  },
  node: NODE,
} as const;

/** A JSON value names its own kind, and a command reads bytes from a file. */
const TEXT = { type: 'switch', notIn: ['json'] } as const;
const BASE64 = {
  type: 'switch',
  description: 'values are bytes, written as base64',
  excludes: 'text',
  notIn: ['json', 'command'],
} as const;

interface Write<K extends Operation['kind'], A extends Fields, F extends Fields> extends Pick<
  Verb<never, A, F>,
  'name' | 'summary' | 'args' | 'flags'
> {
  readonly kind: K;
  build(values: ValuesOf<A> & ValuesOf<F>): OperationOf<NoInfer<K>>;
  valuesOf(operation: OperationOf<NoInfer<K>>): Values;
  answer(operation: OperationOf<NoInfer<K>>, reply: OperationReply): Answer;
}

type OperationOf<K> = Extract<Operation, { readonly kind: K }>;

/** Adds what all writes share: the request id, the first node to ask, and sending. */
function writeVerb<K extends Operation['kind'], const A extends Fields, const F extends Fields>(
  write: Write<K, A, F>,
): Verb<WriteRequest, A, F & typeof REQUEST_FLAGS> & { readonly kind: K } {
  return {
    ...write,
    flags: { ...write.flags, ...REQUEST_FLAGS },
    build: (values) => {
      const { requestId, node } = values as ValuesOf<typeof REQUEST_FLAGS>;
      return { kind: 'change', operation: write.build(values), requestId, node };
    },
    valuesOf: ({ operation, requestId, node }) => ({
      ...write.valuesOf(operation as OperationOf<K>),
      requestId,
      node,
    }),
    run: async (client, { operation, requestId, node }, { deadlineMs, changesAs }) => {
      // A session always talks to the leader, so a request for one node cannot use it.
      const isOneShot = changesAs === 'oneShots' || requestId !== undefined || node !== undefined;
      const reply = await client.send(operation, { isOneShot, requestId, node, deadlineMs });
      return write.answer(operation as OperationOf<K>, reply);
    },
  };
}

export const PUT = writeVerb({
  kind: 'put',
  name: 'put',
  summary: 'store a value',
  args: {
    key: KEY,
    value: { type: 'value', description: 'a number, a text, or -', isRequired: true },
  },
  flags: {
    text: { ...TEXT, description: 'the value is text, whatever it looks like' },
    base64: BASE64,
    ifAbsent: { type: 'switch', description: 'only where the key has no value' },
    ifVersion: {
      type: 'count',
      description: 'only where the key has this version',
      placeholder: 'N',
      excludes: 'ifAbsent',
    },
  },
  build: ({ key, value, ifAbsent, ifVersion: version }) => {
    if (version !== undefined)
      return { kind: 'put', key, value, condition: { kind: 'version', version } };
    return {
      kind: 'put',
      key,
      value,
      condition: ifAbsent === true ? { kind: 'absent' } : undefined,
    };
  },
  valuesOf: ({ key, value, condition }) => ({
    key,
    value,
    ifAbsent: condition?.kind === 'absent',
    ifVersion: condition?.kind === 'version' ? condition.version : undefined,
  }),
  answer: ({ key, condition }, reply) => {
    if (reply.kind === 'stored') return { json: { version: reply.version } };
    assert(reply.kind === 'conditionFailed', 'a put is stored, or its condition fails');
    const { actual } = reply;
    if (condition?.kind === 'version') throw wrongVersion(key, condition.version, actual);
    assert(actual !== undefined, '--if-absent fails only if the key has a value');
    throw conditionFailed(
      key,
      actual,
      `already has a value: ${shortValue(actual.value)} (version ${actual.version})`,
    );
  },
});

export const DEL = writeVerb({
  kind: 'delete',
  name: 'del',
  summary: 'remove keys; print how many had a value',
  args: { keys: { type: 'keys', description: 'the keys', isRequired: true } },
  flags: {},
  build: ({ keys }) => ({ kind: 'delete', keys }),
  valuesOf: ({ keys }) => ({ keys }),
  answer: (_, reply) => {
    assert(reply.kind === 'deleted', 'a delete cannot fail');
    return { json: { count: reply.count }, print: (output) => output.line(String(reply.count)) };
  },
});

export const INCR = writeVerb({
  kind: 'increment',
  name: 'incr',
  summary: 'add to a number and print the sum',
  args: { key: KEY, by: { type: 'amount', description: 'how much to add (1)' } },
  flags: {},
  build: ({ key, by = 1n }) => ({ kind: 'increment', key, by }),
  valuesOf: ({ key, by }) => ({ key, by }),
  answer: ({ key }, reply) => {
    if (reply.kind === 'number')
      return valueAnswer({ value: { kind: 'u64', value: reply.value }, version: reply.version });
    if (reply.kind === 'overflow')
      throw unchanged('OMNIKV_OVERFLOW', key, 'would be larger than 18446744073709551615');
    const problem = 'holds text or bytes, and one can add to a number only';
    throw unchanged('OMNIKV_NOT_A_NUMBER', key, problem, [keyCommand('put', [key, '5'])]);
  },
});

export const CAS = writeVerb({
  kind: 'compareAndSet',
  name: 'cas',
  summary: 'replace a value that is the expected one',
  args: {
    key: KEY,
    old: { type: 'value', description: 'the value it must have', isRequired: true },
    new: { type: 'value', description: 'the value it gets', isRequired: true },
  },
  flags: {
    text: { ...TEXT, description: 'both values are text, whatever they look like' },
    base64: BASE64,
  },
  build: ({ key, old: expected, new: replacement }) => ({
    kind: 'compareAndSet',
    key,
    expected,
    replacement,
  }),
  valuesOf: ({ key, expected, replacement }) => ({ key, old: expected, new: replacement }),
  answer: (operation, reply) => {
    if (reply.kind === 'swapped')
      return valueAnswer({ value: operation.replacement, version: reply.version });
    assert(reply.kind === 'conditionFailed', 'a cas swaps, or its condition fails');
    throw wrongValue(operation, reply.actual);
  },
});

function wrongVersion(key: string, wanted: number, actual: VersionedValue | undefined): Error {
  const problem =
    actual === undefined
      ? `has no value, and version ${wanted} was asked for`
      : `${holds(actual)}, not at version ${wanted}`;
  return conditionFailed(key, actual, problem);
}

function wrongValue(
  { key, expected, replacement }: OperationOf<'compareAndSet'>,
  actual: VersionedValue | undefined,
): Error {
  const digits = String(expected.value);
  const kinds = [actual?.value.kind, expected.kind];
  // A number and a text can look the same.
  if (kinds.includes('u64') && kinds.includes('text') && digits === String(actual?.value.value)) {
    const [held, wanted] = kinds.map((kind) => (kind === 'u64' ? 'number' : kind));
    const next = keyCommand(
      'cas',
      [key, digits, String(replacement.value)],
      held === 'text' ? ['--text'] : [],
    );
    return conditionFailed(
      key,
      actual,
      `holds the ${held} ${digits}, not the ${wanted} ${digits}`,
      [next],
    );
  }
  const found = actual === undefined ? 'has no value' : holds(actual);
  return conditionFailed(key, actual, `${found}, and ${shortValue(expected)} was asked for`);
}

function conditionFailed(
  key: string,
  actual: VersionedValue | undefined,
  problem: string,
  next?: readonly string[],
): Error {
  return new AnsweredError(unchanged('OMNIKV_CONDITION_FAILED', key, problem, next), {
    actual: actual === undefined ? null : versionedToJson(actual),
  });
}

function unchanged(
  code: ErrorId,
  key: string,
  problem: string,
  next: readonly string[] = [],
): OmnikvError {
  return new OmnikvError(code, `${JSON.stringify(key)} ${problem}`, {
    suggestions: [...next, keyCommand('get', [key], ['--meta'])],
  });
}

function holds({ value, version }: VersionedValue): string {
  return `holds ${shortValue(value)} at version ${version}`;
}

function shortValue(value: Value): string {
  const line = valueToLine(value);
  return line.length > 60 ? `${line.slice(0, 60)}…` : line;
}
