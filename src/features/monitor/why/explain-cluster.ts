/**
 * Polls a running cluster, and explains its state at that moment.
 *
 * Takes no lock and changes nothing.
 */

import { sickNodesOf } from '../../../core/admin/status/cluster-overview.ts';
import type { UndoableFlush } from '../../../core/store/wire/node-status.ts';
import { undoableFlushOf } from '../../backup/admin/backup-overview.ts';
import { fullOverviewOf, type FullOverview } from '../findings/readings/full-overview.ts';
import type { ClusterStatus } from '../../../core/admin/status/cluster-status.ts';
import {
  collectOverview,
  type StatusOptions,
} from '../../../core/admin/status/collect-overview.ts';
import type { SickNode } from '../../../core/admin/status/symptoms.ts';
import { explainLeader, type LeaderExplanation, type NoLeaderExplanation } from './why-leader.ts';
import { explainStuck, type StuckExplanation } from './why-stuck.ts';
import type { ManagedCluster } from '../../../core/admin/nodes/managed-cluster.ts';
import { failedDialsOf, type FailedDial } from './connections.ts';
import type { DeadNode } from '../../../core/admin/diagnosis/failures.ts';
import { lostHalfOf, type LostHalf } from './lost-half.ts';
import { newestRunningMember } from '../../../core/admin/diagnosis/newest-survivor.ts';
import { findingsOf, type Finding } from '../findings/findings.ts';

/** Why the leader leads and whether the cluster makes progress. Both come from the same poll. */
export interface ClusterExplanation {
  readonly leader: LeaderExplanation | NoLeaderExplanation;
  readonly stuck: StuckExplanation;
  readonly findings?: readonly Finding[];
  readonly deadNodes?: readonly DeadNode[];
  readonly sickNodes?: readonly SickNode[];
  readonly connections?: { readonly dials: readonly FailedDial[] };
  /** Set if the members that are left can go on through `member abandon`. */
  readonly lostHalf?: LostHalf | undefined;
  /** The members that could not start for damaged data, and have asked a running node to replace them. */
  readonly damaged?: readonly number[];
  /** The running member with the newest log, on whose host a rescue belongs. */
  readonly newestPid?: number | undefined;
  readonly members?: FullOverview['nodes'];
  /** Undefined if no node says whether the cluster has an archive, and null if it has none. */
  readonly archive?: FullOverview['archive'];
  readonly undoableFlush?: UndoableFlush | undefined;
}

export async function explainCluster(
  cluster: ManagedCluster,
  options: StatusOptions,
): Promise<ClusterExplanation> {
  const { status } = await collectOverview(cluster, options);
  return explainStatus(status);
}

export function explainStatus(
  status: ClusterStatus,
  overview = fullOverviewOf(status),
): ClusterExplanation {
  const deadNodes = status.nodes.flatMap(({ pid, failure }) => (failure ? [{ pid, failure }] : []));
  const isArchiveKnown = status.nodes.some((node) => node.status?.archive !== undefined);
  const askers = new Set(status.nodes.flatMap((node) => node.status?.damagedPeers ?? []));
  // A withdrawn node asks too, but still has its memory, which the finding `filesDamaged` saves.
  const damaged = [...askers].filter((pid) => {
    return status.nodes.find((node) => node.pid === pid)?.status === undefined;
  });
  // A damaged node on this host counts as down, but starting it again is no remedy.
  const nodes = overview.nodes.map((node) => {
    return node.state === 'down' && damaged.includes(node.pid) ? { ...node, hasData: false } : node;
  });
  return {
    leader: explainLeader(overview),
    stuck: explainStuck({ ...overview, nodes }),
    findings: findingsOf(status, overview),
    deadNodes,
    sickNodes: sickNodesOf(overview),
    connections: { dials: failedDialsOf(status.nodes) },
    lostHalf: lostHalfOf(status),
    damaged,
    newestPid: newestRunningMember(status.nodes),
    members: overview.nodes,
    archive: overview.archive ?? (isArchiveKnown ? null : undefined),
    undoableFlush: undoableFlushOf(status),
  };
}
