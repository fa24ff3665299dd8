/**
 * The keys of a directory as they were at one moment, for a snapshot that reads them in order while the
 * directory changes. Just before the first change of a key that is still unread, the view saves the old
 * key. It thus holds memory only for keys that have changed, and only until it has passed them.
 */

import { compareNamed, type Named } from '../collections/name-index.ts';
import { END } from './hash-order.ts';
import {
  KeyDirectory,
  type DirectoryWatcher,
  type RecordSink,
  type StoredKey,
} from './key-directory.ts';

export class FrozenKeys implements DirectoryWatcher, Iterable<StoredKey> {
  readonly #live: KeyDirectory;
  readonly #saved = new KeyDirectory();
  /** A live key with this generation or a higher one was stored after the view was created. */
  readonly #generation: number;
  /** The last key that was read. While `#lastPosition` is set, it is the live key there instead. */
  #last: Named | undefined;
  #lastPosition = END;
  /** Where reading continues among the live keys. A change of the directory resets it. */
  #position: number | undefined;

  constructor(live: KeyDirectory) {
    this.#live = live;
    this.#generation = live.watch(this);
  }

  /** The memory of the saved records. */
  get keptBytes(): number {
    return this.#saved.recordBytes;
  }

  thaw(): void {
    this.#live.unwatch(this);
  }

  beforeChange(key: Named, position: number): void {
    const live = this.#live;
    if (this.#lastPosition !== END) this.#last = live.namedAt(this.#lastPosition);
    this.#lastPosition = END;
    this.#position = undefined;
    if (position < 0 || live.order.generationAt(position) >= this.#generation) return;
    if (this.#last === undefined || compareNamed(key, this.#last) > 0) {
      this.#saved.add(key, live.storedAt(position));
    }
  }

  /** The keys can be iterated once. */
  *[Symbol.iterator](): Generator<StoredKey, void> {
    for (let key = this.#next(); key !== undefined; key = this.#next()) yield key;
    this.thaw();
  }

  /**
   * Advances the iteration over the next keys for as long as they are unchanged records that the sink
   * takes. That is much faster than iterating.
   */
  offerRecords(sink: RecordSink): void {
    const { order } = this.#saved;
    const savedHash = order.first === END ? Infinity : order.hashAt(order.first);
    const from = this.#position ?? this.#positionAfterLast();
    const last = this.#live.offerRecords(from, savedHash, this.#generation, sink);
    if (last === END) return;
    this.#lastPosition = last;
    this.#position = this.#live.order.after(last);
  }

  #next(): StoredKey | undefined {
    const [live, saved] = [this.#live, this.#saved];
    const { order } = live;
    const savedAt = saved.order.first;
    const savedHash = savedAt === END ? Infinity : saved.order.hashAt(savedAt);
    let at = this.#position ?? this.#positionAfterLast();
    for (; at !== END && order.hashAt(at) <= savedHash; at = order.after(at)) {
      if (order.generationAt(at) >= this.#generation) continue;
      const isTied = order.hashAt(at) === savedHash;
      if (isTied && compareNamed(live.namedAt(at), saved.namedAt(savedAt)) > 0) break;
      this.#lastPosition = at;
      this.#position = order.after(at);
      return live.storedAt(at);
    }
    if (savedAt === END) return undefined;
    const stored = saved.storedAt(savedAt);
    const copy = stored instanceof Uint8Array ? stored.slice() : stored;
    this.#last = saved.namedAt(savedAt);
    this.#lastPosition = END;
    this.#position = at;
    saved.remove(this.#last);
    return copy;
  }

  #positionAfterLast(): number {
    const { order } = this.#live;
    if (this.#last === undefined) return order.first;
    const found = order.find(this.#last.hash, this.#last.name);
    return found < 0 ? order.atOrAfter(~found) : order.after(found);
  }
}
