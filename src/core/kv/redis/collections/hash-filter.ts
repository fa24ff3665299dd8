/**
 * Tells that a large index lacks a name, without a descent of its tree, which misses the processor's
 * caches at almost every step. A script that removes jobs looks up several missing keys for each.
 *
 * The filter has one bit for each range of hashes. It is filled a little at a time, from the lowest
 * hash upwards, so that no lookup takes long. It is void once its index has changed.
 */

const HASH_BITS = 30;
/** With at least 16 bits for each item, the filter lets at most one missing name in 16 pass. */
const EXTRA_BITS = 4;
const ITEMS_PER_STEP = 32;

export class HashFilter {
  readonly #words: Int32Array;
  readonly #shift: number;
  readonly #items: Iterator<{ readonly hash: number }, unknown>;
  /** The filter knows all hashes below this one. */
  #endHash = 0;

  /** The `size` items must be ordered by their hashes. */
  constructor(items: Iterable<{ readonly hash: number }>, size: number) {
    const bits = Math.min(HASH_BITS, 32 - Math.clz32(size) + EXTRA_BITS);
    this.#words = new Int32Array(Math.ceil(2 ** bits / 32));
    this.#shift = HASH_BITS - bits;
    this.#items = items[Symbol.iterator]();
  }

  /** Whether it is certain that no item has this hash. */
  excludes(hash: number): boolean {
    const bit = hash >>> this.#shift;
    return hash < this.#endHash && (this.#words[bit >>> 5]! & (1 << bit)) === 0;
  }

  /** Adds the next few items. */
  extend(): void {
    for (let count = 0; count < ITEMS_PER_STEP && this.#endHash < 2 ** HASH_BITS; count++) {
      const next = this.#items.next();
      if (next.done === true) this.#endHash = 2 ** HASH_BITS;
      else {
        this.#endHash = next.value.hash;
        const bit = this.#endHash >>> this.#shift;
        this.#words[bit >>> 5]! |= 1 << bit;
      }
    }
  }
}
