/** Rows return what was stored in them, while their neighbours change. */

import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';

import { Rows } from '../../../../src/core/store/kv/table/rows.ts';
import { utf8SizeBytes } from '../../../../src/core/base/codec/utf8.ts';
import type { Value } from '../../../../src/core/store/kv/model/value.ts';
import { aValue } from './arbitraries.ts';

const aKey = fc.oneof(
  fc.string({ maxLength: 20 }),
  fc.string({ unit: 'binary', maxLength: 20 }),
  fc.constantFrom('', 'x'.repeat(15), 'x'.repeat(16), 'x'.repeat(1_024), 'ÿ'.repeat(15), 'Ā'),
);

it('each row has its key, value and version, whatever its neighbours have', async () => {
  const row = fc.record({ key: aKey, value: aValue, version: fc.maxSafeNat() });
  await fc.assert(
    fc.property(fc.array(row, { maxLength: 30 }), fc.array(row, { maxLength: 30 }), (a, b) => {
      const rows = new Rows();
      const old = a.map(({ key, value, version }) => rows.add(key, value, version));
      for (const [i, at] of old.entries()) if (i % 2 === 0) rows.remove(at);
      const kept = a.map((item, i) => ({ item, at: old[i]! })).filter((_, i) => i % 2 === 1);
      const added = b.map((item) => ({ item, at: rows.add(item.key, item.value, item.version) }));
      for (const { item, at } of [...kept, ...added]) {
        expect(rows.get(at)).toEqual({ value: item.value, version: item.version });
        expect(rows.keyOf(at)).toBe(item.key);
        expect(rows.isKeyOf(at, item.key)).toBe(true);
        expect(rows.isKeyOf(at, `${item.key}x`)).toBe(false);
        const other = `${item.key.slice(1)}y`;
        expect(rows.isKeyOf(at, other)).toBe(item.key === other);
      }
    }),
  );
});

it('rows stay intact across page boundaries, including long keys and values stored out of line', () => {
  const rows = new Rows();
  const count = 140_000;
  const keyOf = (n: number): string =>
    n % 1_000 === 0 ? `a key of many characters ${n}` : `k${n}`;
  const valueOf = (n: number): Value =>
    n % 1_001 === 0 ? { kind: 'text', value: `v${n}` } : { kind: 'u64', value: BigInt(n) };
  for (let n = 0; n < count; n++) assert.equal(rows.add(keyOf(n), valueOf(n), n), n);
  for (const end of [0, 8_192, 16_384, 131_072, count - 5]) {
    for (let n = Math.max(0, end - 3); n < end + 3; n++) {
      expect([rows.keyOf(n), rows.get(n)]).toEqual([keyOf(n), { value: valueOf(n), version: n }]);
    }
  }
  for (let n = 0; n < count; n += 77) expect(rows.get(n).value).toEqual(valueOf(n));
  for (let n = 0; n < count; n += 1_000) expect(rows.keyOf(n)).toBe(keyOf(n));
});

it('a row compares with a key as their UTF-8 bytes do', async () => {
  const aText = aKey.filter((key) => utf8SizeBytes(key) !== undefined);
  await fc.assert(
    fc.property(aText, aText, (a, b) => {
      const rows = new Rows();
      const row = rows.add(a, { kind: 'u64', value: 0n }, 0);
      const expected = Buffer.compare(Buffer.from(a), Buffer.from(b));
      expect(Math.sign(rows.compareKey(row, b))).toBe(expected);
    }),
  );
});

it('a removed row has no key until it is used again, for a key of another length or kind', () => {
  const rows = new Rows();
  const row = rows.add('é'.repeat(100), { kind: 'text', value: 'long' }, 1);
  rows.remove(row);
  expect(rows.keyOf(row)).toBeUndefined();
  expect(rows.add('b', { kind: 'u64', value: 2n }, 2)).toBe(row);
  expect(rows.keyOf(row)).toBe('b');
  expect(rows.get(row)).toEqual({ value: { kind: 'u64', value: 2n }, version: 2 });
});

it('a removed row matches no key of any length', () => {
  const rows = new Rows();
  const row = rows.add('', { kind: 'u64', value: 0n }, 0);
  rows.remove(row);
  for (let length = 0; length < 400; length++) {
    expect(rows.isKeyOf(row, '\0'.repeat(length))).toBe(false);
  }
});

it('rows beyond the first page behave like the others', () => {
  const rows = new Rows();
  const all = Array.from({ length: 20_000 }, (_, n) =>
    rows.add(`k${n}`, { kind: 'u64', value: BigInt(n) }, n),
  );
  for (const [n, row] of all.entries()) {
    assert.equal(rows.keyOf(row), `k${n}`);
    assert.deepEqual(rows.get(row), { value: { kind: 'u64', value: BigInt(n) }, version: n });
  }
});

it('R6: a free row is reused without an allocation, even the first row of a page', () => {
  const rows = new Rows();
  const value: Value = { kind: 'u64', value: 1n };
  const firstOfSecondPage = 2 ** 17;
  for (let i = 0; i <= firstOfSecondPage; i++) rows.add(`k${i}`, value, i);
  const made = vi.fn();
  const { ArrayBuffer: Original } = globalThis;
  class Counted extends Original {
    constructor(sizeBytes: number) {
      super(sizeBytes);
      made(sizeBytes);
    }
  }
  vi.stubGlobal('ArrayBuffer', Counted);
  try {
    rows.remove(firstOfSecondPage);
    expect(rows.add('again', value, 7)).toBe(firstOfSecondPage);
    expect(made).not.toHaveBeenCalled();
    for (let i = 1; i < firstOfSecondPage; i++) rows.add(`l${i}`, value, i);
    expect(made).not.toHaveBeenCalled();
    rows.add('first of the third page', value, 1);
    expect(made).toHaveBeenCalledTimes(1);
  } finally {
    vi.unstubAllGlobals();
  }
});

it('the total length of strings, bytes and long keys stays exact through all changes', () => {
  const rows = new Rows();
  expect(rows.besideLength).toBe(0);
  rows.add('number', { kind: 'u64', value: 5n }, 1);
  const text = rows.add('text', { kind: 'text', value: 'x'.repeat(30) }, 2);
  for (let i = 0; i < 5_000; i++) rows.add(`n${i}`, { kind: 'u64', value: 5n }, 3);
  rows.add('bytes', { kind: 'bytes', value: new Uint8Array(40) }, 4);
  const long = rows.add('a key that is too long for a record', { kind: 'u64', value: 5n }, 5);
  expect(rows.besideLength).toBe(105);
  rows.set(text, { kind: 'text', value: 'y' }, 6);
  expect(rows.besideLength).toBe(76);
  const loaded = new Rows();
  const frozen = rows.freeze();
  for (let part = frozen.next(); part !== undefined; part = frozen.next()) loaded.load(part);
  expect(loaded.besideLength).toBe(76);
  rows.set(text, { kind: 'u64', value: 5n }, 7);
  rows.remove(long);
  expect(rows.besideLength).toBe(40);
});
