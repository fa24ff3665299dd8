/** The basic writes: their fields, the operation that they send, and how its reply is shown. */

import { omnikv } from '../../core/base/advice/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { KEY, valueAnswer } from '../syntax/verb.ts';
import {
  CONDITION_FLAGS,
  conditionOf,
  EXISTING_KEY_FLAGS,
  KIND_FLAGS,
  TTL,
  valuesOfCondition,
  writeVerb,
} from './write-verb.ts';

export const PUT = writeVerb({
  kind: 'put',
  name: 'put',
  summary: 'store a value',
  args: {
    key: KEY,
    value: { type: 'value', description: 'a number, text, or - for stdin', isRequired: true },
  },
  flags: {
    ...KIND_FLAGS,
    ttl: { ...TTL, description: 'remove the key after this time, such as 30s or 7d' },
    keepTtl: { type: 'switch', description: 'keep the TTL that the key has', excludes: 'ttl' },
    ...CONDITION_FLAGS,
  },
  build: (values) => {
    const { key, value, ttl = 'never', keepTtl } = values;
    const put = { kind: 'put', key, value, condition: conditionOf(values) } as const;
    if (keepTtl === true) return { ...put, ttlMs: 'keep' as const };
    return ttl === 'never' ? put : { ...put, ttlMs: ttl };
  },
  valuesOf: ({ key, value, ttlMs, condition }) => ({
    key,
    value,
    ...(ttlMs === 'keep' ? { keepTtl: true } : { ttl: ttlMs }),
    ...valuesOfCondition(condition),
  }),
  success: 'stored',
  answer: (_, { version }) => ({ json: { version } }),
});

export const DEL = writeVerb({
  kind: 'delete',
  name: 'del',
  summary: 'remove keys; print how many had a value',
  args: { keys: { type: 'keys', description: 'the keys', isRequired: true } },
  flags: EXISTING_KEY_FLAGS,
  build: (values) => {
    const { keys } = values;
    const condition = conditionOf(values);
    if (condition === undefined) return { kind: 'delete', keys };
    if (keys.length === 1) return { kind: 'delete', keys, condition };
    throw conditionNeedsOneKey();
  },
  valuesOf: ({ keys, condition }) => ({ keys, ...valuesOfCondition(condition) }),
  success: 'deleted',
  answer: (_, { count }) => ({ json: { count }, print: (output) => output.line(String(count)) }),
});

export function conditionNeedsOneKey(): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', 'del with a condition takes exactly one KEY', {
    suggestions: [omnikv`transaction ${'del a --if-version 3; del b --if-version 4'}`],
  });
}

export const INCR = writeVerb({
  kind: 'increment',
  name: 'incr',
  summary: 'add to a number and print the sum',
  args: { key: KEY, by: { type: 'amount', description: 'how much to add (1)' } },
  flags: {},
  build: ({ key, by = 1n }) => ({ kind: 'increment', key, by }),
  valuesOf: ({ key, by }) => ({ key, by }),
  success: 'number',
  answer: (_, { value, version }) => valueAnswer({ value: { kind: 'u64', value }, version }),
});

export const DECR = writeVerb({
  kind: 'decrement',
  name: 'decr',
  summary: 'subtract from a number and print the result',
  args: { key: KEY, by: { type: 'amount', description: 'how much to subtract (1)' } },
  flags: {},
  build: ({ key, by = 1n }) => ({ kind: 'decrement', key, by }),
  valuesOf: ({ key, by }) => ({ key, by }),
  success: 'number',
  answer: (_, { value, version }) => valueAnswer({ value: { kind: 'u64', value }, version }),
});

export const CAS = writeVerb({
  kind: 'compareAndSet',
  name: 'cas',
  summary: 'replace a value if it equals the expected one',
  args: {
    key: KEY,
    old: { type: 'value', description: 'the expected value', isRequired: true },
    new: { type: 'value', description: 'the new value', isRequired: true },
  },
  flags: KIND_FLAGS,
  build: ({ key, old: expected, new: replacement }) => ({
    kind: 'compareAndSet',
    key,
    expected,
    replacement,
  }),
  valuesOf: ({ key, expected, replacement }) => ({ key, old: expected, new: replacement }),
  success: 'swapped',
  answer: ({ replacement }, { version }) => valueAnswer({ value: replacement, version }),
});
