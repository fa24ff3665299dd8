/**
 * A BullMQ producer and worker on a test host.
 *
 * node host-jobs.js GATEWAY_HOST PASSWORD
 *
 * It prints `added ID` for each acknowledged job, and `ran ID` for each job that it runs. Every second
 * job is delayed for a day, so it can run only if the cluster still has it. A line on standard input
 * ends the adding, and releases the delayed jobs.
 */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const { Queue, Worker } = createRequire(join(import.meta.dirname, '../redis-clients/'))('bullmq');
const [host, password] = process.argv.slice(2);

// A gateway on the application's own host has a password of its own, and no TLS.
const login = host === '127.0.0.1' ? {} : { username: 'shop', tls: { ca: readFileSync('ca.pem') } };
const connection = { host, port: 6379, ...login, password, retryStrategy: () => 500 };
const queue = new Queue('jobs', { connection }).on('error', () => undefined);
const stalls = { lockDuration: 5_000, stalledInterval: 2_000, maxStalledCount: 100 };
const run = ({ data }) => void process.stdout.write(`ran ${data.id}\n`);
new Worker('jobs', run, { connection, ...stalls }).on('error', () => undefined);

const stopping = new AbortController();
void once(process.stdin, 'data').then(() => stopping.abort());
for (let n = 0; !stopping.signal.aborted; n++) {
  const id = `${host}-${n}`;
  const job = await queue.add('job', { id }, { delay: (n % 2) * 86_400_000 }).catch(() => false);
  if (job !== false) process.stdout.write(`added ${id}\n`);
  await sleep(100);
}
await queue.promoteJobs({ count: 100_000 });
