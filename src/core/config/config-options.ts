import type { FlexibleQuorum } from '../membership.js';

/** What an instance is configured with; times are counted in your calls of `tick`. */
export interface OmniPaxosConfigOptions {
  /** 1 or more; grows with every reconfiguration. */
  readonly configurationId: number;
  /** 1 to 2^32-1. A server that has lost its storage needs a new one. */
  readonly pid: number;
  /** The other servers; empty for a cluster of one. */
  readonly peers: readonly number[];
  /** Default: majorities. */
  readonly flexibleQuorum?: FlexibleQuorum | undefined;
  /** Of two servers that could lead, the one with the higher priority does. Default 0. */
  readonly leaderPriority?: number | undefined;
  /** A silent leader is replaced after about so many ticks. Default 30. */
  readonly electionTickTimeout?: number | undefined;
  /** What was not answered is sent again after so many ticks. Default 20. */
  readonly resendMessageTickTimeout?: number | undefined;
  /** Ticks after which a batch that is not full is proposed. Default 1. */
  readonly flushBatchTickTimeout?: number | undefined;
  /** Entries that a leader gathers before it proposes them. Default 1. */
  readonly batchSize?: number | undefined;
  /** Kept for files of the Rust library; here what waits is bounded in bytes. */
  readonly bufferSize?: number | undefined;
  /** Kept for the program: an instance writes no log file. */
  readonly loggerFilePath?: string | undefined;
}
