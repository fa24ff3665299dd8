/**
 * Searches a cluster for queues in short steps, and remembers their keys in bounded memory. The
 * caller sets the pace, and the cluster does no work for it between the calls.
 */

import { copyOf, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { HIDDEN } from '../../redis/engine/batch/hidden-commands.ts';
import { thinOut, type QueueKey } from '../../redis/engine/batch/queue-keys.ts';
import {
  commonestFailure,
  countJobs,
  detailsOf,
  keysOfQueue,
  type Candidate,
  type CommonFailure,
  type CountedQueue,
  type JobQueue,
  type KeyReader,
  type MessageReader,
} from '../job-queues/index.ts';
import type { Exchange } from '../../redis/key-readers/index.ts';
import { QueueOwners } from './queue-owners.ts';
import { compareQueues, rowOfQueue, rowsOfOthers, type Queue } from './queue-rows.ts';

export interface QueueReading {
  /** The queues that need attention most, in that order. */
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

/** A row, and the declared queue that it shows. */
interface Ranked {
  readonly row: Queue;
  readonly queue?: JobQueue;
}

const MAX_KNOWN_KEYS = 5_000;
const MAX_MEASURED_PARTS = 40;
/** An empty list has no key. A queue that has drained stays listed for this long. */
const DRAINED_MS = 600_000;
/** Failure reasons cost more to read than the counts, and change less often. */
const FAILURES_VALID_MS = 10_000;

export interface FinderOptions {
  readonly databases: readonly number[];
  readonly prefix: ByteString;
  /** Selects queues by their name in the application: `mail` selects `bull:mail`. */
  readonly name?: ByteString;
  /** Returns the Unix time. */
  readonly nowMs: () => number;
}

export class QueueFinder {
  readonly #exchange: Exchange;
  readonly #databases: readonly number[];
  readonly #prefix: ByteString;
  readonly #name: ByteString | undefined;
  readonly #nowMs: () => number;
  readonly #owners: ReadonlyMap<number, QueueOwners>;
  /** The counts of the recognised queues, since the end of the last search. */
  readonly #counts = new Map<string, CountedQueue>();
  readonly #failures = new Map<string, { failure: CommonFailure | null; atMs: number }>();
  #known = new Map<string, KnownKey>();
  #search = { number: 0, at: 0, cursor: 0, skippedKeyCount: 0 };
  #skippedKeyCount = 0;

  constructor(exchange: Exchange, options: FinderOptions) {
    this.#exchange = exchange;
    this.#databases = options.databases;
    this.#prefix = options.prefix;
    this.#name = options.name;
    this.#nowMs = options.nowMs;
    this.#owners = new Map(options.databases.map((db) => [db, new QueueOwners(exchange, db)]));
  }

  get knownKeyCount(): number {
    return this.#known.size;
  }

  /** Returns true if this step has completed a search. A step that fails can be repeated. */
  async step(): Promise<boolean> {
    const search = this.#search;
    const db = this.#databases[search.at]!;
    const command = HIDDEN.findQueues.encode([search.cursor, this.#prefix]);
    const [answer] = await this.#exchange(db, [command]);
    const { cursor, skippedKeyCount, keys } = HIDDEN.findQueues.decode(answer);
    for (const found of keys) this.#remember(db, found, search.number);
    search.cursor = cursor;
    search.skippedKeyCount += skippedKeyCount + this.#limit();
    if (cursor !== 0 || ++search.at < this.#databases.length) return false;
    for (const [id, { searchNumber }] of this.#known)
      if (searchNumber < search.number) this.#known.delete(id);
    this.#skippedKeyCount = search.skippedKeyCount;
    this.#counts.clear();
    this.#search = { number: search.number + 1, at: 0, cursor: 0, skippedKeyCount: 0 };
    return true;
  }

  /** Measures the first `count` queues again. The lengths that the search has found choose them. */
  async read(count: number): Promise<QueueReading> {
    for (const [id, { atMs }] of this.#failures)
      if (Math.abs(this.#nowMs() - atMs) >= FAILURES_VALID_MS) this.#failures.delete(id);
    const first = (await this.#rank()).slice(0, count);
    for (const db of new Set(first.map(({ row }) => row.db))) {
      const keys = first.flatMap(({ row, queue }) => {
        if (row.db !== db) return [];
        return queue ? keysOfQueue(queue) : row.parts.slice(0, MAX_MEASURED_PARTS);
      });
      const known = keys.map(({ key }) => key).filter((key) => this.#known.has(idOf(db, key)));
      if (known.length > 0) await this.#measure(db, [...new Set(known)]);
    }
    const ranked = await this.#rank();
    const rows = await Promise.all(ranked.slice(0, count).map((each) => this.#describe(each)));
    const skippedKeyCount = this.#skippedKeyCount;
    return { queues: rows.sort(compareQueues), queueCount: ranked.length, skippedKeyCount };
  }

  async #rank(): Promise<Ranked[]> {
    const all = [...this.#known.values()];
    const ranked: Ranked[] = [];
    for (const [db, owners] of this.#owners) {
      const found = all.filter((each) => each.db === db);
      const { queues, unrecognised } = await owners.recognise(found, this.#nowMs());
      const lengthOf = (key: Candidate) => this.#lengthOf(db, key);
      const asFound: KeyReader = {
        ...owners.keys,
        length: (key, type) => Promise.resolve(lengthOf({ key, type }) ?? 0),
      };
      const rows = queues.map(async (queue) => {
        const id = idOf(db, queue.name);
        const counted = this.#counts.get(id) ?? (await countJobs(queue, asFound, this.#nowMs()));
        this.#counts.set(id, counted);
        return { queue, row: rowOfQueue(db, queue, counted, lengthOf) };
      });
      ranked.push(...(await Promise.all(rows)));
      for (const row of rowsOfOthers(db, unrecognised)) ranked.push({ row });
    }
    const name = this.#name;
    return ranked
      .filter(({ row }) => name === undefined || isCalled(row.name, name))
      .sort((a, b) => compareQueues(a.row, b.row));
  }

  /** Reads every key of a recognised queue, also one that the search has not found. */
  async #describe({ row, queue }: Ranked): Promise<Queue> {
    if (queue === undefined) return row;
    const { db } = row;
    const { keys } = this.#owners.get(db)!;
    const counted = await countJobs(queue, keys, this.#nowMs());
    this.#counts.set(idOf(db, queue.name), counted);
    return {
      ...rowOfQueue(db, queue, counted, (key) => this.#lengthOf(db, key)),
      ...(await detailsOf(queue, counted, keys, this.#nowMs())),
      commonestFailure:
        counted.counts.failedCount === 0 ? null : await this.#failureOf(db, queue, keys),
    };
  }

  async #failureOf(
    db: number,
    queue: JobQueue,
    keys: MessageReader,
  ): Promise<CommonFailure | null> {
    const [id, atMs] = [idOf(db, queue.name), this.#nowMs()];
    const known = this.#failures.get(id) ?? {
      failure: await commonestFailure(queue, keys, atMs),
      atMs,
    };
    this.#failures.set(id, known);
    return known.failure;
  }

  #lengthOf(db: number, { key, type }: Candidate): number | undefined {
    const found = this.#known.get(idOf(db, key));
    return found?.type === type ? found.length : undefined;
  }

  async #measure(db: number, keys: readonly ByteString[]): Promise<void> {
    const [answer] = await this.#exchange(db, [HIDDEN.measureQueues.encode([...keys])]);
    const searchNumber = this.#search.number;
    const existing = HIDDEN.measureQueues.decode(answer);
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
}

/** Every library puts its prefix and a colon before the name. Braces only mark a hash tag. */
function isCalled(queue: ByteString, name: ByteString): boolean {
  const plain = (text: ByteString) => `:${text.replaceAll(/[{}]/g, '')}`;
  return plain(queue).endsWith(plain(name));
}

function idOf(db: number, key: ByteString): string {
  return `${db} ${key}`;
}
