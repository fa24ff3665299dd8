/**
 * The whole state at one moment, given out in parts while the store goes on.
 *
 * All of it is taken in one call: sessions that were copied later would know requests that the rows
 * do not have, and requests would count as answered that were never executed.
 */

import { MAX_SNAPSHOT_TABLE_ITEMS, SNAPSHOT_CHUNK_BYTES } from '../limits.js';
import type { Configuration } from '../membership.js';
import type { Ticket } from './model/ticket.js';
import { replySizeBytes } from './operations/replies.js';
import type { FrozenRows, RowsPart } from './table/frozen-rows.js';
import { RECORD_BYTES } from './model/record.js';
import { ticketBytes } from './locks.js';
import type { OneShot } from './one-shots.js';
import type { Session } from './sessions.js';

/** Everything that is not one of many. */
export interface StateHead {
  readonly kind: 'head';
  readonly sessionLimit: number;
  readonly oneShotLimit: number;
  /** See `OneShotTable.fallenIdx`. */
  readonly fallenIdx: number;
  readonly rowCount: number;
  readonly firstFreeRow: number;
  /** That of the last stop sign that counted; undefined if the members never changed. */
  readonly configuration: Configuration | undefined;
  /** It is absent at feature level 1, whose snapshots keep the bytes that older nodes read (O10). */
  readonly coordination?: Coordination | undefined;
}

export interface Coordination {
  readonly level: number;
  /** The log time. */
  readonly nowMs: number;
  /** The Unix time of the last clock entry; 0 if there was none. */
  readonly wallMs: number;
  readonly quotaBytes: number | undefined;
}

/** In this order: the head, then sessions, one-shots, tickets and rows, each in as many parts as it takes. */
export type StatePart =
  | StateHead
  | { readonly kind: 'sessions'; readonly sessions: readonly Session[] }
  | { readonly kind: 'oneShots'; readonly oneShots: readonly OneShot[] }
  | { readonly kind: 'tickets'; readonly tickets: readonly Ticket[] }
  | RowsPart;

export interface FrozenParts {
  readonly head: StateHead;
  /** Copies: the table changes its sessions in place. */
  readonly sessions: readonly Session[];
  readonly oneShots: readonly OneShot[];
  readonly tickets: readonly Ticket[];
  readonly rows: FrozenRows;
}

export class FrozenState {
  /** The entries below are in it. */
  readonly snapshotIdx: number;
  readonly #rows: FrozenRows;
  readonly #parts: Iterator<StatePart, undefined>;

  constructor(snapshotIdx: number, parts: FrozenParts) {
    this.snapshotIdx = snapshotIdx;
    this.#rows = parts.rows;
    this.#parts = partsOf(parts);
  }

  /** What is held in memory for it alone, besides the tables. */
  get keptBytes(): number {
    return this.#rows.keptBytes;
  }

  /** Takes a millisecond or two. Undefined behind the last part. */
  next(): StatePart | undefined {
    return this.#parts.next().value;
  }

  /** Nobody reads it any more. */
  thaw(): void {
    this.#rows.thaw();
  }
}

/** Smaller parts that hold the same, each with at most so many sessions, one-shots or rows. */
export function* splitPart(part: StatePart, count: number): Generator<StatePart, undefined> {
  switch (part.kind) {
    case 'head':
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
    case 'rows':
      yield* splitRows(part, count);
  }
}

function* splitRows(part: RowsPart, count: number): Generator<RowsPart> {
  const { firstRow, records, beside, expiries } = part;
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
    };
  }
}

function* partsOf({
  head,
  sessions,
  oneShots,
  tickets,
  rows,
}: FrozenParts): Generator<StatePart, undefined> {
  yield head;
  for (const some of slicesOf(sessions, (session) => replySizeBytes(session.lastReply))) {
    yield { kind: 'sessions', sessions: some };
  }
  for (const some of slicesOf(oneShots, (oneShot) => replySizeBytes(oneShot.reply))) {
    yield { kind: 'oneShots', oneShots: some };
  }
  for (const some of slicesOf(tickets, ticketBytes)) yield { kind: 'tickets', tickets: some };
  for (let part = rows.next(); part !== undefined; part = rows.next()) yield part;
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
