/** Opens a client for the cluster. Every `omnikv get` calls this, so it must load few modules. */

import type { Client, HandleOptions } from '../../../runtime/client/index.js';
import { addressBookOf } from './cluster-addresses.js';
import type { ClusterLocation } from './find-cluster.js';

export async function connectToCluster(
  cluster: ClusterLocation,
  options: Pick<
    HandleOptions,
    'deadlineMs' | 'signal' | 'isPersistent' | 'maxSessions' | 'onConnected' | 'onlyNode'
  > = {},
): Promise<Client> {
  const { openHandle } = await import('../../../runtime/client/index.js');
  return openHandle({ ...options, clusterId: cluster.clusterId, nodes: addressBookOf(cluster) });
}
