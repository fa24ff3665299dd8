/** The names of links that shell completion offers. */

import { linkFaultsOf } from '../../core/admin/nodes/injected-faults.ts';
import { OTHERS } from './resolve-links.ts';
import { nodeNames } from '../../core/admin/nodes/named-nodes.ts';
import { linkNames } from '../../core/admin/diagnosis/diagnosis.ts';
import type { ManagedCluster } from '../../core/admin/nodes/managed-cluster.ts';

/** The number of links grows quadratically, so only the links among the first nodes are offered. */
const MAX_LINKED_NODES = 5;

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
