/**
 * What one can type for nodes, links and scenarios: for the tab key.
 */

import { linkFaultsOf } from './faults/link-faults.js';
import { OTHERS } from './faults/resolve-links.js';
import { NODE_WORDS } from './nodes/selectors.js';
import { linkNames } from './diagnosis/diagnosis.js';
import type { ManagedCluster } from './nodes/managed-cluster.js';

export { SCENARIOS } from './faults/scenario-plan.js';

/** There are as many links as pairs of nodes, and long lists help nobody. */
const MAX_LINKED_NODES = 5;

export function nodeNames({ pids }: ManagedCluster): readonly string[] {
  return [...pids.map(String), ...NODE_WORDS];
}

/** `1-3`; behind a `-` whatever may stand there. */
export function linkNamesFrom(cluster: ManagedCluster, start: string): readonly string[] {
  const left = start.slice(0, start.indexOf('-') + 1);
  if (left !== '') {
    const named = left.slice(0, -1).split(',');
    // No node has a link with itself.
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
