/**
 * Collects the status of all nodes and derives the cluster's health, without locking or writing.
 */

import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../base/limits.ts';
import { epochMs } from '../../base/platform/node/real-time.ts';
import type { NodeDiskFault } from '../../store/wire/disk-fault.ts';
import type { DirectedFault } from '../../store/wire/link-fault.ts';
import type { NodeStatus } from '../../store/wire/node-status.ts';
import { diskFaultsOf, linkFaultsOf } from '../nodes/injected-faults.ts';
import { NodeContact, servingLeader } from '../nodes/node-contact.ts';
import { zoneOf } from '../nodes/node-zones.ts';
import { leaderByHearsay } from '../nodes/remote-contact.ts';
import { requireSupportedNodes } from '../nodes/unsupported-nodes.ts';
import type { Configuration, FlexibleQuorum } from '../../base/membership.ts';
import {
  membersInForce,
  newestConfiguration,
  standingOf,
  type Standing,
} from '../nodes/current-members.ts';
import { differenceOf, DigestBook, type Difference } from './compare-states.ts';
import type {
  LocalArchiver,
  ManagedCluster,
  NodeAnswer,
  NodeDetails,
  NodeState,
  Unresponsiveness,
} from '../nodes/managed-cluster.ts';
import { isStalled, symptomsOf } from './symptoms.ts';

export interface NodeView extends NodeDetails {
  readonly pid: number;
  readonly standing: Standing;
  readonly state: NodeState;
  /** Set if the node runs on another host. */
  readonly isRemote?: boolean | undefined;
  /** The `HOST:PORT` at which other hosts reach the node. */
  readonly address?: string | undefined;
  /** Undefined if the node has no zone, or if its zone is not known. */
  readonly zone?: string | undefined;
  /** Undefined if the node is not running or did not respond. */
  readonly status: NodeStatus | undefined;
  readonly unresponsive?: Unresponsiveness | undefined;
  /** Set if the node runs a release that has no protocol version in common with this one. */
  readonly isUnsupported?: true | undefined;
}

/**
 * `degraded` means that a leader serves, but some member is down, unresponsive, cut off from
 * another member, out of disk space, stalled in a sync, or in a different state than the others.
 * `reportedHealthOf` also considers the gateways and the archiver.
 */
export type ClusterHealth = 'healthy' | 'degraded' | 'noQuorum';

export interface ClusterStatus {
  readonly clusterId: string;
  /** The Unix time at which the status was collected. */
  readonly atEpochMs: number;
  readonly health: ClusterHealth;
  /** The node that serves as leader. */
  readonly leader: number | undefined;
  /** The current members; undefined if no node reports them. */
  readonly configuration: Configuration | undefined;
  /** The number of running members. Joining and removed nodes are not counted. */
  readonly runningCount: number;
  readonly quorum: FlexibleQuorum;
  /** The injected link faults from `run/links.json`, including those of unresponsive nodes. */
  readonly faults: readonly DirectedFault[];
  /** The injected disk faults from the same file. */
  readonly diskFaults?: readonly NodeDiskFault[];
  readonly nodes: readonly NodeView[];
  /** Set if members have applied the same entries and hold different states (D38). */
  readonly difference?: Difference | undefined;
  /** Set if this host's directory has a backup. */
  readonly archiver?: LocalArchiver | undefined;
  /** Set if this host's directory has no nodes, and its configured gateway does not run. */
  readonly isOwnGatewayDown?: boolean | undefined;
}

export async function collectStatus(
  cluster: ManagedCluster,
  options: { readonly timeoutMs?: number | undefined } = {},
): Promise<ClusterStatus> {
  using contact = new NodeContact(cluster);
  const timeoutMs = options.timeoutMs ?? DEFAULT_COMMAND_TIMEOUT_MS;
  return await describeAnswers(cluster, await contact.ask(timeoutMs));
}

/** Throws `OMNIKV_UNSUPPORTED_VERSION` if too many nodes run a release that gives no status. */
export async function describeAnswers(
  cluster: ManagedCluster,
  answers: readonly NodeAnswer[],
): Promise<ClusterStatus> {
  await requireSupportedNodes(cluster, answers);
  const configuration = newestConfiguration(answers);
  const nodes = await Promise.all(
    answers.map(async (answer): Promise<NodeView> => {
      // Without a reported configuration, every node counts as a member unless it says that it is
      // joining.
      const byItself = answer.status?.configuration === null ? 'joining' : 'member';
      const standing =
        configuration === undefined ? byItself : standingOf(answer.pid, configuration);
      const { pid, process, status, unresponsive, isUnsupported } = answer;
      const isRemote = cluster.network.isEnabled && !cluster.pids.includes(pid);
      const details = isRemote ? remoteDetailsOf(answer) : await cluster.detailsOf(answer);
      const address = cluster.network.addressOf(pid);
      const state = process.kind;
      const zone = await zoneOf(cluster, answer, answers);
      return {
        ...details,
        pid,
        standing,
        state,
        isRemote,
        address,
        zone,
        status,
        unresponsive,
        isUnsupported,
      };
    }),
  );
  const members = nodes.filter((node) => node.standing === 'member');
  const runningCount = members.filter((node) => node.state === 'running').length;
  const quorum = await membersInForce(cluster, answers);
  // A leader takes a heartbeat round to notice dead followers, but their processes show it at once.
  const hasEnoughNodes = runningCount === members.length || runningCount >= quorum.writeQuorumSize;
  const memberAnswers = answers.filter(({ pid }) => members.some((member) => member.pid === pid));
  const claimant = servingLeader(answers)?.pid ?? leaderByHearsay(cluster, answers);
  const leader = hasEnoughNodes ? claimant : undefined;
  const { differing } = new DigestBook().note(memberAnswers.flatMap(({ status }) => status ?? []));
  const isCut =
    cluster.network.isEnabled && members.some((a) => members.some((b) => isSilent(a, b)));
  const hasStall = members.some((member) => isStalled(symptomsOf(member, members)));
  const isWell = areAllHealthy(members) && !isCut && !hasStall && differing === undefined;
  return {
    clusterId: cluster.clusterId,
    atEpochMs: epochMs(),
    health: leader === undefined ? 'noQuorum' : isWell ? 'healthy' : 'degraded',
    leader,
    configuration,
    runningCount,
    quorum,
    ...faultsIn(cluster),
    nodes,
    difference: differing && differenceOf(differing),
    archiver: await cluster.localArchiver?.(),
    isOwnGatewayDown: await cluster.isOwnGatewayDown?.(),
  };
}

/** Only the node's own report is known here, so nothing is claimed about its files. */
function remoteDetailsOf({ status, problem }: NodeAnswer): NodeDetails {
  return {
    osPid: status?.osPid,
    startedAt: status && new Date(epochMs() - status.uptimeMs).toISOString(),
    version: status?.version,
    problem,
    isConfigChanged: false,
    hasData: true,
    isDataOpenToAll: false,
  };
}

/** An unreadable links file must not make the whole status fail. */
function faultsIn(cluster: ManagedCluster): Pick<ClusterStatus, 'faults' | 'diskFaults'> {
  try {
    return { faults: linkFaultsOf(cluster), diskFaults: diskFaultsOf(cluster) };
  } catch {
    return { faults: [] };
  }
}

/** Whether the node lacks disk space for new entries or for the snapshot that it needs. */
export function lacksDiskSpace(status: NodeStatus | undefined): boolean {
  return status?.isDiskFull === true || status?.noRoomForBytes !== undefined;
}

export function hasDamagedLog(status: NodeStatus | undefined): boolean {
  return status?.conditions.some(({ kind }) => kind === 'filesDamaged') === true;
}

function areAllHealthy(members: readonly NodeView[]): boolean {
  return members.every((node) => {
    if (node.status === undefined || lacksDiskSpace(node.status) || hasDamagedLog(node.status))
      return false;
    return members.every((other) => other === node || isConnected(node, other));
  });
}

/**
 * A network that drops all packets leaves its connections open. Both ends must miss the heartbeats,
 * because a single late round on a busy node is no fault.
 */
export function isSilent(a: NodeView, b: NodeView): boolean {
  const misses = (from: NodeView, to: NodeView) =>
    from.status?.links[String(to.pid)]?.isHeard === false;
  return misses(a, b) && misses(b, a);
}

/** An injected cut keeps the connection open, so the link's state alone does not reveal it. */
export function isConnected(from: NodeView, to: NodeView): boolean {
  const link = from.status?.links[String(to.pid)];
  return link?.state === 'connected' && link.fault?.isCut !== true;
}
