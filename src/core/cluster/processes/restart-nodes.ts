/**
 * Stops and starts nodes, either all at once or one at a time.
 *
 * A rolling restart preserves an existing quorum, unless that quorum needs every member. It handles
 * nodes that are down first and the leader last, and each node catches up before the next one
 * stops. If it is interrupted, it still restarts the node that it has stopped.
 */

import { advice, omnikv, UPGRADE_NODES } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import { DEFAULT_START_TIMEOUT_MS } from '../../base/limits.ts';
import { nowMs, sleep } from '../../base/platform/node/real-time.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { waitNotice } from '../../admin/nodes/wait-notice.ts';
import { collectStatus, type ClusterStatus } from '../../admin/status/cluster-status.ts';
import { quorumLossOf, type QuorumLoss } from '../../admin/status/quorum-loss.ts';
import {
  startNodes,
  type StartedNode,
  type StartOptions,
  type StartReport,
} from './start-nodes.ts';
import { requireSavedData } from './require-saved-data.ts';
import { requireStartable } from './start-obstacles.ts';
import { stopNodes } from './stop-nodes.ts';
import { requireValid } from '../directory/validate-cluster.ts';
import { inspectNodes, isLive } from './node-process.ts';
import { manage } from './local-cluster.ts';

export interface RestartOptions extends StartOptions {
  /** `rolling` restarts one node at a time, the leader last, and waits for each to catch up. */
  readonly mode: 'atOnce' | 'rolling';
  /** Stops a node even if its data is only in its memory. */
  readonly isForced?: boolean | undefined;
  /** After an abort, stopped nodes are still started, but no further node is stopped. */
  readonly signal?: AbortSignal | undefined;
  /** Called before a node is stopped. From then on, exiting the command would leave nodes down. */
  readonly onStopping?: (() => void) | undefined;
}

const ACCEPT_OUTAGE = 'To accept a short outage, restart without this check.';
const ASK_MS = 1_000;
const REMOTE_ASK_MS = 3_000;
const POLL_MS = 100;
/** Under load a healthy follower is always behind, but by less than this. */
const MAX_LAG_MS = 1_000;

export async function restartNodes(
  cluster: Cluster,
  options: RestartOptions,
): Promise<StartReport> {
  const { pids, onStep, onStopping } = options;
  // Validate first, so that a typo in a configuration file does not take a running node down.
  await requireValid(cluster, pids);
  await requireUnsupervised(cluster, pids);
  if (!options.isForced) await requireSavedData(cluster, pids);
  // A cluster on several hosts is restarted host by host, so even a single node is then a step of a
  // rolling restart.
  const isAlone = pids.length < 2 && manage(cluster).network.remotePids.length === 0;
  if (options.mode === 'atOnce' || isAlone) {
    await requireStartable(cluster, [pids]);
    await stopNodes(cluster, { pids, onStep, onStopping, needsSpace: true });
    return await startNodes(cluster, options);
  }
  const nodes: StartedNode[] = [];
  let report: StartReport | undefined;
  const isAborted = (): boolean => options.signal?.aborted === true;
  const order = await rollingOrder(cluster, pids);
  await requireStartable(cluster, oneByOne(order));
  for (const pid of order) {
    if (!isAborted()) await requireSpare(cluster, pid, options);
    // The earlier nodes may have taken minutes.
    if (!options.isForced && report !== undefined) await requireSavedData(cluster, [pid]);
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
 * once or each in turn, and throws as `restartNodes` does for a node that could not start. It changes
 * nothing, so a supervisor can then do the restart.
 */
export async function checkRestart(
  cluster: Cluster,
  options: Pick<RestartOptions, 'pids' | 'mode' | 'isForced' | 'timeoutMs' | 'onStep'>,
): Promise<void> {
  const { pids, mode } = options;
  await requireValid(cluster, pids);
  if (!options.isForced) await requireSavedData(cluster, pids);
  for (const group of mode === 'rolling' ? oneByOne(pids) : [pids]) {
    const loss = await lastingLoss(cluster, group, options);
    if (loss === undefined) continue;
    const next = loss.cause === 'tooFewMembers' ? ACCEPT_OUTAGE : omnikv`status`;
    throw new OmnikvError('OMNIKV_DEGRADED', loss.message, { suggestions: [next] });
  }
  const steps = mode === 'rolling' ? oneByOne(await rollingOrder(cluster, pids)) : [pids];
  await requireStartable(cluster, steps);
}

function oneByOne(pids: readonly number[]): readonly (readonly number[])[] {
  return pids.map((pid) => [pid]);
}

/** A restart would replace a supervisor's process with one that the supervisor does not know. */
async function requireUnsupervised(cluster: Cluster, pids: readonly number[]): Promise<void> {
  const nodes = await inspectNodes(cluster, pids);
  const found = nodes.find(({ process }) => isLive(process) && process.isSupervised);
  if (found === undefined) return;
  throw new OmnikvError('OMNIKV_USAGE', `node ${found.pid} was started with omnikv run`, {
    suggestions: [
      'Restart it where it was started, with systemctl restart omnikv, docker restart or kubectl delete pod.',
      advice`to check first that the quorum would remain: ${omnikv`restart --check`}`,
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
 * not running, have failed or do not catch up.
 */
async function requireSpare(cluster: Cluster, pid: number, options: RestartOptions): Promise<void> {
  const loss = await lastingLoss(cluster, [pid], options);
  if (loss === undefined || loss.cause === 'tooFewMembers') return;
  if (options.signal?.aborted === true) return;
  const first = advice`to go on, first with the nodes that are not running: ${UPGRADE_NODES}`;
  const suggestions = [...(loss.cause === 'missing' ? [first] : []), omnikv`status`];
  throw new OmnikvError('OMNIKV_DEGRADED', loss.message, { suggestions });
}

/** Like `quorumLossOf`, but waits up to the timeout for the nodes that are not ready yet. */
async function lastingLoss(
  cluster: Cluster,
  pids: readonly number[],
  options: Pick<RestartOptions, 'timeoutMs' | 'onStep' | 'signal'>,
): Promise<QuorumLoss | undefined> {
  const { timeoutMs = DEFAULT_START_TIMEOUT_MS, onStep, signal } = options;
  const startedAtMs = nowMs();
  let target: { readonly decidedIdx: number; readonly atMs: number } | undefined;
  const notice = waitNotice(onStep);
  for (;;) {
    const status = await statusOf(cluster);
    const decidedIdx = Math.max(...status.nodes.map((node) => node.status?.decidedIdx ?? 0));
    target ??= { decidedIdx, atMs: nowMs() };
    const loss = quorumLossOf(status, pids, target.decidedIdx);
    const waitedMs = nowMs() - startedAtMs;
    if (loss?.cause !== 'notReady' || waitedMs >= timeoutMs || signal?.aborted === true)
      return loss;
    // With a fixed target, a node that falls further and further behind would pass in the end.
    if (nowMs() - target.atMs >= MAX_LAG_MS) target = { decidedIdx, atMs: nowMs() };
    notice(loss.message);
    await sleep(POLL_MS);
  }
}
