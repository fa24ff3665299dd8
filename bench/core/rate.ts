/**
 * Three servers of the public library in one thread, over `MemoryStorage`. rust/src/main.rs has the
 * same workload.
 *
 * `node rate.ts CHECKOUT BATCH_SIZE ENTRY_COUNT [CLUSTER_NAME]` prints the entries per second that
 * all three servers decide.
 * Each measurement needs its own process, because V8 specialises code for a load.
 */

import { decideUpTo, electLeader, serversOf, type KeyValue } from './servers.ts';

const [checkoutPath = '', batchSizeText, entryCountText, clusterName = ''] = process.argv.slice(2);
const newServers = await serversOf(checkoutPath, clusterName);

function rate(batchSize: number, entryCount: number): number {
  const servers = newServers();
  const leader = electLeader(servers);
  const startMs = performance.now();
  let length = 0;
  while (length < entryCount) {
    const entries: KeyValue[] = [];
    for (let i = 0; i < batchSize; i++) entries.push({ key: `key${i}`, value: BigInt(length + i) });
    leader.appendAll(entries);
    length += batchSize;
    decideUpTo(servers, length);
  }
  return (length * 1_000) / (performance.now() - startMs);
}

const [batchSize, entryCount] = [Number(batchSizeText), Number(entryCountText)];
// A run that is not counted comes first, so that V8 has compiled the code.
rate(batchSize, entryCount / 4);
process.stdout.write(String(rate(batchSize, entryCount)));
