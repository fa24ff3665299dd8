/**
 * A point-in-time view of the whole state, which is read in parts while the store keeps changing.
 * The rows are the numbered slots that hold the keys and values, and the tickets are the holders
 * and waiters of locks.
 *
 * Everything is frozen in one call. If the sessions were copied later than the rows, they would
 * hold replies to requests whose effects the rows lack, and those writes would be lost.
 */

import { MAX_SNAPSHOT_TABLE_ITEMS, SNAPSHOT_CHUNK_BYTES } from '../../base/limits.ts';
import type { Configuration } from '../../base/membership.ts';
import type { AccessState } from './model/access.ts';
import type { Ticket } from './model/ticket.ts';
import { replySizeBytes } from './operations/replies.ts';
import type { FrozenRows, RowsPart } from './table/frozen-rows.ts';
import { RECORD_BYTES } from './model/record.ts';
import type { FrozenRedisData } from './redis/redis-data.ts';
import { fragmentsOf, type FragmentPart } from './redis/snapshot-fragments.ts';
import { redisParts, splitRedisPart, type RedisKeysPart } from './redis/snapshot-parts.ts';
import { ticketBytes } from './locks.ts';
import type { OneShot } from './one-shots.ts';
import type { Session } from './sessions.ts';

/** The scalar fields of the state, which form the first part of a snapshot. */
export interface StateHead {
  readonly kind: 'head';
  readonly sessionLimit: number;
  readonly oneShotLimit: number;
  /** The highest log index of a request whose idempotency key was evicted, or -1. */
  readonly evictedIdx: number;
  readonly rowCount: number;
  readonly firstFreeRow: number;
  /**
   * The configuration from the last effective stop sign; undefined if the members never changed.
   */
  readonly configuration: Configuration | undefined;
  /**
   * Absent at feature level 1, the log's original format, whose snapshots keep their bytes (O10).
   */
  readonly coordination?: Coordination | undefined;
  /** Absent while the access state is `NO_ACCESS`. */
  readonly access?: AccessState | undefined;
  /** The name of the user's machine whose state this is. Absent for the store. */
  readonly machineName?: string | undefined;
  /** See `KvStateMachine.stampMs`. Absent unless the cluster has been archived (Y1). */
  readonly stampMs?: number | undefined;
  /** See `KvStateMachine.replayWork`. Absent if it is 0. */
  readonly replayWork?: number | undefined;
}

export interface Coordination {
  readonly level: number;
  /** The log time: the replicated clock by which keys and locks expire. */
  readonly nowMs: number;
  /** The Unix time of the last entry that advanced the log time; 0 if there was none. */
  readonly wallMs: number;
  readonly quotaBytes: number | undefined;
}

/**
 * A piece of a snapshot. The order is: head, sessions, replies by idempotency key (`oneShots`),
 * tickets, rows, staged rows and Redis keys. A user's machine has `machineState` for the last four. Each
 * kind but the head may take several parts.
 */
export type StatePart =
  | StateHead
  | { readonly kind: 'sessions'; readonly sessions: readonly Session[] }
  | { readonly kind: 'oneShots'; readonly oneShots: readonly OneShot[] }
  | ContentPart;

/** A piece of a snapshot that belongs to the application. */
export type ContentPart =
  /** A piece of the encoded state of a user's machine. */
  | { readonly kind: 'machineState'; readonly bytes: Uint8Array }
  | { readonly kind: 'tickets'; readonly tickets: readonly Ticket[] }
  | RowsPart
  | StagedRowsPart
  | RedisKeysPart
  | FragmentPart;

/** Rows of the staged table. The head describes only the live table, so each part repeats these fields. */
export interface StagedRowsPart extends Pick<StateHead, 'rowCount' | 'firstFreeRow'> {
  readonly kind: 'stagedRows';
  readonly rows: RowsPart;
}

export interface FrozenTable extends Pick<StateHead, 'rowCount' | 'firstFreeRow'> {
  readonly rows: FrozenRows;
  /** The memory that is held only for this view, which is the whole table once that is dropped. */
  keptBytes(): number;
}

/** What the application contributes to the head of a snapshot. */
type ContentHead = Pick<StateHead, 'rowCount' | 'firstFreeRow'> & Pick<Coordination, 'quotaBytes'>;

/** The application's content at one index. */
export interface FrozenContent extends ContentHead {
  readonly parts: Iterable<ContentPart>;
  /** The memory that is held only for this view. */
  keptBytes(): number;
  thaw(): void;
}

export interface FrozenParts {
  readonly head: StateHead;
  /** Copies of the sessions, because the table modifies its own in place. */
  readonly sessions: readonly Session[];
  readonly oneShots: readonly OneShot[];
  readonly content: FrozenContent;
}

export class FrozenState {
  /** The state reflects all entries below this index. */
  readonly snapshotIdx: number;
  readonly #content: FrozenContent;
  readonly #parts: Iterator<StatePart, undefined>;

  constructor(snapshotIdx: number, parts: FrozenParts) {
    this.snapshotIdx = snapshotIdx;
    this.#content = parts.content;
    this.#parts = partsOf(parts);
  }

  /** The memory for old versions of rows that have changed since the freeze. */
  get keptBytes(): number {
    return this.#content.keptBytes();
  }

  /** Returns the next part, or undefined after the last. Takes a millisecond or two. */
  next(): StatePart | undefined {
    return this.#parts.next().value;
  }

  /** Releases the view, so that the store stops preserving old rows for it. */
  thaw(): void {
    this.#content.thaw();
  }
}

/** The content of the key-value store. */
export function frozenKeys(
  quotaBytes: number | undefined,
  tickets: readonly Ticket[],
  { live, staged }: Record<'live' | 'staged', FrozenTable>,
  redis: FrozenRedisData,
): FrozenContent {
  function* parts(): Generator<ContentPart> {
    for (const some of slicesOf(tickets, ticketBytes)) yield { kind: 'tickets', tickets: some };
    for (let rows = live.rows.next(); rows !== undefined; rows = live.rows.next()) yield rows;
    const { rowCount, firstFreeRow } = staged;
    for (let rows = staged.rows.next(); rows !== undefined; rows = staged.rows.next())
      yield { kind: 'stagedRows', rowCount, firstFreeRow, rows };
    for (const part of redisParts(redis.databases)) yield* fragmentsOf(part);
  }
  return {
    rowCount: live.rowCount,
    firstFreeRow: live.firstFreeRow,
    quotaBytes,
    parts: parts(),
    keptBytes: () => live.keptBytes() + staged.keptBytes() + redis.keptBytes(),
    thaw: () => {
      live.rows.thaw();
      staged.rows.thaw();
      redis.thaw();
    },
  };
}

/** Splits a part into equivalent smaller ones, each with at most `count` items. */
export function* splitPart(part: StatePart, count: number): Generator<StatePart, undefined> {
  switch (part.kind) {
    case 'head':
    case 'machineState':
    case 'fragment':
      yield part;
      return;
    case 'sessions':
      for (let at = 0; at < part.sessions.length; at += count) {
        yield { kind: 'sessions', sessions: part.sessions.slice(at, at + count) };
      }
      return;
    case 'oneShots':
      for (let at = 0; at < part.oneShots.length; at += count) {
        yield { kind: 'oneShots', oneShots: part.oneShots.slice(at, at + count) };
      }
      return;
    case 'tickets':
      for (let at = 0; at < part.tickets.length; at += count) {
        yield { kind: 'tickets', tickets: part.tickets.slice(at, at + count) };
      }
      return;
    case 'redisKeys':
      yield* splitRedisPart(part, count);
      return;
    case 'stagedRows':
      for (const rows of splitRows(part.rows, count)) yield { ...part, rows };
      return;
    case 'rows':
      yield* splitRows(part, count);
  }
}

function* splitRows(part: RowsPart, count: number): Generator<RowsPart> {
  const { firstRow, records, beside, expiries, unixTimes } = part;
  let besideEnd = 0;
  for (let at = 0; at * RECORD_BYTES < records.length; at += count) {
    const besideFrom = besideEnd;
    while (besideEnd < beside.length && beside[besideEnd]!.row < firstRow + at + count) besideEnd++;
    yield {
      kind: 'rows',
      firstRow: firstRow + at,
      records: records.subarray(at * RECORD_BYTES, (at + count) * RECORD_BYTES),
      beside: beside.slice(besideFrom, besideEnd),
      expiries: expiries?.subarray(at, at + count),
      unixTimes: unixTimes?.subarray(at, at + count),
    };
  }
}

function* partsOf({
  head,
  sessions,
  oneShots,
  content,
}: FrozenParts): Generator<StatePart, undefined> {
  yield head;
  for (const some of slicesOf(sessions, (session) => replySizeBytes(session.lastReply))) {
    yield { kind: 'sessions', sessions: some };
  }
  for (const some of slicesOf(oneShots, (oneShot) => replySizeBytes(oneShot.reply))) {
    yield { kind: 'oneShots', oneShots: some };
  }
  yield* content.parts;
  return undefined;
}

function* slicesOf<T>(items: readonly T[], sizeOf: (item: T) => number): Generator<readonly T[]> {
  let from = 0;
  let sizeBytes = 0;
  for (const [at, item] of items.entries()) {
    const itemBytes = sizeOf(item);
    const isFull =
      at - from === MAX_SNAPSHOT_TABLE_ITEMS || sizeBytes + itemBytes > SNAPSHOT_CHUNK_BYTES;
    if (isFull && at > from) {
      yield items.slice(from, at);
      from = at;
      sizeBytes = 0;
    }
    sizeBytes += itemBytes;
  }
  if (from < items.length) yield items.slice(from);
}
