/**
 * The JSON of the routes that read keys. Like api-types.ts, this file has only types, which the web page shares.
 * A ticket is one client's place in a lock, as a holder or a waiter.
 */

import type { PrefixUsage, Queue, QueuePart } from '../../features/queues/survey/index.ts';
import type { MeasuredKey } from '../../features/redis/key-readers/measure-keys.ts';

/** The request of `POST /api/keys`. */
export interface KeyQuery {
  /** Selects both keys and lock names. */
  readonly prefix: string;
  /** Replaces `prefix` by a pattern as in SCAN. The native keys are then listed with the Redis keys. */
  readonly pattern?: string | undefined;
  /** Lists only the keys that sort after this one. */
  readonly after?: string | undefined;
  /** Lists only this database. The native keys belong to database 0. */
  readonly redisDb?: number | undefined;
  readonly redisFrom?: RedisPosition | undefined;
  /** Set once the earlier pages have shown all keys of the other kind. */
  readonly only?: 'native' | 'redis' | undefined;
}

/** Where a page of Redis keys begins: after the first `skip` keys of one step of SCAN. */
export interface RedisPosition {
  readonly db: number;
  readonly cursor: number;
  readonly skip: number;
}

export interface KeyListing {
  readonly keys: readonly KeyRow[];
  /** The `after` of the next page, or undefined on the last page. */
  readonly next: string | undefined;
  readonly locks: readonly LockRow[];
  readonly hasMoreLocks: boolean;
  /** Undefined if the nodes are too old to have Redis keys, or the credential may not list them. */
  readonly redis?: RedisListing | undefined;
}

/** The keys that only Redis clients see. The strings of database 0 are native keys. */
export interface RedisListing {
  readonly keys: readonly RedisRow[];
  /** The `redisFrom` of the next page, or undefined on the last page. */
  readonly next: RedisPosition | undefined;
}

export interface RedisRow {
  readonly db: number;
  readonly key: ValuePreview;
  /** The `key` of a `KeyPageQuery`. */
  readonly exactKey: string;
  readonly type: 'string' | 'list' | 'set' | 'hash' | 'zset' | 'stream';
  /** The number of elements, or the bytes of a string. */
  readonly length: number;
  /**
   * The first elements: each a value, a field with its value, or a member with its score. A stream
   * has the id of its newest entry, followed by that entry's fields.
   */
  readonly elements: readonly (readonly ValuePreview[])[];
  /** Whether the key holds more than `elements` shows. */
  readonly hasMore: boolean;
  readonly ttlMs: number | undefined;
}

export interface KeyRow {
  readonly key: string;
  readonly value: ValuePreview;
  readonly version: number;
  /** The remaining time, or undefined if the key does not expire. */
  readonly ttlMs: number | undefined;
}

export interface ValuePreview {
  readonly kind: 'u64' | 'text' | 'bytes';
  /** The start of the value. A number is decimal, and bytes are hexadecimal. */
  readonly text: string;
  readonly isTruncated: boolean;
  /** The size of the whole value. */
  readonly sizeBytes: number;
}

export interface LockRow {
  readonly name: string;
  /** How many clients may hold the lock at once: more than one for a semaphore. */
  readonly limit: number;
  /** The first holders and the first waiters, in order of arrival. */
  readonly tickets: readonly TicketRow[];
  readonly holderCount: number;
  readonly waiterCount: number;
  /** The cluster's list ended at this lock, so the counts may be too low. */
  readonly isPartial: boolean;
}

export interface TicketRow {
  readonly id: number;
  /** The text with which the client identified itself. */
  readonly label: string;
  /** The fencing token of a holder, or undefined for a waiter. */
  readonly fence: number | undefined;
  /** The time until the ticket expires unless its client renews it. */
  readonly timeLeftMs: number;
}

/** `POST /api/key` responds with a `KeyPage`, or with null if the key does not exist. */
export interface KeyPageQuery {
  readonly db: number;
  /** The exact name, with one character for each byte. */
  readonly key: string;
  readonly cursor?: string | undefined;
  /** The key as it was when a page gave out the cursor. */
  readonly cursorOf?: Pick<MeasuredKey, 'type' | 'length'> | undefined;
}

export interface KeyPage extends MeasuredKey, Pick<RedisRow, 'elements' | 'ttlMs'> {
  readonly name: ValuePreview;
  /** True if the query had no cursor, or if the key has changed so that the cursor's page is gone. */
  readonly isFirst: boolean;
  readonly next: string | undefined;
  /** One for each element, if the key belongs to a known job library. */
  readonly jobNotes?: readonly JobNote[] | undefined;
}

export interface JobNote {
  /** The exact name of the hash of the job that the element stands for. */
  readonly jobKey?: string;
  /** The label is empty if the element's own field names the time. */
  readonly time?: { readonly atMs: number; readonly label: string };
}

export interface SurveyState {
  /** The Unix time at which the survey of the keys began. */
  readonly atMs: number;
  readonly keyCount: number;
  readonly isComplete: boolean;
}

/** The response of `POST /api/tree`. */
export interface PrefixTree {
  readonly survey: SurveyState;
  readonly rows: readonly PrefixUsage[];
}

export type Point = readonly [atMs: number, value: number];

export interface CollectionTrend extends Omit<MeasuredKey, 'sizeBytes'> {
  readonly name: ValuePreview;
  readonly trend: readonly Point[];
}

export interface Change {
  readonly by: number;
  readonly durationMs: number;
}

export interface QueueRow extends Omit<Queue, 'name' | 'parts'> {
  readonly name: ValuePreview;
  /** The trend and its change are those of the waiting and the overdue jobs together. */
  readonly trend: readonly Point[];
  readonly change: Change;
  /** The first of `partCount` parts, which exclude a library's bookkeeping. */
  readonly parts: readonly (Omit<QueuePart, 'name'> & { name: ValuePreview; change: Change })[];
  readonly partCount: number;
}

export interface QueueListing {
  /** The first of `queueCount` queues. */
  readonly rows: readonly QueueRow[];
  readonly queueCount: number;
  readonly skippedKeyCount: number;
  /** The first search has not ended yet. */
  readonly isSearching: boolean;
}

export interface SlowEntry {
  readonly id: number;
  readonly atMs: number;
  readonly durationMs: number;
  readonly args: readonly ValuePreview[];
}

/** The response of `POST /api/overview`. */
export interface OverviewFigures {
  /** The milliseconds that the dashboard's own linearizable reads took. */
  readonly latencies: readonly Point[];
  readonly slowLog: readonly SlowEntry[];
  readonly queues: QueueListing;
}
