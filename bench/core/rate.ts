/**
 * Three servers of the public library in one thread, over `MemoryStorage`. rust/src/main.rs has the
 * same workload.
 *
 * `node rate.js CHECKOUT BATCH_SIZE ENTRY_COUNT [CLUSTER_NAME]` prints the entries per second that
 * all three servers decide.
 * Each measurement needs its own process, because V8 specialises code for a load.
 */

import type * as Library from '../../src/core/index.js';
import { moduleUrl } from '../omnikv/module-url.js';

interface KeyValue {
  readonly key: string;
  readonly value: bigint;
}

type Server = Library.NamedOmniPaxos<KeyValue>;

const PIDS = [1, 2, 3];
const [checkoutPath = '', batchSizeText, entryCountText, clusterName = ''] = process.argv.slice(2);
const url = moduleUrl(checkoutPath, 'core/index.js');
const { MemoryStorage, OmniPaxosConfig } = (await import(url)) as typeof Library;

function newServer(pid: number): Server {
  const peers = PIDS.filter((other) => other !== pid);
  const config = new OmniPaxosConfig({ configurationId: 1, pid, peers });
  return config.build(new MemoryStorage<KeyValue>(), clusterName === '' ? {} : { clusterName });
}

/** Delivers each server's messages once, and returns their number. */
function exchange(servers: readonly Server[]): number {
  let count = 0;
  for (const server of servers) {
    for (const message of server.takeOutgoingMessages()) {
      count += 1;
      servers[message.to - 1]!.handleIncoming(message);
    }
  }
  return count;
}

function electLeader(servers: readonly Server[]): Server {
  for (let ticks = 0; ticks < 1_000; ticks++) {
    for (const server of servers) server.tick();
    while (exchange(servers) > 0);
    const leader = servers.find((server) => server.getCurrentLeader()?.isReady);
    if (leader !== undefined) return leader;
  }
  throw new Error('no leader in 1000 ticks');
}

function rate(batchSize: number, entryCount: number): number {
  const servers = PIDS.map(newServer);
  const leader = electLeader(servers);
  const startMs = performance.now();
  let length = 0;
  while (length < entryCount) {
    const entries: KeyValue[] = [];
    for (let i = 0; i < batchSize; i++) entries.push({ key: `key${i}`, value: BigInt(length + i) });
    leader.appendAll(entries);
    length += batchSize;
    while (servers.some((server) => server.getDecidedIdx() < length)) {
      if (exchange(servers) === 0) throw new Error('an entry was not decided');
    }
  }
  return (length * 1_000) / (performance.now() - startMs);
}

const [batchSize, entryCount] = [Number(batchSizeText), Number(entryCountText)];
// A run that is not counted comes first, so that V8 has compiled the code.
rate(batchSize, entryCount / 4);
process.stdout.write(String(rate(batchSize, entryCount)));
