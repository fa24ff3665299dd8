/**
 * The hash table of keys against a Map, while its pages split, grow and lose keys.
 */

import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { hashKey } from '../../../../src/core/store/kv/table/key-hash.ts';
import { KeyTable, NO_ROW } from '../../../../src/core/store/kv/table/key-table.ts';
import { Rows } from '../../../../src/core/store/kv/table/rows.ts';

const VALUE = { kind: 'u64', value: 0n } as const;

/** Checks each key with `assert`, which is far cheaper than `expect`. */
class Tested {
  readonly rows = new Rows();
  readonly table: KeyTable;
  readonly model = new Map<string, number>();

  constructor(
    options: { readonly hash?: (key: string) => number; readonly pageSlots?: number } = {},
  ) {
    this.table = new KeyTable(this.rows, options);
  }

  /** Adds the key if it is missing, and otherwise removes it. */
  toggle(key: string): void {
    const row = this.model.get(key);
    assert.equal(this.table.find(key), row ?? NO_ROW, key);
    if (row === undefined) {
      const added = this.rows.add(key, VALUE, 0);
      this.table.add(key, added);
      this.model.set(key, added);
    } else {
      this.table.remove(key, row);
      this.rows.remove(row);
      this.model.delete(key);
    }
  }

  /** Reads ahead in groups, as for the commands of a batch. */
  readAhead(keys: readonly string[]): void {
    for (let at = 0; at < keys.length; at += 250) this.table.readAhead(keys.slice(at, at + 250));
  }

  check(keys: Iterable<string>): void {
    expect(this.table.size).toBe(this.model.size);
    for (const key of keys) assert.equal(this.table.find(key), this.model.get(key) ?? NO_ROW, key);
  }
}

/** Many keys share few slots, so probes collide and wrap around the end of the page. */
const CROWDED: Record<string, (key: string) => number> = {
  'all alike': () => 7,
  'in the last slots': (key) => -1 - (hashKey(key) & 3),
  'each its own': hashKey,
};

describe.each(Object.entries(CROWDED))('keys whose hashes are %s', (_, hash) => {
  it('are found exactly while they are stored', async () => {
    const few = fc.integer({ min: 0, max: 20 }).map((n) => `key ${n}`);
    await fc.assert(
      fc.property(fc.array(few, { maxLength: 200 }), (steps) => {
        const tested = new Tested({ hash });
        for (const key of steps) tested.toggle(key);
        tested.check(new Set(steps));
      }),
    );
  });

  it('are still found after a read-ahead, whatever changes in between', async () => {
    const few = fc.integer({ min: 0, max: 20 }).map((n) => `key ${n}`);
    const keys = fc.array(few, { maxLength: 40 });
    await fc.assert(
      fc.property(
        keys,
        keys,
        fc.iterator(fc.boolean(), { minLength: Infinity }),
        (before, ahead, isAsked) => {
          const tested = new Tested({ hash });
          for (const key of before) tested.toggle(key);
          tested.table.readAhead(ahead);
          for (const key of ahead) if (isAsked.next().value) tested.toggle(key);
          tested.check([...before, ...ahead]);
        },
      ),
    );
  });
});

it('finds each of 30,000 keys after its pages have split, and none that was removed', () => {
  const tested = new Tested({ pageSlots: 512 });
  const keys = Array.from({ length: 30_000 }, (_, n) => `user/${n}`);
  for (const key of keys) tested.toggle(key);
  tested.check(keys);
  for (const key of keys.filter((_, n) => n % 3 === 0)) tested.toggle(key);
  tested.check(keys);
  for (const key of keys.filter((_, n) => n % 6 === 0)) tested.toggle(key);
  tested.check([...keys, 'user/30000', '']);
});

it('holds 1,700 keys that all have the same hash', () => {
  const tested = new Tested({ hash: () => 0x12345678, pageSlots: 2_048 });
  const keys = Array.from({ length: 1_700 }, (_, n) => `k${n}`);
  for (const key of keys) tested.toggle(key);
  tested.check(keys);
});

it('reading ahead does not change the table', () => {
  const tested = new Tested({ pageSlots: 512 });
  const keys = Array.from({ length: 5_000 }, (_, n) => `user/${n}`);
  for (const key of keys) tested.toggle(key);
  tested.readAhead(keys);
  expect(tested.rows.readAheadCount).toBe(5_000);
  tested.check(keys);
  tested.table.readAhead(['none', 'of', 'these']);
  for (const key of keys) tested.toggle(key);
  const before = tested.rows.readAheadCount;
  tested.readAhead(keys);
  expect(tested.rows.readAheadCount).toBe(before);
});

it('hashes a key only once if it was read ahead, even if all keys start in the same slot', () => {
  let count = 0;
  const hash = (key: string): number => {
    count += 1;
    return Number(key) << 8;
  };
  const tested = new Tested({ hash });
  const keys = Array.from({ length: 100 }, (_, n) => String(n));
  for (const key of keys) tested.toggle(key);
  count = 0;
  tested.table.readAhead(keys);
  expect(keys.map((key) => tested.table.find(key))).toEqual([...tested.model.values()]);
  expect(count).toBe(keys.length);
});

it('finds the keys of a group that exceed the read-ahead limit', () => {
  const tested = new Tested();
  const keys = Array.from({ length: 1_000 }, (_, n) => `user/${n}`);
  for (const key of keys) tested.toggle(key);
  tested.table.readAhead(keys);
  tested.check(keys);
});

it('throws instead of probing forever if a missing key is removed', () => {
  const tested = new Tested();
  tested.toggle('a');
  expect(() => {
    tested.table.remove('b', 7);
  }).toThrow('a row is not in the table under its key');
});

it('spreads keys that differ in one digit over pages and slots', () => {
  const hashes = Array.from({ length: 4_096 }, (_, n) => hashKey(`key${n}`));
  for (const part of [(hash: number) => hash >>> 24, (hash: number) => hash & 0xff]) {
    const counts = new Uint32Array(256);
    for (const hash of hashes) counts[part(hash)]! += 1;
    // 16 each on average.
    expect(Math.max(...counts)).toBeLessThan(48);
    expect(Math.min(...counts)).toBeGreaterThan(0);
  }
});

it('a table reserves all its pages before a load, splits none during it, and can grow later (R8)', () => {
  const tested = new Tested({ pageSlots: 1_024 });
  const load = (from: number): void => {
    const keys = Array.from({ length: 30_000 }, (_, i) => `k${from + i}`);
    for (const key of keys) tested.model.set(key, tested.rows.add(key, VALUE, 0));
    tested.table.addRows(keys.map((key) => tested.model.get(key)!));
    tested.check([...tested.model.keys(), 'absent']);
  };
  tested.table.reserve(30_000);
  expect(tested.table.pageCount).toBe(64);
  load(0);
  expect(tested.table.pageCount).toBe(64);
  load(30_000);
  expect(tested.table.pageCount).toBe(128);
});
