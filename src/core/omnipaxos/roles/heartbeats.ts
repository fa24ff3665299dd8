/**
 * The heartbeat messages: what the election and the log repair (H5) tell one another.
 */

import { ballotsEqual, type Pid } from '../model/ballot.js';
import type { HeartbeatReply, LeaderProgress } from '../model/messages.js';
import type { ProtocolContext } from './protocol-context.js';

/** Asks every peer, even one whose connection is closed: it may have come back. */
export function sendHeartbeatRequests<T>(
  context: ProtocolContext<T>,
  progress: LeaderProgress | undefined,
): void {
  const { decidedIdx } = context.log;
  const heartbeatRound = context.election.round;
  for (const pid of context.members.peers) {
    context.outbox.send(pid, { kind: 'heartbeatRequest', heartbeatRound, decidedIdx, progress });
  }
}

export function sendHeartbeatReply<T>(
  context: ProtocolContext<T>,
  to: Pid,
  heartbeatRound: number,
): void {
  const { election } = context;
  context.outbox.send(to, {
    kind: 'heartbeatReply',
    heartbeatRound,
    ballot: election.ballot,
    followed: election.followed,
    isHappy: election.isHappy,
    accepted: durableAccepted(context),
  });
}

/** The last Accepted that may have left: its round and entries are on the disk (H5, P3). */
function durableAccepted<T>({ log }: ProtocolContext<T>): HeartbeatReply['accepted'] {
  const { acceptedRound, acceptedIdx } = log.durableAccept;
  const isOfPromise = log.isSynced && ballotsEqual(acceptedRound, log.promise);
  return isOfPromise ? { ballot: acceptedRound, acceptedIdx } : undefined;
}

/** How many ticks the oldest outstanding flush has taken so far (P5). */
export class FlushAge {
  ticks = 0;
  #durablePosition = 0;

  tick(log: { readonly lastPosition: number; readonly durablePosition: number }): void {
    const isOutstanding = log.lastPosition > log.durablePosition;
    const isSameFlush = this.#durablePosition === log.durablePosition;
    this.ticks = isOutstanding && isSameFlush ? this.ticks + 1 : 0;
    this.#durablePosition = log.durablePosition;
  }
}
