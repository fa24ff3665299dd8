/** A node answers pings only between the slices of an exchange, so they must be short (R8). */

import { expect, test } from 'vitest';

import { REDIS_SLICE_EFFECTS } from '../../../../../src/core/base/limits/redis-execution.ts';
import { stagingOf } from '../../../../../src/core/store/kv/redis/replacement.ts';
import { encodeEffects, RedisState, set } from './redis-state.ts';

const KEY_COUNT = 5_000;

test.each(['', 'page:'])('a slice of an exchange moves at most 512 keys (prefix %j)', (prefix) => {
  const state = new RedisState();
  state.run(Array.from({ length: KEY_COUNT }, (_, at) => set(`page:${at}`, 'v', stagingOf(0))));
  const { store, machine } = state;
  const effects = encodeEffects([{ kind: 'exchange', db: 0, prefix, isNativeOnly: false }]);
  const applier = store.beginEffects(effects, machine.appliedIdx, machine.level);
  for (let isDone = false; !isDone;) {
    const before = store.keyCount;
    isDone = applier.run(REDIS_SLICE_EFFECTS);
    expect(store.keyCount - before).toBeLessThanOrEqual(512);
  }
  expect(store.keyCount).toBe(KEY_COUNT);
});
