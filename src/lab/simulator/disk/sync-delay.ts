/** Holds the syncs of one disk while it is slow or stalled. */

import type { EventQueue } from '../base/event-queue.ts';
import type { Prng } from '../base/prng.ts';

/** Each sync is held for between `minShare` of `syncMs` and all of it. */
export interface SlowSyncs {
  readonly syncMs: number;
  readonly minShare: number;
}

export class SyncDelay {
  readonly #queue: EventQueue;
  readonly #prng: Prng;
  #speed: SlowSyncs | 'stalled' | undefined;
  readonly #held = new Set<() => void>();

  constructor(queue: EventQueue, prng: Prng) {
    this.#queue = queue;
    this.#prng = prng;
  }

  slowDown(slow: SlowSyncs | undefined): void {
    const releases = slow === undefined || this.#speed === 'stalled';
    this.#speed = slow;
    if (releases) for (const end of [...this.#held]) this.#endAfter(0, end);
  }

  stall(): void {
    this.#speed = 'stalled';
  }

  /** Calls `end` at once if the disk has its normal speed, and otherwise later. */
  delay(end: () => void): void {
    const speed = this.#speed;
    if (speed === undefined) {
      end();
      return;
    }
    this.#held.add(end);
    if (speed === 'stalled') return;
    const share = speed.minShare + (1 - speed.minShare) * this.#prng.fraction();
    this.#endAfter(Math.round(share * speed.syncMs * 1_000), end);
  }

  #endAfter(delayUs: number, end: () => void): void {
    this.#queue.after(delayUs, () => {
      if (this.#held.delete(end)) end();
    });
  }
}
