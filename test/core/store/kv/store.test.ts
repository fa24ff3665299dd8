/**
 * The store against a model that is too simple to be wrong.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { OperationReply } from '../../../../src/core/store/kv/operations/command.ts';
import {
  type VersionedValue,
  MAX_U64,
  type Value,
} from '../../../../src/core/store/kv/model/value.ts';
import { executeStatement } from '../../../../src/core/store/kv/execute/execute-statement.ts';
import { Store } from '../../../../src/core/store/kv/store.ts';
import type { ScanRange } from '../../../../src/core/store/kv/model/scan.ts';
import {
  MAX_SCAN_BYTES,
  MAX_SCAN_LIMIT,
  MAX_VALUE_BYTES,
} from '../../../../src/core/base/limits.ts';
import { anOperation, KEYS, type BaseOperation as Operation } from './arbitraries.ts';
import { EVERYTHING } from './scan-range.ts';

const u64 = (value: bigint): Value => ({ kind: 'u64', value });
const text = (value: string): Value => ({ kind: 'text', value });
const put = (key: string, value: Value): Operation => ({
  kind: 'put',
  key,
  value,
  condition: undefined,
});

/** Values by their printed form, so that equality needs no code of the product. */
const print = (value: Value): string =>
  `${value.kind}:${value.kind === 'bytes' ? [...value.value].join() : value.value.toString()}`;

class Model {
  readonly data = new Map<string, VersionedValue>();

  execute(operation: Operation, index: number): OperationReply {
    if (operation.kind === 'delete') {
      const held = new Set(operation.keys.filter((key) => this.data.has(key)));
      for (const key of held) this.data.delete(key);
      return { kind: 'deleted', count: held.size };
    }
    const actual = this.data.get(operation.key);
    if (operation.kind === 'increment') {
      const held = actual?.value ?? u64(0n);
      if (held.kind !== 'u64') return { kind: 'notANumber' };
      const before = held.value;
      if (before + operation.by > MAX_U64) return { kind: 'overflow' };
      this.data.set(operation.key, { value: u64(before + operation.by), version: index });
      return { kind: 'number', value: before + operation.by, version: index };
    }
    if (operation.kind === 'compareAndSet') {
      if (actual === undefined || print(actual.value) !== print(operation.expected)) {
        return { kind: 'conditionFailed', actual };
      }
      this.data.set(operation.key, { value: operation.replacement, version: index });
      return { kind: 'swapped', version: index };
    }
    const { condition } = operation;
    if (condition?.kind === 'absent' && actual !== undefined) {
      return { kind: 'conditionFailed', actual };
    }
    if (condition?.kind === 'version' && actual?.version !== condition.version) {
      return { kind: 'conditionFailed', actual };
    }
    this.data.set(operation.key, { value: operation.value, version: index });
    return { kind: 'stored', version: index };
  }

  scan(bounds: ScanRange): { key: string; version: number }[] {
    const keys = [...this.data.keys()]
      .sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
      .filter((key) => key.startsWith(bounds.prefix))
      .filter((key) => bounds.from === undefined || order(key, bounds.from) >= 0)
      .filter((key) => bounds.to === undefined || order(key, bounds.to) < 0);
    if (bounds.isReverse) keys.reverse();
    return keys
      .slice(0, bounds.limit)
      .map((key) => ({ key, version: this.data.get(key)!.version }));
  }
}

const order = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));

const someBounds: fc.Arbitrary<ScanRange> = fc.record({
  prefix: fc.constantFrom('', 'a', 'user/', '😀', 'zz', '\ud7ff', '\u{10ffff}'),
  from: fc.option(fc.constantFrom(...KEYS, '', 'user/'), { nil: undefined }),
  to: fc.option(fc.constantFrom(...KEYS, '', 'user/2\0'), { nil: undefined }),
  limit: fc.integer({ min: 1, max: 5 }),
  isReverse: fc.boolean(),
  isKeysOnly: fc.constant(false),
});

it('answers and scans as the model does, in any order of operations and scans', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(anOperation, someBounds), { maxLength: 60 }), (steps) => {
      const store = new Store();
      const model = new Model();
      for (const [at, step] of steps.entries()) {
        if ('kind' in step) {
          expect(executeStatement(store, step, at + 1)).toEqual(model.execute(step, at + 1));
        } else {
          const { items, hasMore } = store.scan(step);
          const all = model.scan({ ...step, limit: 1_000 });
          expect(items.map(({ key, version }) => ({ key, version }))).toEqual(model.scan(step));
          expect(hasMore).toBe(all.length > items.length);
        }
      }
      expect([...store.entries()].map((item) => item.key)).toEqual(
        model.scan(EVERYTHING).map((item) => item.key),
      );
      for (const key of KEYS) expect(store.get(key)).toEqual(model.data.get(key));
      expect(store.size).toBe(model.data.size);
    }),
    { numRuns: 400 },
  );
});

describe('a scan backwards from the end of a prefix', () => {
  const scanned = (keys: readonly string[], bounds: Partial<ScanRange>): string[] => {
    const store = new Store();
    for (const [at, key] of keys.entries()) executeStatement(store, put(key, u64(1n)), at + 1);
    return store.scan({ ...EVERYTHING, isReverse: true, ...bounds }).items.map((item) => item.key);
  };

  it('skips the keys after the prefix', () => {
    expect(scanned(['a', 'ab', 'b', 'c'], { prefix: 'a' })).toEqual(['ab', 'a']);
    expect(scanned(['a', 'ab', 'b', 'c'], { prefix: 'a', to: 'c' })).toEqual(['ab', 'a']);
    expect(scanned(['a', 'ab', 'b', 'c'], { prefix: 'a', to: 'ab' })).toEqual(['a']);
  });

  it('handles the surrogate range, which holds no keys, and the last code point', () => {
    expect(scanned(['\ud7ffx', '\ue000'], { prefix: '\ud7ff' })).toEqual(['\ud7ffx']);
    expect(scanned(['a\u{10ffff}x', 'b'], { prefix: 'a\u{10ffff}' })).toEqual(['a\u{10ffff}x']);
    expect(scanned(['\u{10ffff}x'], { prefix: '\u{10ffff}' })).toEqual(['\u{10ffff}x']);
  });
});

it('keeps thousands of keys in order while they are added and removed', async () => {
  await fc.assert(
    fc.property(
      fc.iterator(fc.nat(6_000), { minLength: Infinity }),
      fc.nat(4),
      (stream, scansEvery) => {
        const store = new Store();
        const model = new Set<string>();
        for (let step = 0; step < 8_000; step++) {
          const key = `k${stream.next().value as number}`;
          if (model.has(key) && step % 3 === 0) {
            executeStatement(store, { kind: 'delete', keys: [key] }, step);
            model.delete(key);
          } else {
            executeStatement(store, put(key, u64(1n)), step);
            model.add(key);
          }
          if (scansEvery > 0 && step % (scansEvery * 500) === 0)
            store.scan({ ...EVERYTHING, limit: 1 });
          if (scansEvery === 1) store.sortKeys(1);
        }
        expect([...store.entries()].map((item) => item.key)).toEqual([...model].sort());
      },
    ),
    { numRuns: 8 },
  );
});

it('does not grow when keys are added and removed without a scan', () => {
  const store = new Store();
  for (let round = 0; round < 20_000; round++) {
    executeStatement(store, put('k', u64(1n)), round);
    executeStatement(store, { kind: 'delete', keys: ['k'] }, round);
  }
  expect([...store.entries()]).toEqual([]);
  expect(store.sortKeys(0)).toBe(false);
});

describe('a scan', () => {
  it('stops at its byte limit, but always returns at least one item', () => {
    const store = new Store();
    const large: Value = { kind: 'bytes', value: new Uint8Array(MAX_VALUE_BYTES) };
    for (const key of ['a', 'b', 'c']) executeStatement(store, put(key, large), 1);
    const first = store.scan(EVERYTHING);
    expect(first.items.map((item) => item.key)).toEqual(['a']);
    expect(first.hasMore).toBe(true);
    const last = store.scan({ ...EVERYTHING, from: 'b\0' });
    expect(last.items.map((item) => item.key)).toEqual(['c']);
    expect(last.hasMore).toBe(false);
    expect(MAX_SCAN_BYTES).toBeLessThanOrEqual(MAX_VALUE_BYTES);
  });

  it('of keys only omits the values, and does not count their bytes', () => {
    const store = new Store();
    const large: Value = { kind: 'bytes', value: new Uint8Array(MAX_VALUE_BYTES) };
    for (const key of ['a', 'b', 'c']) executeStatement(store, put(key, large), 7);
    const { items } = store.scan({ ...EVERYTHING, isKeysOnly: true });
    expect(items.map((item) => [item.key, item.version])).toEqual([
      ['a', 7],
      ['b', 7],
      ['c', 7],
    ]);
    expect(
      items.every((item) => item.value.kind === 'bytes' && item.value.value.length === 0),
    ).toBe(true);
  });

  it('returns at most MAX_SCAN_LIMIT items', () => {
    const store = new Store();
    for (let at = 0; at <= MAX_SCAN_LIMIT; at++) executeStatement(store, put(`k${at}`, u64(1n)), 1);
    const { items, hasMore } = store.scan({ ...EVERYTHING, limit: Number.MAX_SAFE_INTEGER });
    expect(items).toHaveLength(MAX_SCAN_LIMIT);
    expect(hasMore).toBe(true);
  });
});

describe('increment', () => {
  it('counts a missing key from 0 and is exact beyond 2^53', () => {
    const store = new Store();
    expect(
      executeStatement(store, { kind: 'increment', key: 'n', by: 9007199254740993n }, 3),
    ).toEqual({
      kind: 'number',
      value: 9007199254740993n,
      version: 3,
    });
  });

  it('changes nothing on overflow or on a string', () => {
    const store = new Store();
    executeStatement(store, put('n', u64(MAX_U64)), 1);
    executeStatement(store, put('t', text('5')), 2);
    expect(executeStatement(store, { kind: 'increment', key: 'n', by: 1n }, 3)).toEqual({
      kind: 'overflow',
    });
    expect(executeStatement(store, { kind: 'increment', key: 't', by: 1n }, 4)).toEqual({
      kind: 'notANumber',
    });
    expect(store.get('n')).toEqual({ value: u64(MAX_U64), version: 1 });
    expect(store.get('t')).toEqual({ value: text('5'), version: 2 });
  });
});

it('counts a key that is named twice in a delete once', () => {
  const store = new Store();
  executeStatement(store, put('a', u64(1n)), 1);
  expect(executeStatement(store, { kind: 'delete', keys: ['a', 'a', 'b'] }, 2)).toEqual({
    kind: 'deleted',
    count: 1,
  });
});
