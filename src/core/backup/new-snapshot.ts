/**
 * Asks the leader for a new snapshot that contains every acknowledged write, and opens its file.
 *
 * An existing snapshot may lack recent writes. The open file stays readable even if the node
 * deletes or replaces it.
 */

import { connectToCluster } from '../cluster/directory/connect-to-cluster.js';
import { hasCode } from '../cluster/directory/cluster-files.js';
import type { Cluster } from '../cluster/directory/find-cluster.js';
import type { CallOptions, Client } from '../client/index.js';
import type { FileHandle } from '../platform/ports/index.js';
import { snapshotFile } from '../storage/index.js';
import { ioError } from '../storage/format/storage-errors.js';

/** A busy node may replace a snapshot by the next one before it is opened. */
const MAX_ATTEMPTS = 5;

export interface NewSnapshot {
  readonly path: string;
  /** The caller must close this file. */
  readonly file: FileHandle;
}

export async function openNewSnapshot(
  cluster: Cluster,
  options: CallOptions,
): Promise<NewSnapshot> {
  const client = await connectToCluster(cluster);
  try {
    for (let attempt = 1; ; attempt += 1) {
      const path = await makeSnapshot(cluster, client, options);
      try {
        return { path, file: cluster.fileSystem.open(path, 'read') };
      } catch (error) {
        const isGone = hasCode(error, 'ENOENT') && attempt < MAX_ATTEMPTS;
        if (!isGone) throw ioError(path, 'opening', error);
      }
    }
  } finally {
    client.close();
  }
}

async function makeSnapshot(
  { layout }: Cluster,
  client: Client,
  options: CallOptions,
): Promise<string> {
  const { node, snapshotIdx } = await client.send({ kind: 'snapshot' }, options);
  return snapshotFile(layout.nodeDataDirectory(node), snapshotIdx);
}
