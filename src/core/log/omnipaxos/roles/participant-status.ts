/**
 * The status that a server reports about its role and phase. ../README.md has a diagram of the
 * transitions.
 */

import type { Ballot, LogIndex, Pid } from '../model/ballot.ts';
import type { Follower } from './follower.ts';
import type { Leader } from './leader.ts';
import type { ProtocolContext } from './protocol-context.ts';

/** A server's election state, as sent in its heartbeat replies. */
export interface ElectionStatus {
  /** The server's own latest ballot. n is 0 if it has not tried to lead since it started. */
  readonly ballot: Ballot;
  /** The ballot that the server follows. */
  readonly followed: Ballot;
  /** True if the server has a working leader, possibly itself, that is connected to a quorum. */
  readonly isHappy: boolean;
}

/** A server's role and phase, and its view of its peers. */
export interface ParticipantStatus {
  readonly role: 'leader' | 'follower';
  readonly phase: 'none' | 'prepare' | 'accept' | 'recover';
  readonly leaderPid: Pid | undefined;
  /**
   * True if this server leads, is ready for reads, has an accept quorum, and has no stop sign
   * pending.
   */
  readonly isServing: boolean;
  /**
   * Present while this server has narrowed its configuration to these members. Their leader serves
   * no request, so no server is then reported as happy or as having a quorum.
   */
  readonly survivors?: readonly Pid[];
  readonly election: ElectionStatus & {
    /** True if this server leads and an accept quorum followed it in the last heartbeat round. */
    readonly hasQuorum: boolean;
  };
  readonly peers: readonly {
    readonly pid: Pid;
    readonly isConnected: boolean;
    /** The peer's accepted index. Only a leader knows it. */
    readonly acceptedIdx: LogIndex | undefined;
    /** The peer's reply in the last completed heartbeat round, or undefined if it sent none. */
    readonly lastReply: ElectionStatus | undefined;
    /**
     * The peer's last heartbeat round trip, or undefined if none was measured since it connected.
     */
    readonly roundTripTicks?: number | undefined;
  }[];
}

export function statusOf<T>(
  { election, members, roundTrips }: ProtocolContext<T>,
  roles: {
    readonly leadership: Leader<T> | undefined;
    readonly follower: Follower<T>;
    readonly leaderPid: Pid | undefined;
  },
): ParticipantStatus {
  const { leadership, follower, leaderPid } = roles;
  const { ballot, followed, isHappy, hasAcceptQuorum } = election;
  const isEnding = leadership?.phase === 'accept' && !leadership.takesEntries;
  const status: ParticipantStatus = {
    role: leadership === undefined ? 'follower' : 'leader',
    phase: isEnding ? 'prepare' : (leadership?.phase ?? follower.phase),
    leaderPid,
    isServing: leadership?.isReady === true && hasAcceptQuorum && !isEnding,
    election: { ballot, followed, isHappy, hasQuorum: hasAcceptQuorum },
    peers: members.allPeers.map((pid) => ({
      pid,
      isConnected: election.isConnected(pid),
      acceptedIdx: leadership?.acceptedIdxOf(pid),
      lastReply: election.lastReplyOf(pid),
      roundTripTicks: roundTrips.ticksTo(pid),
    })),
  };
  return members.survivors === undefined ? status : narrowed(status, members.survivors);
}

function narrowed(status: ParticipantStatus, survivors: readonly Pid[]): ParticipantStatus {
  return {
    ...status,
    survivors: [...survivors],
    election: { ...status.election, isHappy: false, hasQuorum: false },
    peers: status.peers.map((peer) => {
      return { ...peer, lastReply: peer.lastReply && { ...peer.lastReply, isHappy: false } };
    }),
  };
}
