/** A BullMQ producer and worker with the connections of the manual. run.sh describes the output. */

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

// The application's image has these libraries, and the repository does not.
const fromImage = createRequire('/app/');
const { Queue, Worker } = fromImage('bullmq');
const { Cluster } = fromImage('ioredis');

const { LOAD, WAY, QUEUE, REDIS_URL, REDIS_PASSWORD: password } = process.env;
const safe = { autoResendUnfulfilledCommands: false, socketTimeout: 30_000 };
const tls = WAY === 'beside' ? undefined : { ca: readFileSync('/etc/jobs/ca.pem') };
const pods = [0, 1, 2].map((ordinal) => {
  return { host: `jobs-${ordinal}.jobs.${process.env.NAMESPACE}.svc`, port: 6379 };
});

const CONNECTIONS = {
  beside: () => ({ url: REDIS_URL, autoResendUnfulfilledCommands: false }),
  service: () => ({ host: 'jobs-redis', port: 6379, password, tls, ...safe }),
  sentinel: () => ({
    name: 'mymaster',
    sentinels: pods,
    password,
    sentinelPassword: password,
    tls,
    sentinelTLS: tls,
    enableTLSForSentinelMode: true,
    failoverDetector: true,
    connectTimeout: 3_000,
    sentinelCommandTimeout: 3_000,
    ...safe,
  }),
  cluster: () =>
    new Cluster(pods, {
      dnsLookup: (host, done) => done(null, host),
      slotsRefreshInterval: 5_000,
      slotsRefreshTimeout: 3_000,
      enableReadyCheck: false,
      redisOptions: { password, tls, connectTimeout: 3_000, socketTimeout: 30_000 },
    }),
};

const print = (text) => void process.stdout.write(`${LOAD} ${text}\n`);
const report = (error) => print(`error ${error.message}`);
const options = () => ({ connection: CONNECTIONS[WAY](), prefix: `{${QUEUE}}` });
const queue = new Queue(QUEUE, options()).on('error', report);
const run = async ({ data }) => print(`ran ${data.id}`);
new Worker(QUEUE, run, { ...options(), concurrency: 4 }).on('error', report);

// A job has no jobId, with which BullMQ would hide a command that was sent twice.
for (;;) {
  const id = Date.now();
  await queue
    .add('job', { id }, { removeOnComplete: true })
    .then(() => print(`added ${id}`), report);
  await sleep(500);
}
