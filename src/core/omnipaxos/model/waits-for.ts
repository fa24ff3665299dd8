/**
 * What must be on this server's disk before a message leaves, by its kind (P0 to P3).
 *
 * Whatever a message tells must be true after a power cut, too: otherwise others count on a promise or on
 * entries that nobody has any more. A new kind does not compile without its line.
 */

import type { MessageBody } from './messages.js';

export type Wait =
  /** All that was written so far: it tells what this server has promised or accepted. */
  | 'allWritten'
  /** The write that made this server's latest own ballot its promise: it may show that ballot. */
  | 'ownBallot'
  /** All but the last megabytes of what was fetched: it brings more of that (X12). */
  | 'mostFetched'
  /** It tells nothing that a power cut could take back. */
  | 'nothing';

export const WAITS_FOR: Readonly<Record<MessageBody<unknown>['kind'], Wait>> = {
  // A quorum is made of these two (P1, P3). The next two show a promise as well.
  promise: 'allWritten',
  accepted: 'allWritten',
  notAccepted: 'allWritten',
  prepareRequest: 'allWritten',

  // Entries need not be on the leader's own disk yet: it does not count itself before they are (P2, P5).
  prepare: 'ownBallot',
  acceptSync: 'ownBallot',
  acceptDecide: 'ownBallot',
  decide: 'ownBallot',
  handOver: 'ownBallot',
  readRequest: 'ownBallot',
  heartbeatRequest: 'ownBallot',
  heartbeatReply: 'ownBallot',
  // The round that was decided in may be the sender's own.
  decidedEntries: 'ownBallot',
  snapshotOffer: 'ownBallot',

  decidedRequest: 'mostFetched',

  // Only an elected leader asks, and no lower ballot decides without a disk that has promised its own (Q2).
  readConfirmation: 'nothing',
  proposalForward: 'nothing',
};
