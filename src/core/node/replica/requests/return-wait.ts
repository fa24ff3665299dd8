/**
 * How long a peer with a higher priority must be in step before it gets the leadership (E17).
 *
 * A preferred node with a slow disk is replaced under load (E11), and looks healthy again as soon as
 * it only follows. A fixed wait would move the leadership back and forth forever. Every node keeps
 * this record for its peers, also while it follows, because any of them may be the next leader.
 */

import {
  LEADER_RETURN_MS,
  MAX_LEADER_RETURN_MS,
  STEADY_LEADERSHIP_MS,
} from '../../../base/limits.ts';
import { compareBallots, type Ballot } from '../../../log/omnipaxos/model/ballot.ts';

export interface ReturnTiming {
  readonly firstWaitMs: number;
  readonly maxWaitMs: number;
  /** A leadership that ends sooner doubles the wait, and one that lasts this long resets it. */
  readonly steadyMs: number;
}

export const DEFAULT_RETURN_TIMING: ReturnTiming = {
  firstWaitMs: LEADER_RETURN_MS,
  maxWaitMs: MAX_LEADER_RETURN_MS,
  steadyMs: STEADY_LEADERSHIP_MS,
};

/** One period in which the peer led, or tried to. */
interface Period {
  ballot: Ballot;
  readonly sinceMs: number;
  hasEnded: boolean;
  /** Whether the end of this period doubles the wait. */
  counts: boolean;
}

export class ReturnWait {
  readonly #timing: ReturnTiming;
  /** The losses before `#latest`, whose own loss may still turn out to be a restart. */
  #earlierLossCount = 0;
  #latest: Period | undefined;
  #isFirstReply = true;

  constructor(timing: ReturnTiming) {
    this.#timing = timing;
  }

  get waitMs(): number {
    const { firstWaitMs, maxWaitMs } = this.#timing;
    return Math.min(firstWaitMs * 2 ** this.#lossCount, maxWaitMs);
  }

  /** `ballot` is the peer's own, from its heartbeat reply. `promise` is this node's. */
  onReply(ballot: Ballot, promise: Ballot, nowMs: number): void {
    // A process reports n = 0 until it tries to lead, so the process that led has stopped.
    if (ballot.n === 0) this.#latest = undefined;
    else if (promise.pid === ballot.pid) this.#noteLeading(ballot, nowMs);
    else if (compareBallots(promise, ballot) > 0) this.#noteLost(ballot, nowMs);
    this.#isFirstReply = false;
  }

  /** Ignores the end of the peer's latest leadership, because an operator has caused it. */
  excuse(): void {
    if (this.#latest !== undefined) this.#latest.counts = false;
  }

  get #lossCount(): number {
    const isLoss = this.#latest?.hasEnded === true && this.#latest.counts;
    return this.#earlierLossCount + (isLoss ? 1 : 0);
  }

  #noteLeading(ballot: Ballot, nowMs: number): void {
    const period = this.#latest?.hasEnded === false ? this.#latest : this.#begin(ballot, nowMs);
    // A leader may raise its own ballot (E7).
    period.ballot = ballot;
    if (nowMs - period.sinceMs < this.#timing.steadyMs) return;
    this.#earlierLossCount = 0;
    period.counts = false;
  }

  #noteLost(ballot: Ballot, nowMs: number): void {
    const latest = this.#latest;
    // A whole period may have passed between two replies.
    const isKnown = latest !== undefined && compareBallots(ballot, latest.ballot) <= 0;
    const period = isKnown ? latest : this.#begin(ballot, nowMs);
    period.hasEnded = true;
    // A node that has just started cannot tell how long that period lasted.
    if (this.#isFirstReply) period.counts = false;
  }

  #begin(ballot: Ballot, nowMs: number): Period {
    this.#earlierLossCount = this.#lossCount;
    this.#latest = { ballot, sinceMs: nowMs, hasEnded: false, counts: true };
    return this.#latest;
  }
}
