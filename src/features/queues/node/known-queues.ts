/** Finds the job queues of the applied state, and notes from which of them the workers take jobs. */

import { copyOf, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_KEY_BYTES } from '../../../core/base/limits.ts';
import { MAX_WATCHED_QUEUES } from '../settings.ts';
import {
  addQueue,
  keysOfQueue,
  ownersOf,
  type Candidate,
  type JobQueue,
  type WorkerReader,
} from '../job-queues/index.ts';
import type { KvStateMachine } from '../../../core/store/kv/index.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import { thinOut } from '../../redis/engine/batch/queue-keys.ts';
import type { QueueTimers } from './queue-timers.ts';
import type { Slices } from './slices.ts';
import { digestOf, MAX_UNRECOGNISED_LISTS, type WorkerRecord } from './worker-record.ts';

export interface KnownQueue {
  readonly db: number;
  readonly digest: string;
  queue: JobQueue;
  /** Whether a worker has taken a job since the last reading. */
  isTakenFrom: boolean;
  hasHadWorker: boolean;
  /** When the queue last had a key or a worker's attention. Undefined before its first reading. */
  seenAtMs?: number;
  /** Undefined before the queue's first reading. */
  timers?: QueueTimers;
}

/** What the steps of one reading share. */
export interface Reading {
  readonly slices: Slices;
  readonly record: WorkerRecord;
  readonly keysOf: (db: number) => WorkerReader;
}

/** Every library takes a waiting job with one of these, or with a command that reports the same event. */
const POPS = new Set(['lpop', 'rpop', 'zpopmin']);
const PAGE_KEYS = 500;
/** If a page has more unknown keys than this, only the longest of each shape are examined. */
const MAX_EXAMINED_KEYS = 250;
const KEYS_PER_STEP = 20;
/** In a store with very many lists, the next reading continues the search after this much work. */
const SEARCH_MS = 100;

export class KnownQueues {
  readonly #state: Pick<KvStateMachine, 'store'>;
  readonly #byDigest = new Map<string, KnownQueue>();
  /** The owners of the keys, by database. */
  readonly #owners = byDatabase<KnownQueue>();
  /** The unknown keys from which clients have popped, with their digests, by database. The oldest is first. */
  readonly #popped = byDatabase<string>();
  #db = 0;
  #cursor = 0;

  constructor(state: Pick<KvStateMachine, 'store'>) {
    this.#state = state;
  }

  get all(): KnownQueue[] {
    return [...this.#byDigest.values()];
  }

  /**
   * The length of a queue cannot show its progress, because jobs may arrive as fast as they leave. Nor
   * can the log, which omits a job that is added and taken in one entry.
   */
  readonly onEvent = (event: string, db: number, key: ByteString): void => {
    const isPop = POPS.has(event);
    if ((!isPop && event !== 'zrem') || db >= REDIS_DATABASES) return;
    const owner = this.#owners[db]!.get(key);
    if (owner !== undefined) owner.isTakenFrom ||= takesJob(owner.queue, key, isPop);
    else if (isPop) this.#notePopped(db, key);
  };

  forget(known: KnownQueue): void {
    this.#byDigest.delete(known.digest);
    for (const { key } of keysOfQueue(known.queue)) this.#owners[known.db]!.delete(key);
  }

  async search(reading: Reading): Promise<void> {
    const { slices, record } = reading;
    for (const [db, popped] of this.#popped.entries()) {
      for (const digest of popped.values()) record.noteList(digest);
      await this.#examinePopped(db, [...popped.keys()], reading);
    }
    const untilMs = slices.usedMs + SEARCH_MS;
    do {
      const db = this.#db;
      await this.#examine(db, await slices.run(() => this.#nextPage(record)), reading);
    } while ((this.#db !== 0 || this.#cursor !== 0) && slices.usedMs < untilMs);
  }

  #notePopped(db: number, key: ByteString): void {
    const popped = this.#popped[db]!;
    if (popped.has(key) || key.length > MAX_KEY_BYTES) return;
    if (popped.size >= MAX_UNRECOGNISED_LISTS) popped.delete(popped.keys().next().value!);
    popped.set(copyOf(key), digestOf(db, key));
  }

  /** These keys need not wait for the search, which can take many readings. */
  async #examinePopped(db: number, keys: ByteString[], reading: Reading): Promise<void> {
    const reader = reading.keysOf(db);
    const lists: Candidate[] = [];
    for (const key of keys)
      if ((await reader.length(key, 'list')) > 0) lists.push({ key, type: 'list' });
    await this.#examine(db, lists, reading);
  }

  /** Returns the unknown keys of the next page that are worth examining, and advances the search. */
  #nextPage(record: WorkerRecord): Candidate[] {
    const db = this.#db;
    const { items, cursor } = this.#state.store.redis
      .database(db)
      .queuePage(this.#cursor, PAGE_KEYS);
    this.#cursor = cursor;
    if (cursor === 0) this.#db = (db + 1) % REDIS_DATABASES;
    const unknown = items
      .filter(({ key }) => key.length <= MAX_KEY_BYTES && !this.#owners[db]!.has(key))
      .map((found) => ({ ...found, groups: [] }));
    const longest = new Set(thinOut(unknown, MAX_EXAMINED_KEYS));
    return unknown
      .filter((found) => longest.has(found) || record.has(digestOf(db, found.key)))
      .map(({ key, type }) => ({ key: copyOf(key), type }));
  }

  async #examine(db: number, candidates: Candidate[], { keysOf }: Reading): Promise<void> {
    while (candidates.length > 0) {
      const step = candidates
        .splice(0, KEYS_PER_STEP)
        .filter(({ key }) => !this.#owners[db]!.has(key));
      for (const owner of await ownersOf(step, keysOf(db)))
        if (typeof owner === 'object') this.#add(db, owner);
    }
  }

  #add(db: number, queue: JobQueue): void {
    const digest = digestOf(db, queue.name);
    const old = this.#byDigest.get(digest);
    if (old === undefined && this.#byDigest.size >= MAX_WATCHED_QUEUES) return;
    const known = old ?? { db, digest, queue, isTakenFrom: false, hasHadWorker: false };
    const merged = new Map([[queue.name, known.queue]]);
    addQueue(merged, queue);
    known.queue = merged.get(queue.name)!;
    this.#byDigest.set(digest, known);
    for (const { key } of keysOfQueue(known.queue)) {
      this.#owners[db]!.set(key, known);
      if (this.#popped[db]!.delete(key) && takesJob(known.queue, key, true))
        known.hasHadWorker = true;
    }
  }
}

/** Producers remove delayed jobs too, so that counts only for a set such as Sidekiq's `schedule`, which has no waiting jobs. */
function takesJob({ stores }: JobQueue, key: ByteString, isPop: boolean): boolean {
  const waiting = stores.filter(({ state }) => state === 'waiting');
  return waiting.length === 0 || (isPop && waiting.some((store) => store.key === key));
}

function byDatabase<Value>(): Map<ByteString, Value>[] {
  return Array.from({ length: REDIS_DATABASES }, () => new Map<ByteString, Value>());
}
