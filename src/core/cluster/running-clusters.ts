/**
 * Lists the clusters that are running on this machine.
 *
 * The search starts from the processes, so a deleted directory is listed as long as its nodes run.
 */

import { OmnikvError } from '../base/errors.ts';
import { collectStatus } from '../admin/status/cluster-status.ts';
import type { StatusOptions } from '../admin/status/collect-overview.ts';
import { findNodesByDirectory } from './processes/process-search.ts';
import { openCluster } from './processes/local-cluster.ts';
import type { ClusterFeature } from './directory/cluster-handle.ts';

export type RunningCluster =
  | {
      readonly kind: 'cluster';
      readonly directory: string;
      readonly clusterId: string;
      readonly runningCount: number;
      readonly nodeCount: number;
      readonly leader: number | undefined;
    }
  /** The nodes are running, but their directory can no longer be opened as a cluster. */
  | {
      readonly kind: 'lost';
      readonly directory: string;
      readonly osPids: readonly number[];
      readonly problem: string;
    };

/** Returns the clusters sorted by directory. */
export async function runningClusters(
  features: readonly ClusterFeature[],
  options: StatusOptions,
): Promise<readonly RunningCluster[]> {
  const found = [...(await findNodesByDirectory())].sort(([a], [b]) => (a < b ? -1 : 1));
  return await Promise.all(
    found.map(async ([directory, processes]): Promise<RunningCluster> => {
      try {
        const cluster = openCluster({ directory, features });
        const { runningCount, nodes, leader } = await collectStatus(cluster, options);
        const { clusterId } = cluster;
        const nodeCount = nodes.length;
        return { kind: 'cluster', directory, clusterId, runningCount, nodeCount, leader };
      } catch (error) {
        if (!(error instanceof OmnikvError)) throw error;
        const osPids = processes.map(({ identity }) => identity.osPid);
        // A node's working directory follows a move, but its `--dir` argument does not.
        const isMoved =
          error.code === 'OMNIKV_NOT_A_CLUSTER' && processes.some(({ place }) => place.isCluster);
        const moved = `${directory} was renamed or moved; run commands in its new location`;
        return { kind: 'lost', directory, osPids, problem: isMoved ? moved : error.message };
      }
    }),
  );
}
