/** A client of the cluster in this directory: its sockets, its id. Light: put and get start here. */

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
