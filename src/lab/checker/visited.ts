/**
 * Lowe's cache for the linearizability search (order-search.ts). It holds the visited positions:
 * each is a set of operations already placed in the order, with the key's resulting state.
 *
 * Sets are compared in full, because a hash collision would make a valid history look invalid.
 * Operations overlap little, so the bit set of those with a known outcome is a run of full words
 * plus a few more. For operations of unknown outcome, only the count used in each class (operations
 * with equal effects) matters, and having used fewer is never worse.
 */

import type { State } from './data/value-table.ts';

const FULL = 0xffffffff;
const NO_COUNTS = new Uint32Array(0);

/** A bit set of placed operations, which tracks the range of words that are partly filled. */
export class PlacedSet {
  readonly #words: Uint32Array;
  /** All words before this index are full. */
  #low = 0;
  /** All words after this index are empty. */
  #high = -1;
  #hash = 0;

  constructor(count: number) {
    this.#words = new Uint32Array((count >>> 5) + 1);
  }

  get hash(): number {
    return this.#hash;
  }

  get low(): number {
    return this.#low;
  }

  add(index: number): void {
    const word = index >>> 5;
    this.#words[word]! |= 1 << (index & 31);
    this.#hash ^= hashOf(index);
    this.#high = Math.max(this.#high, word);
    while (this.#words[this.#low] === FULL) this.#low += 1;
  }

  remove(index: number): void {
    const word = index >>> 5;
    this.#words[word]! &= ~(1 << (index & 31));
    this.#hash ^= hashOf(index);
    this.#low = Math.min(this.#low, word);
    while (this.#high >= 0 && this.#words[this.#high] === 0) this.#high -= 1;
  }

  /** Returns a copy of the words from `#low` to `#high`. */
  middle(): Uint32Array {
    return this.#words.slice(this.#low, this.#high + 1);
  }

  isEqualTo(low: number, middle: Uint32Array): boolean {
    if (low !== this.#low || middle.length !== Math.max(0, this.#high + 1 - low)) return false;
    for (let at = 0; at < middle.length; at++) {
      if (middle[at] !== this.#words[low + at]) return false;
    }
    return true;
  }
}

interface Place {
  readonly low: number;
  readonly middle: Uint32Array;
  readonly state: State;
  readonly isTentative: boolean;
  readonly counts: Uint32Array;
  readonly next: Place | undefined;
}

export class Visited {
  readonly #places = new Map<number, Place>();

  /**
   * Records a position. Returns false if it, or one that leaves at least as many options, was
   * visited.
   */
  add(
    placed: PlacedSet,
    counts: Uint32Array,
    position: { readonly state: State; readonly isTentative: boolean },
  ): boolean {
    const { state, isTentative } = position;
    const hash = placed.hash ^ Math.imul(state * 2 + (isTentative ? 1 : 0) + 1, 0x9e3779b1);
    const first = this.#places.get(hash);
    for (let place = first; place !== undefined; place = place.next) {
      if (place.state !== state || place.isTentative !== isTentative) continue;
      if (isNowhereMore(place.counts, counts) && placed.isEqualTo(place.low, place.middle)) {
        return false;
      }
    }
    this.#places.set(hash, {
      low: placed.low,
      middle: placed.middle(),
      state,
      isTentative,
      counts: counts.length === 0 ? NO_COUNTS : counts.slice(),
      next: first,
    });
    return true;
  }
}

function isNowhereMore(a: Uint32Array, b: Uint32Array): boolean {
  for (let at = 0; at < a.length; at++) if (a[at]! > b[at]!) return false;
  return true;
}

/** A well-distributed, deterministic hash. */
function hashOf(index: number): number {
  let hash = Math.imul(index + 1, 0x9e3779b1);
  hash = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
