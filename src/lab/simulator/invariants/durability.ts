/**
 * Checks that a message is sent only after the state that it reports is durable (invariant 8). This
 * covers promises (P1), a leader's own ballots (P2), and accepted entries with their round (P3).
 *
 * `shadow` is the simulator's model of the node's storage, and `shadow.durable` is what the storage
 * has reported as durable. disk-audit.ts checks that the disk really holds it.
 */

import {
  compareBallots,
  FIRST_N,
  formatBallot,
  type Ballot,
} from '../../../core/log/omnipaxos/model/ballot.ts';
import type { MessageBody, PromiseMessage } from '../../../core/log/omnipaxos/model/messages.ts';
import { areBytesEqual } from './entry-bytes.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { NodeShadow } from './node-shadow.ts';

export function checkDurability(shadow: NodeShadow, body: MessageBody<Uint8Array>): void {
  switch (body.kind) {
    case 'promise':
      mustBePromised(shadow, body.ballot, 'P1: a Promise');
      mustHoldShownLog(shadow, body);
      break;
    case 'accepted':
      mustBeAccepted(shadow, body.ballot, body.acceptedIdx);
      break;
    case 'prepare':
    case 'acceptSync':
    case 'acceptDecide':
    case 'decide':
    case 'readRequest':
    case 'handOver':
      mustBeOwn(shadow, body.ballot, `P2: ${body.kind}`);
      break;
    case 'notAccepted':
      mustBePromised(shadow, body.promise, 'notAccepted');
      break;
    case 'heartbeatReply':
      mustBeOwn(shadow, body.ballot, 'P2: the ballot of a heartbeat');
      if (body.followed.pid === shadow.pid) mustBeOwn(shadow, body.followed, 'P2: a leader');
      if (body.accepted !== undefined) {
        mustBeAccepted(shadow, body.accepted.ballot, body.accepted.acceptedIdx);
      }
      break;
    case 'heartbeatRequest':
      if (body.progress !== undefined) mustBeOwn(shadow, body.progress.ballot, 'P2: progress');
      break;
    // A read confirmation only says that nothing higher was promised, which needs no write (Q2).
    case 'readConfirmation':
    case 'prepareRequest':
    case 'proposalForward':
    case 'decidedRequest':
    case 'decidedEntries':
    case 'snapshotOffer':
      break;
  }
}

function mustBePromised({ pid, durable }: NodeShadow, ballot: Ballot, what: string): void {
  if (compareBallots(durable.promise, ballot) >= 0) return;
  throw new InvariantViolation(
    8,
    `${what} of ${formatBallot(ballot)} left node ${pid}, whose disk has promised ` +
      formatBallot(durable.promise),
  );
}

/**
 * Checks that the node's own ballot is durably promised. A ballot with n = 0 is exempt. So is the
 * first ballot after a membership change, as no node can lead with it twice (M13).
 */
function mustBeOwn(shadow: NodeShadow, ballot: Ballot, what: string): void {
  const isFirst = ballot.n === FIRST_N && ballot.configurationId > 1;
  if (ballot.n > 0 && !isFirst) mustBePromised(shadow, ballot, what);
}

function mustBeAccepted(shadow: NodeShadow, n: Ballot, acceptedIdx: number): void {
  const { acceptedRound, entries } = shadow.durable;
  const order = compareBallots(acceptedRound, n);
  if (order > 0 || (order === 0 && entries.length >= acceptedIdx)) return;
  if (order === 0 && wasOverwritten(shadow, n)) return;
  throw new InvariantViolation(
    8,
    `P3: node ${shadow.pid} says accepted(${formatBallot(n)}, ${acceptedIdx}), its disk holds ` +
      `(${formatBallot(acceptedRound)}, ${entries.length})`,
  );
}

/**
 * Checks that the log suffix in a Promise is durable (P1, P3). The entries are not compared if the
 * disk has moved on to a later round, which may have replaced them.
 */
function mustHoldShownLog(shadow: NodeShadow, body: PromiseMessage<Uint8Array>): void {
  mustBeAccepted(shadow, body.acceptedRound, body.acceptedIdx);
  const { acceptedRound, entries } = shadow.durable;
  const { firstIdx } = body.suffix;
  if (compareBallots(acceptedRound, body.acceptedRound) !== 0) return;
  if (wasOverwritten(shadow, acceptedRound)) return;
  body.suffix.entries.forEach((entry, at) => {
    if (areBytesEqual(entry, entries[firstIdx + at])) return;
    const what = `a Promise of node ${shadow.pid} shows an entry ${firstIdx + at}`;
    throw new InvariantViolation(8, `P3: ${what} that its disk does not hold`);
  });
}

/**
 * Whether decided entries of a later round may have replaced this round's undecided suffix. That
 * suffix was never chosen, so it is harmless if a message still refers to it (P13).
 */
function wasOverwritten({ durable }: NodeShadow, round: Ballot): boolean {
  return compareBallots(durable.decidedRound, round) > 0;
}
