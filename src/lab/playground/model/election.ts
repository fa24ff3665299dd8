/**
 * How near a server is to starting an election, and why it starts one. A countdown would mislead,
 * because a timeout alone starts none: the server must lack a leader, hear a majority, and hear of no
 * leader from it.
 */

import { compareBallots } from '../../../core/log/omnipaxos/model/ballot.ts';
import { hasOwnBallot, type Reply, type ServerState, type State } from './state.ts';
import { ballotText, named } from './wording.ts';

export const ELECTION_CONDITIONS = 3;

interface Nearness {
  /** How many of the conditions hold, counted in their order. */
  readonly metCount: number;
  readonly text: string;
}

export function nearnessOf(
  { role, lacksLeader, lastReplies, replies }: ServerState,
  { servers }: State,
): Nearness {
  if (role === 'crashed') return { metCount: 0, text: 'A crashed server starts no election.' };
  if (!lacksLeader) {
    const text =
      role === 'candidate'
        ? 'Its own election is under way.'
        : 'It believes that it has a working leader.';
    return { metCount: 0, text };
  }
  const heard = [...new Map([...lastReplies, ...replies].map((each) => [each.pid, each])).values()];
  const lack = 'It has no working leader';
  if (heard.length + 1 <= servers.length / 2)
    return {
      metCount: 1,
      text: `${lack}, but no majority has answered its latest heartbeats in time.`,
    };
  const happy = heard.filter(({ isHappy }) => isHappy);
  if (happy.length > 0)
    return {
      metCount: 2,
      text: `${lack}, and hears a majority. But ${sendersOf(happy)} still reported a leader.`,
    };
  return {
    metCount: 3,
    text: `${lack}, and nor has the majority that it hears. It may run at its next timeout.`,
  };
}

/** Completes "it becomes a candidate because", for a heartbeat round that has just ended. */
export function candidacyReason(
  before: ServerState,
  { lastReplies }: ServerState,
  size: number,
): string {
  const isHigher = ({ followed }: Reply) => compareBallots(followed, before.promise) > 0;
  const stuck = lastReplies.filter((reply) => isHigher(reply) && !reply.isHappy);
  const followerCount = lastReplies.filter((reply) => !isHigher(reply)).length;
  const hasRival =
    knowsHigherBallot(before) ||
    lastReplies.some(({ ballot }) => compareBallots(ballot, before.promise) > 0);
  // A working leader raises its own ballot to win back a server that rejects its entries.
  if (before.role === 'leader' && !hasRival && followerCount + 1 > size / 2)
    return `${sendersOf(stuck)} ${stuck.length === 1 ? 'is' : 'are'} stuck on a higher ballot without a working leader`;
  return 'its heartbeats found a majority without a working leader';
}

/** Says why a heartbeat round has just left the server without a working leader. */
export function leaderLossOf(server: ServerState): string {
  const { followed, lastReplies, hasQuorum } = server;
  if (hasOwnBallot(server) && !knowsHigherBallot(server))
    return `finds that ${hasQuorum ? 'it is too slow to lead' : 'it has no majority'}`;
  const evidence = lastReplies.some(({ pid }) => pid === followed.pid)
    ? `server ${followed.pid} reports that it cannot lead`
    : `server ${followed.pid} has not answered its heartbeat`;
  return `gives up on the leader of ballot ${ballotText(followed)} because ${evidence}`;
}

export function knowsHigherBallot({ followed, promise }: ServerState): boolean {
  return compareBallots(followed, promise) > 0;
}

function sendersOf(replies: readonly Reply[]): string {
  return named('server', replies.map(({ pid }) => pid).sort());
}
