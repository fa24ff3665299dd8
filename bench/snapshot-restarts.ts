/**
 * Restarts that differ from those of another round in nothing but the length of the history.
 *
 * What came since the last snapshot is replayed, so each round stops at the same distances from one. And nodes at rest
 * sort their new keys, on the cores that the restart needs: after the first round only, which would flatter the others.
 */

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { connectToCluster, findCluster } from '#dist/core/cluster/index.js';
import { snapshotIdxOf } from '#dist/core/storage/data-directory.js';
import { restartOne } from './restart-node.js';

const RESTARTS = 5;
/** Between two looks for a new snapshot. */
const STEP_PUTS = 20_000;
const SORT_MS = 300_000;

/** In milliseconds, behind a fifth of `keys` puts, two fifths, and so on. */
export async function restartBehindSnapshot(
  directory: string,
  keys: number,
  write: (count: number) => Promise<void>,
): Promise<readonly number[]> {
  const cluster = findCluster({ directory });
  const client = await connectToCluster(cluster, { deadlineMs: SORT_MS });
  try {
    for (const node of cluster.pids) await client.scan({ node, consistency: 'local', limit: 1 });
    const oldIdx = await newestSnapshotIdx(directory);
    while ((await newestSnapshotIdx(directory)) === oldIdx) await write(Math.min(keys, STEP_PUTS));
    const snapshotIdx = await newestSnapshotIdx(directory);
    const restartsMs: number[] = [];
    for (let i = 1; i <= RESTARTS; i++) {
      const { decidedIdx } = await client.status(1);
      await write(Math.max(0, snapshotIdx + Math.floor((i * keys) / RESTARTS) - decidedIdx));
      restartsMs.push((await restartOne(directory, 'follower')).restartMs);
    }
    return restartsMs;
  } finally {
    client.close();
  }
}

async function newestSnapshotIdx(directory: string): Promise<number> {
  const names = await readdir(join(directory, 'data/node1/snap'));
  return Math.max(0, ...names.map((name) => snapshotIdxOf(name) ?? 0));
}
