/**
 * Puts over the same keys until its parent says a word, then tells when they were acknowledged.
 *
 * node writes-process.js LOAD_JSON. Nothing else happens here, and nothing grows: starting a command, or copying a list
 * of millions of times, would hold the callers for longer than the cluster ever does.
 */

import { connectToCluster, findCluster } from '../src/core/cluster/index.js';
import { LegacyHandle } from '../src/core/compat/client-handle.js';
import { keyName } from './keys.js';
import { connect as connectToEtcd } from './peers/etcd-driver.js';
import type { Driver } from './system.js';
import { valueOf } from './values.js';
import { nowMs, type Burst, type WriteLoad } from './writes.js';

const CONCURRENCY = 256;
const NUMBER_BYTES = 8;
/** A day. Memory is taken as it is written. */
const MAX_MS = 86_400_000;

const { directory, etcdAddress, keys, valueBytes } = JSON.parse(process.argv[2] ?? '') as WriteLoad;
const driver = await connect();
// By the millisecond.
const counts = new Uint16Array(MAX_MS);
const firstsMs = new Float64Array(MAX_MS);
const lastsMs = new Float64Array(MAX_MS);
const beganMs = nowMs();
let sequence = 0;
let isOver = false;

async function connect(): Promise<Pick<Driver, 'put'>> {
  if (etcdAddress !== undefined) {
    const etcd = await connectToEtcd({
      address: etcdAddress,
      concurrency: CONCURRENCY,
      valueBytes,
    });
    // Our client repeats by itself what a change of the leader has lost.
    return { put: (key, n) => etcd.put(key, n).catch(() => etcd.put(key, n)) };
  }
  const { sender } = await connectToCluster(findCluster({ directory }), { deadlineMs: 30_000 });
  const client = new LegacyHandle(sender);
  if (valueBytes === NUMBER_BYTES) return { put: (key, n) => client.put(key, BigInt(n)) };
  return { put: (key, n) => client.put(key, { kind: 'bytes', value: valueOf(valueBytes, n) }) };
}

async function caller(): Promise<void> {
  while (!isOver) {
    const next = sequence++;
    await driver.put(keyName(next % keys), next);
    const atMs = nowMs();
    const slot = Math.floor(atMs - beganMs);
    if (counts[slot]!++ === 0) firstsMs[slot] = atMs;
    lastsMs[slot] = atMs;
  }
}

process.once('message', () => (isOver = true));
process.once('disconnect', () => process.exit());
process.send?.('writing');
await Promise.all(Array.from({ length: CONCURRENCY }, caller));
const bursts = [...counts.subarray(0, Math.ceil(nowMs() - beganMs))].map((count, slot): Burst => {
  return { count, firstMs: firstsMs[slot]!, lastMs: lastsMs[slot]! };
});
process.send?.(bursts.filter(({ count }) => count > 0));
