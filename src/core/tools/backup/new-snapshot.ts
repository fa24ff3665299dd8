/**
 * Asks the leader for a new snapshot that contains every acknowledged write, and opens its file. If
 * the leader is on another host, the file is first downloaded to a temporary one.
 *
 * An existing snapshot may lack recent writes. The open file stays readable even if the node
 * deletes or replaces it. The caller verifies the content.
 */

import { addressBookOf } from '../../management/cluster/directory/cluster-addresses.js';
import { connectToCluster } from '../../management/cluster/directory/connect-to-cluster.js';
import { hasCode } from '../../management/cluster/directory/cluster-files.js';
import { isRemote, type ClusterLocation } from '../../management/cluster/directory/find-cluster.js';
import type { CallOptions, Client } from '../../runtime/client/index.js';
import { errorIdOf, OmnikvError } from '../../base/errors.js';
import { snapshotFile } from '../../io/storage/index.js';
import { ioError } from '../../io/storage/format/storage-errors.js';
import { downloadSnapshot } from './download-snapshot.js';
import type { OpenBackup } from './open-backup.js';

/** A busy node may replace a snapshot before it is opened, and a host may fail during a download. */
const MAX_ATTEMPTS = 5;

export async function openNewSnapshot(
  cluster: ClusterLocation,
  options: CallOptions,
): Promise<OpenBackup> {
  // Only the leader can serve this, and no node relays it.
  addressBookOf(cluster).allowForwarders('anyNode');
  const client = await connectToCluster(cluster);
  try {
    for (let attempt = 1; ; attempt += 1) {
      const opened = await openOnce(cluster, client, options);
      if (!(opened instanceof Error)) return opened;
      if (attempt === MAX_ATTEMPTS) throw opened;
    }
  } finally {
    client.close();
  }
}

/** Returns an error that another snapshot may avoid, and throws any other. */
async function openOnce(
  cluster: ClusterLocation,
  client: Client,
  options: CallOptions,
): Promise<OpenBackup | Error> {
  const { node, snapshotIdx } = await client.send({ kind: 'snapshot' }, options);
  if (!isRemote(cluster) && cluster.pids.includes(node)) {
    const path = snapshotFile(cluster.layout.nodeDataDirectory(node), snapshotIdx);
    try {
      return { name: path, file: cluster.fileSystem.open(path, 'read') };
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return ioError(path, 'opening', error);
      throw ioError(path, 'opening', error);
    }
  }
  try {
    const name = `the snapshot of node ${node}`;
    const file = await downloadSnapshot(client, { node, snapshotIdx }, options.signal);
    if (file !== undefined) return { name, file };
    return new OmnikvError('OMNIKV_IO', `${name} was replaced before it could be downloaded`);
  } catch (error) {
    const code = errorIdOf(error);
    if (code === 'OMNIKV_UNREACHABLE' || code === 'OMNIKV_SHUTTING_DOWN') return error as Error;
    throw error;
  }
}
