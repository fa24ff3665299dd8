/**
 * Puts over the same keys until its input ends, then prints when they were acknowledged.
 *
 * node writes-process.js LOAD_JSON. Nothing else happens here, and nothing grows: starting a command, or copying a list
 * of millions of times, would hold the callers for longer than the cluster ever does.
 */

import { connectToCluster, findCluster } from '../src/core/cluster/index.js';
import { LegacyHandle } from '../src/core/compat/client-handle.js';
import { keyName } from './keys.js';
import type { Driver } from './system.js';
import { valueOf } from './values.js';
import { nowMs, WRITERS, type Burst, type WriteLoad } from './writes.js';

const NUMBER_BYTES = 8;
/** A day. Memory is taken as it is written. */
const MAX_MS = 86_400_000;

const { directory, keys, valueBytes } = JSON.parse(process.argv[2] ?? '') as WriteLoad;
const driver = await connect();
// By the millisecond.
const counts = new Uint16Array(MAX_MS);
const firstsMs = new Float64Array(MAX_MS);
const lastsMs = new Float64Array(MAX_MS);
const beganMs = nowMs();
let sequence = 0;
let isOver = false;

async function connect(): Promise<Pick<Driver, 'put'>> {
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

process.stdin.once('end', () => (isOver = true)).resume();
process.stdout.write('ready\n');
await Promise.all(Array.from({ length: WRITERS }, caller));
const bursts = [...counts.subarray(0, Math.ceil(nowMs() - beganMs))].map((count, slot): Burst => {
  return { count, firstMs: firstsMs[slot]!, lastMs: lastsMs[slot]! };
});
process.stdout.write(`${JSON.stringify(bursts.filter(({ count }) => count > 0))}\n`, () =>
  process.exit(),
);
