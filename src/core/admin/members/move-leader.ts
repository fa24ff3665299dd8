/**
 * Moves the lead to another node while the cluster works on (E8).
 *
 * Takes no lock: nothing in the directory changes, and a hand-over that meets another command is an
 * election like any other.
 */

import { nowMs } from '../../platform/node/real-time.js';
import { askUntil, requireRunning } from '../nodes/node-contact.js';
import { findLeader } from '../nodes/selectors.js';
import type { ManagedCluster } from '../nodes/managed-cluster.js';

export interface MoveLeaderOptions {
  /** Default: the node that can lead soonest. */
  readonly to?: number | undefined;
  readonly timeoutMs: number;
}

export interface MoveLeaderReport {
  readonly outcome: 'moved' | 'ledAlready';
  readonly from: number;
  readonly leader: number;
}

/** OMNIKV_NO_QUORUM: nobody leads. OMNIKV_NODE_DOWN, OMNIKV_NOT_HANDED_OVER: the leader leads on. */
export async function moveLeader(
  cluster: ManagedCluster,
  { to, timeoutMs }: MoveLeaderOptions,
): Promise<MoveLeaderReport> {
  const deadlineMs = nowMs() + timeoutMs;
  const leftMs = () => Math.max(1, deadlineMs - nowMs());
  const client = await cluster.connect();
  try {
    const { leader: from } = await findLeader(cluster, timeoutMs);
    if (from === to) return { outcome: 'ledAlready', from, leader: from };
    if (to !== undefined && (await cluster.stateOf(to)) !== 'starting') {
      await requireRunning(cluster, (pid, state) => `node ${pid} cannot lead: it is ${state}`, [
        to,
      ]);
    }
    const { leader } = await client.send(
      { kind: 'handOver', to: to ?? 0 },
      { deadlineMs: leftMs() },
    );
    // So that the next command finds it ready; it leads whether or not it says so in time.
    await askUntil(cluster, leftMs(), (answers, isOver) => {
      const isServing = answers.some(({ pid, status }) => pid === leader && status?.isServing);
      return isServing || isOver ? true : undefined;
    });
    return { outcome: 'moved', from, leader };
  } finally {
    client.close();
  }
}
