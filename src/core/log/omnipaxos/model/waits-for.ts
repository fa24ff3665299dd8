/**
 * The writes that must be durable before each kind of message is sent (P0 to P3).
 *
 * What a message claims must still be true after a power failure. Otherwise other servers would
 * rely on a promise or on entries that the sender has forgotten. The compiler requires a row for
 * every kind.
 */

import type { MessageBody } from './messages.ts';

export type Wait =
  /** All writes so far, because the message reports what this server has promised or accepted. */
  | 'allWritten'
  /** The promise of this server's latest own ballot, because the message may reveal that ballot. */
  | 'ownBallot'
  /**
   * All but the last few MiB of the decided entries that were fetched from other servers, because
   * the message requests more (X12).
   */
  | 'mostFetched'
  /** No write, because the message claims nothing that a power failure could undo. */
  | 'nothing';

export const WAITS_FOR: Readonly<Record<MessageBody<unknown>['kind'], Wait>> = {
  // Quorums are formed from the first two (P1, P3). The other two also reveal the promise.
  promise: 'allWritten',
  accepted: 'allWritten',
  notAccepted: 'allWritten',
  prepareRequest: 'allWritten',

  // The leader may send entries before they are on its own disk, because it does not count its own
  // vote until they are (P2, P5).
  prepare: 'ownBallot',
  acceptSync: 'ownBallot',
  acceptDecide: 'ownBallot',
  decide: 'ownBallot',
  handOver: 'ownBallot',
  readRequest: 'ownBallot',
  heartbeatRequest: 'ownBallot',
  heartbeatReply: 'ownBallot',
  // These messages carry a ballot (`decidedRound`), which may be the sender's own ballot.
  decidedEntries: 'ownBallot',
  snapshotOffer: 'ownBallot',

  decidedRequest: 'mostFetched',

  // Forgetting a confirmed promise in a crash is harmless. Only an elected leader asks, so a
  // prepare quorum has durably promised its ballot and no lower one can decide anything (Q2).
  readConfirmation: 'nothing',
  proposalForward: 'nothing',
};
