/**
 * Restarts nodes from their data and waits until they have caught up.
 *
 * A node has caught up when it has decided everything that the leader had decided when a poll first
 * found it serving. Without a quorum there is no leader, so the report says only that the node is
 * up.
 */

import { joinAdvice, type Advice } from '../../base/advice/index.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { launchNodes, type LaunchedNode } from './launch-nodes.ts';
import { awaitReadiness, quorumNote, type Readiness } from './readiness.ts';
import { reportReadiness, type StartOptions, type StartReport } from './start-nodes.ts';

export interface RecoveredNode {
  readonly pid: number;
  readonly osPid: number;
  /** `paused` means that the node was already paused and was left alone. */
  readonly outcome: 'recovered' | 'alreadyRunning' | 'paused';
  /** The length of the log that the node found on disk, capped at `toIdx`, its decided index. */
  readonly fromIdx: number;
  readonly toIdx: number;
  /** The size of the incomplete, unacknowledged write that was truncated from the log. */
  readonly tornBytes: number;
}

export interface RecoverReport extends Omit<StartReport, 'nodes'> {
  readonly nodes: readonly RecoveredNode[];
  /** Set if there is no quorum. Describes the state of the nodes and the command to run next. */
  readonly note: Advice | undefined;
}

export async function recoverNodes(
  cluster: Cluster,
  options: StartOptions,
): Promise<RecoverReport> {
  const launched = await launchNodes(cluster, { ...options, purpose: 'recover', channel: 'none' });
  const readiness = await awaitReadiness(cluster, launched, { ...options, goal: 'caughtUp' });
  return {
    ...reportReadiness(launched, readiness),
    nodes: launched.flatMap((node) => describe(node, readiness)),
    note: noteOf(readiness),
  };
}

function describe(node: LaunchedNode, readiness: Readiness): readonly RecoveredNode[] {
  if (node.kind === 'refused') return [];
  const first = readiness.first.get(node.pid);
  const toIdx = readiness.last.get(node.pid)?.decidedIdx ?? 0;
  const onDisk = first?.recovered?.acceptedIdx ?? first?.acceptedIdx ?? 0;
  return [
    {
      pid: node.pid,
      osPid: node.identity.osPid,
      outcome: node.kind === 'spawned' ? 'recovered' : node.kind,
      // The decided index on disk lags behind the log, and would suggest that entries were lost.
      fromIdx: Math.min(onDisk, toIdx),
      toIdx,
      tornBytes: first?.recovered?.tornBytes ?? 0,
    },
  ];
}

function noteOf(readiness: Readiness): Advice | undefined {
  const quorum = quorumNote(readiness);
  if (quorum === undefined) return undefined;
  const up = [...readiness.last].map(([pid, status]) => {
    return `node ${pid} is up at ${status.compactedIdx}..${status.decidedIdx}`;
  });
  return joinAdvice([...up, quorum], ', ');
}
