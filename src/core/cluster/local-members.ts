/**
 * Creates, starts and retires the nodes of a membership change on this machine.
 *
 * A new node gets an id that was never used (M5), and its data marks it as joining from the start.
 * The data of a removed node is moved aside and never deleted (P10).
 */

import { isDeepStrictEqual } from 'node:util';

import { encodeAddressesFile, readAddressesFile } from '../config/addresses-file.ts';
import { nextNetwork } from '../config/network-config.ts';
import { loadNodeConfig, type NodeConfig } from '../config/node-config.ts';
import { placementOf, type Placement } from '../config/placement.ts';
import { renderNodeFile } from '../config/templates.ts';
import { membershipOf, type Configuration } from '../base/membership.ts';
import { nodeRandom } from '../base/platform/node/node-random.ts';
import { createJoiningDirectory, readMembershipFile } from '../log/storage/index.ts';
import {
  removeIfThere,
  writeFileAtomically,
  writeSettings,
  writing,
} from './directory/cluster-files.ts';
import { requireSeparate } from './directory/cluster-identity.ts';
import type { Cluster } from './directory/cluster-handle.ts';
import { moveAside } from './directory/move-aside.ts';
import { isVacant, planDisks, reserveDisks, takeDisk } from './directory/node-disks.ts';
import { listOwn, nodeNames, requireNames } from './directory/own-files.ts';
import { portTakerOf } from './directory/node-ports.ts';
import { forgetNode, inspectNode } from './processes/node-process.ts';
import { standingOf } from '../admin/nodes/current-members.ts';
import type { NodeProvisioner } from '../admin/members/change-members.ts';
import type { OnStep } from '../admin/nodes/managed-cluster.ts';
import { errorIdOf, OmnikvError } from '../base/errors.ts';
import { machine } from '../base/platform/machine.ts';
import { withCliLock } from './directory/cli-lock.ts';
import { failureOf, launchNodes } from './processes/launch-nodes.ts';
import { stopNodes } from './processes/stop-nodes.ts';
import { requireOwner } from '../base/platform/node/ownership.ts';

/** Without a cluster directory, nodes can only be removed, and there are no files to move. */
export const NO_PROVISIONER: NodeProvisioner = {
  lock: () => Promise.resolve({ release: () => undefined }),
  joiningPids: () => [],
  create: () => Promise.resolve(),
  portTakerOf: () => undefined,
  takePorts: () => Promise.resolve(),
  start: () => Promise.resolve([]),
  stop: () => Promise.resolve(),
  retire: () => Promise.resolve([]),
};

/** `placement` is for new nodes that replace no other. */
export function localProvisioner(
  cluster: Cluster,
  onStep?: OnStep,
  placement?: Placement,
): NodeProvisioner {
  return {
    lock: () => lockMembers(cluster),
    joiningPids: (inForce) => joiningPids(cluster, inForce),
    create: (pids, members, replaced) =>
      withCliLock(cluster, { onStep, needsSpace: true }, async () => {
        requireNames(
          cluster,
          pids.flatMap((pid) => nodeNames(cluster.layout, pid)),
        );
        const unplaced = pids.flatMap((pid, at) =>
          isVacant(cluster, pid)
            ? [...planDisks(cluster, [pid], { oldPids: replaced.slice(at, at + 1) })]
            : [],
        );
        await reserveDisks(cluster, new Map(unplaced), () => undefined);
        for (const [at, pid] of pids.entries()) {
          const old = configOfNode(cluster, replaced[at]);
          const isDown = old && (await inspectNode(cluster, old.omniPaxos.pid)).kind === 'down';
          const ports = isDown ? old : undefined;
          createNode(cluster, {
            pid,
            members,
            placement: old ? placementOf(old) : placement,
            ports,
          });
          noteReplaced(cluster, pid, replaced[at]);
        }
      }),
    portTakerOf: (old) => portTakerOf(cluster, old),
    async takePorts(pid, from) {
      const text = withPortsOf(cluster, pid, from);
      if (text === undefined) return;
      // The node stops first, so a file with the old ports proves that it no longer uses the others.
      await stopNodes(cluster, { pids: [pid], onStep });
      await withCliLock(cluster, { onStep }, () => {
        writeSettings(cluster.fileSystem, cluster.layout.nodeConfigFile(pid), text);
      });
    },
    async start(pids) {
      const nodes = await launchNodes(cluster, { pids, purpose: 'start', channel: 'none', onStep });
      return nodes.map((node) => {
        if (node.kind === 'refused') throw node.error;
        return { pid: node.pid, failure: () => failureOf(cluster, node) };
      });
    },
    stop: (pids) => stopNodes(cluster, { pids, onStep }),
    retire: (pids) =>
      withCliLock(cluster, { onStep }, () => {
        return pids.map((pid) => ({ pid, movedTo: retireNode(cluster, pid) }));
      }),
  };
}

/** The kernel releases this lock when the process exits. */
async function lockMembers(cluster: Cluster) {
  const { layout, pids } = cluster;
  requireOwner(layout, pids);
  requireSeparate(cluster, 'config');
  try {
    return await machine.guard.acquire(`members-${layout.identity}`);
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_DATA_IN_USE') throw error;
    const message = `another omnikv member command is changing the members of ${layout.directory}`;
    throw new OmnikvError('OMNIKV_CLUSTER_BUSY', message);
  }
}

export interface NewNode {
  readonly pid: number;
  /** The members that the new node contacts first. */
  readonly members: readonly number[];
  readonly placement?: Placement | undefined;
  /** The ports of a stopped node that this one replaces. Default: the next port, and none for HTTP. */
  readonly ports?: Pick<NodeConfig, 'network' | 'http'> | undefined;
}

/** Undefined if the node has no usable file here, which may be why it is being replaced. */
function configOfNode(cluster: Cluster, pid: number | undefined): NodeConfig | undefined {
  try {
    return pid === undefined ? undefined : loadNodeConfig({ ...cluster, pid });
  } catch (error) {
    if (errorIdOf(error) === undefined) throw error;
    return undefined;
  }
}

/** Creates whatever the node still lacks, because an earlier command may have died halfway. */
export function createNode(cluster: Cluster, { pid, members, placement, ports }: NewNode): void {
  const { fileSystem, layout, clusterId } = cluster;
  const path = layout.nodeDataDirectory(pid);
  writing(path, () => {
    if (!isVacant(cluster, pid)) return;
    takeDisk(cluster, pid);
    createJoiningDirectory(
      { fileSystem, random: nodeRandom, path, identity: { clusterId, pid } },
      membershipOf({ configurationId: 1, pid, peers: members }),
    );
  });
  const hasFile = (node: number): boolean =>
    fileSystem.status(layout.nodeConfigFile(node)) !== undefined;
  if (hasFile(pid)) return;
  copyAddresses(cluster, pid);
  // The file must list the peers stored with the data, even if the members have changed since
  // (M12).
  const peers = readMembershipFile(fileSystem, path)?.peers ?? members;
  const like = members.find(hasFile) ?? members[0]!;
  const others = layout.pids().filter(hasFile);
  const networks = others.map((other) => loadNodeConfig({ ...cluster, pid: other }).network);
  const text = renderNodeFile({
    ...cluster,
    pid,
    pids: [...peers, pid],
    like: loadNodeConfig({ ...cluster, pid: like }),
    network: ports?.network ?? nextNetwork(networks),
    http: ports?.http,
    placement,
  });
  writeFileAtomically(fileSystem, layout.nodeConfigFile(pid), text);
}

/** Returns the node's file with the ports of the node `from`, or undefined if it has them already. */
function withPortsOf(cluster: Cluster, pid: number, from: number | undefined): string | undefined {
  const [own, old] = [configOfNode(cluster, pid), configOfNode(cluster, from)];
  if (own === undefined || old === undefined) return undefined;
  const { network = own.network, http = own.http } = old;
  if (isDeepStrictEqual([network, http], [own.network, own.http])) return undefined;
  return renderNodeFile({
    ...cluster,
    pid,
    pids: own.omniPaxos.membership.members,
    like: own,
    network,
    http,
    placement: placementOf(own),
  });
}

/** The members do not say which node has replaced which, and a repeated command must know that. */
function noteReplaced(cluster: Cluster, pid: number, old: number | undefined): void {
  const { fileSystem, layout } = cluster;
  const path = layout.replacesFile(pid);
  if (withPortsOf(cluster, pid, old) === undefined) removeIfThere(fileSystem, path);
  else writeFileAtomically(fileSystem, path, `${old}\n`);
}

/** A new node needs the addresses of the nodes on other hosts before it has a log. */
function copyAddresses({ fileSystem, layout }: Cluster, pid: number): void {
  const [newest] = layout
    .pids()
    .flatMap((other) => readAddressesFile(fileSystem, layout.addressesFile(other)) ?? [])
    .sort((a, b) => b.idx - a.idx);
  if (newest === undefined) return;
  writeFileAtomically(fileSystem, layout.addressesFile(pid), encodeAddressesFile(newest));
}

/** Moves a stopped node's data and configuration aside, and returns their new location. */
export function retireNode(cluster: Cluster, pid: number): string {
  const { fileSystem, layout } = cluster;
  forgetNode(cluster, pid);
  const taker = portTakerOf(cluster, pid);
  if (taker !== undefined) removeIfThere(fileSystem, layout.replacesFile(taker));
  const own = listOwn(cluster, 'cluster').filter((entry) => entry.pid === pid);
  return moveAside(cluster, own).target;
}

/**
 * Returns the nodes that were created but never became members, in ascending order. Some may have
 * data but no configuration file.
 */
export function joiningPids(cluster: Cluster, inForce: Configuration): readonly number[] {
  const data = listOwn(cluster, 'cluster').filter(({ name }) => /^data\/node\d+$/.test(name));
  const made = data.flatMap(({ pid }) => pid ?? []);
  const joining = [...cluster.pids, ...made].filter(
    (pid) => standingOf(pid, inForce) === 'joining',
  );
  return [...new Set(joining)].sort((a, b) => a - b);
}
