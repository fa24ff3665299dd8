/** What a job costs every node is mostly its effects, and its delay is mostly its log entries. */

import { once } from 'node:events';

import { Queue, Worker } from 'bullmq';
import Redis from 'ioredis';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const CONCURRENCY = 50;
const WAVE_COUNT = 8;

const cluster = new TempCluster();
const path = cluster.path('run', 'redis.sock');
beforeAll(async () => {
  await cluster.ok('init', '--redis', '--nodes', '1');
  await cluster.ok('start');
});
afterAll(() => cluster.dispose());

it(`logs at most 9 effects for each BullMQ job, with ${CONCURRENCY} jobs at a time`, async () => {
  const connection = new Redis({ path, maxRetriesPerRequest: null });
  const queue = new Queue('jobs', { connection });
  const worker = new Worker('jobs', undefined, { connection, lockDuration: 600_000 });
  onTestFinished(async () => {
    await Promise.all([worker.close(), queue.close()]);
    connection.disconnect();
  });
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  // The commands of a wave leave in one write, so its batches do not depend on the machine's speed.
  const wave = (call) => {
    connection.stream.cork();
    setImmediate(() => connection.stream.uncork());
    return Promise.all(Array.from({ length: CONCURRENCY }, (_, at) => call(at)));
  };

  for (let count = 0; count < WAVE_COUNT; count++)
    await wave((id) => queue.add('job', { id }, { removeOnComplete: true }));
  for (let count = 0; count < WAVE_COUNT; count++) {
    const jobs = await wave((at) => worker.getNextJob(`token ${at}`, { block: false }));
    await wave((at) => jobs[at].moveToCompleted('done', `token ${at}`, false));
  }

  const [{ entries }] = (await cluster.json('entries', '1')).nodes;
  const effects = entries
    .flatMap((entry) => entry.command.effects ?? [])
    .filter(({ db }) => db === 0);
  const jobCount = WAVE_COUNT * CONCURRENCY;
  expect(effects.length).toBeGreaterThan(jobCount);
  expect(effects.length / jobCount).toBeLessThanOrEqual(9);
});

it('completes a lone BullMQ job in three log entries: add and wake, fetch, and finish', async () => {
  const connection = new Redis({ path, maxRetriesPerRequest: null });
  const queue = new Queue('jobs', { connection });
  // No timer of the worker may add an entry.
  const options = { connection, drainDelay: 600, skipStalledCheck: true };
  const worker = new Worker('jobs', () => undefined, options);
  onTestFinished(async () => {
    await Promise.all([worker.close(), queue.close()]);
    connection.disconnect();
  });
  const isBlocked = async () => (await connection.info('clients')).includes('blocked_clients:1');

  // The first job loads the scripts.
  for (const jobId of ['first', 'lone']) {
    await until(isBlocked, 'the worker waits');
    await Promise.all([once(worker, 'completed'), queue.add('job', {}, { jobId })]);
  }

  const [{ entries }] = (await cluster.json('entries', '1')).nodes;
  // The gateway's own entries change only hidden databases.
  const changesJob = entries
    .map(({ command }) => command.effects)
    .filter((effects) => effects?.every(({ db }) => db === 0))
    .map((effects) => effects.some(({ key }) => key === 'bull:jobs:lone'));
  expect(changesJob.lastIndexOf(true) - changesJob.indexOf(true) + 1).toBe(3);
});
