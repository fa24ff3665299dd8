/**
 * R8: no step allocates a buffer for each of its keys, because V8 may do a millisecond of garbage
 * collection for each buffer.
 */

import { afterEach, beforeAll, expect, test, vi } from 'vitest';

import { KvApplication } from '../../../../src/core/store/kv/kv-application.ts';
import { OrderedKeys } from '../../../../src/core/store/kv/table/ordered-keys.ts';
import { Rows } from '../../../../src/core/store/kv/table/rows.ts';

const ROW_COUNT = 128 * 1_024;
/** V8 keeps an array up to this size in its own heap. */
const MAX_HEAP_BYTES = 64;
const BYTES = { kind: 'bytes', value: new Uint8Array(100).fill(7) } as const;

const rows = new Rows();

beforeAll(() => {
  for (let at = 0; at < ROW_COUNT; at++) rows.add(`k${at}`, BYTES, 1);
});

afterEach(() => vi.unstubAllGlobals());

function countBuffers(step: () => void): number {
  let count = 0;
  for (const type of [ArrayBuffer, Uint8Array, Int32Array, Uint32Array, Float64Array]) {
    const construct = (_: unknown, args: unknown[]): object => {
      const created = Reflect.construct(type, args) as { readonly byteLength: number };
      const isView = args[0] instanceof ArrayBuffer;
      if (!isView && created.byteLength > MAX_HEAP_BYTES) count += 1;
      return created;
    };
    vi.stubGlobal(type.name, new Proxy(type, { construct }));
  }
  step();
  vi.unstubAllGlobals();
  return count;
}

test('scattered writes and TTLs during a snapshot share few buffers', () => {
  const frozen = rows.freeze();
  const count = countBuffers(() => {
    for (let row = 0; row < ROW_COUNT; row += 1_024) {
      rows.set(row, BYTES, 2);
      rows.setExpiry(row, 1_000);
    }
  });
  frozen.thaw();
  expect(count).toBeLessThan(40);
});

test('a bulk sort can pause after each buffer', () => {
  const keys = new OrderedKeys(rows);
  for (let row = 0; row < ROW_COUNT; row++) keys.added(row, ROW_COUNT);
  let hasMore = keys.sortIn(Infinity, () => true);
  const counts = new Set<number>();
  while (hasMore) counts.add(countBuffers(() => (hasMore = keys.sortIn(Infinity, () => true))));
  expect(counts).toEqual(new Set([0, 1]));
});

test('reads of many binary values share few buffers', () => {
  const store = new KvApplication(undefined);
  const keys = Array.from({ length: 1_000 }, (_, at) => `k${at}`);
  for (const key of keys)
    store.execute({ kind: 'put', key, value: BYTES, condition: undefined }, 1);
  const all = { prefix: '', from: undefined, to: undefined, isReverse: false, isKeysOnly: false };
  const values: unknown[] = [];
  const count = countBuffers(() => {
    values.push(...store.scan({ ...all, limit: keys.length }).items.map(({ value }) => value));
    values.push(...keys.map((key) => store.get(key)?.value));
  });
  expect(count).toBeLessThan(10);
  expect(values).toEqual(Array.from({ length: 2 * keys.length }, () => BYTES));
});
