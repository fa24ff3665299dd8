/**
 * What the roles of one server share. Owned by the facade; holds no rule of its own.
 */

import type { Configuration } from '../../membership.js';
import type { Ballot, LogIndex, Pid } from '../model/ballot.js';
import type { SnapshotOffer } from '../model/messages.js';
import type { LeaderElection } from './leader-election.js';
import type { Outbox } from './outbox.js';
import type { Members } from '../model/members.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import type { TransferPace } from './transfer-pace.js';

/** What has changed in this server's part, for logs and screens. Only `snapshotOffered` asks for something. */
export type ProtocolEvent =
  | { readonly kind: 'becameLeader'; readonly ballot: Ballot }
  /** The leader has decided an entry of its own ballot: it can answer linearizable reads. */
  | { readonly kind: 'ready'; readonly ballot: Ballot }
  | { readonly kind: 'lostLeadership'; readonly ballot: Ballot }
  /** This server leads `ballot` because the leader before told it to. */
  | { readonly kind: 'tookOver'; readonly ballot: Ballot }
  /** The leader of `ballot` refuses proposals and reads until its quorum is back. */
  | { readonly kind: 'quorumLost'; readonly ballot: Ballot }
  | { readonly kind: 'quorumBack'; readonly ballot: Ballot }
  /** This server's log is in step with the leader of `ballot`, itself or another. */
  | { readonly kind: 'leaderKnown'; readonly ballot: Ballot }
  | {
      readonly kind: 'decidedTransfer';
      readonly from: Pid;
      readonly toIdx: number;
      /** Nothing more was decided at `from` when it sent them. */
      readonly isLast: boolean;
    }
  /** The members have changed: this server is one of them, or is not any more. */
  | { readonly kind: 'configurationEntered'; readonly configuration: Configuration }
  /** A peer has a snapshot. */
  | {
      readonly kind: 'snapshotOffered';
      readonly from: Pid;
      readonly offer: SnapshotOffer;
      /**
       * Entries that this server lacks are gone there: fetch the snapshot from `from`, or from whoever offers an equal
       * one, and say `installSnapshot`. Unless somebody else has the entries, it stays behind until then.
       */
      readonly isNeeded: boolean;
    };

/** A question for decided entries. */
export interface Asked {
  readonly fromIdx: LogIndex;
  /** The heartbeat round in which it was sent. */
  readonly round: number;
}

export interface ProtocolContext<T> {
  readonly pid: Pid;
  readonly members: Members;
  readonly log: ReplicatedLog<T>;
  readonly outbox: Outbox<T>;
  readonly election: LeaderElection;
  /** The last question to each server (L8). */
  readonly asked: Map<Pid, Asked>;
  readonly transferPace: TransferPace;
  readonly electionTickTimeout: number;
  readonly resendMessageTickTimeout: number;
  readonly emit: (event: ProtocolEvent) => void;
}
