/**
 * Adds and runs BullMQ jobs through Sentinel discovery, with the settings of the guide. Prints `added N`
 * for each acknowledged job, and `ran N` for each run.
 */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';

const { SENTINELS, REDIS_USER: username, REDIS_PASSWORD: password, CA_FILE } = process.env;
const tls = { ca: readFileSync(CA_FILE) };
const connection = {
  name: 'mymaster',
  sentinels: SENTINELS.split(',').map((host) => ({ host, port: 6379 })),
  username,
  password,
  sentinelUsername: username,
  sentinelPassword: password,
  tls,
  sentinelTLS: tls,
  enableTLSForSentinelMode: true,
  failoverDetector: true,
  connectTimeout: 3_000,
  sentinelCommandTimeout: 3_000,
  socketTimeout: 30_000,
};

const report = (error) => console.error(`bullmq: ${error.message}`);
const queue = new Queue('jobs', { connection }).on('error', report);
const run = async ({ data }) => console.log(`ran ${data.n}`);
new Worker('jobs', run, { connection, lockDuration: 10_000, stalledInterval: 5_000 }).on(
  'error',
  report,
);

for (let n = 0; ; n++) {
  await queue.add('job', { n }).then(() => console.log(`added ${n}`), report);
  await sleep(200);
}
