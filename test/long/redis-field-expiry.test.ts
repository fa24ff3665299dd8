/** A million hash fields expire at the same Unix time, with default settings. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';

import { startCluster } from '../../src/lab/testing/index.ts';

const FIELD_COUNT = 1_000_000;
const FILL_COUNT = 10_000;
const POLL = { timeout: 300_000, interval: 200 };
/** The wait for the deadline grows with the time that the machine needs to write the fields. */
const TIMEOUT = { timeout: 1_800_000 };

it.each([
  ['one hash', "'HSETEX', 'h1', 'PXAT', ARGV[2], 'FIELDS', 1, id, 'v'"],
  // A copy costs less than a new TTL, and has exactly the deadline of its original.
  ['a hash each', "'COPY', 'original', 'h' .. id, 'REPLACE'"],
])('fields in %s expire together, and cause no election', TIMEOUT, async (_, call) => {
  const cluster = await startCluster({ redis: true });
  const redis = new Redis(cluster.redisUrl!);
  onTestFinished(async () => {
    redis.disconnect();
    await cluster.close();
  });
  const electionCount = (): number => {
    const dir = join(cluster.dir, 'logs');
    const logs = readdirSync(dir).map((name) => readFileSync(join(dir, name), 'utf8'));
    return logs.join('').split('"event":"became-leader"').length - 1;
  };
  const nowMs = async () => 1_000 * Number((await redis.time())[0]);
  const fill = async (unixMs: number, count: number) => {
    const script = `for id = tonumber(ARGV[1]), ARGV[1] + ${FILL_COUNT - 1} do redis.call(${call}) end`;
    await redis.call('HSETEX', 'original', 'PXAT', unixMs, 'FIELDS', 1, 1, 'v');
    for (let id = 1; id <= count; id += FILL_COUNT) await redis.eval(script, 0, id, unixMs);
    await redis.del('original');
    await redis.hset('h1', 'kept', 'v');
  };

  // A tenth of the fields shows how long this machine needs for all.
  const startMs = await nowMs();
  await fill(startMs + 3_600_000, FIELD_COUNT / 10);
  const deadlineMs = startMs + 16 * ((await nowMs()) + 1_000 - startMs);
  await fill(deadlineMs, FIELD_COUNT);
  expect((await redis.hlen('h1')) + (await redis.dbsize())).toBe(FIELD_COUNT + 2);
  const firstCount = electionCount();
  expect(firstCount).toBeGreaterThan(0);

  await expect.poll(nowMs, { ...POLL, ...TIMEOUT }).toBeGreaterThanOrEqual(deadlineMs);
  await expect.poll(() => redis.hlen('h1'), POLL).toBe(1);
  expect(await redis.hgetall('h1')).toEqual({ kept: 'v' });
  expect(await redis.hincrby('h1', '1', 1)).toBe(1);
  await expect.poll(() => redis.dbsize(), POLL).toBe(1);
  await expect.poll(() => redis.memory('USAGE', 'h1'), POLL).toBeLessThan(1_000);
  expect(electionCount()).toBe(firstCount);
});
