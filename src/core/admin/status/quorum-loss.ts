/** Decides whether the other members would go on serving if some nodes stopped. This module is pure. */

import {
  hasDamagedLog,
  lacksDiskSpace,
  type ClusterStatus,
  type NodeView,
} from './cluster-status.ts';
import { isStalled, symptomsOf } from './symptoms.ts';

export interface QuorumLoss {
  /** `notReady` may pass by waiting. The other causes need a person. */
  readonly cause: 'tooFewMembers' | 'failed' | 'missing' | 'notReady';
  readonly message: string;
}

type Reason = readonly [cause: QuorumLoss['cause'], text: string];

/**
 * Says why the other members form no quorum, or returns undefined if these nodes may stop. A member
 * counts only if it has applied the log up to `decidedIdx`, because writes would wait until it has.
 */
export function quorumLossOf(
  { quorum, nodes }: Pick<ClusterStatus, 'quorum' | 'nodes'>,
  pids: readonly number[],
  decidedIdx: number,
): QuorumLoss | undefined {
  const needed = Math.max(quorum.readQuorumSize, quorum.writeQuorumSize);
  const members = nodes.filter(({ standing }) => standing === 'member');
  // A node that is not a running member contributes to no quorum, so stopping it is harmless.
  if (!members.some(({ pid, state }) => pids.includes(pid) && state === 'running'))
    return undefined;
  const loss = ([cause, text]: Reason): QuorumLoss => {
    return { cause, message: `without node ${pids.join(', ')} there would be no quorum: ${text}` };
  };
  const others = members.filter(({ pid }) => !pids.includes(pid));
  if (others.length < needed)
    return loss(['tooFewMembers', `it needs ${needed} of ${members.length} members`]);
  const reasons = new Map(others.map((node) => [node, whyUnfit(node, members, decidedIdx)]));
  const fit = others.filter((node) => reasons.get(node) === undefined);
  if (fit.length >= needed) {
    const linked = (node: NodeView) => fit.filter((peer) => peer === node || hears(node, peer));
    if (fit.some((node) => linked(node).length >= needed)) return undefined;
    const list = fit.map(({ pid }) => pid).join(', ');
    return loss(['notReady', `nodes ${list} do not reach each other`]);
  }
  const unfit = [...reasons].flatMap(([{ pid }, reason]) => (reason ? [{ pid, reason }] : []));
  const waited = unfit.filter(({ reason }) => reason[0] === 'notReady');
  const blamed =
    fit.length + waited.length >= needed ? waited : unfit.filter((node) => !waited.includes(node));
  const [cause, text] = (blamed.find(({ reason }) => reason[0] === 'failed') ?? blamed[0]!).reason;
  const alike = blamed.filter(({ reason }) => reason[1] === text).map(({ pid }) => pid);
  return loss([cause, `node ${alike.join(', ')} ${text}`]);
}

function whyUnfit(
  node: NodeView,
  members: readonly NodeView[],
  decidedIdx: number,
): Reason | undefined {
  const { state, status } = node;
  if (state !== 'running')
    return ['missing', state === 'unreachable' ? 'is unreachable' : 'is not running'];
  if (isStalled(symptomsOf(node, members))) return ['failed', 'has stalled'];
  if (status === undefined) return ['notReady', 'does not answer'];
  if (lacksDiskSpace(status)) return ['failed', 'lacks disk space'];
  if (hasDamagedLog(status)) return ['failed', 'has a damaged log'];
  const isBehind = status.isLoading || status.appliedIdx < decidedIdx;
  return isBehind ? ['notReady', 'is still catching up'] : undefined;
}

/** A heartbeat and its reply use both directions of the link. */
function hears(node: NodeView, peer: NodeView): boolean {
  const link = node.status?.links[String(peer.pid)];
  const back = peer.status?.links[String(node.pid)];
  const isCut = link?.fault?.isCut === true || back?.fault?.isCut === true;
  return link?.state === 'connected' && link.isHeard !== false && !isCut;
}
