/**
 * Spaces out the attempts to fetch a snapshot that keeps failing. Peers offer their snapshots
 * several times a second, and each offer could start an attempt.
 */

import { FETCH_RETRY_MS } from '../../../base/limits.ts';
import type { SnapshotInfo } from '../../../log/omnipaxos/model/messages.ts';

const FIRST_DELAY_MS = 100;

export class FetchBackoff {
  /** The snapshot that the delay applies to, or undefined if it applies to every snapshot. */
  #failedDigest: number | undefined;
  #delayMs = 0;
  #retryAtMs = 0;

  allows({ digest }: SnapshotInfo, nowMs: number): boolean {
    return nowMs >= this.#retryAtMs || (this.#failedDigest ?? digest) !== digest;
  }

  /** No peer delivered this snapshot. Another one may be fetched at once. Returns the delay. */
  unavailable({ digest }: SnapshotInfo, nowMs: number): number {
    const delayMs = digest === this.#failedDigest ? 2 * this.#delayMs : FIRST_DELAY_MS;
    this.#failedDigest = digest;
    return this.#delay(Math.min(delayMs, FETCH_RETRY_MS), nowMs);
  }

  /**
   * This node cannot store or read the snapshot, and any other would fail too (D35). Returns the
   * delay.
   */
  unusable(nowMs: number): number {
    this.#failedDigest = undefined;
    return this.#delay(FETCH_RETRY_MS, nowMs);
  }

  #delay(delayMs: number, nowMs: number): number {
    this.#delayMs = delayMs;
    this.#retryAtMs = nowMs + delayMs;
    return delayMs;
  }
}
