/**
 * Kills the nodes and the companions of a throwaway cluster with SIGKILL, and deletes its whole
 * directory.
 *
 * Use this only on a directory that holds nothing but the cluster. It also works on a cluster that
 * is half created or half removed, and takes no lock because the holder may be dead. A process is
 * signalled only after it has been identified (S5). SIGKILL also ends a paused process.
 */

import { rmSync } from 'node:fs';

import { ClusterLayout } from '../config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../base/platform/node/node-file-system.ts';
import { systemError } from '../base/system-error.ts';
import { processesStartedIn } from './processes/process-search.ts';
import { findArchiver } from '../../features/backup/cluster/archiver-record.ts';
import { removeSocketDirectory } from './directory/socket-directory.ts';
import { killProcesses } from './processes/stop-nodes.ts';
import { findGateway } from '../../features/redis/cluster/gateway-record.ts';

/** With `files: 'keep'`, the nodes are killed but the directory stays. */
export async function discardCluster(
  directory: string,
  files: 'remove' | 'keep' = 'remove',
): Promise<void> {
  const cluster = { layout: new ClusterLayout({ directory, fileSystem }), fileSystem };
  const companions = [await findGateway(cluster), await findArchiver(cluster)].flatMap(
    (each) => each ?? [],
  );
  await killProcesses([...(await processesStartedIn(cluster)), ...companions]);
  removeSocketDirectory(cluster);
  if (files === 'keep') return;
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch (error) {
    throw systemError(error, `${directory} cannot be removed`);
  }
}
