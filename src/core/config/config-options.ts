import type { FlexibleQuorum } from '../membership.js';

/** The options of one OmniPaxos instance. Timeouts are counted in calls of `tick`. */
export interface OmniPaxosConfigOptions {
  /** At least 1. Every reconfiguration increases it. */
  readonly configurationId: number;
  /** This server's id, from 1 to 2^32-1. A server that has lost its storage needs a new id. */
  readonly pid: number;
  /** The ids of the other servers; empty for a single-server cluster. */
  readonly peers: readonly number[];
  /** Default: majorities. */
  readonly flexibleQuorum?: FlexibleQuorum | undefined;
  /** Among ballots with the same number, the one with the highest priority wins. Default 0. */
  readonly leaderPriority?: number | undefined;
  /** An unresponsive leader is replaced after about this many ticks. Default 30. */
  readonly electionTickTimeout?: number | undefined;
  /** An unanswered message is resent after this many ticks plus a round trip. Default 20. */
  readonly resendMessageTickTimeout?: number | undefined;
  /** An incomplete batch is proposed after this many ticks. Default 1. */
  readonly flushBatchTickTimeout?: number | undefined;
  /** The number of entries that the leader collects before it proposes them. Default 1. */
  readonly batchSize?: number | undefined;
  /**
   * Accepted for compatibility with the Rust crate `omnipaxos`, and ignored. omnikv limits its
   * buffers by fixed sizes in bytes instead.
   */
  readonly bufferSize?: number | undefined;
  /** For the program's own use. An instance does not write a log file. */
  readonly loggerFilePath?: string | undefined;
}
