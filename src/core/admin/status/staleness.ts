/** Decides whether the reports of the nodes describe the present (Y18). This module is pure. */

import { formatDuration } from '../../base/text.ts';
import type { WithoutQuorum } from '../../store/wire/node-status.ts';
import type { ClusterStatus } from './cluster-status.ts';

type Nodes = Pick<ClusterStatus, 'nodes'>;

/**
 * Whether the cluster may have gone on without the nodes that respond: none of them has a quorum,
 * and a member does not respond. The end of the log is then unknown, and so is every lag.
 */
export function isStale({ nodes }: Nodes): boolean {
  const reports = nodes.flatMap(({ status }) => status ?? []);
  return (
    reports.length > 0 &&
    reports.every(({ withoutQuorum }) => withoutQuorum !== undefined) &&
    nodes.some(({ standing, status }) => standing === 'member' && status === undefined)
  );
}

/** Returns a sentence for each node that says since when it has heard nothing, if that matters. */
export function staleNotes(status: Nodes): string[] {
  if (!isStale(status)) return [];
  return status.nodes.flatMap(({ pid, status: node }) => {
    if (node?.withoutQuorum === undefined) return [];
    return `node ${pid} has heard no leader with a quorum ${describeSince(node.withoutQuorum)}, so it may lack later writes`;
  });
}

function describeSince({ forMs, isSinceStart }: WithoutQuorum): string {
  const span = formatDuration(forMs);
  return isSinceStart ? `since it started ${span} ago` : `for ${span}`;
}
