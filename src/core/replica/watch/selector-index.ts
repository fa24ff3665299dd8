/**
 * A map with selectors as keys. It finds the selectors that cover a key with one lookup for each
 * prefix length that is in use.
 */

import type { KeySelector } from '../../kv/model/change.js';

export class SelectorIndex<T> {
  readonly #byKey = new Map<string, T>();
  readonly #byPrefix = new Map<string, T>();
  /** How many distinct prefixes have each length. */
  readonly #lengthCounts = new Map<number, number>();
  #lengths: number[] = [];

  get isEmpty(): boolean {
    return this.#byKey.size + this.#byPrefix.size === 0;
  }

  get({ key, isPrefix }: KeySelector): T | undefined {
    return (isPrefix ? this.#byPrefix : this.#byKey).get(key);
  }

  /** The selector must not be in the index. */
  add({ key, isPrefix }: KeySelector, item: T): void {
    (isPrefix ? this.#byPrefix : this.#byKey).set(key, item);
    if (isPrefix) this.#countLength(key.length, 1);
  }

  delete({ key, isPrefix }: KeySelector): void {
    if (!isPrefix) this.#byKey.delete(key);
    else if (this.#byPrefix.delete(key)) this.#countLength(key.length, -1);
  }

  /** Returns a copy, so the caller may delete items while it iterates. */
  values(): readonly T[] {
    return [...this.#byKey.values(), ...this.#byPrefix.values()];
  }

  /** `visit` may delete the item that it is given. */
  forEachMatch(key: string, visit: (item: T) => void): void {
    const exact = this.#byKey.size > 0 ? this.#byKey.get(key) : undefined;
    if (exact !== undefined) visit(exact);
    for (const length of this.#lengths) {
      const item = length <= key.length ? this.#byPrefix.get(key.slice(0, length)) : undefined;
      if (item !== undefined) visit(item);
    }
  }

  #countLength(length: number, change: number): void {
    const count = (this.#lengthCounts.get(length) ?? 0) + change;
    if (count === 0) this.#lengthCounts.delete(length);
    else this.#lengthCounts.set(length, count);
    // The list is replaced, not changed, because `forEachMatch` may be iterating over it.
    if (this.#lengths.length !== this.#lengthCounts.size)
      this.#lengths = [...this.#lengthCounts.keys()];
  }
}
