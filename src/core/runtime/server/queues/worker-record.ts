/**
 * Which queues have had a worker, and which of them were stuck, as the setting `expected-workers` stores it.
 *
 * A healthy list is often empty, and then has no key by which its queue could be recognised. The record
 * therefore also takes lists of which it only knows that a client has popped from them.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { MAX_WATCHED_QUEUES } from '../../../base/limits.js';
import { Digest } from '../../../logic/kv/digest.js';

/** An application can pop from any number of lists that are no queues, so these must not displace a queue. */
export const MAX_UNRECOGNISED_LISTS = 1_000;
const DIGEST_LENGTH = 12;
const STUCK = '!';

/** `name` is that of a queue or of a key. */
export function digestOf(db: number, name: ByteString): string {
  return new Digest().number(db).text(name).hex().slice(0, DIGEST_LENGTH);
}

export class WorkerRecord {
  /** Whether each queue was stuck, oldest first. */
  readonly #queues: Map<string, boolean>;

  constructor(stored: string) {
    const words = stored === '' ? [] : stored.split(' ');
    this.#queues = new Map(
      words.map((word) => [word.slice(0, DIGEST_LENGTH), word.endsWith(STUCK)]),
    );
  }

  has(digest: string): boolean {
    return this.#queues.has(digest);
  }

  wasStuck(digest: string): boolean {
    return this.#queues.get(digest) === true;
  }

  noteQueue(digest: string, isStuck: boolean): void {
    this.#queues.set(digest, isStuck);
  }

  noteList(digest: string): void {
    if (this.#queues.size < MAX_UNRECOGNISED_LISTS && !this.has(digest))
      this.#queues.set(digest, false);
  }

  /** At the bound, the oldest entries are dropped, except those in `current`. */
  format(current: ReadonlySet<string>): string {
    let excessCount = this.#queues.size - MAX_WATCHED_QUEUES - MAX_UNRECOGNISED_LISTS;
    return [...this.#queues]
      .filter(([digest]) => current.has(digest) || excessCount-- <= 0)
      .map(([digest, isStuck]) => (isStuck ? digest + STUCK : digest))
      .join(' ');
  }
}
