/** The names of nodes, links and scenarios that shell completion offers. */

import { linkFaultsOf } from '../../lab/faults/link-faults.ts';
import { OTHERS } from '../../lab/faults/resolve-links.ts';
import { NODE_WORDS } from './nodes/host-names.ts';
import { hostsOf } from './nodes/named-nodes.ts';
import { linkNames } from './diagnosis/diagnosis.ts';
import type { ManagedCluster } from './nodes/managed-cluster.ts';

export { SCENARIOS } from '../../lab/faults/scenario-plan.ts';

/** The number of links grows quadratically, so only the links among the first nodes are offered. */
const MAX_LINKED_NODES = 5;

export function nodeNames(cluster: ManagedCluster): readonly string[] {
  return [...cluster.pids.map(String), ...hostsOf(cluster).values(), ...NODE_WORDS];
}

/** Completes a link such as `1-3`. If `start` contains a `-`, offers every valid right side. */
export function linkNamesFrom(cluster: ManagedCluster, start: string): readonly string[] {
  const left = start.slice(0, start.indexOf('-') + 1);
  if (left !== '') {
    const named = left.slice(0, -1).split(',');
    // A node has no link to itself.
    const right = [...nodeNames(cluster), OTHERS].filter((word) => !named.includes(word));
    return right.map((word) => `${left}${word}`);
  }
  const pids = cluster.pids.slice(0, MAX_LINKED_NODES);
  return [
    ...pids.flatMap((a) => pids.filter((b) => a < b).map((b) => `${a}-${b}`)),
    ...[...cluster.pids, 'leader'].map((node) => `${node}-${OTHERS}`),
    'leader-followers',
    'all',
  ];
}

export function faultyLinkNames(cluster: ManagedCluster): readonly string[] {
  return linkNames(linkFaultsOf(cluster));
}
