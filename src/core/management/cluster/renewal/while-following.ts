/** Runs a gateway or an archiver, and starts it afresh at a restored cluster that replaces its own. */

import { errorIdOf, OmnikvError, reasonOf } from '../../../base/errors.js';
import { readCredentials } from '../../../io/certificates/index.js';
import { nowMs, sleep } from '../../../io/platform/node/real-time.js';
import type { Logger } from '../../../io/platform/ports/index.js';
import type { Client } from '../../../runtime/client/index.js';
import { fileVersionOf } from '../directory/cluster-addresses.js';
import { isRemote, type ClusterLocation, type RemoteCluster } from '../directory/find-cluster.js';
import { whileRenewing } from './renew-credentials.js';
import { findSuccessor, moveToSuccessor } from './find-successor.js';
import { watchForSuccessor } from './successor-watch.js';

export interface FollowingOptions {
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  readonly signal: AbortSignal;
}

/** Must stop when the signal aborts, and keep nothing that refers to the cluster. */
type Work = (cluster: ClusterLocation, signal: AbortSignal) => Promise<void>;

/** A linearizable read succeeds only with a quorum, and every role may send this one. */
const PROBE = {
  kind: 'getMany',
  keys: [],
  omitsValues: true,
  consistency: 'linearizable',
} as const;
const PROBE_TIMING = { deadlineMs: 3_000, attemptMs: 1_000, isPersistent: true };

export async function reachesQuorum(client: Client): Promise<boolean> {
  return await client.send(PROBE, PROBE_TIMING).then(
    () => true,
    () => false,
  );
}

/**
 * Runs `work` while its credentials are kept renewed, and again for each successor. A restore keeps
 * sessions but may lose their last writes, so no client of the old cluster is used again (N49).
 */
export async function whileFollowing(
  first: ClusterLocation,
  options: FollowingOptions,
  work: Work,
): Promise<void> {
  const { logger, signal } = options;
  if (!isRemote(first)) {
    await work(first, signal);
    return;
  }
  for (let cluster = first; ;) {
    const current = cluster;
    const next = await whileRenewing(current, logger, (client) =>
      runUntilMoved(current, client!, options, work),
    );
    if (next === undefined) return;
    logger.info('successor-followed', { from: cluster.clusterId, to: next.clusterId });
    if (signal.aborted) return;
    cluster = next;
  }
}

async function runUntilMoved(
  cluster: RemoteCluster,
  client: Client,
  { logger, signal }: FollowingOptions,
  work: Work,
): Promise<RemoteCluster | undefined> {
  const ended = new AbortController();
  const running = AbortSignal.any([signal, ended.signal]);
  const hasLeft = leftCheck(cluster);
  let next: RemoteCluster | undefined;
  const move = async (unless: AbortSignal): Promise<RemoteCluster | undefined> => {
    const successor = await findSuccessor(cluster);
    if (successor === undefined || unless.aborted) return undefined;
    next = moveToSuccessor(cluster, successor);
    ended.abort();
    return next;
  };
  void watchForSuccessor({
    reachesQuorum: () => reachesQuorum(client),
    hasLeft,
    move: () => move(running),
    onProblem: (problem) => logger.warn('successor-not-followed', { problem, remedy: REMEDY }),
    nowMs,
    sleep: (durationMs) => sleep(durationMs, running).catch(() => undefined),
    hasEnded: () => running.aborted,
  });
  try {
    await work(cluster, running);
  } catch (error) {
    if (errorIdOf(error) === undefined) throw error;
    ended.abort();
    // Another process may have moved the files, which the work has noticed first.
    if (next === undefined && hasLeft()) await move(signal).catch(() => undefined);
    if (next === undefined) throw error;
    logger.warn('predecessor-left', { problem: reasonOf(error) });
  } finally {
    ended.abort();
  }
  return next;
}

const REMEDY =
  'if the cluster was restored with --keep-clients and the file is read-only, replace it with the output of omnikv authority renew --print';

/** Parses the file only after it has changed. A file that cannot be read names no cluster. */
function leftCheck({ clusterId, credentialsPath }: RemoteCluster): () => boolean {
  let last = { version: '', hasLeft: false };
  return () => {
    const version = fileVersionOf(credentialsPath) ?? '';
    if (version === last.version) return last.hasLeft;
    try {
      last = {
        version,
        hasLeft: readCredentials(credentialsPath).identity.clusterId !== clusterId,
      };
      return last.hasLeft;
    } catch (error) {
      if (error instanceof OmnikvError) return false;
      throw error;
    }
  };
}
