/**
 * What runs, who leads, what is missing.
 *
 * Takes no lock and changes nothing.
 */

import { OmnikvError } from '../../errors.js';
import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../limits.js';
import type { DirectedFault } from '../../wire/link-fault.js';
import type { LinkStatus, NodeStatus } from '../../wire/node-status.js';
import type { Cluster } from '../../cluster/directory/find-cluster.js';
import { nodeConfigOf } from '../../cluster/directory/file-cache.js';
import { linkFaultsOf } from '../faults/link-faults.js';
import { NodeContact, servingLeader, type NodeAnswer } from '../nodes/node-contact.js';
import type { Configuration, FlexibleQuorum } from '../../membership.js';
import {
  membersInForce,
  newestConfiguration,
  standingOf,
  type Standing,
} from '../nodes/current-members.js';
import { differenceOf, DigestBook, type Difference } from './compare-states.js';

/**
 * `starting`: spawned, does not hold its data yet. `stale`: a process is in the node's way that is
 * not surely the node; it is never signalled (S5).
 */
export type NodeState = 'running' | 'starting' | 'paused' | 'down' | 'stale';

export interface NodeView {
  readonly pid: number;
  readonly standing: Standing;
  readonly state: NodeState;
  readonly osPid: number | undefined;
  /** ISO 8601. */
  readonly startedAt: string | undefined;
  readonly version: string | undefined;
  /** Undefined if the node is not running or did not answer. */
  readonly status: NodeStatus | undefined;
  /** One sentence: why there is no status, or what the run file lies about. */
  readonly problem: string | undefined;
  /** The file on disk says something else than what runs: `omnikv restart PID` takes it up. */
  readonly isConfigChanged: boolean;
  /** False: its disk is lost, or not mounted. */
  readonly hasData: boolean;
  /** Others may write its data, as its file system keeps no permissions. */
  readonly isDataOpenToAll: boolean;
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
  cluster: Cluster,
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
  cluster: Cluster,
  answers: readonly NodeAnswer[],
): Promise<ClusterStatus> {
  const configuration = newestConfiguration(answers);
  const nodes = await Promise.all(
    answers.map(async (answer): Promise<NodeView> => {
      // Files alone cannot tell who is out; a node that joins says so itself.
      const byItself = answer.status?.configuration === null ? 'joining' : 'member';
      const standing =
        configuration === undefined ? byItself : standingOf(answer.pid, configuration);
      return { ...(await viewOf(cluster, answer)), standing };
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
function faultsIn(cluster: Cluster): readonly DirectedFault[] {
  try {
    return linkFaultsOf(cluster);
  } catch {
    return [];
  }
}

async function viewOf(cluster: Cluster, answer: NodeAnswer): Promise<Omit<NodeView, 'standing'>> {
  const { pid, process, status } = answer;
  const runFile = 'runFile' in process ? process.runFile : undefined;
  const running = status?.configDigest ?? runFile?.configDigest;
  const config = await compareConfig(cluster, pid, running);
  const identityFile = `${cluster.layout.nodeDataDirectory(pid)}/IDENTITY`;
  return {
    pid,
    state: process.kind,
    osPid: process.kind === 'down' ? undefined : process.osPid,
    startedAt: runFile?.startedAt,
    version: status?.version ?? runFile?.version,
    status,
    problem: (process.kind === 'stale' ? process.problem : answer.problem) ?? config.problem,
    isConfigChanged: config.isChanged,
    hasData: cluster.fileSystem.status(identityFile) !== undefined,
    isDataOpenToAll: process.kind === 'running' && isOpenToAll(cluster, pid),
  };
}

/** A node refuses such a directory wherever `chmod` would help (D1). */
function isOpenToAll({ fileSystem, layout }: Cluster, pid: number): boolean {
  return ((fileSystem.status(layout.nodeDataDirectory(pid))?.mode ?? 0) & 0o022) !== 0;
}

async function compareConfig(
  cluster: Cluster,
  pid: number,
  running: string | undefined,
): Promise<{ readonly isChanged: boolean; readonly problem: string | undefined }> {
  if (running === undefined || running === '') return { isChanged: false, problem: undefined };
  try {
    const { digest } = await nodeConfigOf(cluster, pid);
    if (digest === running) return { isChanged: false, problem: undefined };
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
  }
  // What a restart would refuse must not be recommended.
  const { validateCluster } = await import('../../cluster/directory/validate-cluster.js');
  const report = (await validateCluster(cluster)).find((file) => file.pid === pid);
  return { isChanged: true, problem: report?.error?.message };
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
