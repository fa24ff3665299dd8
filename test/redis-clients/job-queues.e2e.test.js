/** Unchanged job queues lose no job or message, and repeat no job, while the leader is killed. */

import { Queue, Worker } from 'bullmq';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { startCluster } from '../../dist/esm/testing.js';
import { sweep } from '../support/sweep.ts';
import { Clients } from './clients.js';
import { JOB_QUEUES } from './job-queues.js';
import { LACKS_VENV, startRounds, startService, VENV_PYTHON } from './programs.js';
import { runInstalled } from './run-flows.js';

const KILLS = sweep({ part: 3, whole: 12 });
const MANY_JOBS = sweep({ part: 1_000, whole: 4_000 });
const TRIES = sweep({ part: 40, whole: 1_000 });
const SUBSCRIPTION_KILLS = sweep({ part: 1, whole: 10 });

let cluster;
beforeAll(async () => void (cluster = await startCluster({ redis: true })));
afterAll(() => cluster.close());

it(
  `BullMQ, Celery and RQ run every job once, and retry a failed one, through ${KILLS} kills of the leader`,
  { timeout: 600_000 },
  ({ skip }) => runInstalled(JOB_QUEUES, cluster, KILLS, skip),
);

function celeryResults(clients) {
  const worker = ['-m', 'celery', '--app', 'celery_results', 'worker', '--pool', 'solo'];
  startService(clients, [VENV_PYTHON, ...worker]);
  return startRounds(clients, [VENV_PYTHON, 'python/celery_results.py']);
}

const channels = (clients) => startRounds(clients, [VENV_PYTHON, 'python/channels_layer.py']);

/** A flow that makes TRIES tries with a steady leader, and at least as many through the kills. */
const repeated = (name, open) => ({
  name,
  lacks: LACKS_VENV,
  open(clients) {
    const tryOnce = open(clients);
    let count = TRIES;
    return async (key) => {
      for (let at = 0; at < count; at++) await tryOnce(`${key}:${at}`);
      // At least two rounds run for each kill.
      count = TRIES / SUBSCRIPTION_KILLS / 2;
    };
  },
});

// These libraries do not wait for the confirmation of a subscription (G66).
const SUBSCRIBERS = [
  repeated("Celery's AsyncResult.get()", celeryResults),
  repeated('Django Channels', channels),
];

it(
  `Celery's results and Django Channels miss no message in ${TRIES} tries, also while leaders are killed`,
  { timeout: 600_000 },
  ({ skip }) => runInstalled(SUBSCRIBERS, cluster, SUBSCRIPTION_KILLS, skip),
);

it(`BullMQ cleans ${MANY_JOBS} completed jobs, and obliterates as many waiting ones`, async () => {
  const clients = new Clients(cluster.redisUrl);
  onTestFinished(() => clients.close());
  const options = { connection: { url: cluster.redisUrl } };
  const queue = new Queue('many', options);
  clients.onClose(() => queue.close());
  const jobs = Array.from({ length: MANY_JOBS }, (_, index) => ({ name: 'job', data: { index } }));

  await queue.addBulk(jobs);
  const worker = new Worker('many', async () => {}, {
    ...options,
    concurrency: 100,
    lockDuration: 600_000,
  });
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
