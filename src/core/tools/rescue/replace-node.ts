/** Creates the rescued cluster beside the directory's old files, and swaps the two. */

import { existsSync } from 'node:fs';

import { omnikv } from '../../base/advice/index.js';
import type { Authority } from '../../io/certificates/index.js';
import { readClusterConfig } from '../../io/config/cluster-config.js';
import type { ClusterLayout } from '../../io/config/cluster-layout.js';
import type { NetworkConfig } from '../../io/config/network-config.js';
import type { NodeConfig } from '../../io/config/node-config.js';
import { placementOf } from '../../io/config/placement.js';
import { renderNodeFile } from '../../io/config/templates.js';
import { nodeFileSystem as fileSystem } from '../../io/platform/node/node-file-system.js';
import { writeFileAtomically } from '../../management/cluster/directory/cluster-files.js';
import { RESCUED_PID, type RescueHold } from '../../management/cluster/index.js';
import { restoreCluster, type RestoreReport } from '../backup/restore-cluster.js';
import { grantsOf, usersOf, type StateSource } from '../backup/state-source.js';
import type { Grant, StoredUser } from '../../logic/kv/model/access.js';
import { notRescued } from './refusals.js';

export interface Replacement {
  readonly layout: ClusterLayout;
  /** The cluster that the directory held when the rescue began, if any. */
  readonly oldClusterId: string | undefined;
  /** The settings of the old node, which the new one keeps. */
  readonly like: NodeConfig | undefined;
  readonly network: NetworkConfig;
  readonly authority: Authority;
  readonly signal: AbortSignal | undefined;
  /** The last check before the point of no return. It throws to change nothing. */
  readonly check: () => Promise<void>;
}

export interface Replaced extends RestoreReport {
  readonly users: readonly StoredUser[];
  readonly grants: readonly Grant[];
}

export async function replaceNode(
  hold: RescueHold,
  source: StateSource,
  { layout, oldClusterId, like, network, authority, signal, check }: Replacement,
): Promise<Replaced> {
  const holders = { users: usersOf(source), grants: grantsOf(source) };
  const report = await restoreCluster({
    ...holders,
    source,
    directory: hold.staged.directory,
    nodeCount: 1,
    mode: 'new',
    network,
    authority,
    replacesSource: true,
    signal,
  });
  if (like !== undefined) {
    const node = { pid: RESCUED_PID, pids: [RESCUED_PID], network, like, http: like.http };
    const text = renderNodeFile({ fileSystem, ...node, placement: placementOf(like) });
    writeFileAtomically(fileSystem, hold.staged.nodeConfigFile(RESCUED_PID), Buffer.from(text));
  }
  await check();
  const movedTo = await hold.swap(() => {
    if (clusterIdIn(layout) !== oldClusterId)
      throw notRescued(`another process has put a node into ${layout.directory}`, omnikv`status`);
  });
  const lacksGateway = report.lacksGateway && !existsSync(layout.redisConfigFile);
  return { ...report, ...holders, directory: layout.directory, movedTo, lacksGateway };
}

function clusterIdIn({ clusterFile: path }: ClusterLayout): string | undefined {
  return existsSync(path) ? readClusterConfig({ fileSystem, path }).clusterId : undefined;
}
