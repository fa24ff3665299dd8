/**
 * Runs nodes in the foreground, so that they live only as long as the command (S4).
 *
 * Each node exits when its IPC channel to this process closes, so even a killed command leaves no
 * node behind. The nodes have their own process groups, so Ctrl-C reaches only this process, which
 * then stops them gracefully.
 */

import { once } from 'node:events';

import { showLogs } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { launchNodes, type LaunchedNode } from './launch-nodes.ts';
import { awaitReadiness } from './readiness.ts';
import {
  requireNoneRunning,
  reportReadiness,
  type StartOptions,
  type StartReport,
} from './start-nodes.ts';
import { stopNodes, type StopReport } from './stop-nodes.ts';
import { recordExit } from './node-failure.ts';

export interface ForegroundOptions extends StartOptions {
  /** Stops the nodes when it is aborted, as on Ctrl-C. */
  readonly signal: AbortSignal;
  /** Called once the nodes are ready. */
  readonly onReady?: ((report: StartReport) => void) | undefined;
  /** Awaited before the nodes are stopped. */
  readonly beforeStop?: (() => Promise<void>) | undefined;
  readonly afterStop?: ((report: StopReport) => Promise<void>) | undefined;
}

/**
 * Resolves when the processes that this call spawned have been stopped, by `signal` or by `omnikv
 * stop`. Throws `OMNIKV_NODE_EXITED` if the last node to exit failed.
 */
export async function runInForeground(cluster: Cluster, options: ForegroundOptions): Promise<void> {
  const { onStep, signal } = options;
  // If this throws, the nodes that it has spawned stop when this process exits.
  const launched = await launchNodes(cluster, { ...options, purpose: 'start', channel: 'ipc' });
  const spawned = launched.filter((node) => node.kind === 'spawned').map((node) => node.pid);
  try {
    requireNoneRunning(launched);
    const ended = allEnded(cluster, launched, options);
    const isOver = await Promise.race([
      awaitUp(cluster, launched, options).then(() => signal.aborted),
      aborted(signal).then(() => true),
    ]);
    if (isOver) return;
    const failed = await Promise.race([ended, aborted(signal).then(() => undefined)]);
    if (failed !== undefined) throw failed;
  } finally {
    try {
      await options.beforeStop?.();
    } finally {
      const report = await stopNodes(cluster, { pids: spawned, onStep });
      await options.afterStop?.(report);
    }
  }
}

async function awaitUp(
  cluster: Cluster,
  launched: readonly LaunchedNode[],
  options: ForegroundOptions,
): Promise<void> {
  try {
    const readiness = await awaitReadiness(cluster, launched, { ...options, goal: 'leader' });
    if (!options.signal.aborted) options.onReady?.(reportReadiness(launched, readiness));
  } catch (error) {
    // After an interruption, it is expected that the nodes did not come up.
    if (!options.signal.aborted) throw error;
  }
}

/**
 * Waits for all nodes to exit, and returns the error of the last one, if any. Earlier failures are
 * ignored, because those nodes may have been recovered since.
 */
async function allEnded(
  cluster: Cluster,
  launched: readonly LaunchedNode[],
  options: ForegroundOptions,
): Promise<OmnikvError | undefined> {
  let failed: OmnikvError | undefined;
  await Promise.all(
    launched.map(async (node) => {
      if (node.kind !== 'spawned' || node.spawned === undefined) return;
      const how = await node.spawned.ended;
      const { pid, identity } = node;
      const failure = await recordExit(cluster, { pid, osPid: identity.osPid }, how);
      const cause = failure === undefined ? '' : `: ${failure.message}`;
      options.onStep?.(`node ${pid} exited (${how})${cause}`);
      const message = `no node is left: node ${pid} failed${cause}`;
      const suggestions = failure?.suggestions ?? [showLogs(pid)];
      failed =
        how === 'exit status 0'
          ? undefined
          : new OmnikvError('OMNIKV_NODE_EXITED', message, { suggestions });
    }),
  );
  return failed;
}

async function aborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}
