/** A program of test/long/queue-alerts.test.ts: `node on-call.js produce`, or `node on-call.js work QUEUE`. */

import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const connection = { url: process.env.REDIS_URL };
const [role, name] = process.argv.slice(2);
const ignore = () => undefined;

if (role === 'work') {
  // The worker of `busy` falls behind, so that queue always has due jobs.
  const run = () => (name === 'busy' ? sleep(1_500) : Promise.resolve());
  new Worker(name, run, { connection })
    .on('error', ignore)
    .on('completed', () => console.log('ran'));
} else {
  // A finished job leaves nothing behind from which the leader could tell that a worker has run it.
  const options = { connection, defaultJobOptions: { removeOnComplete: true } };
  const queues = ['mail', 'busy', 'unused', 'paused'].map((each) =>
    new Queue(each, options).on('error', ignore),
  );
  await queues[3].add('first', {});
  const worker = new Worker('paused', null, { connection });
  await (await worker.getNextJob('token')).moveToFailed(new Error('broken'), 'token', false);
  await Promise.all([worker.close(true), queues[3].pause()]);
  for (;;) {
    await Promise.allSettled(queues.map((queue) => queue.add('job', {})));
    await sleep(1_000);
  }
}
