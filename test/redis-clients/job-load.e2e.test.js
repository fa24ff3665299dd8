/** The controls of the drills: their load and counter must notice damage to a real store. */

import { Queue } from 'bullmq';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished } from 'vitest';

import { startCluster } from '../../dist/esm/testing.js';
import { afterRestore, LONG_LOCKS, spawnLocalLoad } from '../support/job-load.ts';
import { sweep } from '../support/sweep.ts';
import { LACKS_VENV } from './programs.js';

const LIBRARIES = sweep({
  part: ['bullmq', 'celery'],
  whole: ['bullmq', 'celery', 'rq', 'sidekiq'],
});

async function start(libraries) {
  const cluster = await startCluster({ nodes: 1, redis: true });
  const names = libraries.map((library) => `${library}:beside`);
  const load = spawnLocalLoad(cluster.dir, names, { REDIS_URL: cluster.redisUrl, ...LONG_LOCKS });
  const redis = new Redis(cluster.redisUrl);
  onTestFinished(async () => {
    load.stop();
    redis.disconnect();
    await cluster.close();
  });
  return { redis, jobs: await load.jobs.begin() };
}

describe.skipIf(LACKS_VENV)('the count of the drills', () => {
  it('passes on an intact store, and fails for every library on an emptied one', async () => {
    const { redis, jobs } = await start(LIBRARIES);
    for (const allowance of [afterRestore(0, Infinity), { lost: { celery: 100 } }])
      await expect(jobs.check(allowance)).rejects.toThrow('could excuse an emptied store');
    await jobs.check({ failed: 0 });
    expect(await jobs.checkControl(() => redis.flushall())).toMatch(/sessions, [1-9]\d* lost/);
  });

  it('names one lost job, one repeated job, and each damaged session', async () => {
    const { redis, jobs } = await start(['bullmq']);
    const queue = new Queue('bullmq-beside', { connection: redis, prefix: '{bullmq-beside}' });
    const [lost, repeated] = await queue.getDelayed();
    await lost.remove();
    await queue.add('job', repeated.data);
    await queue.close();
    const [deleted, changed, persisted] = await redis.keys('*:session:*');
    await redis.multi().del(deleted).set(changed, 'other', 'KEEPTTL').persist(persisted).exec();

    const { message } = await jobs.check({ stalledMs: 0 }).catch((error) => error);
    expect(message).toContain(`1 lost jobs, and may have 0: ${lost.data.id}`);
    expect(message).toContain(`1 repeated jobs, and may have 0: ${repeated.data.id}`);
    expect(message).toContain('3 lost sessions');
  });
});
