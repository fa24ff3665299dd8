/** Lists the nodes that have died, grouped by cause, with remedies. */

import type { Advice } from '../../base/advice/index.ts';
import type { ManagedCluster, NodeFailure } from '../nodes/managed-cluster.ts';
import { nodesThatAre } from '../nodes/node-contact.ts';
import { nodeList } from './describe-diagnosis.ts';

export interface DeadNode {
  readonly pid: number;
  readonly failure?: NodeFailure | undefined;
}

/** Uses only what the host knows about the nodes, and sends no requests. */
export async function findDeadNodes(cluster: ManagedCluster): Promise<readonly DeadNode[]> {
  return await Promise.all(
    (await nodesThatAre(cluster, 'down')).map(async (pid) => {
      const answer = {
        pid,
        process: { kind: 'down' },
        status: undefined,
        problem: undefined,
      } as const;
      return { pid, failure: (await cluster.detailsOf(answer)).failure };
    }),
  );
}

export function describeFailures(nodes: readonly DeadNode[]): string[] {
  const messages = new Set(nodes.flatMap(({ failure }) => failure?.message ?? []));
  return [...messages].map((message) => {
    const pids = nodes.filter(({ failure }) => failure?.message === message).map(({ pid }) => pid);
    return `${nodeList(pids)} died: ${message}`;
  });
}

/**
 * Puts the remedies for the causes before `suggestions`, which already say how to restart nodes.
 * A remedy that only restarts a node is therefore left out.
 */
export function withFailureRemedies(
  nodes: readonly DeadNode[],
  suggestions: readonly Advice[],
): Advice[] {
  const remedies = nodes.flatMap(({ failure }) => failure?.suggestions ?? []);
  return [
    ...new Set([
      ...remedies.filter((text) => typeof text === 'string' || text.kind !== 'recover'),
      ...suggestions,
    ]),
  ];
}
