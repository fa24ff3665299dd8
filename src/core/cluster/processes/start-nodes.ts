/**
 * Spawns nodes and, by default, waits until a leader serves if enough nodes run to elect one. Nodes
 * that are already running are left alone.
 */

import { stopNodes, type Advice } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import type { OnStep } from '../../admin/nodes/managed-cluster.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { inspectReadable, launchNodes, type LaunchedNode } from './launch-nodes.ts';
import { awaitReadiness, quorumNote, type Readiness } from './readiness.ts';
import { launchError } from './start-failures.ts';
import { membersByFiles } from '../directory/stored-membership.ts';
import { quorumSizeOf } from '../../admin/nodes/current-members.ts';

export interface StartOptions {
  /** Node ids. The caller has already resolved selectors such as `leader`. */
  readonly pids: readonly number[];
  /** What to wait for. Default: `leader`. */
  readonly readiness?: 'leader' | 'caughtUp' | 'none' | undefined;
  /** Default: DEFAULT_START_TIMEOUT_MS. */
  readonly timeoutMs?: number | undefined;
  readonly onStep?: OnStep | undefined;
  /** Aborts the wait. The nodes keep running. */
  readonly signal?: AbortSignal | undefined;
}

export interface StartedNode {
  readonly pid: number;
  readonly osPid: number;
  /** `paused` means that the node was already paused and was left alone. */
  readonly outcome: 'started' | 'alreadyRunning' | 'paused';
  /** Undefined if the command did not wait for the node. */
  readonly decidedIdx: number | undefined;
}

export interface StartReport {
  readonly nodes: readonly StartedNode[];
  /** Undefined with `readiness: none`, if there is no quorum, or if an abort came first. */
  readonly leader: number | undefined;
  readonly runningCount: number;
  readonly nodeCount: number;
  readonly hasQuorum: boolean;
  /**
   * Set if the command waited and found no leader. Says how many nodes run and which command to run
   * next.
   */
  readonly note: Advice | undefined;
}

export async function startNodes(cluster: Cluster, options: StartOptions): Promise<StartReport> {
  const { readiness: goal = 'leader' } = options;
  const launched = await launchNodes(cluster, { ...options, purpose: 'start', channel: 'none' });
  if (goal === 'none') return await reportLaunch(cluster, launched);
  const readiness = await awaitReadiness(cluster, launched, { ...options, goal });
  return reportReadiness(launched, readiness);
}

/** Builds the report without waiting, so the only detectable failure is a rejected launch. */
async function reportLaunch(
  cluster: Cluster,
  launched: readonly LaunchedNode[],
): Promise<StartReport> {
  const refused = launched.filter((node) => node.kind === 'refused');
  if (refused.length > 0) throw await launchError(cluster, refused, []);
  const runningCount = (await inspectReadable(cluster)).filter(({ process }) => {
    return process.kind === 'starting' || process.kind === 'running';
  }).length;
  return {
    nodes: startedNodes(launched, undefined),
    leader: undefined,
    runningCount,
    nodeCount: cluster.pids.length,
    hasQuorum: runningCount >= quorumSizeOf(await membersByFiles(cluster)),
    note: undefined,
  };
}

export function reportReadiness(
  launched: readonly LaunchedNode[],
  readiness: Readiness,
): StartReport {
  return {
    nodes: startedNodes(launched, readiness),
    leader: readiness.leader,
    runningCount: readiness.runningCount,
    nodeCount: readiness.memberCount,
    hasQuorum: readiness.leader !== undefined,
    note: quorumNote(readiness),
  };
}

function startedNodes(
  launched: readonly LaunchedNode[],
  readiness: Readiness | undefined,
): readonly StartedNode[] {
  return launched.flatMap((node): StartedNode[] => {
    if (node.kind === 'refused') return [];
    const outcome = node.kind === 'spawned' ? 'started' : node.kind;
    const decidedIdx = readiness?.last.get(node.pid)?.decidedIdx;
    return [{ pid: node.pid, osPid: node.identity.osPid, outcome, decidedIdx }];
  });
}

/** Throws if a node was already running. A foreground run must spawn all of its nodes itself. */
export function requireNoneRunning(launched: readonly LaunchedNode[]): void {
  const running = launched.filter(
    (node) => node.kind === 'alreadyRunning' || node.kind === 'paused',
  );
  if (running.length === 0) return;
  const pids = running.map((node) => node.pid).join(', ');
  throw new OmnikvError(
    'OMNIKV_CLUSTER_RUNNING',
    `node ${pids} is already running in the background`,
    {
      suggestions: [stopNodes(), 'Without --foreground, the command leaves it running.'],
    },
  );
}
