// Runs jobs until Ctrl-C: node worker.mjs

import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'bullmq';

async function send(job) {
  await sleep(500); // The real work goes here.
  console.log(`sent invoice ${job.data.invoice}`);
}

const url = process.env.REDIS_URL;
const address = url ? { url } : { path: 'run/redis.sock' };
// These settings keep ioredis from sending a write twice, and from waiting for a lost host.
const connection = { ...address, autoResendUnfulfilledCommands: false, socketTimeout: 30_000 };
const worker = new Worker('invoices', send, { connection });
worker.on('error', console.error);
process.once('SIGINT', () => worker.close());
