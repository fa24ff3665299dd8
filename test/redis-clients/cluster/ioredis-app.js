/** Pushes to a list and reads it with the cluster client of ioredis. Prints `added N` and `ran N`. */

import { setTimeout as sleep } from 'node:timers/promises';

import { connect } from '../../../scripts/jobs/load/connections.js';

const report = (error) => console.error(`ioredis: ${error.message}`);
const cluster = connect('cluster').on('error', report);
let seenCount = 0;

async function add(n) {
  await cluster.rpush('ioredis', n);
  console.log(`added ${n}`);
  // These keys are in different slots.
  await cluster.mset('ioredis:a', n, 'ioredis:b', n);
  for (const job of await cluster.lrange('ioredis', seenCount, -1)) {
    console.log(`ran ${job}`);
    seenCount++;
  }
}

for (let n = 0; ; n++) {
  await add(n).catch(report);
  await sleep(200);
}
