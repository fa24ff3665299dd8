/**
 * A test process that starts a cluster, pauses a node, reports the directory, and never closes the
 * cluster.
 *
 * With `stay` it runs until it is killed. With `leave` it exits by itself.
 */

import test from 'node:test';
import { startCluster } from 'omnikv/testing';

async function main() {
  const cluster = await startCluster();
  const kv = await cluster.connect();
  await kv.put('a', 1n);
  await cluster.pause('2');
  process.stderr.write(`${cluster.dir}\n`);
}

if (process.argv[2] === 'stay') {
  await main();
  setInterval(() => undefined, 60_000);
} else test('a test that forgets its cluster', main);
