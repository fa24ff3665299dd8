/** Runs the archiver as an admin's client of a real cluster. */

import { reportBackup } from '../backup/report-backup.js';
import { takeBackup } from '../backup/take-backup.js';
import { addressBookOf } from '../../management/cluster/directory/cluster-addresses.js';
import { connectToCluster } from '../../management/cluster/directory/connect-to-cluster.js';
import type { ClusterLocation } from '../../management/cluster/directory/find-cluster.js';
import { runArchiver, type ArchivedCluster, type ArchiverOptions } from './archiver.js';

export interface FollowOptions extends ArchiverOptions {
  /** How long the leader may take to create a snapshot. */
  readonly timeoutMs: number;
}

export async function followCluster(
  location: ClusterLocation,
  options: FollowOptions,
): Promise<void> {
  // Only the leader serves the log, and no node relays the request.
  addressBookOf(location).allowForwarders('anyNode');
  let client = await connectToCluster(location);
  const cluster: ArchivedCluster = {
    clusterId: location.clusterId,
    async readLog(fromIdx, signal) {
      try {
        return await client.send({ kind: 'decidedLog', fromIdx }, { signal });
      } catch (error) {
        // A new client finds the nodes that were added to the directory meanwhile.
        if (!signal.aborted) {
          client.close();
          client = await connectToCluster(location);
        }
        throw error;
      }
    },
    saveSnapshot: (file, signal) =>
      takeBackup(location, { file, signal, timeoutMs: options.timeoutMs }),
    report: () => reportBackup(client, 'archive'),
  };
  try {
    await runArchiver(cluster, options);
  } finally {
    client.close();
  }
}
