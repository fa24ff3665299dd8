import { expect, it } from 'vitest';

import { withRealRedis } from '../features/redis/engine/differential/real-redis.ts';
import { exactLru, hitRateOf, type Cache } from '../features/redis/engine/skewed-load.ts';
import { PAGE, replicaHitRate } from '../features/redis/replica/skewed-cache.ts';

const LOAD = { keyCount: 100_000, requestCount: 200_000, skew: 0.9 };

it('keeps nine tenths of the hit rate of Redis with as many keys, beside a queue', async () => {
  const { ofRedis, capacity } = await withRealRedis(2, async (redis) => {
    await redis([['CONFIG', 'SET', 'maxmemory', '4mb', 'maxmemory-policy', 'allkeys-lru']]);
    const cache: Cache = {
      read: async (keys) =>
        (await redis(keys.map((key) => ['GET', key]))).map((r) => r !== 'null $'),
      fill: (keys) => redis(keys.map((key) => ['SET', key, PAGE])),
    };
    const hitRate = await hitRateOf(cache, LOAD);
    const [size] = await redis([['DBSIZE']]);
    return { ofRedis: hitRate, capacity: Number(size!.slice(1)) };
  });
  const exact = await hitRateOf(exactLru(capacity), LOAD);
  const rates = { capacity, ofRedis, exact };
  for (const db of [0, 1]) {
    const hitRate = await replicaHitRate({ policy: 'allkeys-lru', db, capacity }, LOAD);
    console.log({ ...rates, db, hitRate });
    // Redis's LRU clock counts seconds, so its hit rate depends on the speed of the machine.
    expect(hitRate).toBeGreaterThan(0.9 * Math.max(ofRedis, exact));
  }
}, 300_000);
