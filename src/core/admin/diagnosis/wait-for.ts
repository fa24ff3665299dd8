/**
 * Polls the cluster until a condition holds, without changing anything. On timeout, the error says
 * what is still missing.
 */

import { omnikv } from '../../base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../base/errors.ts';
import { nowMs } from '../../base/platform/node/real-time.ts';
import { askUntil, servingLeader } from '../nodes/node-contact.ts';
import { membersInForce, quorumSizeOf } from '../nodes/current-members.ts';
import type { Membership } from '../../base/membership.ts';
import { overviewOf } from '../status/cluster-overview.ts';
import { describeAnswers } from '../status/cluster-status.ts';
import { diagnose } from './diagnosis.ts';
import {
  notHere,
  type ManagedCluster,
  type NodeAnswer,
  type OnStep,
} from '../nodes/managed-cluster.ts';
import { waitNotice } from '../nodes/wait-notice.ts';

export type WaitCondition =
  | { readonly kind: 'leader' }
  /** Enough nodes for a quorum respond. */
  | { readonly kind: 'quorum' }
  /** Every member responds and has decided as much as the leader had in the same poll. */
  | { readonly kind: 'synced' }
  | { readonly kind: 'decided'; readonly idx: number }
  | { readonly kind: 'node'; readonly pid: number; readonly state: 'up' | 'down' };

const ALLOWED = 'leader, quorum, synced, decided=N, node=N:up, node=N:down';

/**
 * Throws `OMNIKV_USAGE`, or `OMNIKV_UNKNOWN_NODE` for a node that is not among `pids`. Without
 * `pids` any node is accepted, because one on another host may be about to join.
 */
export function parseWaitCondition(
  text: string,
  pids: readonly number[] | undefined,
): WaitCondition {
  if (text === 'leader' || text === 'quorum' || text === 'synced') return { kind: text };
  const decided = /^decided=([0-9]{1,15})$/.exec(text);
  if (decided !== null) return { kind: 'decided', idx: Number(decided[1]) };
  const node = /^node=([0-9]{1,10}):(up|down)$/.exec(text);
  if (node === null) {
    const message = `${JSON.stringify(text)} is not a condition to wait for; allowed: ${ALLOWED}`;
    throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [omnikv`wait --for leader`] });
  }
  const pid = Number(node[1]);
  if (pids?.includes(pid) === false) {
    const message = `there is no node ${pid} in this cluster (nodes ${pids.join(', ')})`;
    throw new OmnikvError('OMNIKV_UNKNOWN_NODE', message);
  }
  return { kind: 'node', pid, state: node[2] === 'up' ? 'up' : 'down' };
}

export interface WaitForOptions {
  readonly condition: WaitCondition;
  readonly timeoutMs: number;
  /** Aborting has the same effect as reaching the timeout. */
  readonly signal?: AbortSignal | undefined;
  readonly onStep?: OnStep | undefined;
}

/**
 * Throws `OMNIKV_WAIT_TIMEOUT` (exit 124), naming what is missing. Throws `OMNIKV_NOT_HERE` for
 * `node=N:down` on another host, because only a node's own host can tell that it is down.
 */
export async function waitFor(cluster: ManagedCluster, options: WaitForOptions): Promise<void> {
  const { condition, timeoutMs, signal } = options;
  const startedMs = nowMs();
  const notice = waitNotice(options.onStep);
  const timedOut = (missing: string): OmnikvError => {
    const waitedMs = Math.min(Math.round(nowMs() - startedMs), timeoutMs);
    return new OmnikvError('OMNIKV_WAIT_TIMEOUT', `after ${waitedMs / 1000} s ${missing}`);
  };
  if (condition.kind === 'node' && condition.state === 'down' && cluster.network.isEnabled) {
    if (!cluster.pids.includes(condition.pid)) throw notHere(cluster, condition.pid);
  }
  await askUntil(cluster, timeoutMs, async (answers, isOver) => {
    const membership = await membersInForce(cluster, answers);
    const found = whatIsMissing(condition, answers, membership);
    const missing = found ?? (await describeLostQuorum(cluster, condition, answers));
    if (missing === undefined) return true;
    notice(missing);
    if (!isOver && signal?.aborted !== true) return undefined;
    throw timedOut(missing);
  }).catch((error: unknown) => {
    throw errorIdOf(error) === 'OMNIKV_UNREACHABLE' ? timedOut((error as Error).message) : error;
  });
}

/**
 * Reports a leader that has lost its quorum. The leader itself notices only at the end of a
 * heartbeat round, but the diagnosis sees the cut link or stopped node immediately.
 */
async function describeLostQuorum(
  cluster: ManagedCluster,
  { kind }: WaitCondition,
  answers: readonly NodeAnswer[],
): Promise<string | undefined> {
  if (kind !== 'leader' && kind !== 'synced') return undefined;
  const diagnosis = diagnose(overviewOf(await describeAnswers(cluster, answers)));
  return diagnosis.kind === 'leads' ? undefined : 'no node leads with a quorum';
}

/** Returns why the condition does not hold yet, or undefined if it holds. */
function whatIsMissing(
  condition: WaitCondition,
  all: readonly NodeAnswer[],
  membership: Membership,
): string | undefined {
  // Joining and removed nodes are ignored, unless the condition names one of them.
  const answers = all.filter(({ pid }) => membership.members.includes(pid));
  const quorumSize = quorumSizeOf(membership);
  const answering = answers.filter((answer) => answer.status !== undefined);
  const count = `${answering.length} of ${answers.length} nodes answer`;
  const leader = servingLeader(answers);
  switch (condition.kind) {
    case 'leader':
      return leader === undefined ? `no node leads; ${count}` : undefined;
    case 'quorum':
      return answering.length >= quorumSize ? undefined : `${count}, a quorum is ${quorumSize}`;
    case 'synced':
      return leader === undefined ? `no node leads; ${count}` : describeLag(answers, leader);
    case 'decided': {
      const decidedIdx = Math.max(0, ...answering.map((answer) => answer.status?.decidedIdx ?? 0));
      return decidedIdx >= condition.idx ? undefined : `only ${decidedIdx} entries are decided`;
    }
    case 'node': {
      const node = all.find((answer) => answer.pid === condition.pid);
      const isUp = node?.status !== undefined;
      const isThere = condition.state === 'up' ? isUp : node?.process.kind === 'down';
      return isThere ? undefined : `node ${condition.pid} is ${node?.process.kind ?? 'unknown'}`;
    }
  }
}

function describeLag(answers: readonly NodeAnswer[], leader: NodeAnswer): string | undefined {
  const targetIdx = leader.status?.decidedIdx ?? 0;
  const lagging = answers.find((answer) => (answer.status?.decidedIdx ?? -1) < targetIdx);
  if (lagging === undefined) return undefined;
  const where =
    lagging.status === undefined ? 'does not answer' : `is at ${lagging.status.decidedIdx}`;
  return `node ${lagging.pid} ${where}, the leader at ${targetIdx}`;
}
