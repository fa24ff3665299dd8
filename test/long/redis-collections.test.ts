/** Redis data at full size: a million elements in a collection, and the memory estimate. */

import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';

import type { Edit, Effect } from '../../src/core/kv/redis/effect.js';
import { packEntry } from '../../src/core/kv/redis/stream/entry.js';
import { idOf } from '../../src/core/kv/redis/stream/id.js';
import { SNAPSHOT_CHUNK_BYTES } from '../../src/core/limits.js';
import { chunksOf, expire, loadChunks, RedisState, set } from '../kv/redis/redis-state.js';

const MILLION = 1_000_000;

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

let valueCount = 0;

/** For each type, the edit that adds element `n` to a collection of `n` elements. */
const ADDITIONS = {
  // Hashes share equal values, but the estimate must hold if all values differ.
  hash: (n: number): Edit => ({
    kind: 'hashPut',
    field: `field:${n}`,
    value: `value:${valueCount++}`,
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

/** Applies `count` effects, and checks the estimate against the growth of the heap. */
function filled(count: number, effectOf: (n: number) => Effect): RedisState {
  const state = new RedisState();
  const before = heapBytes();
  for (let from = 0; from < count; from += 1_000) {
    state.run(Array.from({ length: 1_000 }, (_, at) => effectOf(from + at)));
    state.advance(0);
  }
  const ratio = state.machine.memoryUse.heapBytes / (heapBytes() - before);
  expect(ratio).toBeGreaterThan(0.9);
  expect(ratio).toBeLessThan(1.6);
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
