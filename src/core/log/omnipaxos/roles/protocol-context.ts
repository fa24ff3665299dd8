/** The state and event types that the roles of one server share. */

import type { Configuration } from '../../../base/membership.ts';
import type { Ballot, LogIndex, Pid } from '../model/ballot.ts';
import type { SnapshotOffer } from '../model/messages.ts';
import type { LibraryOptions } from '../model/options.ts';
import type { Founding } from './founding.ts';
import type { LeaderElection } from './leader-election.ts';
import type { Outbox } from './outbox.ts';
import type { Members } from '../model/members.ts';
import type { ReplicatedLog } from '../log/replicated-log.ts';
import type { RoundTrips } from './round-trips.ts';
import type { TransferPace } from './transfer-pace.ts';

/**
 * A change in this server's state, for logging and monitoring. Only `snapshotOffered` may require
 * the application to act.
 */
export type ProtocolEvent =
  | { readonly kind: 'becameLeader'; readonly ballot: Ballot }
  /** An accept quorum has accepted the leader's adopted log, so it can serve linearizable reads. */
  | { readonly kind: 'ready'; readonly ballot: Ballot }
  | { readonly kind: 'lostLeadership'; readonly ballot: Ballot }
  /** This server leads `ballot` at the request of the previous leader. */
  | { readonly kind: 'tookOver'; readonly ballot: Ballot }
  /**
   * The leader of `ballot` has lost its quorum, and rejects proposals and reads until it returns.
   */
  | { readonly kind: 'quorumLost'; readonly ballot: Ballot }
  | { readonly kind: 'quorumBack'; readonly ballot: Ballot }
  /** This server's log is synchronised with the leader of `ballot`, which may be itself. */
  | { readonly kind: 'leaderKnown'; readonly ballot: Ballot }
  | {
      readonly kind: 'decidedTransfer';
      readonly from: Pid;
      readonly toIdx: number;
      /** True if `from` had no further decided entries when it sent this chunk. */
      readonly isLast: boolean;
    }
  /**
   * The log of the server `pid` contradicts this one, so the two ignore each other. A server whose
   * log differs from those of a quorum stops with OMNIKV_LOGS_DIFFER.
   */
  | { readonly kind: 'logsDiffer'; readonly pid: Pid }
  /** The membership has changed. This server may or may not be in the new configuration. */
  | { readonly kind: 'configurationEntered'; readonly configuration: Configuration }
  /** A peer has offered or announced a snapshot. */
  | {
      readonly kind: 'snapshotOffered';
      readonly from: Pid;
      readonly offer: SnapshotOffer;
      /**
       * True if this server lacks entries that the snapshot covers. Fetch the snapshot from `from`,
       * or from any peer that offers an identical one, and call `installSnapshot`. Until then this
       * server stays behind, unless another peer still has the entries.
       * A server with the option `snapshots` does all this by itself.
       */
      readonly isNeeded: boolean;
    };

/** A request for decided entries that this server has sent. */
export interface Asked {
  readonly fromIdx: LogIndex;
  /** The heartbeat round in which the request was sent. */
  readonly round: number;
}

export interface ProtocolContext<T> {
  readonly pid: Pid;
  readonly members: Members;
  readonly log: ReplicatedLog<T>;
  readonly outbox: Outbox<T>;
  readonly election: LeaderElection;
  readonly founding: Founding<T>;
  readonly library: LibraryOptions<T> | undefined;
  /** The last DecidedRequest to each server, used to suppress premature retries (L8). */
  readonly asked: Map<Pid, Asked>;
  readonly roundTrips: RoundTrips;
  readonly transferPace: TransferPace;
  readonly electionTickTimeout: number;
  /**
   * Returns `resendMessageTickTimeout` plus the current round trip to the peers (E9). A getter here
   * would make V8 store the context as a hash table, which slows down every use of it.
   */
  readonly resendTimeoutTicks: () => number;
  readonly emit: (event: ProtocolEvent) => void;
}
