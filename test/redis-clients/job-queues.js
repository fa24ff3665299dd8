/**
 * The flows of job queues. Each run of a job appends the job's name to a file, the run log, so the
 * evidence does not depend on omnikv. A job whose name ends in `:retried` fails at its first attempt
 * and must run twice. Every other job must run once; if its name ends in `:delayed`, after a second.
 */

import { appendFileSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Queue, Worker } from 'bullmq';
import { expect } from 'vitest';

import { until } from '../support/until.ts';
import { LACKS_VENV, startRounds, startService, VENV_PYTHON } from './programs.js';

const PLAIN_JOBS = 4;

const runsIn = (runLog) => readFileSync(runLog, 'utf8').split('\n').slice(0, -1);

/** `start` starts the workers, and returns a function that enqueues jobs by name. */
const jobFlow = (start) => (clients) => {
  const runLog = join(mkdtempSync(join(clients.dir, 'jobs-')), 'runs');
  writeFileSync(runLog, '');
  const expected = [];
  const untilRun = (names) => {
    const missing = () => {
      const runs = runsIn(runLog);
      return names.filter((name) => {
        const at = runs.indexOf(name);
        return at === -1 || (name.endsWith(':retried') && at === runs.lastIndexOf(name));
      });
    };
    return until(
      () => missing().length === 0,
      () => [`the jobs ${missing().join(' ')}`, ...clients.errors].join('\n'),
    );
  };

  // The clients close in reverse order: the last jobs run, the workers stop, and the runs are counted.
  clients.onClose(() => expect(runsIn(runLog).sort()).toEqual(expected.sort()));
  const enqueue = start(clients, runLog);
  clients.onClose(() => untilRun(expected));

  // A round does not wait for its retry and its delayed job, so these fall due during later kills.
  return async (key) => {
    const plain = Array.from({ length: PLAIN_JOBS }, (_, index) => `${key}:${index}`);
    const names = [`${key}:retried`, `${key}:delayed`, ...plain];
    await enqueue(names);
    expected.push(`${key}:retried`, ...names);
    await untilRun(plain);
  };
};

function bullmq(clients, runLog) {
  const options = { connection: { url: clients.url } };
  const queue = new Queue('jobs', options);
  const perform = async ({ name, attemptsMade }) => {
    appendFileSync(runLog, `${name}\n`);
    if (attemptsMade === 0 && name.endsWith(':retried')) throw new Error('first attempt');
  };
  const workers = [0, 1].map(() => new Worker('jobs', perform, { ...options, concurrency: 2 }));
  for (const emitter of [queue, ...workers]) {
    emitter.on('error', (error) => clients.errors.push(error));
  }
  let jobCount = 0;
  clients.onClose(async () => {
    await Promise.all(workers.map((worker) => worker.close()));
    const counts = await queue.getJobCounts().finally(() => queue.close());
    expect(Object.entries(counts).filter(([, count]) => count > 0)).toEqual([
      ['completed', jobCount],
    ]);
  });
  return async (names) => {
    for (const name of names) {
      const delay = name.endsWith(':delayed') ? 1_000 : 0;
      await queue.add(name, {}, { delay, attempts: 2, backoff: 200 });
      jobCount++;
    }
  };
}

/** When its input ends, the producer also checks what the library has recorded about the jobs. */
const programs = (worker, producer) =>
  jobFlow((clients, runLog) => {
    startService(clients, worker(clients.url), { RUN_LOG: runLog });
    const round = startRounds(clients, producer, { RUN_LOG: runLog });
    return (names) => round(names.join(' '));
  });

const celery = programs(
  () => [VENV_PYTHON, '-m', 'celery', '--app', 'celery_jobs', 'worker', '--concurrency', '2'],
  [VENV_PYTHON, 'python/celery_jobs.py'],
);
const rq = programs(
  (url) => [VENV_PYTHON, '-m', 'rq.cli', 'worker', '--with-scheduler', '--url', url],
  [VENV_PYTHON, 'python/rq_jobs.py'],
);
export const sidekiq = programs(
  () => ['sidekiq', '--require', './ruby/sidekiq_jobs.rb'],
  ['ruby', 'ruby/sidekiq_jobs.rb'],
);

export const JOB_QUEUES = [
  { name: 'BullMQ', open: jobFlow(bullmq) },
  { name: 'Celery', open: celery, lacks: LACKS_VENV },
  { name: 'RQ', open: rq, lacks: LACKS_VENV },
];
