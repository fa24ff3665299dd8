/**
 * Prints the milliseconds from `startCluster()` to the first acknowledged write.
 *
 * Each measurement needs a new process, because the first cluster of a test process also loads
 * modules.
 */

import { startCluster } from 'omnikv/testing';

const startedMs = performance.now();
const cluster = await startCluster({ nodes: Number(process.argv[2]) });
const kv = await cluster.connect();
await kv.put('first', 1n);
process.stdout.write(String(performance.now() - startedMs));
await cluster.close();
