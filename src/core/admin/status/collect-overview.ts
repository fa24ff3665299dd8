import { sleep } from '../../base/platform/node/real-time.ts';
import type { ManagedCluster } from '../nodes/managed-cluster.ts';
import { NEW_FOR_MS, overviewOf, type ClusterOverview } from './cluster-overview.ts';
import { collectStatus, type ClusterStatus } from './cluster-status.ts';

export interface StatusOptions {
  readonly timeoutMs?: number | undefined;
}

const SETTLING_PAUSE_MS = 100;
const MAX_POLLS = 10;

/**
 * Polls again, up to `MAX_POLLS` times in all, if a node has just started and has not heard from
 * its peers yet, because that would look like a fault.
 */
export async function collectOverview(
  cluster: ManagedCluster,
  options: StatusOptions,
): Promise<{ readonly status: ClusterStatus; readonly overview: ClusterOverview }> {
  for (let polls = 1; ; polls++) {
    const status = await collectStatus(cluster, options);
    const overview = overviewOf(status);
    if (polls === MAX_POLLS || !isSettling(status, overview)) return { status, overview };
    await sleep(SETTLING_PAUSE_MS);
  }
}

function isSettling(status: ClusterStatus, overview: ClusterOverview): boolean {
  const answering = status.nodes.filter((node) => node.status !== undefined);
  const hasNewNode = answering.some((node) => (node.status?.uptimeMs ?? NEW_FOR_MS) < NEW_FOR_MS);
  const pids = answering.map(({ pid }) => pid);
  const isUnknown = overview.links.some(({ from, to, state }) => {
    return state === 'unknown' && pids.includes(from) && pids.includes(to);
  });
  return hasNewNode && isUnknown;
}
