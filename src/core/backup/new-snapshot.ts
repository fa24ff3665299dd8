/**
 * Has the leader make a snapshot with every write that was acknowledged before, and opens its file.
 *
 * The newest one that a node already has may lack the last minutes. An open file stays readable,
 * whatever the node does with its name.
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
  /** The caller closes it. */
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
