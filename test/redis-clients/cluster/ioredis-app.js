/**
 * Uses the cluster client of ioredis with the settings of the guide: under BullMQ if the argument is
 * `bullmq`, and otherwise on a list. Prints `added N` for each acknowledged job, and `ran N` for each
 * job that it finds.
 */

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { Cluster } from 'ioredis';

const { SEEDS, REDIS_USER: username, REDIS_PASSWORD: password, CA_FILE } = process.env;
const report = (error) => console.error(`ioredis: ${error.message}`);
const tls = { ca: readFileSync(CA_FILE) };
const cluster = new Cluster(
  SEEDS.split(',').map((host) => ({ host, port: 6379 })),
  {
    dnsLookup: (host, done) => done(null, host),
    // If this check reaches a lost primary, `connect()` never settles, and BullMQ's worker awaits it.
    enableReadyCheck: false,
    slotsRefreshInterval: 5_000,
    slotsRefreshTimeout: 3_000,
    redisOptions: { username, password, tls, connectTimeout: 3_000, socketTimeout: 15_000 },
  },
).on('error', report);

function useBullMq() {
  const options = { connection: cluster, prefix: '{bull}' };
  const queue = new Queue('jobs', options).on('error', report);
  const run = async ({ data }) => console.log(`ran ${data.n}`);
  const stalls = { lockDuration: 10_000, stalledInterval: 5_000, maxStalledCount: 100 };
  new Worker('jobs', run, { ...options, ...stalls }).on('error', report);
  return async (n) => {
    await queue.add('job', { n });
    console.log(`added ${n}`);
  };
}

function useList() {
  let seenCount = 0;
  return async (n) => {
    await cluster.rpush('ioredis', n);
    console.log(`added ${n}`);
    // These keys are in different slots.
    await cluster.mset('ioredis:a', n, 'ioredis:b', n);
    for (const job of await cluster.lrange('ioredis', seenCount, -1)) {
      console.log(`ran ${job}`);
      seenCount++;
    }
  };
}

const add = process.argv[2] === 'bullmq' ? useBullMq() : useList();
for (let n = 0; ; n++) {
  await add(n).catch(report);
  await sleep(200);
}
