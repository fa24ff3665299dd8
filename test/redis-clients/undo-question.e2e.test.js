/** An undo at a terminal takes back a flush without a backup. */

import Redis from 'ioredis';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { TempCluster } from '../support/temp-cluster.ts';
import { onTerminal } from '../support/undo-cluster.ts';

const jobOf = (queue) => JSON.stringify({ class: 'Mail', args: [], queue, jid: queue });

const cluster = new TempCluster();
beforeAll(async () => {
  await cluster.ok('init', '--redis');
  await cluster.ok('start');
  await cluster.ok('put', 'key', '5');
});
afterAll(() => cluster.dispose());

// This test comes first, because the store must never have had a queue.
it("an undo offers to keep a store's first job, if that arrives during its question", async () => {
  const redis = new Redis({ path: cluster.path('run', 'redis.sock') });
  onTestFinished(() => redis.disconnect());
  await redis.flushall();
  const job = jobOf('first');
  const { status, stdout } = await onTerminal(cluster, 'y\ny\n', ['undo'], () =>
    redis.lpush('queue:first', job),
  );
  expect(status, stdout).toBe(0);
  expect(await redis.lrange('queue:first', 0, -1)).toEqual([job]);
});

it('an undo brings a key back, and keeps a job that arrives during its question', async () => {
  const redis = new Redis({ path: cluster.path('run', 'redis.sock') });
  onTestFinished(() => redis.disconnect());
  await redis.lpush('queue:early', jobOf('early'));
  await redis.flushall();
  expect((await cluster.run(['get', 'key'])).status).toBe(4);
  // No newer job waits, so the command has only one question. A job that arrives meanwhile is kept.
  const job = jobOf('late');
  const { status, stdout } = await onTerminal(cluster, 'y\n', ['undo'], () =>
    redis.lpush('queue:late', job),
  );
  expect(status, stdout).toBe(0);
  expect(await redis.lrange('queue:late', 0, -1)).toEqual([job]);

  expect(await redis.get('key')).toBe('5');
});
