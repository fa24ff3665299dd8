/** Detects that a node has nothing to do, and uses that time to sort its keys for scans. */

import { IDLE_AFTER_TICKS } from '../../base/limits.ts';
import type { ReplicaParts } from './replica-parts.ts';

export class Idleness {
  readonly #parts: ReplicaParts;
  /** The applied index at the last tick, and the number of ticks since it last changed. */
  #idleAtIdx = 0;
  #idleTicks = 0;
  #isSorted = false;

  constructor(parts: ReplicaParts) {
    this.#parts = parts;
  }

  /** See `Replica.isIdle`. */
  get isIdle(): boolean {
    const parts = this.#parts;
    if (parts.pendingCount > 0 || parts.appliedIdx !== this.#idleAtIdx) return false;
    return parts.appliedIdx >= parts.consensus.getDecidedIdx();
  }

  /** See `Replica.isAtRest`. */
  get isAtRest(): boolean {
    return this.#idleTicks >= IDLE_AFTER_TICKS && this.isIdle;
  }

  /** Whether the node was at rest at the last tick, and all keys were sorted. */
  get isSorted(): boolean {
    return this.#isSorted;
  }

  onTick(): void {
    const parts = this.#parts;
    this.#idleTicks = parts.appliedIdx === this.#idleAtIdx ? this.#idleTicks + 1 : 0;
    this.#idleAtIdx = parts.appliedIdx;
    // Sort the keys at rest, so that the first scan of a large store need not wait. A learner (a
    // node that is not a member yet) is excluded, because it only looks idle between the batches
    // of entries that it fetches.
    const maySort = this.isAtRest && parts.isMember;
    this.#isSorted = maySort && !parts.reader.sortSlice();
  }
}
