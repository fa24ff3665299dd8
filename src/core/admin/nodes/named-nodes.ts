/** Finds the node that a user has named by its id or its host, and names nodes in messages. */

import { OmnikvError } from '../../base/errors.ts';
import { NODE_WORDS, hostNames, nodesNamed, type AddressedNode } from './host-names.ts';
import { allPids, type ManagedCluster } from './managed-cluster.ts';
import { findMembers } from './remote-contact.ts';

const MAX_SHOWN = 100;

/** The known nodes. One on this host that the cluster does not list has the address in its file. */
export async function addressedNodes(cluster: ManagedCluster): Promise<readonly AddressedNode[]> {
  const { network, pids, configuredAddressOf } = cluster;
  if (!network.isEnabled) return pids.map((pid) => ({ pid }));
  const addressOf = async (pid: number) =>
    network.addressOf(pid) ?? (pids.includes(pid) ? await configuredAddressOf?.(pid) : undefined);
  return await Promise.all(
    allPids(cluster).map(async (pid) => ({ pid, address: await addressOf(pid) })),
  );
}

/**
 * Returns the one node that has this id or host. Throws `OMNIKV_UNKNOWN_NODE` if there is none, or
 * more than one: a command that acts on the wrong node can cost the quorum.
 */
export function requireNode(word: string, nodes: readonly AddressedNode[]): number {
  const pids = nodesNamed(word, nodes);
  if (pids.length === 1) return pids[0]!;
  const shown = /^\d+$/.test(word) ? word : JSON.stringify(word.slice(0, MAX_SHOWN));
  if (pids.length === 0) throw unknownNode(`there is no node ${shown} in this cluster`, nodes);
  throw unknownNode(`${shown} could mean node ${pids.join(' or ')}, so use the id`, nodes);
}

export function unknownNode(reason: string, nodes: readonly AddressedNode[]): OmnikvError {
  const listed = nodes.map(({ pid, address }) => (address ? `${pid} at ${address}` : pid));
  return new OmnikvError('OMNIKV_UNKNOWN_NODE', `${reason} (nodes ${listed.join(', ')})`);
}

/**
 * Resolves the value of a flag that takes one node. A number is returned unchecked, because it may
 * belong to a node that is about to join. The stored list of members serves unless it lacks the name.
 * A destructive command sets `isFresh`, because that host may have another node by now.
 */
export async function resolveNode(
  cluster: ManagedCluster,
  word: string,
  { isFresh = false } = {},
): Promise<number> {
  if (/^\d{1,10}$/.test(word)) return Number(word);
  if (isFresh || nodesNamed(word, await addressedNodes(cluster)).length !== 1)
    await findMembers(cluster);
  return requireNode(word, await addressedNodes(cluster));
}

/** The names of the nodes' hosts, by id. The map is empty unless the cluster spans hosts. */
export function hostsOf(cluster: ManagedCluster): ReadonlyMap<number, string> {
  const { network } = cluster;
  if (network.remotePids.length === 0) return new Map();
  return hostNames(allPids(cluster).map((pid) => ({ pid, address: network.addressOf(pid) })));
}

/** The names of nodes that shell completion offers. */
export function nodeNames(cluster: ManagedCluster): readonly string[] {
  return [...cluster.pids.map(String), ...hostsOf(cluster).values(), ...NODE_WORDS];
}
