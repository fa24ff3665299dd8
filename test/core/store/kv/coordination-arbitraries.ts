/** Random operations of feature levels 2 and 3, over so few keys and locks that they collide often. */

import * as fc from 'fast-check';

import type { Condition } from '../../../../src/core/store/kv/model/condition.ts';
import type { Value } from '../../../../src/core/store/kv/model/value.ts';
import type {
  Check,
  KeyOperation,
  Operation,
  Statement,
} from '../../../../src/core/store/kv/operations/index.ts';

const aKey = fc.constantFrom('a', 'b', 'é', 'a key that does not fit its record', '鍵');
const aTtl = fc.integer({ min: 1, max: 60 });
const anIndex = fc.nat(40);
const maybe = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined, freq: 2 });
const of = <K extends string, T extends object>(
  kind: K,
  fields: { [F in keyof T]: fc.Arbitrary<T[F]> },
) => fc.record(fields).map((record) => ({ kind, ...(record as T) }));

const aValue: fc.Arbitrary<Value> = fc.oneof(
  of('u64', { value: fc.constantFrom(0n, 1n, 2n, 2n ** 64n - 1n) }),
  of('text', { value: fc.constantFrom('', 'ü', 'x'.repeat(100)) }),
  of('bytes', { value: fc.constantFrom(Uint8Array.of(1), new Uint8Array(70)) }),
);

const aCondition: fc.Arbitrary<Condition> = fc.oneof(
  of('absent', {}),
  of('present', {}),
  of('version', { version: anIndex }),
  of('equal', { value: aValue }),
);

const aKeyOperation: fc.Arbitrary<KeyOperation> = fc.oneof(
  of('put', { key: aKey, value: aValue, condition: maybe(aCondition) }),
  of('put', { key: aKey, value: aValue, condition: fc.constant(undefined), ttlMs: aTtl }),
  of('put', {
    key: aKey,
    value: aValue,
    condition: maybe(aCondition),
    ttlMs: fc.constant('keep' as const),
  }),
  of('delete', { keys: fc.array(aKey, { minLength: 1, maxLength: 3 }) }),
  of('delete', { keys: fc.tuple(aKey), condition: aCondition }),
  of('increment', { key: aKey, by: fc.bigInt(0n, 2n) }),
  of('decrement', { key: aKey, by: fc.bigInt(0n, 2n) }),
  of('compareAndSet', { key: aKey, expected: aValue, replacement: aValue }),
  of('touch', { key: aKey, ttlMs: maybe(aTtl), condition: maybe(aCondition) }),
);

const skips = fc.nat(3);
const aRedisStatement: fc.Arbitrary<Statement> = fc.oneof(
  of('guard', {
    key: aKey,
    test: fc.oneof(
      of('present', {}),
      of('sameBytes', { value: aValue }),
      of('expiresWithin', { ms: fc.nat(60) }),
    ),
    isNegated: fc.boolean(),
    skips,
  }),
  of('add', { key: aKey, by: fc.constantFrom(-(2n ** 63n), -2n, 0n, 1n, 2n ** 63n - 1n), skips }),
  of('copy', { from: aKey, key: aKey }),
  of('prolong', { key: aKey, byMs: fc.nat(60) }),
  of('read', { key: aKey, isRequired: fc.constant(true as const) }),
);

const aCheck: fc.Arbitrary<Check> = fc.oneof(
  of('key', { key: aKey, condition: aCondition }),
  of('held', { ticket: anIndex }),
);
const tickets = fc.array(anIndex, { minLength: 1, maxLength: 12 });

export const aCoordinationOperation: fc.Arbitrary<Operation> = fc.oneof(
  { weight: 6, arbitrary: aKeyOperation },
  {
    weight: 3,
    arbitrary: of('transaction', {
      checks: fc.array(aCheck, { maxLength: 1 }),
      statements: fc.array(fc.oneof(aKeyOperation, of('read', { key: aKey }), aRedisStatement), {
        maxLength: 5,
      }),
      onError: fc.constantFrom('abort' as const, 'continue' as const),
    }),
  },
  {
    weight: 3,
    arbitrary: of('acquire', {
      name: fc.constantFrom('job', 'pool'),
      limit: fc.constantFrom(1, 1, 2),
      ttlMs: aTtl,
      label: fc.constantFrom('', 'worker ü'),
      waits: fc.boolean(),
    }),
  },
  of('renew', { tickets }),
  of('release', { tickets }),
  of('setQuota', { quotaBytes: maybe(fc.integer({ min: 1, max: 2_000 })) }),
);
