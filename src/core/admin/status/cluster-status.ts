/**
 * What runs, who leads, what is missing.
 *
 * Takes no lock and changes nothing.
 */

import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../limits.js';
import type { DirectedFault } from '../../wire/link-fault.js';
import type { LinkStatus, NodeStatus } from '../../wire/node-status.js';
import { linkFaultsOf } from '../faults/link-faults.js';
import { NodeContact, servingLeader } from '../nodes/node-contact.js';
import type { Configuration, FlexibleQuorum } from '../../membership.js';
import {
  membersInForce,
  newestConfiguration,
  standingOf,
  type Standing,
} from '../nodes/current-members.js';
import { differenceOf, DigestBook, type Difference } from './compare-states.js';
import type {
  ManagedCluster,
  NodeAnswer,
  NodeDetails,
  NodeState,
} from '../nodes/managed-cluster.js';

export interface NodeView extends NodeDetails {
  readonly pid: number;
  readonly standing: Standing;
  readonly state: NodeState;
  /** Undefined if the node is not running or did not respond. */
  readonly status: NodeStatus | undefined;
}

/** `degraded`: a leader serves, and a node is down, silent, cut off from another, its disk full, or its state another. */
export type ClusterHealth = 'healthy' | 'degraded' | 'noQuorum';

export interface ClusterStatus {
  readonly clusterId: string;
  readonly health: ClusterHealth;
  /** The node that serves as leader. */
  readonly leader: number | undefined;
  /** Who takes part; undefined if no node answers. */
  readonly configuration: Configuration | undefined;
  /** Members alone. */
  readonly runningCount: number;
  readonly quorum: FlexibleQuorum;
  /** Of the links, as `run/links.json` has them: also those of nodes that do not answer. */
  readonly faults: readonly DirectedFault[];
  readonly nodes: readonly NodeView[];
  /** Set if members have applied the same entries and hold different states (D38). */
  readonly difference?: Difference | undefined;
}

export async function collectStatus(
  cluster: ManagedCluster,
  options: { readonly timeoutMs?: number | undefined } = {},
): Promise<ClusterStatus> {
  const contact = new NodeContact(cluster);
  try {
    const timeoutMs = options.timeoutMs ?? DEFAULT_COMMAND_TIMEOUT_MS;
    return await describeAnswers(cluster, await contact.ask(cluster.pids, timeoutMs));
  } finally {
    contact.close();
  }
}

export async function describeAnswers(
  cluster: ManagedCluster,
  answers: readonly NodeAnswer[],
): Promise<ClusterStatus> {
  const configuration = newestConfiguration(answers);
  const nodes = await Promise.all(
    answers.map(async (answer): Promise<NodeView> => {
      // Files alone cannot tell who is out; a node that joins says so itself.
      const byItself = answer.status?.configuration === null ? 'joining' : 'member';
      const standing =
        configuration === undefined ? byItself : standingOf(answer.pid, configuration);
      const { pid, process, status } = answer;
      return { ...(await cluster.detailsOf(answer)), pid, standing, state: process.kind, status };
    }),
  );
  const members = nodes.filter((node) => node.standing === 'member');
  const runningCount = members.filter((node) => node.state === 'running').length;
  const quorum = await membersInForce(cluster, answers);
  // A leader whose followers have just died notices within a round; their absence shows at once.
  const hasEnoughNodes = runningCount === members.length || runningCount >= quorum.writeQuorumSize;
  const memberAnswers = answers.filter(({ pid }) => members.some((member) => member.pid === pid));
  const leader = hasEnoughNodes ? servingLeader(answers)?.pid : undefined;
  const { differing } = new DigestBook().note(memberAnswers.flatMap(({ status }) => status ?? []));
  const isWell = isWhole(memberAnswers) && differing === undefined;
  return {
    clusterId: cluster.clusterId,
    health: leader === undefined ? 'noQuorum' : isWell ? 'healthy' : 'degraded',
    leader,
    configuration,
    runningCount,
    quorum,
    faults: faultsIn(cluster),
    nodes,
    difference: differing && differenceOf(differing),
  };
}

/** A file that cannot be read breaks no status. */
function faultsIn(cluster: ManagedCluster): readonly DirectedFault[] {
  try {
    return linkFaultsOf(cluster);
  } catch {
    return [];
  }
}

/** For new entries, or for the snapshot that it needs. */
export function lacksRoom(status: NodeStatus | undefined): boolean {
  return status?.isDiskFull === true || status?.noRoomForBytes !== undefined;
}

function isWhole(answers: readonly NodeAnswer[]): boolean {
  return answers.every(({ pid, status }) => {
    if (status === undefined || lacksRoom(status)) return false;
    const others = answers.filter((other) => other.pid !== pid);
    return others.every((other) => isFine(status.links[String(other.pid)]));
  });
}

/** A cut keeps the connection open, so that the state alone gives no hint. */
function isFine(link: LinkStatus | undefined): boolean {
  return link?.state === 'connected' && link.fault?.isCut !== true;
}
