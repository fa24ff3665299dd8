/**
 * The workers of five job queues go on after a minute without a quorum, with their default settings.
 * Each runs idle and in the middle of a job, on the Unix socket and on TCP as a user.
 */

import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';

import { startCluster } from '../../dist/esm/testing.js';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { until } from '../support/until.ts';
import { Clients } from './clients.js';
import {
  LACKS_VENV,
  OMNIKV,
  startRounds,
  startService,
  succeeds,
  VENV_PYTHON,
} from './programs.js';

const OUTAGE_MS = 60_000;
/** BullMQ runs a job again whose lock has expired, at its second check for stalled jobs. */
const RECOVERY_MS = 120_000;

function bullmq(clients, runLog, connection) {
  const queue = new Queue('jobs', { connection });
  const perform = async ({ name }) => {
    appendFileSync(runLog, `${name}\n`);
    while (name.endsWith(':held') && !existsSync(`${runLog}.released`)) await sleep(200);
  };
  const worker = new Worker('jobs', perform, { connection });
  // BullMQ reports the lock that has expired during the outage, as it does with Redis.
  for (const emitter of [queue, worker]) emitter.on('error', () => {});
  clients.onClose(() => Promise.all([worker.close(), queue.close()]));
  clients.onClose(() =>
    expect
      .poll(() => queue.getJobCounts('completed', 'failed'), { timeout: RECOVERY_MS })
      .toEqual({ completed: 3, failed: 0 }),
  );
  return (name) => queue.add(name, {});
}

/** When its input ends, the producer checks what the library has recorded about the jobs. */
const programs = (worker, producer) => (clients, runLog) => {
  const env = { RUN_LOG: runLog, DEFAULT_SETTINGS: '1' };
  startService(clients, worker(clients.url), env);
  return startRounds(clients, producer, env);
};
const python = (...args) => [VENV_PYTHON, ...args];

const LIBRARIES = {
  bullmq,
  celery: programs(
    () => python('-m', 'celery', '--app', 'celery_jobs', 'worker', '--concurrency', '1'),
    python('python/celery_jobs.py'),
  ),
  rq: programs(
    (url) => python('-m', 'rq.cli', 'worker', '--url', url),
    python('python/rq_jobs.py'),
  ),
  dramatiq: programs(
    () => python('-m', 'dramatiq', 'dramatiq_jobs', '--processes', '1'),
    python('python/dramatiq_jobs.py'),
  ),
  sidekiq: programs(
    () => ['sidekiq', '--require', './ruby/sidekiq_jobs.rb'],
    ['ruby', 'ruby/sidekiq_jobs.rb'],
  ),
};

/** The four situations of each library. Each has a database of its own. */
async function situationsOf({ dir, redisUrl }) {
  const [node, ...omnikv] = OMNIKV;
  const login = await execa(node, [
    ...omnikv,
    'access',
    'password',
    'app',
    '--role',
    'writer',
    '--dir',
    dir,
  ]);
  const { socket } = JSON.parse(readFileSync(join(dir, 'run/redis.json'), 'utf8'));
  const tcp = `redis://app:${login.stdout.trim()}@${new URL(redisUrl).host}`;
  return ['idle', 'held'].flatMap((state, at) => [
    { state, url: `unix://${socket}?db=${at}`, connection: { path: socket, db: at } },
    { state, url: `${tcp}/${at + 2}`, connection: { url: `${tcp}/${at + 2}` } },
  ]);
}

it.runIf(IS_WHOLE_SWEEP)(
  'BullMQ, Celery, RQ, Dramatiq and Sidekiq go on after 60 s without a quorum',
  { timeout: 600_000 },
  async ({ skip }) => {
    if (LACKS_VENV) skip(`${LACKS_VENV} is not installed`);
    skip(!succeeds('sidekiq', '--version'), 'ruby-sidekiq is not installed');
    const cluster = await startCluster({ redis: true });
    const workers = [];
    const release = () => {
      for (const { runLog } of workers) writeFileSync(`${runLog}.released`, '');
    };
    const closeWorkers = () => {
      release();
      return Promise.all(workers.splice(0).map(({ clients }) => clients.close()));
    };
    // After a failure, a producer may wait for ever for a job that its worker has lost.
    onTestFinished(() => Promise.race([closeWorkers(), sleep(10_000)]).then(() => cluster.close()));
    const hasRun = ({ runLog }, name) => readFileSync(runLog, 'utf8').includes(name);

    for (const [at, { state, url, connection }] of (await situationsOf(cluster)).entries()) {
      const started = Object.entries(LIBRARIES).map(async ([library, start]) => {
        const name = `${library}-${state}-${at}`;
        const [clients, runLog] = [new Clients(url, cluster.dir), join(cluster.dir, name)];
        writeFileSync(runLog, '');
        const worker = { name, clients, runLog, enqueue: start(clients, runLog, connection) };
        workers.push(worker);
        // The first job opens the connection on which a worker stores results. A user cannot log in
        // during the outage, so Celery would give up on the result.
        await worker.enqueue('first');
        await until(
          () => hasRun(worker, 'first'),
          () => `${name} ${clients.errors}`,
        );
        await worker.enqueue(`before:${state}`);
        await until(
          () => hasRun(worker, 'before'),
          () => `${name} ${clients.errors}`,
        );
      });
      await Promise.all(started);
    }

    await cluster.crash('1,2');
    release();
    await sleep(OUTAGE_MS);
    await cluster.recover();
    await cluster.waitFor('leader');

    await Promise.all(workers.map(({ enqueue }) => enqueue('after')));
    const isStuck = (worker) => !hasRun(worker, 'after') && worker.clients.errors.length === 0;
    await expect
      .poll(() => workers.filter(isStuck).map(({ name }) => name), { timeout: RECOVERY_MS })
      .toEqual([]);
    const all = [...workers];
    await closeWorkers();
    expect(
      all.flatMap(({ name, clients }) => clients.errors.map((error) => `${name}: ${error}`)),
    ).toEqual([]);
  },
);
