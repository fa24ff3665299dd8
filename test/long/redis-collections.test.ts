/** Redis data at full size: a million elements in a collection, and the memory estimate. */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { beforeEach, expect, it, vi, type MockInstance } from 'vitest';

import type { Edit, Effect } from '../../src/core/store/kv/redis/model/effect.ts';
import { packEntry } from '../../src/core/store/kv/redis/stream/entry.ts';
import { idOf } from '../../src/core/store/kv/redis/stream/id.ts';
import { SNAPSHOT_CHUNK_BYTES } from '../../src/core/base/limits.ts';
import {
  chunksOf,
  expire,
  loadChunks,
  RedisState,
  set,
} from '../core/store/kv/redis/redis-state.ts';

const MILLION = 1_000_000;
/** For compiled code, and slabs that are not full yet. */
const SLACK_BYTES = MILLION;

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

/** Node.js does not count resizable buffers, so the tests find the slabs as they are resized. */
let resize: MockInstance<ArrayBuffer['resize']>;
beforeEach(() => {
  resize = vi.spyOn(ArrayBuffer.prototype, 'resize');
  return () => resize.mockRestore();
});

function memoryNow(): { heapBytes: number; totalBytes: number } {
  // The second collection waits until the buffers that the first has found are freed.
  collectGarbage();
  collectGarbage();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  const slabs = [...new Set(resize.mock.contexts as ArrayBuffer[])];
  const slabBytes = slabs.reduce((sum, { byteLength }) => sum + byteLength, 0);
  return { heapBytes: heapUsed, totalBytes: heapUsed + arrayBuffers + slabBytes };
}

let valueCount = 0;

/** For each type, the edit that adds element `n` to a collection of `n` elements. */
const ADDITIONS = {
  hash: (n: number): Edit => ({
    kind: 'hashPut',
    field: `field:${n}`,
    value: `value:${valueCount++}`,
  }),
  'hash with TTLs': (n: number): Edit => ({
    kind: 'hashPutExpiring',
    field: `field:${n}`,
    value: `value:${valueCount++}`,
    expiry: -60_000,
  }),
  list: (n: number): Edit => ({ kind: 'listInsert', at: n >> 1, value: `value:${n}` }),
  set: (n: number): Edit => ({ kind: 'setAdd', member: `member:${n}` }),
  zset: (n: number): Edit => ({
    kind: 'zsetPut',
    member: `member:${n}`,
    score: (n * 7_919.5) % MILLION,
  }),
  stream: (n: number): Edit => ({
    kind: 'streamAdd',
    entry: packEntry(idOf(n + 1, 0), ['field', `value:${n}`]),
  }),
};
const TYPES = Object.keys(ADDITIONS) as (keyof typeof ADDITIONS)[];

/** Applies `count` effects, and checks the estimate against the growth of the memory. */
function filled(count: number, effectOf: (n: number) => Effect): RedisState {
  const state = new RedisState();
  const before = memoryNow();
  for (let from = 0; from < count; from += 1_000) {
    state.run(Array.from({ length: 1_000 }, (_, at) => effectOf(from + at)));
    state.advance(0);
  }
  const [after, estimate] = [memoryNow(), state.machine.memoryUse];
  const grownBytes = after.totalBytes - before.totalBytes;
  expect(grownBytes).toBeLessThan(1.1 * estimate.totalBytes + SLACK_BYTES);
  expect(after.heapBytes - before.heapBytes).toBeLessThan(1.1 * estimate.heapBytes + SLACK_BYTES);
  // The leaves of a large collection count twice.
  expect(estimate.totalBytes / grownBytes).toBeLessThan(estimate.heapBytes === 0 ? 1.6 : 3);
  return state;
}

it.each(TYPES)('a %s of a million elements is saved in small chunks while it changes', (type) => {
  const effectOf = (n: number): Effect => ({
    kind: 'edit',
    db: 0,
    key: 'k',
    edit: ADDITIONS[type](n),
  });
  const state = filled(MILLION, effectOf);
  const digest = state.machine.digest();
  let size = MILLION;
  const chunks = chunksOf(state.machine.freeze(), () => state.run([effectOf(size++)]));
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(SNAPSHOT_CHUNK_BYTES + 64);
  const loaded = loadChunks(chunks);
  expect(loaded.digest()).toBe(digest);
  expect(loaded.store.redis.database(0).get('k')?.value).toHaveProperty('size', MILLION);
  expect(state.store.redis.database(0).get('k')?.value).toHaveProperty('size', size);
});

it.each(TYPES.flatMap((type) => [1, 10, 100].map((size) => [type, size] as const)))(
  'the memory estimate holds for many keys, each a %s of %i elements',
  (type, size) => {
    filled(200_000, (n) => {
      const key = `some:key:${Math.floor(n / size)}`;
      return { kind: 'edit', db: 0, key, edit: ADDITIONS[type](n % size) };
    });
  },
);

it('the memory estimate holds for strings with a TTL', () => {
  filled(400_000, (n) => {
    const key = `some:key:${n >> 1}`;
    return n % 2 === 0 ? set(key, `value:${n}`, 1) : expire(key, 3_000_000_000 + n, 1);
  });
});

it('small keys take no heap, and their memory is released when they are deleted', () => {
  const keyOf = (n: number): string => `job:${n}`;
  const before = memoryNow();
  const state = filled(400_000, (n) => {
    const edit = { kind: 'hashPut', field: 'data', value: 'x'.repeat(300) } as const;
    return { kind: 'edit', db: 0, key: keyOf(n), edit };
  });
  const fullBytes = memoryNow().totalBytes - before.totalBytes;
  expect(state.machine.memoryUse.heapBytes).toBe(0);
  const drop = (n: number): Effect => ({ kind: 'drop', db: 0, key: keyOf(n), isExpired: false });
  for (let from = 0; from < 400_000; from += 1_000) {
    // The few keys that remain are spread over all slabs.
    state.run(Array.from({ length: 990 }, (_, at) => drop(from + at)));
  }
  expect(memoryNow().totalBytes - before.totalBytes).toBeLessThan(0.15 * fullBytes);
  expect(state.store.redis.keyCount).toBe(4_000);
});

it('a stream that is read and trimmed keeps none of its old leaves or entries', () => {
  const before = memoryNow();
  const state = new RedisState();
  // With fewer streams, the slack would hide one retained entry in each.
  for (let number = 0; number < 12_000; number++) {
    const edit = (each: Edit): Effect => ({ kind: 'edit', db: 0, key: `s${number}`, edit: each });
    const entryOf = (at: number) => packEntry(idOf(at + 1, 0), ['f', 'v'.repeat(500)]);
    state.run(
      Array.from({ length: 20 }, (_, at) => edit({ kind: 'streamAdd', entry: entryOf(at) })),
    );
    state.run([edit({ kind: 'streamRemove', id: idOf(20, 0) })]);
    state.run(Array.from({ length: 18 }, () => edit({ kind: 'streamTrim', count: 1 })));
  }
  const grownBytes = memoryNow().heapBytes - before.heapBytes;
  expect(grownBytes).toBeLessThan(1.1 * state.machine.memoryUse.heapBytes + SLACK_BYTES);
});
