/**
 * Passes the leadership on if this node's release would drop stored data (F17).
 *
 * During a rollout, another member usually has the release that can write the state. So the leader
 * leaves the next command without a record, and hands over to the next member in the order of the ids,
 * which inherits the command. If the leadership returns with that command still unrecorded, no
 * reachable member is fit, and this node rejects commands for a while.
 */

import { HAND_OVER_TIMEOUT_MS } from '../../../core/base/limits.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import type { Consensus } from '../../../core/node/replica/ports/consensus.ts';
import type { HandOver } from '../../../core/node/replica/requests/hand-over.ts';

/** A node rejects commands for this long, before it asks the other members again. */
const REJECTING_MS = 5_000;
/** All attempts of one node share this time, because its commands wait meanwhile. */
const ASKING_MS = 2_000;

export interface UnfitLeaderOptions {
  readonly pid: number;
  readonly consensus: Pick<Consensus, 'getConfiguration'>;
  readonly handOver: Pick<HandOver, 'begin' | 'isUnderWay'>;
  readonly nowMs: () => number;
  readonly logger: Logger;
}

export class UnfitLeader {
  readonly #options: UnfitLeaderOptions;
  /** The index of the command for which this node has last tried to hand over. */
  #heldIdx = -1;
  /** The members that it has not asked for that command. */
  #candidates: number[] = [];
  #rejectsUntilMs = -Infinity;

  constructor(options: UnfitLeaderOptions) {
    this.#options = options;
  }

  /** Returns true if the command at `index` must wait, because another node may take over. */
  holds(index: number, reason: string): boolean {
    const { handOver, logger } = this.#options;
    const nowMs = this.#options.nowMs();
    if (nowMs < this.#rejectsUntilMs) return false;
    if (index !== this.#heldIdx) {
      this.#heldIdx = index;
      this.#candidates = this.#othersInOrder();
      logger.warn('release-cannot-write', { reason });
    }
    while (!handOver.isUnderWay) {
      const to = this.#candidates.shift();
      if (to === undefined) {
        this.#rejectsUntilMs = nowMs + REJECTING_MS;
        return false;
      }
      const timeoutMs = Math.min(HAND_OVER_TIMEOUT_MS, ASKING_MS / this.#othersInOrder().length);
      handOver.begin({ to, timeoutMs }, nowMs, ({ kind }) => {
        // The successor asks the remaining members, if it is unfit too.
        if (kind === 'handedOver') this.#candidates = [];
      });
    }
    return true;
  }

  #othersInOrder(): number[] {
    const { pid, consensus } = this.#options;
    const members = (consensus.getConfiguration()?.members ?? []).toSorted((a, b) => a - b);
    return [...members.filter((each) => each > pid), ...members.filter((each) => each < pid)];
  }
}
