/**
 * What a test waits for: from `startCluster()` to the first acknowledged write, in milliseconds.
 *
 * A process of its own for each time: the first cluster of a test process loads what it needs.
 */

import { startCluster } from 'omnikv/testing';

const startedMs = performance.now();
const cluster = await startCluster({ nodes: Number(process.argv[2]) });
const kv = await cluster.connect();
await kv.put('first', 1n);
process.stdout.write(String(performance.now() - startedMs));
await cluster.close();
