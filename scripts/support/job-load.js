/** A load of BullMQ jobs. Unlike the loads in redis-load.js, it reconnects when a gateway restarts. */

import { setTimeout as sleep } from 'node:timers/promises';
import { loadBullMq } from '../../bench/redis/bullmq.ts';
import { repeat } from './redis-load.js';

/**
 * The pause after a job grows with the time that its addition took. At a fixed rate, the jobs would
 * take the CPU time that a restarting node needs on a busy machine, and lengthen the log that it replays.
 */
const PAUSE = { perAddMs: 10, minMs: 50, maxMs: 500 };
/** One job in this many stays in the cluster until the load stops. */
const DELAYED_EVERY = 5;
const DAY_MS = 86_400_000;
/** The queue counts as stuck if no job finishes for this long. */
const STUCK_MS = 60_000;

/**
 * Adds numbered jobs at one gateway, and runs them at another. Returns the function that stops the
 * load, which resolves to the number of jobs. That function throws if a command has failed, or unless
 * every job has run exactly once.
 */
export async function startJobLoad(name, producerPath, workerPath) {
  const { Queue, Worker } = loadBullMq();
  const runs = [];
  const queue = new Queue(name, { connection: connectionTo(producerPath) });
  const worker = new Worker(name, ({ data }) => void runs.push(data.number), {
    connection: connectionTo(workerPath),
    concurrency: 8,
    // A lock that expired during a slow restart would make its job run again.
    lockDuration: DAY_MS,
  });
  let rejection;
  for (const client of [queue, worker]) {
    // The other errors are those of connections to a gateway that is restarting.
    client.on('error', (error) => {
      if (error.name === 'ReplyError') rejection ??= error;
    });
  }
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  const stop = repeat(0, async (number) => {
    const startedAtMs = performance.now();
    await queue.add('job', { number }, { delay: number % DELAYED_EVERY === 0 ? DAY_MS : 0 });
    const pauseMs = PAUSE.perAddMs * (performance.now() - startedAtMs);
    await sleep(Math.min(Math.max(pauseMs, PAUSE.minMs), PAUSE.maxMs));
  });
  return async () => {
    const addedCount = await stop();
    await queue.promoteJobs();
    await untilEmpty(queue);
    const completedCount = await queue.getCompletedCount();
    await Promise.all([worker.close(), queue.close()]);
    if (rejection !== undefined) throw rejection;
    const counts = [new Set(runs).size, runs.length, completedCount];
    if (counts.every((count) => count === addedCount)) return addedCount;
    throw new Error(
      `${name} got ${addedCount} jobs: ${counts[0]} ran, in ${counts[1]} runs, and ${counts[2]} are completed`,
    );
  };
}

/** A command waits for as long as its gateway is down. */
function connectionTo(path) {
  return { path, retryStrategy: () => 200, maxRetriesPerRequest: null };
}

async function untilEmpty(queue) {
  let least = { count: Infinity, atMs: 0 };
  for (;;) {
    const count = await queue.getJobCountByTypes('waiting', 'delayed', 'active');
    if (count === 0) return;
    if (count < least.count) least = { count, atMs: performance.now() };
    else if (performance.now() - least.atMs > STUCK_MS) {
      throw new Error(`${queue.name} is stuck: ${JSON.stringify(await queue.getJobCounts())}`);
    }
    await sleep(100);
  }
}
