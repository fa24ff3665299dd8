import { connect, type Kv } from 'omnikv';
import { startCluster, type ChaosOptions, type SlowDiskOptions } from 'omnikv/testing';

const cluster = await startCluster({ nodes: 3, redis: true, isDurable: true });
export const redisUrl: string = cluster.redisUrl;
const kv: Kv = await connect({ dir: cluster.dir });

const slow: SlowDiskOptions = { delayMs: 300, forMs: 1_000 };
await cluster.slowDisk('followers', slow);
await cluster.stallDisk('leader', { forMs: 500 });
await cluster.stallDisk('2');
await cluster.healDisk('2');
await cluster.healDisk();
const chaos: ChaosOptions = { forMs: 1_000, seed: 2, mix: 'crash,pause,disk' };
await cluster.chaos(chaos);
await kv.close();
await cluster.close();
