/** Opens a client for the cluster. Every put and get calls this, so it must load few modules. */

import type { CallOptions, Client } from '../../client/index.js';
import type { Cluster } from './find-cluster.js';

export async function connectToCluster(
  cluster: Cluster,
  { deadlineMs, signal }: CallOptions = {},
): Promise<Client> {
  const { openHandle } = await import('../../client/index.js');
  const { clusterId, layout } = cluster;
  return openHandle({ clusterId, nodes: layout.endpoints(), deadlineMs, signal });
}
