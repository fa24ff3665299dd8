/** Makes a copy the original, as after a move across file systems (S17). */

import { accessSync, constants } from 'node:fs';

import { hasCode, OmnikvError } from '../base/errors.ts';
import { shellQuote } from '../base/text.ts';
import { requireOwner } from '../base/platform/node/ownership.ts';
import { copyOf, identifyCluster, storeIdentity } from './directory/cluster-identity.ts';
import { findCluster, holdsCluster } from './directory/find-cluster.ts';
import type { Cluster } from './directory/cluster-handle.ts';
import { inspectNodes, isLive } from './processes/node-process.ts';

export interface Adoption {
  /** Where the original was; undefined if the directory was the original already. */
  readonly from: string | undefined;
  /** A former original that is `marked` counts as a copy from now on. An `unmarked` one could not be written. */
  readonly former: 'absent' | 'marked' | 'unmarked';
}

export async function adoptCluster(cluster: Cluster): Promise<Adoption> {
  const { layout, clusterId, environment, fileSystem, features } = cluster;
  requireOwner(layout, cluster.pids);
  const { copy, shared, ...identity } = identifyCluster(cluster);
  if (copy === undefined) return { from: undefined, former: 'absent' };
  const there = holdsCluster(copy.of, clusterId) && {
    ...findCluster({ directory: copy.of, environment, features }),
    fileSystem,
  };
  // The copy may have been moved to the original's path.
  const former = there && there.layout.identity !== layout.identity ? there : undefined;
  if (former !== undefined) {
    if (shared !== undefined) throw partialBesideOriginal(copy.of);
    await requireStopped(former);
  }
  const outcome = former === undefined ? 'absent' : markAsCopy(former, layout.directory);
  storeIdentity(cluster, identity);
  return { from: copy.of, former: outcome };
}

/** No node can run on a failed or read-only disk, so such an original is as good as one that is not mounted. */
function markAsCopy(former: Cluster, successor: string): 'marked' | 'unmarked' {
  const { layout, pids } = former;
  const folders = pids.map((pid) => layout.nodeDataDirectory(pid));
  // The check of the owner needs a new file, and advises `chown`.
  if (folders.every(isReadOnly)) return 'unmarked';
  // Otherwise the record below would be skipped, and both directories would write the archive.
  requireOwner(layout, pids);
  try {
    storeIdentity(former, { ...identifyCluster(former), copy: copyOf(successor) });
    return 'marked';
  } catch (error) {
    const { cause = error } = error as Error;
    if (!hasCode(cause, 'EROFS') && !hasCode(cause, 'EIO')) throw error;
    // The record of one node suffices.
    return identifyCluster(former).copy === undefined ? 'unmarked' : 'marked';
  }
}

function isReadOnly(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return false;
  } catch (error) {
    return hasCode(error, 'EROFS');
  }
}

/** The original may have run since the copy, whose nodes would then have forgotten their promises. */
function partialBesideOriginal(original: string): OmnikvError {
  const message = `the original still exists in ${original}, and shares files with this directory; nothing was changed`;
  return new OmnikvError('OMNIKV_IDENTITY_MISMATCH', message, {
    suggestions: [
      `Only if it has not run since it was copied, unmount its disk or rename it, and repeat this command: mv ${shellQuote(original)} ${shellQuote(`${original}.moved`)}`,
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
