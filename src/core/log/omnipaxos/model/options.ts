import type { FlexibleQuorum } from '../../../base/membership.ts';
import type { Ballot, LogIndex, Pid } from './ballot.ts';
import type { StopSigns } from './stop-sign.ts';

/** The options that `OmniPaxosConfig` passes on unchanged. */
export interface ProtocolOptions {
  /** At least 1. Every reconfiguration increases it. */
  readonly configurationId: number;
  /** Default: majorities. */
  readonly flexibleQuorum?: FlexibleQuorum | undefined;
  /** Among ballots with the same number, the one with the highest priority wins. Default 0. */
  readonly leaderPriority?: number | undefined;
  /**
   * The length of a heartbeat round in ticks. An unresponsive leader is replaced after three to
   * four rounds. Default 30.
   */
  readonly electionTickTimeout?: number | undefined;
  /** An unanswered message is resent after this many ticks plus a round trip. Default 20. */
  readonly resendMessageTickTimeout?: number | undefined;
  /** An incomplete batch is proposed after this many ticks. Default 1. */
  readonly flushBatchTickTimeout?: number | undefined;
  /** The number of entries that the leader collects before it proposes them. Default 1. */
  readonly batchSize?: number | undefined;
}

/** The options of an `OmniPaxos` instance, usually supplied by `OmniPaxosConfig.build`. */
export interface OmniPaxosOptions<T> extends ProtocolOptions {
  readonly pid: Pid;
  /** The other servers; empty for a cluster of one. */
  readonly peers: readonly Pid[];
  /**
   * True for a new server that joins a running cluster. It learns the log from `peers`, and takes
   * part once a stop sign names it. From then on, its stored configuration takes precedence.
   */
  readonly isJoining?: boolean | undefined;
  /** Compares two entries. The default is structural equality. */
  readonly isEqualEntry?: ((a: T, b: T) => boolean) | undefined;
  /** How stop signs are represented as entries. The default is an object `{ stopSign }`. */
  readonly stopSigns?: StopSigns<T> | undefined;
  /** Skips the validation of incoming messages. Set it only if a decoder has validated them. */
  readonly areMessagesChecked?: boolean | undefined;
  /**
   * The name that the storage must belong to. The library validates it, and compares it with the peers'.
   *
   * @internal
   */
  readonly clusterName?: string | undefined;
  /** @internal */
  readonly library?: LibraryOptions<T> | undefined;
  /**
   * Lets the server notice that a peer's log has forked from its own.
   *
   * @internal
   */
  readonly comparison?: EntryComparison<T> | undefined;
}

/** How two servers compare the entries that both have (P14). */
export interface EntryComparison<T> {
  /** Returns an unsigned 32-bit digest. */
  readonly digestOf: (entry: T) => number;
  /** False if a codec may make the same entry look different on another server. */
  readonly isExact: boolean;
  /** Whether an entry of this log and one that has just arrived are certainly not the same. */
  readonly differ: (own: T, arrived: T) => boolean;
}

/**
 * Turns on what only the log library needs: it stops a server that has lost its storage (Z17, Z18),
 * numbers forwarded entries so that none is decided twice (Z21), and fails the reads of a leader
 * that stays unready (Z24). omnikv's own nodes check their directories, forward no proposals, and
 * have deadlines for their reads.
 */
export interface LibraryOptions<T> {
  /** Returns the suggestions for the error of a server that has lost its storage. */
  readonly lossAdvice?: (() => readonly string[]) | undefined;
  readonly forwarder?: Forwarder<T> | undefined;
  readonly logWatcher?: LogWatcher | undefined;
}

/** Sees where the entries of the log come from. It must not throw or call the instance. */
export interface LogWatcher {
  /**
   * The entries from `fromIdx` on are about to come from a later round than the accepted one.
   * `acceptedIdx` is the length of the log before that change.
   */
  noteLaterRound(fromIdx: LogIndex, acceptedIdx: LogIndex): void;
  /** The log has been synchronised with this round, and now has this length. */
  noteAcceptedRound(round: Ballot, acceptedIdx: LogIndex): void;
}

/** Takes a follower's proposals to its leader reliably. */
export interface Forwarder<T> {
  /** Whether the run of this leader is known. Until then, proposals must wait. */
  knows(leader: Pid): boolean;
  /** The bytes that may still be forwarded to this leader. */
  capacityBytes(leader: Pid): number;
  forward(leader: Pid, entries: readonly T[], sizes: readonly number[]): void;
}
