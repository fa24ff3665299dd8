/**
 * omnikv's client for the sick nodes. bench/peers/etcd/sick.go does the same for etcd.
 *
 * node client-process.ts DIRECTORY SETTINGS_JSON
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'omnikv/client';
import { keyName } from '../load/keys.ts';
import type { ClientReport, ClientSettings, Write } from './clients.ts';

const KEY_COUNT = 1_000;

const [dir = '', json = ''] = process.argv.slice(2);
const { intervalMs, deadlineMs, ttlMs } = JSON.parse(json) as ClientSettings;
const kv = await connect({ dir, deadlineMs });
const lock = await kv.lock('held', { ttlMs });

function write(sequence: number): Promise<Write> {
  const startedMs = Date.now();
  return kv.put(keyName(sequence % KEY_COUNT), BigInt(sequence)).then(
    () => ({ startedMs, acknowledgedMs: Date.now() }),
    () => ({ startedMs }),
  );
}

/** The client must not have given up the lock, and the cluster must accept a write that needs it. */
async function isLockKept(): Promise<boolean> {
  if (!lock.isHeld) return false;
  const commit = kv.transaction().ifHeld(lock).put('fenced', 1n).commit();
  return await commit.then(
    () => true,
    () => false,
  );
}

process.stdin.resume();
process.stdout.write('ready\n');
const writes: Promise<Write>[] = [];
while (!process.stdin.readableEnded) {
  writes.push(write(writes.length));
  await sleep(intervalMs);
}
const report: ClientReport = { writes: await Promise.all(writes), isLockKept: await isLockKept() };
process.stdout.write(`${JSON.stringify(report)}\n`);
await kv.close();
