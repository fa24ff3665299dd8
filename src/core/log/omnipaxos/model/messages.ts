/**
 * The messages that servers exchange.
 *
 * A message is an envelope (configuration id, from, to) and a body with a `kind`. `decidedIdx` and
 * `acceptedIdx` are lengths, that is, exclusive upper bounds. `T` is the application's entry type.
 * Messages are immutable.
 *
 * `waits-for.ts` lists the writes that must be durable before each kind is sent.
 */

import type { Ballot, ConfigurationId, LogIndex, Pid } from './ballot.ts';

/** Consecutive log entries. `entries[0]` is at index `firstIdx`. */
export interface LogSlice<T> {
  readonly firstIdx: LogIndex;
  readonly entries: readonly T[];
}

/**
 * Asks for a promise to `ballot`. It describes the leader's log, so that the Promise needs to
 * include only the entries that the leader lacks.
 */
export interface Prepare {
  readonly kind: 'prepare';
  readonly ballot: Ballot;
  readonly acceptedRound: Ballot;
  readonly decidedIdx: LogIndex;
  readonly acceptedIdx: LogIndex;
}

/**
 * The reply to Prepare: the sender promises to accept nothing from a ballot below `ballot`. It is
 * sent only after that promise is durable. `suffix` holds the sender's entries that the leader
 * lacks.
 */
export interface PromiseMessage<T> {
  readonly kind: 'promise';
  readonly ballot: Ballot;
  readonly acceptedRound: Ballot;
  readonly decidedIdx: LogIndex;
  readonly acceptedIdx: LogIndex;
  readonly suffix: LogSlice<T>;
}

/**
 * Asks the leader of `ballot`, or of a higher one, for a Prepare. A server sends this after a
 * restart or a reconnection, or when it has missed messages.
 */
export interface PrepareRequest {
  readonly kind: 'prepareRequest';
  readonly ballot: Ballot;
}

/**
 * Synchronises a follower with the leader's log. The follower atomically truncates its own log at
 * `firstIdx` and appends the entries.
 */
export interface AcceptSync<T> extends LogSlice<T> {
  readonly kind: 'acceptSync';
  readonly ballot: Ballot;
  readonly decidedIdx: LogIndex;
}

/** Replicates new entries in `ballot`. `firstIdx` lets the follower detect a gap. */
export interface AcceptDecide<T> extends LogSlice<T> {
  readonly kind: 'acceptDecide';
  readonly ballot: Ballot;
  readonly decidedIdx: LogIndex;
}

/** Tells a follower that all entries below `decidedIdx` are decided. */
export interface Decide {
  readonly kind: 'decide';
  readonly ballot: Ballot;
  readonly decidedIdx: LogIndex;
}

/** Confirms that the sender has durably accepted the log of `ballot` up to `acceptedIdx`. */
export interface Accepted {
  readonly kind: 'accepted';
  readonly ballot: Ballot;
  readonly acceptedIdx: LogIndex;
}

/** Rejects a message because the sender has promised the higher ballot `promise`. */
export interface NotAccepted {
  readonly kind: 'notAccepted';
  readonly promise: Ballot;
}

/** Forwards entries that were proposed at a follower to its leader. */
export interface ProposalForward<T> {
  readonly kind: 'proposalForward';
  readonly entries: readonly T[];
}

/** Asks any server for the decided entries starting at `fromIdx`. */
export interface DecidedRequest {
  readonly kind: 'decidedRequest';
  readonly fromIdx: LogIndex;
}

/** Transfers decided entries. `decidedRound` is at least the ballot in which they were decided. */
export interface DecidedEntries<T> extends LogSlice<T> {
  readonly kind: 'decidedEntries';
  /** The sender's decided index. The receiver requests more if the entries end below it. */
  readonly decidedIdx: LogIndex;
  readonly decidedRound: Ballot;
}

/**
 * The application's description of a snapshot. The protocol only passes this metadata on; the
 * application transfers the snapshot itself.
 */
export interface SnapshotInfo {
  /** The snapshot covers all entries below this index. */
  readonly snapshotIdx: LogIndex;
  /** The version of the snapshot's format. */
  readonly layout: number;
  /**
   * Snapshots of equal states have equal digests, provided that index and layout are also equal.
   */
  readonly digest: number;
  readonly chunkCount: number;
  readonly sizeBytes: number;
}

/** Offers a snapshot, usually to a server that needs entries which the sender has compacted. */
export interface SnapshotOffer {
  readonly kind: 'snapshotOffer';
  readonly snapshot: SnapshotInfo;
  /**
   * True if the receiver is expected to need the snapshot. False if the sender only announces a new
   * snapshot, so that its peers can compare digests.
   */
  readonly isAnswer: boolean;
  /** The sender's decided index. The receiver can request the entries after the snapshot. */
  readonly decidedIdx: LogIndex;
  readonly decidedRound: Ballot;
}

/**
 * Asks whether the receiver's promise is still `ballot`. One round confirms all reads that arrived
 * before it started.
 */
export interface ReadRequest {
  readonly kind: 'readRequest';
  readonly ballot: Ballot;
  readonly readRound: number;
}

/** The reply to a ReadRequest if the sender's promise is still `ballot`. */
export interface ReadConfirmation {
  readonly kind: 'readConfirmation';
  readonly ballot: Ballot;
  readonly readRound: number;
}

/** The state of a leader's log. Only a leader in the Accept phase reports it. */
export interface LeaderProgress {
  readonly ballot: Ballot;
  readonly acceptedIdx: LogIndex;
  readonly decidedIdx: LogIndex;
}

/**
 * Asks the receiver to take over leadership. The sender leads `ballot`, and has already sent the
 * receiver its whole log of length `acceptedIdx`. The receiver may decline, and the sender keeps
 * leading until it promises a higher ballot.
 */
export interface HandOver {
  readonly kind: 'handOver';
  readonly ballot: Ballot;
  readonly acceptedIdx: LogIndex;
}

/**
 * Starts a round of leader election. Every member sends it to all peers once per round.
 */
export interface HeartbeatRequest {
  readonly kind: 'heartbeatRequest';
  readonly heartbeatRound: number;
  /**
   * The sender's decided index. It is only a hint: it may make the receiver request the decided
   * entries that it lacks, but never advances the receiver's own decided index.
   */
  readonly decidedIdx: LogIndex;
  readonly progress: LeaderProgress | undefined;
}

/** The reply to a heartbeat. A round's replies determine the leader; see `ElectionStatus`. */
export interface HeartbeatReply {
  readonly kind: 'heartbeatReply';
  readonly heartbeatRound: number;
  /** The sender's own ballot. */
  readonly ballot: Ballot;
  /** The ballot that the sender follows. */
  readonly followed: Ballot;
  readonly isHappy: boolean;
  /** Repeats the sender's last Accepted, in case that message was lost. */
  readonly accepted: { readonly ballot: Ballot; readonly acceptedIdx: LogIndex } | undefined;
}

/** Every kind of message body, discriminated by `kind`. */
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

/** How far a log reaches, and in which rounds. */
export interface LogExtent {
  readonly acceptedRound: Ballot;
  readonly acceptedIdx: LogIndex;
  /** At least the ballot in which the decided entries were decided. */
  readonly decidedRound: Ballot;
  readonly decidedIdx: LogIndex;
}

/** Describes the sender's log, so that the receiver can tell whether the two have forked. */
export interface LogSummary extends LogExtent {
  readonly firstIdx: LogIndex;
  /** The digests of the entries from `firstIdx` on. */
  readonly digests: readonly number[];
  /** Whether the sender has found the receiver's entries to differ. Undefined if it has not compared them. */
  readonly seesFork?: boolean | undefined;
}

/**
 * A message from one server to another, which `encodeMessage` can serialise. The network may lose,
 * duplicate or reorder messages, but must not alter them.
 */
export interface Message<T> {
  readonly configurationId: ConfigurationId;
  readonly from: Pid;
  readonly to: Pid;
  readonly body: MessageBody<T>;
  /**
   * Plain JSON data with which servers recognise each other's storage and number forwarded entries.
   * A serialiser of your own must carry it, or `handleIncoming` throws.
   */
  readonly header?: object | undefined;
  /**
   * Set on the messages that join two logs. The library carries it in the header.
   *
   * @internal
   */
  readonly summary?: LogSummary | undefined;
  /**
   * Set on a Prepare or Promise of the library, which carries it in the header: whether the sender has
   * stored that the cluster is founded.
   *
   * @internal
   */
  readonly isFounded?: boolean | undefined;
}
