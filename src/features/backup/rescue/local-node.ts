/** Stops the nodes of this host for a rescue, and gets nodes running again afterwards. */

import { existsSync } from 'node:fs';
import { totalmem } from 'node:os';

import { advice, again, omnikv, stopNodes } from '../../../core/base/advice/index.ts';
import { SHUTDOWN_GRACE_MS } from '../../../core/base/limits.ts';
import { nowMs, sleep } from '../../../core/base/platform/node/real-time.ts';
import { isDirectoryHeld } from './held-directory.ts';
import { collectStatus } from '../../../core/admin/index.ts';
import {
  findCluster,
  manage,
  startNodes,
  supervisedAudienceOf,
  type Cluster,
} from '../../../core/cluster/index.ts';
import { isGatewayConfigured } from '../../redis/cluster/gateway-record.ts';
import { startGateway } from '../../redis/cluster/gateway-process.ts';
import { inspectNodes, isLive } from '../../../core/cluster/processes/node-process.ts';
import type { Place } from '../../../core/cluster/directory/cluster-handle.ts';
import type { Restart } from './options.ts';
import { notRescued } from './refusals.ts';

const POLL_MS = 100;
/** A stopping gateway and a stopping node each have their grace period. */
const STOP_TIMEOUT_MS = 4 * SHUTDOWN_GRACE_MS;

/** Throws for a node that is still starting, because only its run file tells how it starts again. */
export async function restartOf(cluster: Cluster): Promise<Restart> {
  const live = (await inspectNodes(cluster)).flatMap(({ pid, process }) => {
    if (!isLive(process)) return [];
    if (process.runFile !== undefined) return process.runFile;
    const reason = `node ${pid} is still starting, and must be stopped first`;
    throw notRescued(reason, stopNodes(), again());
  });
  if (!isSupervised(cluster)) return 'byCommand';
  const supervisor = supervisedAudienceOf(cluster)?.supervisor;
  if (live.length === 0 || supervisor === undefined) return 'byOperator';
  if (supervisor === 'systemd' || live[0]!.restartsInPlace === true) return 'byItself';
  return supervisor === 'other' ? 'byOperator' : 'withContainer';
}

/** Whether a node of the directory was last started by `omnikv run`. */
export function isSupervised(cluster: Cluster): boolean {
  return cluster.pids.some(
    (pid) => supervisedAudienceOf({ ...cluster, pids: [pid] }) !== undefined,
  );
}

/** Without a node, the directory may have a process of `run --members` that waits for one. */
export function restartOfEmpty({ foundingFile }: Cluster['layout']): Restart {
  return existsSync(foundingFile) ? 'byItself' : 'byOperator';
}

/** The caller holds the directory. `check` throws if the node has a reason to go on. */
export async function awaitStop(
  cluster: Cluster,
  pid: number,
  check: () => Promise<void>,
): Promise<void> {
  const startedMs = nowMs();
  while (await isDirectoryHeld(cluster.layout.nodeDataDirectory(pid))) {
    if (nowMs() - startedMs > STOP_TIMEOUT_MS) {
      await check();
      throw notRescued(
        `node ${pid} has not stopped`,
        advice`To see what it is doing: ${omnikv`why`}`,
        advice`If it still has no quorum, stop it: ${stopNodes()}`,
        advice`Then run: ${again()}`,
      );
    }
    await sleep(POLL_MS);
  }
}

/** Starts the nodes of the directory, whose old processes may still be exiting, and its gateway. */
export async function startHere(
  { layout, features }: Place,
  timeoutMs: number,
  {
    readiness = 'none',
    pids,
  }: { readonly readiness?: 'leader' | 'none'; readonly pids?: readonly number[] } = {},
): Promise<void> {
  const cluster = findCluster({ directory: layout.directory, features });
  await startNodes(cluster, { pids: pids ?? cluster.pids, timeoutMs, readiness });
  if (isGatewayConfigured(cluster)) await startGateway(cluster, { timeoutMs });
}

/** Resolves to false if no leader serves in time. */
export async function awaitLeader(
  { layout, features }: Place,
  timeoutMs: number,
): Promise<boolean> {
  const deadlineMs = nowMs() + timeoutMs;
  const cluster = manage(findCluster({ directory: layout.directory, features }));
  while ((await collectStatus(cluster)).leader === undefined) {
    if (nowMs() > deadlineMs) return false;
    await sleep(POLL_MS);
  }
  return true;
}

/**
 * Whether this process should exit before the new node loads its data. The process still has the memory
 * of its own copy, and a container's limit may not hold both.
 */
export function crowdsOutNode(): boolean {
  const limitBytes = Math.min(process.constrainedMemory() || Infinity, totalmem());
  return process.memoryUsage.rss() > limitBytes / 3;
}
