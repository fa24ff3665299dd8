/**
 * Builds heartbeat messages. They drive leader election, and also carry log positions so that lost
 * replication messages are detected (H5).
 */

import { ballotsEqual, type Pid } from '../model/ballot.ts';
import type { HeartbeatReply, LeaderProgress } from '../model/messages.ts';
import type { ProtocolContext } from './protocol-context.ts';

/** Sends a heartbeat to every peer, even a disconnected one, because it may have come back. */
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

/**
 * Returns the latest Accepted, which the reply repeats in case it was lost (H5). A heartbeat does
 * not wait for the log's writes, so it may report only what is durable already (P3). Returns
 * undefined unless that round is the promised one.
 */
function durableAccepted<T>({ log }: ProtocolContext<T>): HeartbeatReply['accepted'] {
  const { acceptedRound, acceptedIdx } = log.durableAccept;
  const isOfPromise = log.isSynced && ballotsEqual(acceptedRound, log.promise);
  return isOfPromise ? { ballot: acceptedRound, acceptedIdx } : undefined;
}
