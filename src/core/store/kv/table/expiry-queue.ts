/**
 * Finds the items whose TTL starts with the next clock entry, and those that are due. An item is a
 * number that stands for a key or for a holder or waiter of a lock. A clock entry is a log entry by
 * which the leader advances the replicated time.
 */

import { isDue, NO_EXPIRY, type Expiry } from '../model/expiry.ts';
import { DeadlineHeap } from './deadline-heap.ts';

/** The storage for expiries. The queue is only an index over it, and is not in snapshots. */
export interface ExpiryColumn {
  expiryOf(item: number): Expiry;
  setExpiry(item: number, expiry: Expiry): void;
}

export class ExpiryQueue {
  readonly #column: ExpiryColumn;
  readonly #heap = new DeadlineHeap();
  /** The items that got a TTL since the last clock entry. Some may have lost it again. */
  readonly #unstarted: number[] = [];
  #size = 0;

  constructor(column: ExpiryColumn) {
    this.#column = column;
  }

  /** How many items have an expiry. */
  get size(): number {
    return this.#size;
  }

  /** Whether a TTL may be waiting for a clock entry. */
  get hasUnstarted(): boolean {
    return this.#unstarted.length > 0;
  }

  /** An item with a new TTL counts with its old deadline until the next clock entry. */
  get nextDeadlineMs(): number | undefined {
    return this.#heap.firstDeadline;
  }

  /** Every item with an expiry has a place below this. Some have two, or have lost their expiry. */
  get placeCount(): number {
    return this.#heap.size + this.#unstarted.length;
  }

  itemAt(place: number): number {
    const heap = this.#heap;
    return place < heap.size ? heap.itemAt(place) : this.#unstarted[place - heap.size]!;
  }

  set(item: number, expiry: Expiry): void {
    const old = this.#column.expiryOf(item);
    if (old === expiry) return;
    this.#column.setExpiry(item, expiry);
    if (old === NO_EXPIRY) this.#size += 1;
    if (expiry === NO_EXPIRY) {
      this.#size -= 1;
      this.#heap.delete(item);
    } else if (expiry > 0) this.#heap.set(item, expiry);
    else if (old >= 0) this.#unstarted.push(item);
  }

  /**
   * Turns up to `maxCount` waiting TTLs into deadlines, and returns their number. A clock entry starts
   * all of them before it calls `firstDue`.
   */
  start(nowMs: number, maxCount = Infinity): number {
    if (this.#unstarted.length === 0) return 0;
    const items = this.#unstarted.splice(Math.max(0, this.#unstarted.length - maxCount));
    for (const item of items) {
      const expiry = this.#column.expiryOf(item);
      if (expiry < 0) this.set(item, nowMs - expiry);
    }
    return items.length;
  }

  /** The item with the earliest deadline, if that has passed. The caller removes its expiry. */
  firstDue(nowMs: number): number | undefined {
    return isDue(this.#heap.firstDeadline ?? NO_EXPIRY, nowMs) ? this.#heap.firstItem : undefined;
  }
}
