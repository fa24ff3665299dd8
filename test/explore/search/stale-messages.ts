/**
 * Recognises the messages that can never again change their receiver. The search lets the receiver
 * answer such a message once more and then drops it, which makes many states equal.
 *
 * The search does not trust this rule: `ServerStates.checkDroppedMessages` tests each use of it.
 */

import {
  ballotsEqual,
  compareBallots,
  type Ballot,
} from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { Message } from '../../../src/core/log/omnipaxos/model/messages.ts';
import type { Entry } from '../model/inputs.ts';
import type { Server } from '../model/server.ts';

/** The caller must have checked that the message does not change the server now. */
export function isStale(message: Message<Entry>, server: Server): boolean {
  const { configurationId, from, body, isFounded } = message;
  // No crash can take the server below these values.
  const floor = server.disk.isSlow ? server.disk.durable.state : server.node._log;
  const leadership = server.participant?._leadership;
  const isSuperseded = (ballot: Ballot) => compareBallots(ballot, floor.promise) < 0;
  const leads = (ballot: Ballot) =>
    leadership !== undefined && ballotsEqual(ballot, leadership.ballot);
  const hasLed = (ballot: Ballot) => !leads(ballot) && compareBallots(ballot, floor.promise) <= 0;
  const isCounted = ({ ballot, acceptedIdx }: { ballot: Ballot; acceptedIdx: number }) =>
    hasLed(ballot) || (leads(ballot) && acceptedIdx <= (leadership?.acceptedIdxOf(from) ?? -1));
  // A message that repeats what the server knows still ends its Recover phase after a restart.
  const isKnown = (ballot: Ballot, endIdx: number, decidedIdx: number) =>
    isSuperseded(ballot) ||
    (!server.mayRestart &&
      ballotsEqual(ballot, floor.acceptedRound) &&
      endIdx <= floor.acceptedIdx &&
      decidedIdx <= floor.decidedIdx);

  if (body.kind === 'decidedRequest') return false;
  if (body.kind === 'decidedEntries' || body.kind === 'snapshotOffer') {
    return body.decidedIdx <= floor.decidedIdx;
  }
  if (configurationId < (floor.configuration?.configurationId ?? 0)) return true;
  switch (body.kind) {
    case 'prepare':
    case 'readRequest':
      return isSuperseded(body.ballot);
    case 'acceptSync':
    case 'acceptDecide':
      return isKnown(body.ballot, body.firstIdx + body.entries.length, body.decidedIdx);
    case 'decide':
      return isKnown(body.ballot, 0, body.decidedIdx);
    case 'heartbeatRequest':
      return (
        body.progress === undefined || isKnown(body.progress.ballot, 0, body.progress.decidedIdx)
      );
    case 'promise':
      // A restarted server still notes that the sender has stored the founding.
      return hasLed(body.ballot) && !(isFounded === true && server.mayRestart);
    case 'readConfirmation':
      return hasLed(body.ballot);
    case 'accepted':
      return isCounted(body);
    case 'heartbeatReply':
      return body.accepted === undefined || isCounted(body.accepted);
    default:
      return false;
  }
}
