/**
 * Combines the nodes' reports into one view of the cluster: the leader, the quorum-connected nodes
 * and the working links. This module is pure.
 *
 * A node notices a fault only a heartbeat round later, so the reports are cross-checked: an
 * injected cut or a paused process counts immediately.
 */

import {
  compareBallots,
  parseBallot,
  ZERO_BALLOT,
  type Ballot,
} from '../../log/omnipaxos/model/ballot.ts';
import type { DiskSpace, HeartbeatStatus, NodeStatus } from '../../store/wire/node-status.ts';
import type { Standing } from '../nodes/current-members.ts';
import { hostNames } from '../nodes/host-names.ts';
import {
  hasDamagedLog,
  lacksDiskSpace,
  type ClusterStatus,
  type NodeView,
} from './cluster-status.ts';
import type { NodeState } from '../nodes/managed-cluster.ts';
import type { Difference } from './compare-states.ts';
import { isHeard, linksBetween, type LinkOverview } from './link-overview.ts';
import { isStale } from './staleness.ts';
import { storeOf } from './store-usage.ts';
import { isStalled, symptomsOf, type NodeSymptom, type SickNode } from './symptoms.ts';
import { zoneOverviewOf, type ZoneOverview } from './zone-overview.ts';
import type { NodeDiskFault } from '../../store/wire/disk-fault.ts';
import type { FlexibleQuorum } from '../../base/membership.ts';

/**
 * A node that started less than this long ago may not have heard from its peers yet. This is about
 * three default election timeouts, each of which is one heartbeat round.
 */
export const NEW_FOR_MS = 1_000;

/** A peer's latest reply to this node's heartbeat. */
export interface HeartbeatOverview {
  readonly pid: number;
  readonly isHeard: boolean;
  readonly follows: Ballot | undefined;
  readonly isHappy: boolean | undefined;
}

export interface NodeOverview {
  readonly pid: number;
  readonly state: NodeState;
  /** Set if the node runs on another host. */
  readonly isRemote?: boolean | undefined;
  /** The `HOST:PORT` at which other hosts reach the node, if it has one. */
  readonly address?: string | undefined;
  /** A name that commands accept for this node. Absent unless the cluster spans hosts. */
  readonly host?: string;
  /** Absent if the node has no zone, or if its zone is not known. */
  readonly zone?: string;
  /** False if the node's disk is lost or not mounted. */
  readonly hasData: boolean;
  /** The node is running and reported its status. Most of the fields below need that report. */
  readonly isAnswering: boolean;
  readonly isLeader: boolean;
  readonly isServing: boolean;
  readonly isPreparing: boolean;
  readonly follows: number | undefined;
  /** The ballot that the node follows or leads with. */
  readonly ballot: Ballot | undefined;
  readonly isHappy: boolean | undefined;
  /** The peers that this node reaches, as `isHeard` infers from heartbeats and link states. */
  readonly reaches: readonly number[];
  /** Whether the node, counting itself, reaches a quorum. A leader needs only a write quorum. */
  readonly isQuorumConnected: boolean;
  /** The node reaches none of the other running nodes, although it has had time to connect. */
  readonly isCutOff: boolean;
  /** Whether this follower receives the leader's messages over a direct link. */
  readonly hearsLeader: boolean;
  readonly relaysThrough: number | undefined;
  readonly heartbeats: readonly HeartbeatOverview[];
  readonly decidedIdx: number | undefined;
  readonly acceptedIdx: number | undefined;
  /** The number of decided entries that the node lacks. Undefined if that is unknown (Y18). */
  readonly lag: number | undefined;
  /** Set if the cluster may have gone on without this node: how long it has had no quorum. */
  readonly staleForMs?: number | undefined;
  readonly isDiskFull: boolean;
  /** Set if a segment was cut or overwritten, so that the node accepts no entries (D50). */
  readonly hasDamagedLog?: boolean;
  readonly disk: DiskSpace | undefined;
  /** The resident memory of the node's process. */
  readonly memoryBytes?: number | undefined;
  readonly memory?: NodeStatus['memory'];
  /** What is wrong with the node's disk or CPU. Absent if nothing is. */
  readonly symptoms?: readonly NodeSymptom[];
}

/** A joining or removed node, which has no vote. */
export interface NonMemberOverview {
  readonly pid: number;
  readonly state: NodeState;
  readonly isRemote?: boolean | undefined;
  readonly host?: string;
  readonly standing: Exclude<Standing, 'member'>;
  readonly decidedIdx: number | undefined;
  readonly lag: number | undefined;
  /** The fraction of the log that the node has, from 0 to 1; undefined if it did not respond. */
  readonly learned: number | undefined;
}

/** The progress of a node, member or not, that is catching up from a snapshot. */
export type SnapshotStep =
  | { readonly kind: 'noRoom'; readonly pid: number; readonly sizeBytes: number }
  /** `learned` is the fraction of the log that the transfer has covered, from 0 to 1. */
  | { readonly kind: 'fetches'; readonly pid: number; readonly learned: number }
  | { readonly kind: 'loads'; readonly pid: number };

export interface ClusterOverview {
  /** The node that serves as leader, as far as the nodes know. */
  readonly leader: number | undefined;
  readonly quorum: FlexibleQuorum;
  /** Undefined if no node reports a configuration. */
  readonly configurationId: number | undefined;
  readonly decidedIdx: number;
  /** The keys of all databases. Absent if no node reports them. */
  readonly keyCount?: number | undefined;
  /** The members only. Joining and removed nodes do not affect the diagnosis. */
  readonly nodes: readonly NodeOverview[];
  /** The joining and removed nodes. */
  readonly outsiders: readonly NonMemberOverview[];
  readonly snapshotSteps: readonly SnapshotStep[];
  readonly difference: Difference | undefined;
  readonly links: readonly LinkOverview[];
  /** The injected disk faults. Absent if there is none. */
  readonly diskFaults?: readonly NodeDiskFault[];
  /** Absent if no member has a zone. */
  readonly zones?: ZoneOverview;
}

export function overviewOf(status: ClusterStatus): ClusterOverview {
  const { leader, quorum, difference, diskFaults = [] } = status;
  const views = status.nodes.filter(({ standing }) => standing === 'member');
  const links = linksBetween(views, status.faults);
  const decidedIdx = Math.max(0, ...status.nodes.map((view) => view.status?.decidedIdx ?? 0));
  const hosts = hostNames(
    status.nodes.some(({ isRemote }) => isRemote === true) ? status.nodes : [],
  );
  const facts = { views, hosts, quorum, links, decidedIdx, isStale: isStale(status) };
  const nodes = views.map((view) => nodeOf(view, facts));
  const outsiders = status.nodes.flatMap((view) => nonMemberOf(view, facts));
  const configurationId = status.configuration?.configurationId;
  const leading = nodes.find(({ pid }) => pid === leader);
  const zones = zoneOverviewOf(
    nodes.map((node) => ({
      pid: node.pid,
      zone: node.zone,
      isWorking: isWorking(node, leading, nodes),
    })),
    quorum,
  );
  const states = {
    ...(zones && { zones }),
    ...(diskFaults.length > 0 && { diskFaults }),
    difference,
    keyCount: storeOf(status)?.keyCount,
    snapshotSteps: status.nodes.flatMap((view) => snapshotStepOf(view.status) ?? []),
  };
  return { leader, quorum, configurationId, decidedIdx, links, nodes, outsiders, ...states };
}

/** Whether the node could be part of a quorum now. Its peers may hear a node that this host cannot. */
function isWorking(
  node: NodeOverview,
  leader: NodeOverview | undefined,
  nodes: readonly NodeOverview[],
): boolean {
  if (!canStore(node)) return false;
  if (leader?.isAnswering !== true) {
    return nodes.some((at) => at.isAnswering && (at === node || at.reaches.includes(node.pid)));
  }
  if (node === leader || leader.reaches.includes(node.pid)) return true;
  return node.follows === leader.pid && (node.hearsLeader || node.relaysThrough !== undefined);
}

export function snapshotStepOf(status: NodeStatus | undefined): SnapshotStep | undefined {
  if (status === undefined) return undefined;
  const { pid, noRoomForBytes, fetched, isLoading } = status;
  if (noRoomForBytes !== undefined) return { kind: 'noRoom', pid, sizeBytes: noRoomForBytes };
  if (typeof fetched === 'number') return { kind: 'fetches', pid, learned: fetched };
  return isLoading ? { kind: 'loads', pid } : undefined;
}

function nonMemberOf(view: NodeView, facts: Facts): readonly NonMemberOverview[] {
  const { pid, state, isRemote, standing, status } = view;
  if (standing === 'member') return [];
  const decidedIdx = status?.decidedIdx;
  const lag = lagOf(status, facts);
  const learned = learnedOf(status, facts.decidedIdx);
  const host = facts.hosts.get(pid);
  return [
    {
      pid,
      state,
      isRemote,
      ...(host !== undefined && { host }),
      standing,
      decidedIdx,
      lag,
      learned,
    },
  ];
}

/** The fraction of the log that a joining node has, from 0 to 1; undefined without a status. */
export function learnedOf(status: NodeStatus | undefined, highestIdx: number): number | undefined {
  if (status === undefined) return undefined;
  return status.fetched ?? (highestIdx === 0 ? 1 : status.decidedIdx / highestIdx);
}

/** The number of nodes needed both to elect a leader and to decide entries. */
export function quorumSize(overview: ClusterOverview): number {
  return Math.max(overview.quorum.readQuorumSize, overview.quorum.writeQuorumSize);
}

/** Among the nodes that claim to lead, returns the one with the highest ballot. */
export function claimantOf(overview: ClusterOverview): NodeOverview | undefined {
  const leaders = overview.nodes.filter((node) => node.isLeader);
  return leaders.sort((a, b) => compareShown(b.ballot, a.ballot))[0];
}

/** The symptoms of all members. */
export function sickNodesOf(overview: ClusterOverview): readonly SickNode[] {
  return overview.nodes.flatMap(({ pid, symptoms = [] }) => {
    return symptoms.map((symptom) => ({ pid, ...symptom }));
  });
}

/** The nodes that could lead, because they respond and reach a quorum whose disks work. */
export function candidatesOf(overview: ClusterOverview): readonly NodeOverview[] {
  const stalled = overview.nodes.filter((node) => isStalled(node.symptoms)).map(({ pid }) => pid);
  return overview.nodes.filter(({ pid, isAnswering, isQuorumConnected, reaches }) => {
    if (!isAnswering || !isQuorumConnected || stalled.includes(pid)) return false;
    const working = reaches.filter((peer) => !stalled.includes(peer));
    return working.length === reaches.length || working.length + 1 >= quorumSize(overview);
  });
}

/** Compares two ballots, treating an unknown ballot as the lowest. */
export function compareShown(a: Ballot | undefined, b: Ballot | undefined): number {
  return compareBallots(a ?? ZERO_BALLOT, b ?? ZERO_BALLOT);
}

export function nodeIn(
  overview: ClusterOverview,
  pid: number | undefined,
): NodeOverview | undefined {
  return overview.nodes.find((node) => node.pid === pid);
}

interface Facts {
  readonly views: readonly NodeView[];
  readonly hosts: ReadonlyMap<number, string>;
  readonly quorum: FlexibleQuorum;
  readonly links: readonly LinkOverview[];
  readonly decidedIdx: number;
  readonly isStale: boolean;
}

function lagOf(status: NodeStatus | undefined, facts: Facts): number | undefined {
  return status === undefined || facts.isStale ? undefined : facts.decidedIdx - status.decidedIdx;
}

function nodeOf(view: NodeView, facts: Facts): NodeOverview {
  const { status } = view;
  const others = facts.views.filter((other) => other.pid !== view.pid);
  const heard = others.map((other) => ({ other, ...isHeard(view, other, facts.links) }));
  const reaches = heard.filter((peer) => peer.isHeard).map(({ other }) => other.pid);
  const couldReach = heard.filter((peer) => peer.couldBeHeard).length;
  const isLeader = status?.role === 'leader';
  const follows = status?.leader ?? undefined;
  const link = heard.find(({ other }) => other.pid === follows);
  const isHappy = status?.election?.isHappy;
  const isRunning = view.state === 'running';
  const isNew = status !== undefined && status.uptimeMs < NEW_FOR_MS;
  const symptoms = symptomsOf(view, facts.views);
  const host = facts.hosts.get(view.pid);
  return {
    pid: view.pid,
    state: view.state,
    isRemote: view.isRemote,
    address: view.address,
    ...(host !== undefined && { host }),
    ...(view.zone !== undefined && { zone: view.zone }),
    hasData: view.hasData,
    isAnswering: status !== undefined,
    isLeader,
    isServing: status?.isServing ?? false,
    isPreparing: isLeader && status.phase === 'prepare',
    follows,
    ballot: ballotOf(view),
    isHappy,
    reaches,
    isQuorumConnected:
      isRunning && isConnected(view, { reached: reaches.length, couldReach }, facts.quorum),
    isCutOff:
      isRunning &&
      !hasDamagedLog(status) &&
      reaches.length === 0 &&
      others.some(({ state }) => state === 'running') &&
      !(isNew && couldReach > 0),
    hearsLeader:
      link?.isHeard === true || (link?.couldBeHeard === true && (isHappy === true || isNew)),
    // A node without a link to the leader relays requests through a peer. That route leads nowhere
    // if the leader is not running, even if the node still reports it.
    relaysThrough:
      (link?.other.state === 'running' ? status?.relaysThrough : undefined) ?? undefined,
    heartbeats: heard.map((peer) => heartbeatOf(view, peer.other.pid, peer.isHeard)),
    decidedIdx: status?.decidedIdx,
    acceptedIdx: status?.acceptedIdx,
    lag: lagOf(status, facts),
    ...(facts.isStale && { staleForMs: status?.withoutQuorum?.forMs }),
    isDiskFull: lacksDiskSpace(status),
    ...(hasDamagedLog(status) && { hasDamagedLog: true }),
    disk: status?.disk,
    memoryBytes: status?.memoryBytes,
    memory: status?.memory,
    ...(symptoms.length > 0 && { symptoms }),
  };
}

function isConnected(
  view: NodeView,
  count: { readonly reached: number; readonly couldReach: number },
  quorum: FlexibleQuorum,
): boolean {
  if (view.status?.role !== 'leader') {
    return count.reached + 1 >= Math.max(quorum.readQuorumSize, quorum.writeQuorumSize);
  }
  const needed = quorum.writeQuorumSize - 1;
  // The leader's last heartbeat round may predate its election. So its own claim of a quorum counts
  // too, provided that enough of its links are neither cut nor down.
  const hasQuorum = view.status.election?.hasQuorum ?? view.status.isServing;
  return count.reached >= needed || (hasQuorum && count.couldReach >= needed);
}

function ballotOf({ status }: NodeView): Ballot | undefined {
  if (status === undefined) return undefined;
  if (status.role === 'leader') return parseBallot(status.ballot) ?? parseBallot(status.promise);
  return parseBallot(status.election?.leader) ?? parseBallot(status.promise);
}

function heartbeatOf(view: NodeView, pid: number, isHeardNow: boolean): HeartbeatOverview {
  const heartbeat: HeartbeatStatus | undefined = view.status?.links[String(pid)]?.heartbeat;
  return {
    pid,
    isHeard: isHeardNow,
    follows: parseBallot(heartbeat?.leader),
    isHappy: heartbeat?.isHappy,
  };
}

/** A node with a full or stalled disk, or with a damaged log, accepts no entries. */
export function canStore(node: NodeOverview): boolean {
  return !node.isDiskFull && node.hasDamagedLog !== true && !isStalled(node.symptoms);
}
