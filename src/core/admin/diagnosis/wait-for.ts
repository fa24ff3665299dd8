/**
 * Waits until the cluster is as it should be.
 *
 * Looks again and again and changes nothing. What is missing at the deadline is named.
 */

import { OmnikvError } from '../../errors.js';
import type { Cluster } from '../../cluster/directory/find-cluster.js';
import { askUntil, servingLeader, type NodeAnswer } from '../nodes/node-contact.js';
import { membersInForce, quorumSizeOf } from '../nodes/current-members.js';
import type { Membership } from '../../membership.js';
import { overviewOf } from '../status/cluster-overview.js';
import { describeAnswers } from '../status/cluster-status.js';
import { diagnose } from './diagnosis.js';
import type { WaitCondition } from './wait-condition.js';

export interface WaitForOptions {
  readonly condition: WaitCondition;
  readonly timeoutMs: number;
  /** Ends it as the deadline would. */
  readonly signal?: AbortSignal | undefined;
}

/** Throws `OMNIKV_WAIT_TIMEOUT` (exit 124), naming what is missing. */
export async function waitFor(cluster: Cluster, options: WaitForOptions): Promise<void> {
  const { condition, timeoutMs, signal } = options;
  const startedMs = performance.now();
  await askUntil(cluster, timeoutMs, async (answers, isOver) => {
    const membership = await membersInForce(cluster, answers);
    const found = whatIsMissing(condition, answers, membership);
    const missing = found ?? (await whoLostQuorum(cluster, condition, answers));
    if (missing === undefined) return true;
    if (!isOver && signal?.aborted !== true) return undefined;
    const waitedMs = Math.min(Math.round(performance.now() - startedMs), timeoutMs);
    throw new OmnikvError('OMNIKV_WAIT_TIMEOUT', `after ${waitedMs / 1000} s ${missing}`);
  });
}

/** A leader notices only at the end of a heartbeat round; what cut it off shows at once. */
async function whoLostQuorum(
  cluster: Cluster,
  { kind }: WaitCondition,
  answers: readonly NodeAnswer[],
): Promise<string | undefined> {
  if (kind !== 'leader' && kind !== 'synced') return undefined;
  const situation = diagnose(overviewOf(await describeAnswers(cluster, answers)));
  return situation.kind === 'leads' ? undefined : 'no node leads with a quorum';
}

/** Undefined: nothing is. */
function whatIsMissing(
  condition: WaitCondition,
  all: readonly NodeAnswer[],
  membership: Membership,
): string | undefined {
  // Whoever joins or was removed holds up nobody, unless it is named.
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
      return leader === undefined ? `no node leads; ${count}` : whoLags(answers, leader);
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

function whoLags(answers: readonly NodeAnswer[], leader: NodeAnswer): string | undefined {
  const targetIdx = leader.status?.decidedIdx ?? 0;
  const lagging = answers.find((answer) => (answer.status?.decidedIdx ?? -1) < targetIdx);
  if (lagging === undefined) return undefined;
  const where =
    lagging.status === undefined ? 'does not answer' : `is at ${lagging.status.decidedIdx}`;
  return `node ${lagging.pid} ${where}, the leader at ${targetIdx}`;
}
