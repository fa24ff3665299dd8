/**
 * `omnikv queues` counts what each job library's own API counts. Each library first fills its queues and
 * works on them. After a flush, the same producers fill them again, without what they wrote at their start.
 */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Bull from 'bull';
import { FlowProducer, Queue, Worker } from 'bullmq';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { startCluster } from '../../dist/esm/testing.js';
import { runCli } from '../support/cli.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { until } from '../support/until.ts';
import { Clients } from './clients.js';
import { LACKS_VENV, startRounds, startService, VENV_PYTHON } from './programs.js';

const HOUR_MS = 3_600_000;
const BULL_QUEUES = [
  { prefix: 'bull', name: 'wait' },
  { prefix: '{app}:jobs', name: 'failed' },
  { prefix: 'bull', name: '{queue}', pauses: true },
];
/** Two of these jobs are overdue. */
const bullOptions = () => [
  ...[undefined, undefined, 1, 2, 2, 7].map((priority) => ({ priority })),
  { jobId: 'custom', lifo: true },
  { delay: HOUR_MS },
  ...[1, 2].map((delay) => ({ delay, timestamp: Date.now() - HOUR_MS })),
];

let cluster;
beforeAll(async () => void (cluster = await startCluster({ nodes: 1, redis: true })));
afterAll(() => cluster.close());

async function queues(word) {
  const words = ['queues', word, '--dir', cluster.dir, ...PATIENT];
  const { status, stdout, stderr } = await runCli(words, { process: 'shared' });
  expect(status, stderr).toBe(0);
  return stdout;
}

/** `open` returns a function that fills the queues, and returns the expected figures by the name of each row. */
async function compare(kind, open) {
  const clients = new Clients(cluster.redisUrl, cluster.dir);
  onTestFinished(() => clients.close());
  const fill = open(clients);
  const redis = clients.ioredis();
  for (const step of ['work', 'produce']) {
    await redis.flushall();
    const expected = await fill(step);
    const stdout = await queues('--json');
    const rows = Object.fromEntries(JSON.parse(stdout).queues.map((row) => [row.name, row]));
    expect(Object.keys(rows).sort(), step).toEqual(Object.keys(expected).sort());
    for (const [name, counts] of Object.entries(expected))
      expect(rows[name], `${step} ${name}`).toMatchObject({ kind, ...counts });
  }
}

function bullmq(clients) {
  const connection = { url: clients.url };
  const opened = BULL_QUEUES.map(({ prefix, name, pauses }) => {
    const options = { connection, prefix };
    const queue = new Queue(name, options);
    const flows = new FlowProducer(options);
    const metrics = { maxDataPoints: 10 };
    const worker = new Worker(name, null, { ...options, metrics, lockDuration: HOUR_MS });
    clients.onClose(() => Promise.all([queue.close(), flows.close(), worker.close(true)]));
    return { prefix, name, pauses, queue, flows, worker };
  });
  return async (step) => {
    const expected = {};
    for (const { prefix, name, pauses, queue, flows, worker } of opened) {
      if (step === 'work') {
        const take = async () => queue.add('job', {}).then(() => worker.getNextJob('token'));
        await (await take()).moveToCompleted('done', 'token', false);
        await (await take()).moveToFailed(new Error('broken'), 'token', false);
        await (await take()).log('a line');
        await flows.add({ name: 'a', queueName: name, children: [{ name: 'b', queueName: name }] });
        await queue.upsertJobScheduler('yearly', { pattern: '0 0 29 2 *' });
        if (pauses) await queue.pause();
      }
      for (const options of bullOptions()) await queue.add('job', {}, options);
      const counts = await queue.getJobCounts();
      expected[`${prefix}:${name}`] = {
        waitingCount: counts.waiting + counts.prioritized,
        delayedCount: counts.delayed,
        overdueCount: 2,
        runningCount: counts.active,
        failedCount: counts.failed,
        stalledCount: 0,
        commonestFailure: step === 'work' ? { reason: 'broken', count: 1 } : null,
        isPaused: await queue.isPaused(),
      };
    }
    return expected;
  };
}

function bull(clients) {
  const opened = BULL_QUEUES.map(({ prefix, name, pauses }) => {
    const queue = new Bull(name, clients.url, { prefix, settings: { lockDuration: HOUR_MS } });
    // A process that has taken a job promotes the delayed ones, so the consumer closes first.
    const consume = async (use) => {
      const consumer = new Bull(name, clients.url, { prefix });
      await use(async () => queue.add('job', {}).then(() => consumer.getNextJob()));
      await consumer.close(true);
    };
    clients.onClose(() => queue.close(true));
    return { prefix, name, pauses, queue, consume };
  });
  return async (step) => {
    const expected = {};
    for (const { prefix, name, pauses, queue, consume } of opened) {
      if (step === 'work') {
        await consume(async (take) => {
          await (await take()).moveToCompleted('done', true, true);
          await (await take()).moveToFailed(new Error('broken'), true);
          await (await take()).log('a line');
        });
        if (pauses) await queue.pause();
      }
      for (const options of bullOptions()) await queue.add('job', {}, options);
      expected[`${prefix}:${name}`] = {
        waitingCount: await queue.getWaitingCount(),
        delayedCount: await queue.getDelayedCount(),
        overdueCount: 2,
        runningCount: await queue.getActiveCount(),
        failedCount: await queue.getFailedCount(),
        commonestFailure: step === 'work' ? { reason: 'broken', count: 1 } : null,
        isPaused: await queue.isPaused(),
      };
    }
    return expected;
  };
}

const program = (command, worker) => (clients) => {
  const env = { COUNTS_FILE: join(clients.dir, 'counts.json') };
  writeFileSync(env.COUNTS_FILE, '');
  const round = startRounds(clients, command, env);
  return async (step) => {
    if (worker !== undefined && step === 'work') startService(clients, worker, env);
    await round(step);
    const expected = JSON.parse(readFileSync(env.COUNTS_FILE, 'utf8'));
    if (step === 'produce') clients.onClose(() => rmSync(env.COUNTS_FILE));
    return expected;
  };
};

it('BullMQ', () => compare('BullMQ', bullmq));

it('Bull', () => compare('Bull', bull));

it('the jobs of workers that are gone show as stalled, under the name of their queue', async () => {
  const clients = new Clients(cluster.redisUrl, cluster.dir);
  onTestFinished(() => clients.close());
  const redis = clients.ioredis();
  const connection = { url: clients.url };
  const queue = new Queue('mail', { connection });
  const worker = new Worker('mail', null, {
    connection,
    lockDuration: 100,
    skipStalledCheck: true,
  });
  const old = new Bull('mail', clients.url, { prefix: 'old', settings: { lockDuration: 100 } });
  await queue.add('job', {}).then(() => worker.getNextJob('token'));
  await old.add({}).then(() => old.getNextJob());
  await Promise.all([queue.close(), worker.close(true), old.close(true)]);
  await until(async () => (await redis.keys('*:mail:*:lock')).length === 0, 'expired locks');
  expect(await queues('mail')).toMatch(
    /^bull:mail .* 1 \(1 stalled\).*\nold:mail .* 1 \(1 stalled\)/m,
  );
});

it.for([
  ['Celery', 'python/celery_counts.py'],
  ['RQ', 'python/rq_counts.py'],
])('%s', async ([kind, source], { skip }) => {
  skip(Boolean(LACKS_VENV), `${LACKS_VENV} is not installed`);
  await compare(kind, program([VENV_PYTHON, source]));
});

describe.runIf(IS_WHOLE_SWEEP)('with a toolchain', () => {
  it('Laravel', () => compare('Laravel', program(['php', 'php/laravel_counts.php'])));

  it('Sidekiq', async () => {
    const source = './ruby/sidekiq_counts.rb';
    const worker = ['sidekiq', '--require', source, '--queue', 'held', '--concurrency', '1'];
    await compare('Sidekiq', program(['ruby', source], worker));
  });
});
