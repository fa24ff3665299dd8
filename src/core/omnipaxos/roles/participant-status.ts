/**
 * What one server says of its part in the protocol: its role, and the phase in it.
 *
 * ARCHITECTURE.md draws what moves a server from one to the other.
 */

import type { Ballot, LogIndex, Pid } from '../model/ballot.js';
import type { Follower } from './follower.js';
import type { Leader } from './leader.js';
import type { ProtocolContext } from './protocol-context.js';

/** What a server says of the election when the others ask. */
export interface ElectionStatus {
  /** The ballot that it would lead with. */
  readonly ballot: Ballot;
  /** The ballot that it follows. */
  readonly followed: Ballot;
  /** It hears a leader that reaches a quorum. */
  readonly isHappy: boolean;
}

/** A server's part in the protocol. */
export interface ParticipantStatus {
  readonly role: 'leader' | 'follower';
  readonly phase: 'none' | 'prepare' | 'accept' | 'recover';
  readonly leaderPid: Pid | undefined;
  /** Leads, is ready for reads, and has an accept quorum. */
  readonly isServing: boolean;
  readonly election: ElectionStatus & {
    /** As a leader: enough servers followed it in the last round of heartbeats. */
    readonly hasQuorum: boolean;
  };
  readonly peers: readonly {
    readonly pid: Pid;
    readonly isConnected: boolean;
    /** Known to a leader only. */
    readonly acceptedIdx: LogIndex | undefined;
    /** Its answer in the last full round; undefined: it gave none. */
    readonly lastReply: ElectionStatus | undefined;
  }[];
}

export function statusOf<T>(
  { election, members }: ProtocolContext<T>,
  roles: {
    readonly leadership: Leader<T> | undefined;
    readonly follower: Follower<T>;
    readonly leaderPid: Pid | undefined;
  },
): ParticipantStatus {
  const { leadership, follower, leaderPid } = roles;
  const { ballot, followed, isHappy, hasAcceptQuorum } = election;
  const isEnding = leadership?.phase === 'accept' && !leadership.takesEntries;
  return {
    role: leadership === undefined ? 'follower' : 'leader',
    phase: isEnding ? 'prepare' : (leadership?.phase ?? follower.phase),
    leaderPid,
    isServing: leadership?.isReady === true && hasAcceptQuorum && !isEnding,
    election: { ballot, followed, isHappy, hasQuorum: hasAcceptQuorum },
    peers: members.peers.map((pid) => ({
      pid,
      isConnected: election.isConnected(pid),
      acceptedIdx: leadership?.acceptedIdxOf(pid),
      lastReply: election.lastReplyOf(pid),
    })),
  };
}
