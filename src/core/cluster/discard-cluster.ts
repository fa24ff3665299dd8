/**
 * Ends a cluster that nobody needs any more: SIGKILL, then the whole directory goes.
 *
 * For directories that were made for one cluster and hold nothing else. It works on whatever is there,
 * also on a cluster that is half made or half removed, and takes no lock: its holder may be dead. A
 * process is signalled only after it was identified (S5), and SIGKILL ends a paused one, too.
 */

import { rmSync } from 'node:fs';

import { ClusterLayout } from '../config/cluster-layout.js';
import { nodeFileSystem as fileSystem } from '../platform/node/node-file-system.js';
import { systemError } from '../system-error.js';
import { processesStartedIn } from './processes/process-search.js';
import { removeSocketDirectory } from './directory/socket-directory.js';
import { killProcesses } from './processes/stop-nodes.js';

/** `keep` leaves the files. */
export async function discardCluster(
  directory: string,
  files: 'remove' | 'keep' = 'remove',
): Promise<void> {
  const cluster = { layout: new ClusterLayout({ directory, fileSystem }), fileSystem };
  await killProcesses(await processesStartedIn(cluster));
  removeSocketDirectory(cluster);
  if (files === 'keep') return;
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch (error) {
    throw systemError(error, `${directory} cannot be removed`);
  }
}
