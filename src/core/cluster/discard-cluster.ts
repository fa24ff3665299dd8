/**
 * Ends a cluster that nobody needs any more: SIGKILL, then the whole directory goes.
 *
 * For directories that were made for one cluster and hold nothing else. It works on whatever is there,
 * also on a cluster that is half made or half removed, and takes no lock: its holder may be dead. A
 * process is signalled only after it was identified (S5), and SIGKILL ends a paused one, too.
 */

import { rmSync } from 'node:fs';

import { ClusterLayout } from '../config/cluster-layout.js';
import { OmnikvError } from '../errors.js';
import { nodeFileSystem as fileSystem } from '../platform/node/node-file-system.js';
import { systemError } from '../system-error.js';
import { signalProcess, waitUntilGone } from './processes/node-process.js';
import { processesStartedIn } from './processes/process-search.js';
import { removeSocketDirectory } from './directory/socket-directory.js';

/** After SIGKILL only a disk that hangs keeps a process. */
const KILL_PATIENCE_MS = 5_000;

/** `keep` leaves the files. */
export async function discardCluster(
  directory: string,
  files: 'remove' | 'keep' = 'remove',
): Promise<void> {
  const cluster = { layout: new ClusterLayout({ directory, fileSystem }), fileSystem };
  const processes = await processesStartedIn(cluster);
  await Promise.all(processes.map((identity) => signalProcess(identity, 'SIGKILL')));
  for (const identity of processes) {
    if (await waitUntilGone(identity, KILL_PATIENCE_MS)) continue;
    const message = `process ${identity.osPid} was killed and has not ended: it waits for a disk`;
    throw new OmnikvError('OMNIKV_IO', message);
  }
  removeSocketDirectory(cluster);
  if (files === 'keep') return;
  try {
    rmSync(directory, { recursive: true, force: true });
  } catch (error) {
    throw systemError(error, `${directory} cannot be removed`);
  }
}
