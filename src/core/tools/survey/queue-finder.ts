/**
 * Searches a cluster for queues in short steps, and remembers their keys in bounded memory. The
 * caller sets the pace, and the cluster does no work for it between the calls.
 */

import type { ByteString } from '../../base/codec/byte-string.js';
import { HIDDEN } from '../../logic/redis-commands/batch/hidden-commands.js';
import { thinOut, type QueueKey } from '../../logic/redis-commands/batch/queue-keys.js';
import type { Exchange } from '../redis-transfer/index.js';
import { copyOf } from './key-survey.js';
import { compareQueues, queuesOf, type Queue } from './queue-rows.js';

export interface QueueReading {
  /** The queues with the most waiting work, in that order. */
  readonly queues: readonly Queue[];
  /** The number of all queues that have been found. */
  readonly queueCount: number;
  /** The keys that the last search has passed over, because longer ones have the same shape. */
  readonly skippedKeyCount: number;
}

interface KnownKey extends QueueKey {
  readonly db: number;
  /** The key is forgotten at the end of a later search than this one, unless that finds it. */
  readonly searchNumber: number;
  readonly seenAtMs: number;
}

const FEATURE = 'finding queues';
const MAX_KNOWN_KEYS = 5_000;
const MAX_MEASURED_PARTS = 40;
/** An empty list has no key. A queue that has drained stays listed for this long. */
const DRAINED_MS = 600_000;

export class QueueFinder {
  readonly #exchange: Exchange;
  readonly #databases: readonly number[];
  readonly #prefix: ByteString;
  readonly #nowMs: () => number;
  #known = new Map<string, KnownKey>();
  #search = { number: 0, at: 0, cursor: 0, skippedKeyCount: 0 };
  #skippedKeyCount = 0;

  constructor(
    exchange: Exchange,
    options: { databases: readonly number[]; prefix: ByteString; nowMs: () => number },
  ) {
    this.#exchange = exchange;
    this.#databases = options.databases;
    this.#prefix = options.prefix;
    this.#nowMs = options.nowMs;
  }

  /** Returns true if this step has completed a search. A step that fails can be repeated. */
  async step(): Promise<boolean> {
    const search = this.#search;
    const db = this.#databases[search.at]!;
    const command = HIDDEN.findQueues.encode([search.cursor, this.#prefix]);
    const [answer] = await this.#exchange(db, [command]);
    const { cursor, skippedKeyCount, keys } = HIDDEN.findQueues.decode(answer, FEATURE);
    for (const found of keys) this.#remember(db, found, search.number);
    search.cursor = cursor;
    search.skippedKeyCount += skippedKeyCount + this.#limit();
    if (cursor !== 0 || ++search.at < this.#databases.length) return false;
    for (const [id, { searchNumber }] of this.#known)
      if (searchNumber < search.number) this.#known.delete(id);
    this.#skippedKeyCount = search.skippedKeyCount;
    this.#search = { number: search.number + 1, at: 0, cursor: 0, skippedKeyCount: 0 };
    return true;
  }

  /** Measures the first `count` queues again. The figures of the others are those of the search. */
  async read(count: number): Promise<QueueReading> {
    const first = this.#queues().slice(0, count);
    for (const db of new Set(first.map((queue) => queue.db))) {
      const parts = first.flatMap((queue) =>
        queue.db === db ? queue.parts.slice(0, MAX_MEASURED_PARTS) : [],
      );
      await this.#measure(db, [...new Set(parts.map(({ key }) => key))]);
    }
    const queues = this.#queues();
    const skippedKeyCount = this.#skippedKeyCount;
    return { queues: queues.slice(0, count), queueCount: queues.length, skippedKeyCount };
  }

  async #measure(db: number, keys: readonly ByteString[]): Promise<void> {
    const [answer] = await this.#exchange(db, [HIDDEN.measureQueues.encode([...keys])]);
    const searchNumber = this.#search.number;
    const existing = HIDDEN.measureQueues.decode(answer, FEATURE);
    const byKey = new Map(existing.map((found) => [found.key, found]));
    for (const key of keys) {
      const id = idOf(db, key);
      const [found, old] = [byKey.get(key), this.#known.get(id)];
      if (found !== undefined) this.#remember(db, found, searchNumber);
      else if (old === undefined || this.#nowMs() - old.seenAtMs > DRAINED_MS)
        this.#known.delete(id);
      else {
        const groups = old.groups.map(({ name }) => ({ name, lag: 0, pendingCount: 0 }));
        this.#known.set(id, { ...old, length: 0, groups, searchNumber });
      }
    }
  }

  #remember(db: number, found: QueueKey, searchNumber: number): void {
    const key = copyOf(found.key);
    const groups = found.groups.map((group) => ({ ...group, name: copyOf(group.name) }));
    const seenAtMs = this.#nowMs();
    this.#known.set(idOf(db, key), { ...found, key, groups, db, searchNumber, seenAtMs });
  }

  /** Returns the number of the keys that it has dropped, among those of the current search. */
  #limit(): number {
    if (this.#known.size <= 2 * MAX_KNOWN_KEYS) return 0;
    const all = [...this.#known.values()];
    const kept = thinOut(all, MAX_KNOWN_KEYS);
    this.#known = new Map(kept.map((found) => [idOf(found.db, found.key), found]));
    const countCurrent = (keys: readonly KnownKey[]) =>
      keys.filter(({ searchNumber }) => searchNumber === this.#search.number).length;
    return countCurrent(all) - countCurrent(kept);
  }

  #queues(): Queue[] {
    const all = [...this.#known.values()];
    const keysOf = (db: number) => all.filter((found) => found.db === db);
    return this.#databases.flatMap((db) => queuesOf(db, keysOf(db))).sort(compareQueues);
  }
}

function idOf(db: number, key: ByteString): string {
  return `${db} ${key}`;
}
