/** The commands of one connection that have not been planned yet. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Arguments } from '../../engine/model/command.ts';
import { memoryOf } from '../model/units.ts';

/** A command that could not be read. `name` is empty if it is unknown. */
export class Unreadable {
  readonly error: ByteString;
  readonly name: ByteString;

  constructor(error: ByteString, name: ByteString) {
    this.error = error;
    this.name = name;
  }
}

export type Incoming = Arguments | Unreadable;

const ERROR_BYTES = 256;
const MIN_COMPACTED_COUNT = 1_024;

export class Inbox {
  sizeBytes = 0;
  #items: Incoming[] = [];
  #next = 0;
  /** How many of the first commands `lookAhead` has passed. */
  #passedCount = 0;

  get isEmpty(): boolean {
    return this.#next === this.#items.length;
  }

  push(item: Incoming): void {
    this.#items.push(item);
    this.sizeBytes += sizeOf(item);
  }

  shift(): Incoming | undefined {
    const item = this.#items[this.#next];
    if (item === undefined) return undefined;
    this.#next += 1;
    if (this.#passedCount > 0) this.#passedCount -= 1;
    this.sizeBytes -= sizeOf(item);
    if (this.isEmpty) this.clear();
    else if (this.#next > MIN_COMPACTED_COUNT && 2 * this.#next >= this.#items.length) {
      this.#items = this.#items.slice(this.#next);
      this.#next = 0;
    }
    return item;
  }

  /**
   * Calls `accepts` for each queued command until it returns false. The next call resumes at that
   * command.
   */
  lookAhead(accepts: (args: Arguments) => boolean): void {
    for (; ; this.#passedCount++) {
      const item = this.#items[this.#next + this.#passedCount];
      if (item === undefined || item instanceof Unreadable || !accepts(item)) return;
    }
  }

  clear(): void {
    this.#items = [];
    this.#next = this.#passedCount = this.sizeBytes = 0;
  }
}

function sizeOf(item: Incoming): number {
  return item instanceof Unreadable ? ERROR_BYTES : memoryOf(item);
}
