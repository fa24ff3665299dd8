/**
 * Transfers the leadership to another node while the cluster keeps serving (E8).
 *
 * This takes no lock: no file changes, and to a concurrent command a handover is just an election.
 */

import { errorIdOf } from '../../base/errors.ts';
import { nowMs, sleep } from '../../base/platform/node/real-time.ts';
import { repeatHandOver } from '../../client/index.ts';
import { askUntil, requireRunning } from '../nodes/node-contact.ts';
import { findLeader } from '../nodes/find-leader.ts';
import type { ManagedCluster, OnStep } from '../nodes/managed-cluster.ts';

export interface MoveLeaderOptions {
  /** Default: the node with the highest priority among those that can lead soonest. */
  readonly to?: number | undefined;
  /** Whether the new leader stays although another node has a higher priority (E19). */
  readonly isPinned?: boolean;
  readonly timeoutMs: number;
  readonly onStep?: OnStep | undefined;
}

export interface MoveLeaderReport {
  readonly outcome: 'moved' | 'ledAlready';
  readonly from: number;
  readonly leader: number;
  /** False unless the leader has confirmed that it stays. */
  readonly isPinned: boolean;
}

/**
 * Throws `OMNIKV_NO_QUORUM` if there is no leader. After `OMNIKV_NODE_DOWN` or
 * `OMNIKV_NOT_HANDED_OVER`, the old leader still leads.
 */
export async function moveLeader(
  cluster: ManagedCluster,
  { to, isPinned = false, timeoutMs, onStep }: MoveLeaderOptions,
): Promise<MoveLeaderReport> {
  const deadlineMs = nowMs() + timeoutMs;
  const leftMs = () => Math.max(1, deadlineMs - nowMs());
  const client = await cluster.connect();
  // A leader stays once it has been asked to hand over to itself. The move has succeeded even if
  // this request fails.
  const pin = async (leader: number): Promise<boolean> => {
    if (!isPinned) return false;
    try {
      await client.send({ kind: 'handOver', to: leader }, { deadlineMs: leftMs() });
      return true;
    } catch (error) {
      if (errorIdOf(error) === undefined) throw error;
      return false;
    }
  };
  try {
    const found = await findLeader(cluster, timeoutMs, { onStep });
    const from = found.leader.pid;
    if (from === to)
      return { outcome: 'ledAlready', from, leader: from, isPinned: await pin(from) };
    if (
      to !== undefined &&
      cluster.pids.includes(to) &&
      (await cluster.stateOf(to)) !== 'starting'
    ) {
      await requireRunning(cluster, (pid, state) => `node ${pid} cannot lead: it is ${state}`, [
        to,
      ]);
    }
    onStep?.(`waiting for ${to === undefined ? 'a follower' : `node ${to}`} to take over`);
    let attemptCount = 0;
    const attempt = async (): Promise<number> => {
      // A follower that took over late must not be asked to hand over in turn.
      const current = attemptCount++ > 0 ? (await findLeader(cluster, leftMs())).leader.pid : from;
      if (to === undefined && current !== from) return current;
      return (await client.send({ kind: 'handOver', to: to ?? 0 }, { deadlineMs: leftMs() }))
        .leader;
    };
    const isAlone = found.answers.length === 1;
    const leader = await (isAlone ? attempt() : repeatHandOver(attempt, leftMs, sleep));
    // Wait until the new leader serves, so that the next command finds it ready. A timeout is not
    // an error, because the handover has already succeeded.
    await askUntil(cluster, leftMs(), (answers, isOver) => {
      const isServing = answers.some(({ pid, status }) => pid === leader && status?.isServing);
      return isServing || isOver ? true : undefined;
    });
    return { outcome: 'moved', from, leader, isPinned: await pin(leader) };
  } finally {
    client.close();
  }
}
