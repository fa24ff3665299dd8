/** Waits for a leader, and tells a cluster without one from nodes that are slow to answer. */

import { omnikv } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import type { FlexibleQuorum } from '../../base/membership.ts';
import { nowMs } from '../../base/platform/node/real-time.ts';
import { membersInForce, quorumSizeOf } from './current-members.ts';
import { nodesWithHosts } from './host-names.ts';
import { hostsOf } from './named-nodes.ts';
import type { ManagedCluster, NodeAnswer, NodeState, OnStep } from './managed-cluster.ts';
import { askUntil, servingLeader } from './node-contact.ts';
import { waitNotice } from './wait-notice.ts';

export interface FoundLeader {
  readonly leader: NodeAnswer;
  readonly answers: readonly NodeAnswer[];
}

interface LeaderWait {
  readonly expectedMs?: number;
  readonly signal?: AbortSignal | undefined;
  readonly onStep?: OnStep | undefined;
}

type Asked = Pick<NodeAnswer, 'pid' | 'status'> & { readonly state: NodeState };

/**
 * Waits up to `timeoutMs` for a leader, because an election may be in progress, and up to
 * `expectedMs` while nothing is known to prevent one. Throws `noLeaderError` after that time, or at
 * once if no node is running or starting.
 */
export async function findLeader(
  cluster: ManagedCluster,
  timeoutMs: number,
  { expectedMs = timeoutMs, signal, onStep }: LeaderWait = {},
): Promise<FoundLeader> {
  const untilMs = nowMs() + timeoutMs;
  const notice = waitNotice(onStep);
  return await askUntil(cluster, expectedMs, async (answers, isOver) => {
    const leader = servingLeader(answers);
    if (leader !== undefined) return { leader, answers };
    if (signal?.aborted === true)
      throw new OmnikvError('OMNIKV_INTERRUPTED', 'the wait for a leader was interrupted');
    const quorum = await membersInForce(cluster, answers);
    const asked = answers.map(({ pid, status, process }) => ({ pid, status, state: process.kind }));
    // A start that fails for one node returns while the others are still starting.
    const running = answers.filter(({ process }) => ['running', 'starting'].includes(process.kind));
    if (running.length > 0 && !isOver) {
      const listening = running.filter(({ pid }) => {
        return !cluster.pids.includes(pid) || cluster.isListening(pid);
      });
      const isSlow = listening.length === running.length && silentLeaders(asked, quorum).length > 0;
      if (nowMs() < untilMs || isSlow || canElect(listening, quorumSizeOf(quorum))) {
        notice(describeLeaderless(cluster, answers));
        return undefined;
      }
    }
    throw noLeaderError(asked, quorum);
  });
}

/** Says why a command waits for a leader, with the nodes that do not answer. */
export function describeLeaderless(
  cluster: ManagedCluster,
  answers: readonly NodeAnswer[],
): string {
  const silent = describeSilent(cluster, answers);
  return `no leader serves${silent === undefined ? '' : `; ${silent}`}`;
}

/** Returns "node 3 (db3) is down" for each node without a status, or undefined if all have one. */
export function describeSilent(
  cluster: ManagedCluster,
  answers: readonly NodeAnswer[],
): string | undefined {
  const hosts = hostsOf(cluster);
  const facts = answers
    .filter(({ status }) => status === undefined)
    .map(({ pid, process: { kind } }) => {
      return `${nodesWithHosts([pid], hosts)} ${kind === 'running' ? 'does not answer' : `is ${kind}`}`;
    });
  return facts.length === 0 ? undefined : facts.join(', ');
}

/**
 * The error for a command that has found no leader. It claims that there is none only if the nodes
 * that did not answer in time cannot have one.
 */
export function noLeaderError(nodes: readonly Asked[], quorum: FlexibleQuorum): OmnikvError {
  const silent = silentLeaders(nodes, quorum);
  const running = nodes.filter(({ state }) => state === 'running').length;
  if (silent.length > 0) {
    const message = `no leader was found, because node ${silent.join(', ')} did not answer in time; the cluster may be serving`;
    return new OmnikvError('OMNIKV_NO_QUORUM', message, {
      suggestions: ['Repeat the command with a longer --timeout.', omnikv`status`],
    });
  }
  const message = nodes.some(({ state }) => state === 'unreachable')
    ? `no leader was found: ${running} of ${nodes.length} nodes reachable`
    : `no node leads: ${running} of ${nodes.length} nodes running`;
  return new OmnikvError('OMNIKV_NO_QUORUM', message, { suggestions: [omnikv`status`] });
}

/**
 * Returns the running nodes that did not answer, if one of them may lead: the nodes that are known
 * to have no leader leave enough others for a quorum.
 */
export function silentLeaders(nodes: readonly Asked[], quorum: FlexibleQuorum): number[] {
  const silent = nodes.filter(({ state, status }) => state === 'running' && status === undefined);
  const others = nodes.filter(({ state, status }) => {
    return state === 'unreachable' || status?.election?.isHappy === true;
  });
  const mayLead = silent.length + others.length >= quorum.writeQuorumSize;
  return mayLead ? silent.map(({ pid }) => pid) : [];
}

/** Whether one of the running nodes has links without an injected cut to a quorum. */
function canElect(running: readonly NodeAnswer[], quorumSize: number): boolean {
  const isCut = (from: NodeAnswer, to: NodeAnswer) =>
    from.status?.links[String(to.pid)]?.fault?.isCut === true;
  return running.some(
    (a) => running.filter((b) => !isCut(a, b) && !isCut(b, a)).length >= quorumSize,
  );
}
