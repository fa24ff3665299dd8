/**
 * What an owner says when it makes an instance.
 */

import type { FlexibleQuorum } from '../../membership.js';
import type { Pid } from './ballot.js';
import type { StopSigns } from './stop-sign.js';

/** What `OmniPaxosConfig.build` fills in. */
export interface OmniPaxosOptions<T> {
  readonly configurationId: number;
  readonly pid: Pid;
  /** The other servers; empty for a cluster of one. */
  readonly peers: readonly Pid[];
  /**
   * True for a new server of a cluster that runs: it learns the log from `peers`, and takes part once a stop sign has
   * named it. Its data knows from then on.
   */
  readonly isJoining?: boolean | undefined;
  readonly flexibleQuorum?: FlexibleQuorum | undefined;
  /** Breaks ties between ballots of equal n; larger wins. */
  readonly leaderPriority?: number | undefined;
  readonly electionTickTimeout?: number | undefined;
  readonly resendMessageTickTimeout?: number | undefined;
  /** Ticks after which a batch that is not full is proposed. */
  readonly flushBatchTickTimeout?: number | undefined;
  /** Entries that a leader gathers before it proposes them. Followers never wait. */
  readonly batchSize?: number | undefined;
  /** Default: structural equality. */
  readonly isEqualEntry?: ((a: T, b: T) => boolean) | undefined;
  /** How `reconfigure` writes its entries. Default: objects with a field `stopSign`. */
  readonly stopSigns?: StopSigns<T> | undefined;
  /** True if a decoder has already checked the form of every message. */
  readonly areMessagesChecked?: boolean | undefined;
}
