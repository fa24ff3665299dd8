/**
 * Resumes paused nodes with SIGCONT. The operation is idempotent (U7).
 *
 * It takes no lock: the signal is harmless to a running node, no file changes, and undoing another
 * command's pause must not have to wait for that command.
 */

import type { Cluster } from '../directory/cluster-handle.ts';
import { tellNodes } from '../../admin/nodes/injected-faults.ts';
import { inspectNode, signalProcess, waitUntilContinued } from './node-process.ts';
import type { PauseOptions } from './pause-nodes.ts';
import { staleSignalError } from './stop-nodes.ts';
import { manage } from './local-cluster.ts';

export interface ResumedNode {
  readonly pid: number;
  readonly outcome: 'resumed' | 'notPaused' | 'down';
}

export interface ResumeReport {
  readonly nodes: readonly ResumedNode[];
}

const CONTINUE_TIMEOUT_MS = 1_000;

export async function resumeNodes(cluster: Cluster, options: PauseOptions): Promise<ResumeReport> {
  const nodes: ResumedNode[] = [];
  for (const pid of options.pids) {
    const process = await inspectNode(cluster, pid);
    if (process.kind === 'stale') throw staleSignalError(pid, process.problem);
    if (process.kind !== 'paused') {
      nodes.push({ pid, outcome: process.kind === 'down' ? 'down' : 'notPaused' });
      continue;
    }
    await signalProcess(process.identity, 'SIGCONT');
    await waitUntilContinued(process.identity, CONTINUE_TIMEOUT_MS);
    options.onStep?.(`node ${pid} runs again (process ${process.osPid})`);
    nodes.push({ pid, outcome: 'resumed' });
  }
  await reloadLinkFaults(cluster, nodes);
  return { nodes };
}

/** Makes the nodes reload the link faults, which may have changed while they were paused. */
async function reloadLinkFaults(cluster: Cluster, nodes: readonly ResumedNode[]): Promise<void> {
  const { fileSystem, layout } = cluster;
  if (fileSystem.status(layout.linksFile) === undefined) return;
  const resumed = nodes.filter(({ outcome }) => outcome === 'resumed').map(({ pid }) => pid);
  await tellNodes(manage(cluster), resumed);
}
