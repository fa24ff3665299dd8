/** Generators of operations and commands, with few keys and nonces so that they collide often. */

import * as fc from 'fast-check';

import type { Command } from '../../../../src/core/store/kv/operations/command.ts';
import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { MAX_U64, type Value } from '../../../../src/core/store/kv/model/value.ts';

export const KEYS = ['a', 'ab', 'b', 'é', '\uffff', '😀', 'user/1', 'user/2'] as const;

export const aKey = fc.constantFrom(...KEYS);

export const aValue: fc.Arbitrary<Value> = fc.oneof(
  fc
    .constantFrom(0n, 1n, 5n, MAX_U64 - 1n, MAX_U64)
    .map((value) => ({ kind: 'u64' as const, value })),
  fc.constantFrom('', '5', 'x').map((value) => ({ kind: 'text' as const, value })),
  fc
    .constantFrom([], [53], [1, 2])
    .map((value) => ({ kind: 'bytes' as const, value: new Uint8Array(value) })),
);

/** The operations of feature level 1. */
export type BaseOperation = Extract<
  Operation,
  { kind: 'put' | 'delete' | 'increment' | 'compareAndSet' }
>;

export const anOperation: fc.Arbitrary<BaseOperation> = fc.oneof(
  fc.record({
    kind: fc.constant('put' as const),
    key: aKey,
    value: aValue,
    condition: fc.oneof(
      { weight: 3, arbitrary: fc.constant(undefined) },
      fc.constant({ kind: 'absent' as const }),
      fc.nat(20).map((version) => ({ kind: 'version' as const, version })),
    ),
  }),
  fc.record({ kind: fc.constant('delete' as const), keys: fc.array(aKey, { maxLength: 3 }) }),
  fc.record({
    kind: fc.constant('increment' as const),
    key: aKey,
    by: fc.constantFrom(0n, 1n, MAX_U64),
  }),
  fc.record({
    kind: fc.constant('compareAndSet' as const),
    key: aKey,
    expected: aValue,
    replacement: aValue,
  }),
);

export function nonceOf(number: number): Uint8Array {
  const nonce = new Uint8Array(16);
  new DataView(nonce.buffer).setUint32(0, number);
  return nonce;
}

export const aCommand: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 2,
    arbitrary: fc.nat(6).map((n) => ({ kind: 'register' as const, nonce: nonceOf(n) })),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constant('request' as const),
      sessionId: fc.nat(20),
      sequence: fc.nat(4),
      operation: anOperation,
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('oneShot' as const),
      nonce: fc.nat(8).map(nonceOf),
      floorIdx: fc.nat(30),
      operation: anOperation,
    }),
  },
  {
    weight: 1,
    arbitrary: fc.constant({ kind: 'configure' as const, sessionLimit: 9, oneShotLimit: 9 }),
  },
  {
    weight: 1,
    arbitrary: fc.tuple(fc.nat(3), fc.nat(3)).map(([ends, configurationId]) => ({
      kind: 'stopSign' as const,
      ends,
      next: {
        ...{ configurationId, members: [1, 2, 3], readQuorumSize: 2, writeQuorumSize: 2 },
        ...{ sinceIdx: 1, lastPid: 3 },
      },
    })),
  },
);
