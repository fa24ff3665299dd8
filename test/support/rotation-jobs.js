/**
 * A BullMQ producer and worker that use the Unix socket of a gateway.
 *
 * node rotation-jobs.js SOCKET
 *
 * It prints `added ID` for each acknowledged job, `failed ID` for each other one, and `ran ID` for each
 * job that it runs. A line on standard input ends the adding, and it then prints `ended`.
 */

import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const { Queue, Worker } = createRequire(join(import.meta.dirname, '../redis-clients/'))('bullmq');
const print = (line) => void process.stdout.write(`${line}\n`);

const connection = { path: process.argv[2], retryStrategy: () => 200 };
const queue = new Queue('jobs', { connection }).on('error', () => undefined);
const options = { connection, lockDuration: 600_000 };
new Worker('jobs', ({ data }) => print(`ran ${data.id}`), options).on('error', () => undefined);

const stopping = new AbortController();
void once(process.stdin, 'data').then(() => stopping.abort());
for (let id = 0; !stopping.signal.aborted; id++) {
  const job = await queue.add('job', { id }).catch(() => undefined);
  print(`${job === undefined ? 'failed' : 'added'} ${id}`);
  await sleep(50);
}
print('ended');
