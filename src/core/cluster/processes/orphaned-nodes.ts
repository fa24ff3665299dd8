/**
 * Waits for the nodes whose data was removed while they ran, as by `rm -rf`.
 *
 * Such a node exits by itself within about a second (S12). Until then it holds its ports and its
 * lock, and it may still write files in `run/`, which a new node would mistake for its own.
 */

import { existsSync } from 'node:fs';

import { OmnikvError } from '../../base/errors.ts';
import { machine } from '../../base/platform/machine.ts';
import type { ProcessIdentity } from '../../base/platform/ports/processes.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { unreadableData } from '../directory/unreadable-data.ts';
import { waitUntilGone } from './node-process.ts';
import { nodesSpawnedIn } from './process-search.ts';

/** The limit leaves time for an overloaded host. A node that has exited is not waited for. */
const EXIT_TIMEOUT_MS = 10_000;

/** Returns the processes that have not exited, because they are paused or hung. */
export async function awaitOrphans(cluster: Cluster): Promise<readonly ProcessIdentity[]> {
  const hasData = (pid: number): boolean =>
    existsSync(`${cluster.layout.nodeDataDirectory(pid)}/IDENTITY`) ||
    unreadableData(cluster, pid) !== undefined;
  if (cluster.pids.every(hasData)) return [];
  const orphans = (await nodesSpawnedIn(cluster))
    .filter(({ pid }) => pid !== 'any' && !hasData(pid))
    .map(({ identity }) => identity);
  const areGone = await Promise.all(orphans.map(awaitExit));
  return orphans.filter((_, at) => !areGone[at]);
}

/** Throws `OMNIKV_CLUSTER_RUNNING` if one of these nodes does not exit. */
export async function requireNoOrphans(cluster: Cluster): Promise<void> {
  const osPids = (await awaitOrphans(cluster)).map(({ osPid }) => osPid);
  if (osPids.length === 0) return;
  const message = `the data in ${cluster.layout.directory} was removed, but its nodes have not exited (process ${osPids.join(', ')})`;
  throw new OmnikvError('OMNIKV_CLUSTER_RUNNING', message, {
    suggestions: [`They are paused or hung. To stop them: kill -KILL ${osPids.join(' ')}`],
  });
}

async function awaitExit(identity: ProcessIdentity): Promise<boolean> {
  const isPaused = (await machine.processes.inspect(identity))?.isStopped === true;
  return !isPaused && (await waitUntilGone(identity, EXIT_TIMEOUT_MS));
}
