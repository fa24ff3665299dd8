/**
 * Stops and starts nodes, either all at once or one at a time.
 *
 * A rolling restart preserves an existing quorum, unless that quorum needs every member. It handles
 * nodes that are down first and the leader last, and each node catches up before the next one
 * stops. If it is interrupted, it still restarts the node that it has stopped.
 */

import { OmnikvError } from '../../../base/errors.js';
import type { Cluster } from '../directory/find-cluster.js';
import { collectStatus, type ClusterStatus } from '../../admin/status/cluster-status.js';
import { isStalled, symptomsOf } from '../../admin/status/symptoms.js';
import {
  startNodes,
  type StartedNode,
  type StartOptions,
  type StartReport,
} from './start-nodes.js';
import { stopNodes } from './stop-nodes.js';
import { requireValid } from '../directory/validate-cluster.js';
import { inspectNodes, isLive } from './node-process.js';
import { manage } from './local-cluster.js';

export interface RestartOptions extends StartOptions {
  /** `rolling` restarts one node at a time, the leader last, and waits for each to catch up. */
  readonly mode: 'atOnce' | 'rolling';
  /** After an abort, stopped nodes are still started, but no further node is stopped. */
  readonly signal?: AbortSignal | undefined;
  /** Called before a node is stopped. From then on, exiting the command would leave nodes down. */
  readonly onStopping?: (() => void) | undefined;
}

const ACCEPT_OUTAGE = 'To accept a short outage, restart without this check.';
const ASK_MS = 1_000;
const REMOTE_ASK_MS = 3_000;

export async function restartNodes(
  cluster: Cluster,
  options: RestartOptions,
): Promise<StartReport> {
  const { pids, onStep, onStopping } = options;
  // Validate first, so that a typo in a configuration file does not take a running node down.
  await requireValid(cluster, pids);
  await requireUnsupervised(cluster, pids);
  // A cluster on several hosts is restarted host by host, so even a single node is then a step of a
  // rolling restart.
  const isAlone = pids.length < 2 && manage(cluster).network.remotePids.length === 0;
  if (options.mode === 'atOnce' || isAlone) {
    await stopNodes(cluster, { pids, onStep, onStopping, needsSpace: true });
    return await startNodes(cluster, options);
  }
  const nodes: StartedNode[] = [];
  let report: StartReport | undefined;
  const isAborted = (): boolean => options.signal?.aborted === true;
  for (const pid of await rollingOrder(cluster, pids)) {
    if (!isAborted()) await requireSpare(cluster, pid);
    if (isAborted()) break;
    await stopNodes(cluster, { pids: [pid], onStep, onStopping, needsSpace: true });
    report = await startNodes(cluster, { ...options, pids: [pid], readiness: 'caughtUp' });
    nodes.push(...report.nodes);
  }
  if (report === undefined) {
    throw new OmnikvError('OMNIKV_INTERRUPTED', 'restart was interrupted before any node stopped');
  }
  return { ...report, nodes: nodes.sort((a, b) => a.pid - b.pid) };
}

/**
 * Throws `OMNIKV_DEGRADED` unless the cluster would keep a quorum while these nodes are down, all at
 * once or each in turn. It changes nothing, so a supervisor can then do the restart.
 */
export async function checkRestart(
  cluster: Cluster,
  { pids, mode }: Pick<RestartOptions, 'pids' | 'mode'>,
): Promise<void> {
  await requireValid(cluster, pids);
  const status = await statusOf(cluster);
  for (const group of mode === 'rolling' ? pids.map((pid) => [pid]) : [pids]) {
    const loss = quorumLossOf(status, group);
    if (loss === undefined) continue;
    const next = loss.cause === 'tooFewMembers' ? ACCEPT_OUTAGE : 'omnikv status';
    throw new OmnikvError('OMNIKV_DEGRADED', loss.message, { suggestions: [next] });
  }
}

/** A restart would replace a supervisor's process with one that the supervisor does not know. */
async function requireUnsupervised(cluster: Cluster, pids: readonly number[]): Promise<void> {
  const nodes = await inspectNodes(cluster, pids);
  const found = nodes.find(({ process }) => isLive(process) && process.isSupervised);
  if (found === undefined) return;
  throw new OmnikvError('OMNIKV_USAGE', `node ${found.pid} was started with omnikv run`, {
    suggestions: [
      'Restart it where it was started, with systemctl restart omnikv, docker restart or kubectl delete pod.',
      'omnikv restart --check fails if that would take the quorum away',
    ],
  });
}

async function statusOf(cluster: Cluster): Promise<ClusterStatus> {
  const managed = manage(cluster);
  const timeoutMs = managed.network.isEnabled ? REMOTE_ASK_MS : ASK_MS;
  return await collectStatus(managed, { timeoutMs });
}

async function rollingOrder(cluster: Cluster, pids: readonly number[]): Promise<readonly number[]> {
  const { leader, nodes } = await statusOf(cluster);
  const isRunning = (pid: number) => nodes.find((node) => node.pid === pid)?.state === 'running';
  const rank = (pid: number) => (pid === leader ? 2 : isRunning(pid) ? 1 : 0);
  return [...pids].sort((a, b) => rank(a) - rank(b) || a - b);
}

/**
 * Throws `OMNIKV_DEGRADED` if stopping this node would lose the quorum only because other nodes are
 * not running or have stalled.
 */
async function requireSpare(cluster: Cluster, pid: number): Promise<void> {
  const loss = quorumLossOf(await statusOf(cluster), [pid]);
  if (loss === undefined || loss.cause === 'tooFewMembers') return;
  const first = 'omnikv restart --rolling starts with the nodes that are not running';
  const suggestions = [...(loss.cause === 'missing' ? [first] : []), 'omnikv status'];
  throw new OmnikvError('OMNIKV_DEGRADED', loss.message, { suggestions });
}

interface QuorumLoss {
  readonly cause: 'tooFewMembers' | 'stalled' | 'missing';
  readonly message: string;
}

/** Says why the other members form no quorum, or returns undefined if these nodes may stop. */
function quorumLossOf(
  { quorum, nodes }: ClusterStatus,
  pids: readonly number[],
): QuorumLoss | undefined {
  const needed = Math.max(quorum.readQuorumSize, quorum.writeQuorumSize);
  const members = nodes.filter(({ standing }) => standing === 'member');
  // A node that is not a running member contributes to no quorum, so stopping it is harmless.
  if (!members.some(({ pid, state }) => pids.includes(pid) && state === 'running'))
    return undefined;
  const others = members.filter(({ pid }) => !pids.includes(pid));
  const missing = others.filter(({ state }) => state !== 'running').map((node) => node.pid);
  const stalled = others.filter((node) => isStalled(symptomsOf(node, members)));
  if (others.length - missing.length - stalled.length >= needed) return undefined;
  const loss = (cause: QuorumLoss['cause'], reason: string): QuorumLoss => {
    return {
      cause,
      message: `without node ${pids.join(', ')} there would be no quorum: ${reason}`,
    };
  };
  if (others.length < needed) {
    return loss('tooFewMembers', `it needs ${needed} of ${members.length} members`);
  }
  if (stalled.length > 0) {
    return loss('stalled', `node ${stalled.map((node) => node.pid).join(', ')} has stalled`);
  }
  const state = others.some((node) => node.state === 'unreachable') ? 'unreachable' : 'not running';
  return loss('missing', `node ${missing.join(', ')} is ${state}`);
}
