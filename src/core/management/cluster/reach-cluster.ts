/** Opens a cluster for the commands that work from any host, with or without a node here. */

import type { ManagedCluster } from '../admin/nodes/managed-cluster.js';
import { assert } from '../../base/assert.js';
import { NO_LINKS } from '../../io/config/links-file.js';
import { membershipOf } from '../../base/membership.js';
import { addressBookOf } from './directory/cluster-addresses.js';
import { knownMembership, networkOf } from './directory/cluster-network.js';
import { connectToCluster } from './directory/connect-to-cluster.js';
import { isRemote, type ClusterLocation, type RemoteCluster } from './directory/find-cluster.js';
import { manage, type LocalCluster } from './processes/local-cluster.js';
import { findGateway, gatewayDirectoryOf, isGatewayConfigured } from './redis/gateway-record.js';

export type ReachedCluster = LocalCluster | (RemoteCluster & ManagedCluster);

export function reach(location: ClusterLocation): ReachedCluster {
  if (!isRemote(location)) return manage(location);
  return {
    ...location,
    pids: [],
    network: networkOf(location),
    connect: () => {
      addressBookOf(location).allowForwarders('seeds');
      return connectToCluster(location);
    },
    stateOf: noLocalNode,
    isListening: noLocalNode,
    detailsOf: noLocalNode,
    updateLinks: noLocalNode,
    readLinks: () => NO_LINKS,
    isOwnGatewayDown: async () => {
      const own = gatewayDirectoryOf(location);
      return own !== undefined && isGatewayConfigured(own) && !(await findGateway(own));
    },
    storedMembership: async () => {
      const unknown = membershipOf({ configurationId: 1, pid: 1, peers: [] });
      return await Promise.resolve(knownMembership(location) ?? unknown);
    },
  };
}

function noLocalNode(): never {
  assert(false, 'a cluster without a node on this host has no processes or files here');
}

/** The directory that holds the data of this host's nodes, if it has any. */
export function dataDirectoryOf(cluster: ClusterLocation): string | undefined {
  return isRemote(cluster) ? undefined : cluster.layout.dataDirectory;
}
