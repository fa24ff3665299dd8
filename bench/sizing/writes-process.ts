/**
 * Puts over the same keys until its input ends, and then prints when the puts were acknowledged.
 *
 * node writes-process.ts LOAD_JSON
 *
 * The arrays are allocated once, because copying a long list would pause the callers for longer
 * than the cluster does.
 */

import { connect } from 'omnikv/client';
import { keyName } from '../load/keys.ts';
import { nowMs, WRITERS, type Burst, type WriteLoad } from './writes.ts';

/** An hour. Only the pages that are written use memory. */
const MAX_MS = 3_600_000;

const { directory, keys } = JSON.parse(process.argv[2] ?? '') as WriteLoad;
const kv = await connect({ dir: directory, deadlineMs: 30_000 });
// Each array has one slot per millisecond.
const counts = new Uint16Array(MAX_MS);
const firstsMs = new Float64Array(MAX_MS);
const lastsMs = new Float64Array(MAX_MS);
const beganMs = nowMs();
let sequence = 0;
let isOver = false;

async function caller(): Promise<void> {
  while (!isOver) {
    const next = sequence++;
    await kv.put(keyName(next % keys), BigInt(next));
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
