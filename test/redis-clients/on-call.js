/** A program of test/long/queue-alerts.test.ts: `node on-call.js KIND...` fills a queue of each kind, and runs its worker. */

import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const connection = { url: process.env.REDIS_URL };
const ignore = () => undefined;
const succeed = () => Promise.resolve();
const fail = () => Promise.reject(new Error('broken'));

const KINDS = {
  hung: { run: () => new Promise(ignore) },
  failing: { run: fail, job: { attempts: 2, backoff: 1_000, removeOnFail: true } },
  mistyped: { run: succeed, workerQueue: 'another' },
  stopped: { run: succeed, afterFirstJob: (_queue, worker) => worker.close() },
  paused: { run: succeed, afterFirstJob: (queue) => queue.pause() },
  limited: { run: succeed, worker: { limiter: { max: 1, duration: 3_600_000 } } },
  delayed: { run: succeed, job: { delay: 3_600_000 } },
  // This worker falls behind, so its queue always has due jobs.
  busy: { run: () => sleep(3_000) },
  flaky: { run: ({ id }) => (id % 5 === 0 ? succeed() : fail()) },
};

async function serve(name) {
  const kind = KINDS[name];
  // A finished job leaves nothing behind from which the leader could tell that a worker has run it.
  const defaultJobOptions = { removeOnComplete: true, ...kind.job };
  const queue = new Queue(name, { connection, defaultJobOptions }).on('error', ignore);
  const options = { connection, ...kind.worker };
  const worker = new Worker(kind.workerQueue ?? name, kind.run, options).on('error', ignore);
  const completed = new Promise((resolve) => worker.once('completed', resolve));
  void completed.then(() => kind.afterFirstJob?.(queue, worker));
  for (;;) {
    await queue.add('job', {}).catch(ignore);
    await sleep(2_000);
  }
}

await Promise.all(process.argv.slice(2).map(serve));
