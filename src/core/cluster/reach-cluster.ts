/** Opens a cluster for the commands that work from any host, with or without a node here. */

import type { ManagedCluster } from '../admin/nodes/managed-cluster.ts';
import { assert } from '../base/assert.ts';
import { NO_LINKS } from '../config/links-file.ts';
import { membershipOf } from '../base/membership.ts';
import { addressBookOf } from './directory/cluster-addresses.ts';
import { knownMembership, networkOf } from './directory/cluster-network.ts';
import { connectToCluster } from './directory/connect-to-cluster.ts';
import { isRemote } from './directory/find-cluster.ts';
import type { ClusterLocation, RemoteCluster } from './directory/cluster-handle.ts';
import { manage, localStateOf, type LocalCluster } from './processes/local-cluster.ts';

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
    ...localStateOf(location),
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
