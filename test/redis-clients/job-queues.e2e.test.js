/** Unchanged job queues lose no job and repeat none while the leader is killed. */

import { Queue, Worker } from 'bullmq';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { startCluster } from '../../dist/esm/testing.js';
import { sweep } from '../support/sweep.ts';
import { Clients } from './clients.js';
import { JOB_QUEUES } from './job-queues.js';
import { runThroughKills } from './run-flows.js';

const KILLS = sweep({ part: 3, whole: 12 });
const MANY_JOBS = sweep({ part: 1_000, whole: 4_000 });

let cluster;
beforeAll(async () => void (cluster = await startCluster({ redis: true })));
afterAll(() => cluster.close());

it.for(JOB_QUEUES)(
  `$name runs every job once, and retries a failed one, through ${KILLS} kills of the leader`,
  { timeout: 600_000 },
  async (flow, { skip }) => {
    if (flow.lacks) skip(`${flow.lacks} is not installed`);
    await runThroughKills([flow], cluster, KILLS);
  },
);

it(`BullMQ cleans ${MANY_JOBS} completed jobs, and obliterates as many waiting ones`, async () => {
  const clients = new Clients(cluster.redisUrl);
  onTestFinished(() => clients.close());
  const options = { connection: { url: cluster.redisUrl } };
  const queue = new Queue('many', options);
  clients.onClose(() => queue.close());
  const jobs = Array.from({ length: MANY_JOBS }, (_, index) => ({ name: 'job', data: { index } }));

  await queue.addBulk(jobs);
  const worker = new Worker('many', async () => {}, { ...options, concurrency: 100 });
  await new Promise((resolve, reject) => {
    let completed = 0;
    worker.on('completed', () => ++completed === MANY_JOBS && resolve()).on('error', reject);
  }).finally(() => worker.close());
  expect(await queue.clean(0, 0, 'completed')).toHaveLength(MANY_JOBS);
  expect(await queue.getCompletedCount()).toBe(0);

  await queue.addBulk(jobs);
  expect(await queue.clean(0, 0, 'wait')).toHaveLength(MANY_JOBS);

  await queue.addBulk(jobs);
  await queue.obliterate({ count: MANY_JOBS });
  expect(await clients.ioredis().keys('bull:many:*')).toEqual([]);
});
