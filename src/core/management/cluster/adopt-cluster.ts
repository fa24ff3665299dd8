/** Makes a copy the original, as after a move across file systems (S17). */

import { OmnikvError } from '../../base/errors.js';
import { shellQuote } from '../../base/text.js';
import { requireOwner } from '../../io/platform/node/ownership.js';
import { copyOf, identifyCluster, storeIdentity } from './directory/cluster-identity.js';
import { findCluster, holdsCluster, type Cluster } from './directory/find-cluster.js';
import { inspectNodes, isLive } from './processes/node-process.js';

export interface Adoption {
  /** Where the original was; undefined if the directory was the original already. */
  readonly from: string | undefined;
  /** Whether the former original still exists there. It counts as a copy from now on. */
  readonly isFormerKept: boolean;
}

export async function adoptCluster(cluster: Cluster): Promise<Adoption> {
  const { layout, clusterId, environment } = cluster;
  requireOwner(layout, cluster.pids);
  const { copy, shared, ...identity } = identifyCluster(cluster);
  if (copy === undefined) return { from: undefined, isFormerKept: false };
  const there =
    holdsCluster(copy.of, clusterId) && findCluster({ directory: copy.of, environment });
  // The copy may have been moved to the original's path.
  const former = there && there.layout.identity !== layout.identity ? there : undefined;
  if (former !== undefined) {
    if (shared !== undefined) throw partialBesideOriginal(copy.of);
    await requireStopped(former);
    // Otherwise the record below would be skipped, and both directories would write the archive.
    requireOwner(former.layout, former.pids);
    storeIdentity(former, { ...identifyCluster(former), copy: copyOf(layout.directory) });
  }
  storeIdentity(cluster, identity);
  return { from: copy.of, isFormerKept: former !== undefined };
}

/** The original may have run since the copy, whose nodes would then have forgotten their promises. */
function partialBesideOriginal(original: string): OmnikvError {
  const message = `the original still exists in ${original}, and shares files with this directory; nothing was changed`;
  return new OmnikvError('OMNIKV_IDENTITY_MISMATCH', message, {
    suggestions: [
      `Only if it has not run since it was copied, rename it, and repeat this command: mv ${shellQuote(original)} ${shellQuote(`${original}.moved`)}`,
    ],
  });
}

async function requireStopped(former: Cluster): Promise<void> {
  if (!(await inspectNodes(former)).some(({ process }) => isLive(process))) return;
  const { directory } = former.layout;
  const message = `the original in ${directory} is running; nothing was changed`;
  throw new OmnikvError('OMNIKV_CLUSTER_RUNNING', message, {
    suggestions: ['Only if this copy is to replace it, stop its nodes, and repeat this command.'],
  });
}
