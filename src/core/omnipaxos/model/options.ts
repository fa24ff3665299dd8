import type { FlexibleQuorum } from '../../membership.js';
import type { Pid } from './ballot.js';
import type { StopSigns } from './stop-sign.js';

/** The options of an `OmniPaxos` instance, usually supplied by `OmniPaxosConfig.build`. */
export interface OmniPaxosOptions<T> {
  readonly configurationId: number;
  readonly pid: Pid;
  /** The other servers; empty for a cluster of one. */
  readonly peers: readonly Pid[];
  /**
   * True for a new server that joins a running cluster. It learns the log from `peers`, and takes
   * part once a stop sign names it. From then on, its stored configuration takes precedence.
   */
  readonly isJoining?: boolean | undefined;
  readonly flexibleQuorum?: FlexibleQuorum | undefined;
  /** Breaks ties between ballots of equal n; larger wins. */
  readonly leaderPriority?: number | undefined;
  readonly electionTickTimeout?: number | undefined;
  readonly resendMessageTickTimeout?: number | undefined;
  /** The number of ticks after which an incomplete batch is proposed anyway. */
  readonly flushBatchTickTimeout?: number | undefined;
  /** The number of entries that a leader collects per batch. Followers forward immediately. */
  readonly batchSize?: number | undefined;
  /** Compares two entries. The default is structural equality. */
  readonly isEqualEntry?: ((a: T, b: T) => boolean) | undefined;
  /** How stop signs are represented as entries. The default is an object `{ stopSign }`. */
  readonly stopSigns?: StopSigns<T> | undefined;
  /** Skips the validation of incoming messages. Set it only if a decoder has validated them. */
  readonly areMessagesChecked?: boolean | undefined;
}
