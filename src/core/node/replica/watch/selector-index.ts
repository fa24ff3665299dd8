/**
 * A map with selectors as keys. It finds the selectors that cover a key with one lookup for each
 * prefix length that is in use.
 */

import type { KeySelector } from '../../../store/kv/model/change.ts';

/** The prefixes of one length. */
interface PrefixLength {
  readonly length: number;
  count: number;
  /**
   * A bit for the first character of each prefix, and possibly of deleted ones. It saves the lookup,
   * which creates and hashes a string, for most keys that are written outside the watched prefixes.
   */
  initials: number;
}

export class SelectorIndex<T> {
  readonly #byKey = new Map<string, T>();
  readonly #byPrefix = new Map<string, T>();
  /** The list is replaced, not changed, because `forEachMatch` may be iterating over it. */
  #lengths: readonly PrefixLength[] = [];

  get isEmpty(): boolean {
    return this.#byKey.size + this.#byPrefix.size === 0;
  }

  get({ key, isPrefix }: KeySelector): T | undefined {
    return (isPrefix ? this.#byPrefix : this.#byKey).get(key);
  }

  /** The selector must not be in the index. */
  add({ key, isPrefix }: KeySelector, item: T): void {
    (isPrefix ? this.#byPrefix : this.#byKey).set(key, item);
    if (!isPrefix) return;
    const entry = this.#entryFor(key.length);
    entry.count += 1;
    entry.initials |= key === '' ? ~0 : initialBit(key);
  }

  delete({ key, isPrefix }: KeySelector): void {
    if (!isPrefix) this.#byKey.delete(key);
    else if (this.#byPrefix.delete(key)) {
      const entry = this.#entryFor(key.length);
      entry.count -= 1;
      if (entry.count === 0) this.#lengths = this.#lengths.filter((other) => other !== entry);
    }
  }

  /** Returns a copy, so the caller may delete items while it iterates. */
  values(): readonly T[] {
    return [...this.#byKey.values(), ...this.#byPrefix.values()];
  }

  /** `visit` may delete the item that it is given. */
  forEachMatch(key: string, visit: (item: T) => void): void {
    const exact = this.#byKey.size > 0 ? this.#byKey.get(key) : undefined;
    if (exact !== undefined) visit(exact);
    const initial = initialBit(key);
    for (const { length, initials } of this.#lengths) {
      if (length > key.length || (initials & initial) === 0) continue;
      const item = this.#byPrefix.get(key.slice(0, length));
      if (item !== undefined) visit(item);
    }
  }

  #entryFor(length: number): PrefixLength {
    const known = this.#lengths.find((entry) => entry.length === length);
    if (known !== undefined) return known;
    const entry = { length, count: 0, initials: 0 };
    this.#lengths = [...this.#lengths, entry];
    return entry;
  }
}

/** The mask has 30 bits, so that V8 stores it as a small integer. */
function initialBit(key: string): number {
  return 1 << (key.charCodeAt(0) % 30);
}
