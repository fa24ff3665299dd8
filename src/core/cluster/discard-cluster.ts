/**
 * Kills the nodes and the companions of a throwaway cluster with SIGKILL, and deletes its whole
 * directory.
 *
 * Use this only on a directory that holds nothing but the cluster. It also works on a cluster that
 * is half created or half removed, and takes no lock because the holder may be dead. A process is
 * signalled only after it has been identified (S5). SIGKILL also ends a paused process.
 */

import { rmSync } from 'node:fs';

import { systemError } from '../base/system-error.ts';
import { processesStartedIn } from './processes/process-search.ts';
import { removeSocketDirectory } from './directory/socket-directory.ts';
import { killProcesses } from './processes/stop-nodes.ts';
import { placeAt } from './directory/find-cluster.ts';
import type { ClusterFeature } from './directory/cluster-handle.ts';

/** With `files: 'keep'`, the nodes are killed but the directory stays. */
export async function discardCluster(
  directory: string,
  features: readonly ClusterFeature[],
  files: 'remove' | 'keep' = 'remove',
): Promise<void> {
  const cluster = placeAt(directory, features);
  const found = await Promise.all(
    features.flatMap(({ companion }) => companion?.find(cluster) ?? []),
  );
  const companions = found.filter((each) => each !== undefined);
  await killProcesses([...(await processesStartedIn(cluster)), ...companions]);
  removeSocketDirectory(cluster);
  if (files === 'keep') return;
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch (error) {
    throw systemError(error, `${directory} cannot be removed`);
  }
}
