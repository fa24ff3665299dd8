/** Finds the watches that cover a key, with one lookup for each prefix length that is in use. */

import type { KeySelector } from '../../kv/model/change.js';

export class SelectorIndex<T> {
  readonly #byKey = new Map<string, Set<T>>();
  readonly #byPrefix = new Map<string, Set<T>>();
  /** How many distinct prefixes have each length. */
  readonly #lengthCounts = new Map<number, number>();
  #lengths: number[] = [];

  add({ key, isPrefix }: KeySelector, item: T): void {
    const map = isPrefix ? this.#byPrefix : this.#byKey;
    let items = map.get(key);
    if (items === undefined) {
      map.set(key, (items = new Set()));
      if (isPrefix) this.#countLength(key.length, 1);
    }
    items.add(item);
  }

  /** Does nothing if the item is not in the index. */
  delete({ key, isPrefix }: KeySelector, item: T): void {
    const map = isPrefix ? this.#byPrefix : this.#byKey;
    const items = map.get(key);
    if (items?.delete(item) !== true || items.size > 0) return;
    map.delete(key);
    if (isPrefix) this.#countLength(key.length, -1);
  }

  /** `visit` may delete the item that it is given. */
  forEachMatch(key: string, visit: (item: T) => void): void {
    if (this.#byKey.size > 0) this.#byKey.get(key)?.forEach(visit);
    for (const length of this.#lengths) {
      if (length <= key.length) this.#byPrefix.get(key.slice(0, length))?.forEach(visit);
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
