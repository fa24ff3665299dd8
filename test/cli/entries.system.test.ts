/** `omnikv entries` beside running nodes. */

import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TempCluster } from '../support/temp-cluster.ts';

const cluster = new TempCluster();
beforeAll(async () => {
  await cluster.ok('init', '--nodes', '1', '--redis');
  await cluster.ok('start');
});
afterAll(async () => await cluster.dispose());

it('shows the last acknowledged write as decided', async () => {
  await cluster.ok('put', 'key', '5');
  expect(await cluster.ok('entries')).toMatch(/decided +put key 5/);
});

it('shows a FLUSHALL as a flush, and a DEL as a drop', async () => {
  const redis = new Redis({ path: cluster.path('run/redis.sock') });
  try {
    await redis.mset(Array.from({ length: 40 }, (_, i) => `k${i}`));
    await redis.del('k0');
    await redis.flushall();
  } finally {
    redis.disconnect();
  }
  expect(await cluster.ok('entries')).toMatch(/redis: drop "k0" [^]*redis: flush database 0 /);
});
