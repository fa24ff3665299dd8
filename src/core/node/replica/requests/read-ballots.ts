/**
 * What a node tells a client that confirms its reads itself (Q8). The text of a ballot includes its
 * configuration, so one ballot always stands for the same members and the same size of quorum.
 */

import { formatBallot } from '../../../log/omnipaxos/model/ballot.ts';
import type { Leadership } from '../../../store/wire/client-messages.ts';
import type { Consensus } from '../ports/consensus.ts';

/**
 * Returns the ballot under which this node may answer without a round. A ready leader has decided all
 * that earlier leaders did (Q4), has no stop sign in its log (Q5), and has not narrowed (M20). One that
 * would reject a write may have lost its quorum, which a round then reports.
 */
export function servedBallotOf(consensus: Consensus): string | undefined {
  const leader = consensus.getCurrentLeader();
  if (leader?.isReady !== true || consensus.refusal(0) !== undefined) return undefined;
  return formatBallot(leader.ballot);
}

export function leadershipOf(consensus: Consensus): Leadership | undefined {
  const leader = consensus.getCurrentLeader();
  const configuration = consensus.getConfiguration();
  if (leader?.isReady !== true || configuration === undefined) return undefined;
  return {
    ballot: formatBallot(leader.ballot),
    followers: configuration.members.filter((pid) => pid !== leader.pid),
    neededCount: configuration.writeQuorumSize - 1,
  };
}

/**
 * Returns this node's promise, if the node could also confirm a round of that leader. A learner, a
 * removed member and a narrowed one have no current leader.
 */
export function followedBallotOf(
  consensus: Consensus,
  connected: ReadonlySet<number>,
): string | undefined {
  const leader = consensus.getCurrentLeader();
  if (leader === undefined || !connected.has(leader.pid)) return undefined;
  const { ballot } = leader;
  const isCurrent = ballot.configurationId === consensus.getConfiguration()?.configurationId;
  return isCurrent ? formatBallot(ballot) : undefined;
}
