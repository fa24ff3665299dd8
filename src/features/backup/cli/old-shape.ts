/** Lets `restore --force` keep the number of nodes and the addresses of the cluster that it replaces. */

import { attempt } from '../../../core/base/errors.ts';
import { MAX_INIT_NODES } from '../../../core/base/limits.ts';
import type { NetworkConfig } from '../../../core/config/network-config.ts';
import { loadNodeConfig } from '../../../core/config/node-config.ts';
import { findCluster, identifyCluster } from '../../../core/cluster/index.ts';
import type { ClusterFeature } from '../../../core/cluster/directory/cluster-handle.ts';

export interface Shape {
  readonly nodeCount?: number;
  /** The addresses of the node with the lowest port. */
  readonly network?: NetworkConfig | undefined;
}

/** Call this before the restore. Missing or damaged files must not prevent a restore, and have no shape. */
export function shapeIn(directory: string, features: readonly ClusterFeature[]): Shape {
  const cluster = attempt(() => findCluster({ directory, features }));
  if (cluster === undefined || cluster.pids.length === 0) return {};
  const nodeCount = Math.min(cluster.pids.length, MAX_INIT_NODES);
  // The addresses in a copy belong to its original.
  if (identifyCluster(cluster).copy !== undefined) return { nodeCount };
  const networks = cluster.pids.flatMap(
    (pid) => attempt(() => loadNodeConfig({ ...cluster, pid }).network) ?? [],
  );
  return { nodeCount, network: networks.toSorted((a, b) => a.listen.port - b.listen.port)[0] };
}
