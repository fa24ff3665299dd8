/**
 * Brings nodes back on their data and waits until they have caught up (Z7).
 *
 * Caught up means: the node has decided what the leader had decided when it was first asked.
 * Without a quorum there is no leader to catch up with; the node is up then, and that is said.
 */

import type { Cluster } from '../directory/find-cluster.js';
import { launchNodes, type LaunchedNode } from './launch-nodes.js';
import { awaitReadiness, quorumNote, type Readiness } from './readiness.js';
import { reportReadiness, type StartOptions, type StartReport } from './start-nodes.js';

export interface RecoveredNode {
  readonly pid: number;
  readonly osPid: number;
  /** `paused`: it was left so. */
  readonly outcome: 'recovered' | 'alreadyRunning' | 'paused';
  /** How long the log on its disk was, and what was decided when the node had caught up. */
  readonly fromIdx: number;
  readonly toIdx: number;
  /** What the crash left of a write that nobody was told about; it was cut off. */
  readonly tornBytes: number;
}

export interface RecoverReport extends Omit<StartReport, 'nodes'> {
  readonly nodes: readonly RecoveredNode[];
  /** "node 1 is up at 0..842, waiting for a quorum (1 of 3 runs); next: omnikv recover 2". */
  readonly note: string | undefined;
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
      // The disk knows late what was decided of it: counted by that, it would seem to have lost some.
      fromIdx: Math.min(onDisk, toIdx),
      toIdx,
      tornBytes: first?.recovered?.tornBytes ?? 0,
    },
  ];
}

function noteOf(readiness: Readiness): string | undefined {
  const quorum = quorumNote(readiness);
  if (quorum === undefined) return undefined;
  const up = [...readiness.last].map(([pid, status]) => {
    return `node ${pid} is up at ${status.compactedIdx}..${status.decidedIdx}`;
  });
  return [...up, quorum].join(', ');
}
