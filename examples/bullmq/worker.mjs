// Runs jobs until Ctrl-C: node worker.mjs

import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'bullmq';

async function send(job) {
  await sleep(500); // The real work goes here.
  console.log(`sent invoice ${job.data.invoice}`);
}

const url = process.env.REDIS_URL;
const connection = url ? { url } : { path: 'run/redis.sock' };
const worker = new Worker('invoices', send, { connection });
worker.on('error', console.error);
process.once('SIGINT', () => worker.close());
