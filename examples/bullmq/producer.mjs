// Adds a job for each argument: node producer.mjs 1 2 3

import { Queue } from 'bullmq';

const url = process.env.REDIS_URL;
const address = url ? { url } : { path: 'run/redis.sock' };
// These settings keep ioredis from sending a write twice, and from waiting for a lost host.
const connection = { ...address, autoResendUnfulfilledCommands: false, socketTimeout: 30_000 };
const queue = new Queue('invoices', { connection });

for (const invoice of process.argv.slice(2)) {
  // When add() resolves, a majority of the nodes has the job on disk.
  await queue.add('send', { invoice }, { attempts: 3, removeOnComplete: true });
  console.log(`queued invoice ${invoice}`);
}
await queue.close();
