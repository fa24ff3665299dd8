/**
 * One look at a running cluster: what the nodes say, what is true of it, and why.
 *
 * Takes no lock and changes nothing.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { NEW_FOR_MS, overviewOf, type ClusterOverview } from '../status/cluster-overview.js';
import { collectStatus, type ClusterStatus } from '../status/cluster-status.js';
import { explainLeader, type LeaderExplanation, type NoLeaderExplanation } from './why-leader.js';
import { explainStuck, type StuckExplanation } from './why-stuck.js';
import type { ManagedCluster } from '../nodes/managed-cluster.js';

export interface LookOptions {
  readonly timeoutMs?: number | undefined;
}

const SETTLING_PAUSE_MS = 100;
const MAX_LOOKS = 10;

/** Looks again while a node has just started and not heard the others yet, which looks like a fault. */
export async function collectOverview(
  cluster: ManagedCluster,
  options: LookOptions,
): Promise<{ readonly status: ClusterStatus; readonly picture: ClusterOverview }> {
  for (let looks = 1; ; looks++) {
    const status = await collectStatus(cluster, options);
    const picture = overviewOf(status);
    if (looks === MAX_LOOKS || !isSettling(status, picture)) return { status, picture };
    await sleep(SETTLING_PAUSE_MS);
  }
}

function isSettling(status: ClusterStatus, picture: ClusterOverview): boolean {
  const answering = status.nodes.filter((node) => node.status !== undefined);
  const isYoung = answering.some((node) => (node.status?.uptimeMs ?? NEW_FOR_MS) < NEW_FOR_MS);
  const pids = answering.map(({ pid }) => pid);
  const isUnknown = picture.links.some(({ from, to, state }) => {
    return state === 'unknown' && pids.includes(from) && pids.includes(to);
  });
  return isYoung && isUnknown;
}

/** Why the leader leads, and why nothing is decided: of one look, so that the two agree. */
export interface ClusterExplanation {
  readonly leader: LeaderExplanation | NoLeaderExplanation;
  readonly stuck: StuckExplanation;
}

export async function explainCluster(
  cluster: ManagedCluster,
  options: LookOptions,
): Promise<ClusterExplanation> {
  const { picture } = await collectOverview(cluster, options);
  return { leader: explainLeader(picture), stuck: explainStuck(picture) };
}
