/**
 * The encoded sizes of the undecided entries, and their sum (R2).
 *
 * Invariant: one size per entry in [decidedIdx, acceptedIdx), in log order.
 */

import { assert } from '../../../base/assert.ts';

export class UndecidedSizes {
  #sizes: number[] = [];
  /** The sizes before this position belong to decided entries, and are dropped periodically. */
  #head = 0;
  #totalBytes = 0;

  get totalBytes(): number {
    return this.#totalBytes;
  }

  append(sizes: readonly number[]): void {
    for (const sizeBytes of sizes) {
      this.#sizes.push(sizeBytes);
      this.#totalBytes += sizeBytes;
    }
  }

  /**
   * Skips the oldest `skipCount` entries, and returns the number and total size of the following
   * entries that fit in `maxBytes`. The first of them is always included.
   */
  fit(skipCount: number, maxBytes: number): { readonly count: number; readonly sizeBytes: number } {
    const start = this.#head + skipCount;
    let sizeBytes = 0;
    for (let at = start; at < this.#sizes.length; at++) {
      const withNext = sizeBytes + (this.#sizes[at] ?? 0);
      if (withNext > maxBytes && at > start) return { count: at - start, sizeBytes };
      sizeBytes = withNext;
    }
    return { count: this.#sizes.length - start, sizeBytes };
  }

  /** Removes the oldest `count` entries, which have been decided. */
  decide(count: number): void {
    assert(count <= this.#sizes.length - this.#head, 'decided entries have been appended before');
    for (let i = 0; i < count; i++) this.#totalBytes -= this.#sizes[this.#head + i] ?? 0;
    this.#head += count;
    if (this.#head > 1_024 && this.#head * 2 > this.#sizes.length) {
      this.#sizes = this.#sizes.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Keeps only the oldest `count` entries, after the log was truncated. */
  keep(count: number): void {
    while (this.#sizes.length - this.#head > count) this.#totalBytes -= this.#sizes.pop() ?? 0;
  }
}
