/** Opens a client for the cluster. Every `omnikv get` calls this, so it must load few modules. */

import type { Client, HandleOptions } from '../../client/index.ts';
import { addressBookOf } from './cluster-addresses.ts';
import type { ClusterLocation } from './cluster-handle.ts';

export async function connectToCluster(
  cluster: ClusterLocation,
  options: Pick<
    HandleOptions,
    'deadlineMs' | 'signal' | 'isPersistent' | 'maxSessions' | 'onConnected' | 'onlyNode'
  > = {},
): Promise<Client> {
  const { openHandle } = await import('../../client/index.ts');
  return openHandle({ ...options, clusterId: cluster.clusterId, nodes: addressBookOf(cluster) });
}
