/** Creates the rescued cluster beside the directory's old files, and swaps the two. */

import { existsSync } from 'node:fs';

import { omnikv } from '../../../core/base/advice/index.ts';
import type { Authority } from '../../hosts/certificates/index.ts';
import { readClusterConfig } from '../../../core/config/cluster-config.ts';
import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import type { NetworkConfig } from '../../../core/config/network-config.ts';
import type { NodeConfig } from '../../../core/config/node-config.ts';
import { placementOf } from '../../../core/config/placement.ts';
import { renderNodeFile } from '../../../core/config/templates.ts';
import { enrolmentOffer } from '../../hosts/founding/index.ts';
import { nodeFileSystem as fileSystem } from '../../../core/base/platform/node/node-file-system.ts';
import { epochMs } from '../../../core/base/platform/node/real-time.ts';
import { writeFileAtomically } from '../../../core/cluster/directory/cluster-files.ts';
import { prefixesOf, type Grant } from '../../../core/store/kv/model/access.ts';
import type { RescueHold } from './rescue-hold.ts';
import { restoreCluster } from '../snapshots/restore-cluster.ts';
import { grantsOf, usersOf, type StateSource } from '../snapshots/state-source.ts';
import type { Restart, Restored, Sources } from './options.ts';
import { writeRecord, type RescueRecord } from './record.ts';
import { notRescued, WITH_NEW_AUTHORITY } from './refusals.ts';

export interface Replacement {
  readonly layout: ClusterLayout;
  /** The cluster that the directory held when the rescue began, if any. */
  readonly oldClusterId: string | undefined;
  /** The new nodes, which get the ids from 1 on. Each keeps the settings of an old node, if there was one. */
  readonly nodes: readonly {
    readonly like?: NodeConfig;
    readonly network: NetworkConfig | undefined;
  }[];
  /** Undefined for a cluster that has never had a port. */
  readonly authority: Authority | 'new' | undefined;
  readonly others: RescueRecord['others'];
  readonly restart: Restart;
  readonly signal: AbortSignal | undefined;
  /** The last check before the point of no return. It throws to change nothing. */
  readonly check: () => Promise<void>;
}

interface Loaded {
  readonly source: StateSource;
  readonly sources: Sources;
  readonly warnings: readonly string[];
}

export async function replaceNodes(
  hold: RescueHold,
  { source, sources, warnings }: Loaded,
  { layout, oldClusterId, nodes, authority, others, restart, signal, check }: Replacement,
): Promise<Restored> {
  const isAuthorityNew = authority === 'new';
  await hold.reserveDisks(nodes.length);
  const report = await restoreCluster({
    users: usersOf(source),
    // No client could renew its certificate, and a kept credential would only block its name.
    grants: isAuthorityNew ? undefined : grantsOf(source),
    source,
    directory: hold.staged.directory,
    features: hold.features,
    nodeCount: nodes.length,
    mode: 'new',
    network: nodes[0]!.network,
    authority: isAuthorityNew ? undefined : authority,
    withoutAuthority: WITH_NEW_AUTHORITY,
    replacesSource: true,
    signal,
  });
  const { clusterId, pids, predecessors } = report;
  for (const [at, { like, network }] of nodes.entries()) {
    if (like === undefined) continue;
    const node = { pid: pids[at]!, pids, network, like, http: like.http };
    const text = renderNodeFile({
      fileSystem,
      features: hold.features,
      ...node,
      placement: placementOf(like),
    });
    writeFileAtomically(fileSystem, hold.staged.nodeConfigFile(node.pid), Buffer.from(text));
  }
  const record = {
    clusterId,
    atMs: epochMs(),
    nodeCount: nodes.length,
    predecessors: predecessors.map((each) => each.clusterId),
    source: sources.path,
    ends: sources.ends,
    skipped: sources.skipped.map(({ name }) => name),
    warnings,
    others,
    invitations: isAuthorityNew ? invitationsFor(grantsOf(source)) : undefined,
    isStartedByCommand: restart === 'byCommand',
  };
  await check();
  const movedTo = await hold.swap((aside) => {
    if (clusterIdIn(layout) !== oldClusterId)
      throw notRescued(`another process has put a node into ${layout.directory}`, omnikv`status`);
    writeRecord(hold.staged, { ...record, movedTo: oldClusterId && aside });
  });
  return { kind: 'restored', record: { ...record, movedTo }, report, restart };
}

/** A client with the nodes' token enrols again by itself. */
function invitationsFor(grants: readonly Grant[]): readonly (readonly string[])[] {
  return grants
    .filter(({ name }) => enrolmentOffer(name) === undefined)
    .map((grant) => {
      const prefixes = prefixesOf(grant).filter((prefix) => prefix !== '');
      return [grant.role, grant.name, ...prefixes.map((prefix) => `--prefix=${prefix}`)];
    });
}

function clusterIdIn({ clusterFile: path }: ClusterLayout): string | undefined {
  return existsSync(path) ? readClusterConfig({ fileSystem, path }).clusterId : undefined;
}
