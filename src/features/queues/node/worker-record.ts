/**
 * Which queues have had a worker, and since when they are in trouble, as the setting `expected-workers` stores it.
 *
 * A healthy list is often empty, and then has no key by which its queue could be recognised. The record
 * therefore also takes lists of which it only knows that a client has popped from them.
 */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_WATCHED_QUEUES } from '../settings.ts';
import { Digest } from '../../../core/store/kv/digest.ts';

/** An application can pop from any number of lists that are no queues, so these must not displace a queue. */
export const MAX_UNRECOGNISED_LISTS = 1_000;
const DIGEST_LENGTH = 12;

/** `name` is that of a queue or of a key. */
export function digestOf(db: number, name: ByteString): string {
  return new Digest().number(db).text(name).hex().slice(0, DIGEST_LENGTH);
}

export class WorkerRecord {
  /** The digests, oldest first. */
  readonly #queues = new Set<string>();
  /** The Unix time in milliseconds at which each timer began. Its id is a letter and its queue's digest. */
  readonly #starts = new Map<string, number>();

  constructor(stored: string) {
    for (const word of stored === '' ? [] : stored.split(' ')) {
      const [, id, startMs] = /^(\w+)@(\d+)$/.exec(word) ?? [];
      if (id === undefined) this.#queues.add(word.slice(0, DIGEST_LENGTH));
      else this.#starts.set(id, Number(startMs));
    }
  }

  has(digest: string): boolean {
    return this.#queues.has(digest);
  }

  startOf(id: string): number | undefined {
    return this.#starts.get(id);
  }

  noteQueue(digest: string): void {
    this.#queues.add(digest);
  }

  noteList(digest: string): void {
    if (this.#queues.size < MAX_UNRECOGNISED_LISTS) this.#queues.add(digest);
  }

  noteStart(id: string, startMs: number | undefined): void {
    if (startMs === undefined) this.#starts.delete(id);
    else this.#starts.set(id, Math.round(startMs));
  }

  /** At a bound, the oldest entries are dropped, except those of the queues in `current`. */
  format(current: ReadonlySet<string>): string {
    let excessCount = this.#queues.size - MAX_WATCHED_QUEUES - MAX_UNRECOGNISED_LISTS;
    const queues = [...this.#queues].filter((digest) => current.has(digest) || excessCount-- <= 0);
    excessCount = this.#starts.size - MAX_WATCHED_QUEUES;
    const starts = [...this.#starts]
      .filter(([id]) => current.has(id.slice(1)) || excessCount-- <= 0)
      .map(([id, startMs]) => `${id}@${startMs}`);
    return [...queues, ...starts].join(' ');
  }
}
