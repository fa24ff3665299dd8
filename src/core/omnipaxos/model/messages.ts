/**
 * Every message between two servers, and what each field means.
 *
 * A message is an envelope (configuration id, from, to) and a body with a `kind`. Indices are
 * exclusive lengths. `T` is the owner's entry type. Messages are values: never changed once taken.
 *
 * Which disk write each kind waits for before it leaves: `waits-for.ts`.
 */

import type { Ballot, ConfigurationId, LogIndex, Pid } from './ballot.js';

/** A run of the log: `entries[0]` stands at index `firstIdx`. */
export interface LogSlice<T> {
  readonly firstIdx: LogIndex;
  readonly entries: readonly T[];
}

/** A leader asks for a promise, and shows its log so that the answer can be small. */
export interface Prepare {
  readonly kind: 'prepare';
  readonly ballot: Ballot;
  readonly acceptedRound: Ballot;
  readonly decidedIdx: LogIndex;
  readonly acceptedIdx: LogIndex;
}

/**
 * The answer to Prepare: the sender takes part in `ballot` and in no lower one. It leaves once that is
 * durable. `suffix` is what the leader lacks of the sender's log.
 */
export interface PromiseMessage<T> {
  readonly kind: 'promise';
  readonly ballot: Ballot;
  readonly acceptedRound: Ballot;
  readonly decidedIdx: LogIndex;
  readonly acceptedIdx: LogIndex;
  readonly suffix: LogSlice<T>;
}

/** A server that was restarted, reconnected or has a gap asks who leads `ballot` or a higher one. */
export interface PrepareRequest {
  readonly kind: 'prepareRequest';
  readonly ballot: Ballot;
}

/** The leader's log from `firstIdx` on: the receiver cuts its own there and appends, in one batch. */
export interface AcceptSync<T> extends LogSlice<T> {
  readonly kind: 'acceptSync';
  readonly ballot: Ballot;
  readonly decidedIdx: LogIndex;
}

/** New entries of `ballot`. Carries its first index, so that a gap shows. */
export interface AcceptDecide<T> extends LogSlice<T> {
  readonly kind: 'acceptDecide';
  readonly ballot: Ballot;
  readonly decidedIdx: LogIndex;
}

/** Everything below `decidedIdx` is decided. */
export interface Decide {
  readonly kind: 'decide';
  readonly ballot: Ballot;
  readonly decidedIdx: LogIndex;
}

/** Everything below `acceptedIdx` is on the sender's disk, as the leader of `ballot` has it. */
export interface Accepted {
  readonly kind: 'accepted';
  readonly ballot: Ballot;
  readonly acceptedIdx: LogIndex;
}

/** The sender has promised `promise`, which is higher than the ballot of the message it got. */
export interface NotAccepted {
  readonly kind: 'notAccepted';
  readonly promise: Ballot;
}

/** Entries that a client gave to a server that does not lead. */
export interface ProposalForward<T> {
  readonly kind: 'proposalForward';
  readonly entries: readonly T[];
}

/** Asks any server for decided entries from `fromIdx` on. */
export interface DecidedRequest {
  readonly kind: 'decidedRequest';
  readonly fromIdx: LogIndex;
}

/** Decided entries, which never change, and the highest ballot that they were decided in. */
export interface DecidedEntries<T> extends LogSlice<T> {
  readonly kind: 'decidedEntries';
  /** The sender's decided length: more may follow on request. */
  readonly decidedIdx: LogIndex;
  readonly decidedRound: Ballot;
}

/**
 * What an owner says of its snapshot. The protocol only passes it on: snapshots themselves travel past it, as the
 * owner likes.
 */
export interface SnapshotInfo {
  /** The snapshot stands for all entries below. */
  readonly snapshotIdx: LogIndex;
  /** Which format it has. */
  readonly layout: number;
  /** Equal states have equal digests, if their index and layout are equal too. */
  readonly digest: number;
  readonly chunkCount: number;
  readonly sizeBytes: number;
}

/** "Take my snapshot": the answer to who asks for entries that the sender has no more. */
export interface SnapshotOffer {
  readonly kind: 'snapshotOffer';
  readonly snapshot: SnapshotInfo;
  /** False: nothing was asked. The sender has a new snapshot, with which others can compare theirs. */
  readonly isAnswer: boolean;
  /** The sender's decided length: entries behind the snapshot follow on request. */
  readonly decidedIdx: LogIndex;
  readonly decidedRound: Ballot;
}

/** "Is your promise still `ballot`?" One round serves all reads that arrived before it. */
export interface ReadRequest {
  readonly kind: 'readRequest';
  readonly ballot: Ballot;
  readonly readRound: number;
}

/** "It is." */
export interface ReadConfirmation {
  readonly kind: 'readConfirmation';
  readonly ballot: Ballot;
  readonly readRound: number;
}

/** How far the log of a leader is; only one that its followers have promised shows this. */
export interface LeaderProgress {
  readonly ballot: Ballot;
  readonly acceptedIdx: LogIndex;
  readonly decidedIdx: LogIndex;
}

/**
 * "Lead." The sender leads `ballot` and has sent the receiver all of its log, which was this long.
 * The receiver takes over if it is fit to. Until a Prepare ends its ballot, the sender goes on
 * leading.
 */
export interface HandOver {
  readonly kind: 'handOver';
  readonly ballot: Ballot;
  readonly acceptedIdx: LogIndex;
}

/** Who is there, and whom do you follow? All servers ask all others, once in an election timeout. */
export interface HeartbeatRequest {
  readonly kind: 'heartbeatRequest';
  readonly heartbeatRound: number;
  /** The sender's bare decided length: may trigger a decided transfer, never moves an index. */
  readonly decidedIdx: LogIndex;
  readonly progress: LeaderProgress | undefined;
}

/** The answers decide who leads: see `ElectionStatus`. */
export interface HeartbeatReply {
  readonly kind: 'heartbeatReply';
  readonly heartbeatRound: number;
  /** The sender's own ballot. */
  readonly ballot: Ballot;
  /** The ballot that the sender follows. */
  readonly followed: Ballot;
  readonly isHappy: boolean;
  /** The sender's last Accepted once more, in case it was lost. */
  readonly accepted: { readonly ballot: Ballot; readonly acceptedIdx: LogIndex } | undefined;
}

/** Every kind of message, told apart by `kind`. */
export type MessageBody<T> =
  | Prepare
  | PromiseMessage<T>
  | PrepareRequest
  | AcceptSync<T>
  | AcceptDecide<T>
  | Decide
  | Accepted
  | NotAccepted
  | ProposalForward<T>
  | DecidedRequest
  | DecidedEntries<T>
  | SnapshotOffer
  | ReadRequest
  | ReadConfirmation
  | HandOver
  | HeartbeatRequest
  | HeartbeatReply;

/**
 * What one server has to say to another: `encodeMessage` makes bytes of it. It may be lost, doubled and
 * overtaken; it must not be changed.
 */
export interface Message<T> {
  readonly configurationId: ConfigurationId;
  readonly from: Pid;
  readonly to: Pid;
  readonly body: MessageBody<T>;
}
