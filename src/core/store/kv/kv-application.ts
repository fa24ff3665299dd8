/**
 * The key-value store as an application of the state machine: keys, locks and the quota, with the
 * queries on them. A ticket is one client's place in a lock's queue, as a holder or a waiter.
 */

import { assert } from '../../base/assert.ts';
import { SlabCopies } from '../../base/codec/slab-copies.ts';
import type { Application, LogTime } from './application.ts';
import type { Digest } from './digest.ts';
import { redisEntryOf, wrongTypeOf } from './execute/shared-key-space.ts';
import { OperationExecutor } from './operation-executor.ts';
import {
  frozenKeys,
  type ContentPart,
  type FrozenContent,
  type FrozenTable,
  type StateHead,
} from './frozen-state.ts';
import { Locks } from './locks.ts';
import { estimateMemory, tableBytes, type MemoryUse } from './memory-use.ts';
import { isVolatile, type SpaceUse, type KeyPool } from './model/eviction.ts';
import type { Expiry } from './model/expiry.ts';
import { HIGHEST_LEVEL, BASE_LEVEL } from './model/format-constants.ts';
import { RECORD_BYTES } from './model/record.ts';
import type { RowPage, RowRange, ScanRange, ScanResult } from './model/scan.ts';
import { NO_OBSERVER, type StateObserver } from './state-observer.ts';
import type { Ticket, TicketState } from './model/ticket.ts';
import type { VersionedValue } from './model/value.ts';
import type { Command, OperationReply } from './operations/command.ts';
import { keysOf, type ApplicationOperation } from './operations/index.ts';
import { isMachineOperation } from './operations/machine.ts';
import type { WrongType } from './operations/replies.ts';
import { EffectApplier } from './apply-effects.ts';
import { policiesOf } from './redis/eviction.ts';
import { RedisData } from './redis/redis-data.ts';
import { loadRedisPart, redisParts, writeRedisPart } from './redis/snapshot-parts.ts';
import { Store } from './store.ts';
import type { StringValue } from './model/paged-string.ts';
import { workOfCopy } from './model/replay-work.ts';

/**
 * The approximate size of a free row (the slot of a deleted key) in a snapshot, from feature level
 * 2 on.
 */
const SPARSE_ROW_BYTES = 3;

export class KvApplication implements Application {
  readonly highestLevel = HIGHEST_LEVEL;
  #observer: StateObserver = NO_OBSERVER;
  readonly #hashSeed: number | undefined;
  #store!: Store;
  /** From feature level 8 on, the native strings in the staging area of a replacement. */
  #staged!: Store;
  #locks!: Locks;
  #redis!: RedisData;
  #executor!: OperationExecutor;
  #isLoading = false;
  /** Holds the binary values that queries return, which are dropped once they are sent. */
  readonly #copies = new SlabCopies();

  constructor(hashSeed: number | undefined) {
    this.#hashSeed = hashSeed;
    this.#reset(undefined);
  }

  /** The Redis keys that are not native strings. Loading a snapshot replaces the object. */
  get redis(): RedisData {
    return this.#redis;
  }

  /** The staged strings. Only a tool that builds a state without a log may write them. */
  get staged(): Pick<Store, 'usedBytes' | 'setWithLifetime'> {
    return this.#staged;
  }

  /** The number of native keys. */
  get keyCount(): number {
    return this.#store.size;
  }

  /** The size of all string and binary values in bytes, plus that of long keys in characters. */
  get valueLength(): number {
    return this.#store.rows.besideLength;
  }

  /** Grows with each key that is added. It is not replicated, and loading a snapshot resets it. */
  get addedKeyCount(): number {
    return this.#store.addedKeyCount;
  }

  get quotaBytes(): number | undefined {
    return this.#executor.quotaBytes;
  }

  /** What all keys and tickets count under the quota. */
  get usedBytes(): number {
    return this.#executor.usedBytes;
  }

  /** What the native keys count under the quota. */
  get nativeBytes(): number {
    return this.#store.usedBytes;
  }

  /** What the keys that the policies may evict count under the quota, and take in memory. */
  get evictable(): SpaceUse {
    const sum = { sizeBytes: 0, memoryBytes: 0, heapBytes: 0 };
    for (const [db, policy] of policiesOf(this.#redis)) {
      for (const table of [this.#redis.database(db), ...(db === 0 ? [this.#store] : [])]) {
        const pool = table.poolOf(isVolatile(policy));
        sum.sizeBytes += pool?.sizeBytes ?? 0;
        sum.memoryBytes += pool?.memoryBytes ?? 0;
        sum.heapBytes += pool?.heapBytes ?? 0;
      }
    }
    return sum;
  }

  get expiringKeyCount(): number {
    return this.#store.expiries.size;
  }

  get ticketCount(): number {
    return this.#locks.ticketCount;
  }

  /** Whether a TTL may be waiting for the clock entry that starts it. */
  get hasUnstartedTtls(): boolean {
    return (
      this.#store.expiries.hasUnstarted ||
      this.#staged.expiries.hasUnstarted ||
      this.#locks.expiries.hasUnstarted ||
      this.#redis.hasUnstartedTtls
    );
  }

  /** The earliest deadline of a key or a ticket, in log time; Infinity if there is none. */
  get nextDeadlineMs(): number {
    const ofKeys = this.#store.expiries.nextDeadlineMs ?? Infinity;
    return Math.min(
      ofKeys,
      this.#staged.expiries.nextDeadlineMs ?? Infinity,
      this.#locks.expiries.nextDeadlineMs ?? Infinity,
      this.#redis.nextDeadlineMs,
    );
  }

  /** Replaces the observer. */
  observe(observer: StateObserver): void {
    this.#observer = this.#store.observer = observer;
  }

  execute(operation: ApplicationOperation, index: number): OperationReply {
    assert(!isMachineOperation(operation), "the store's log holds no command of a machine");
    return this.#executor.execute(operation, index);
  }

  /** An operation that reads a large value and leaves it in place can be repeated with small entries. */
  replayWorkOf(operation: ApplicationOperation, reply: OperationReply): number {
    if (
      reply.kind === 'stored' ||
      reply.kind === 'number' ||
      reply.kind === 'swapped' ||
      reply.kind === 'touched'
    )
      return 0;
    return keysOf(operation).reduce(
      (sum, key) => sum + workOfCopy(this.#store.valueBytesOf(key)),
      0,
    );
  }

  /** Prepares the encoded Redis effects of the entry at `index`. The leader has checked the quota. */
  beginEffects(effects: Uint8Array, index: number, level: number): EffectApplier {
    this.#observer.onRedisEntry?.(index);
    const target = { store: this.#store, staged: this.#staged, redis: this.#redis, level };
    return new EffectApplier(target, effects, index);
  }

  /** Starts about `count` TTLs ahead of `advance`, and returns false if more may be left. */
  startTtls(nowMs: number, count: number): boolean {
    return (
      this.#store.expiries.start(nowMs, count) < count &&
      this.#staged.expiries.start(nowMs, count) < count &&
      this.#redis.startKeyTtls(nowMs, count) &&
      this.#redis.startFieldTtls(nowMs, count)
    );
  }

  advance({ nowMs }: LogTime, index: number): void {
    this.#executor.nowMs = nowMs;
    this.#store.advance(nowMs, index);
    this.#staged.advance(nowMs, index);
    this.#locks.advance(nowMs, index);
    this.#redis.advance(nowMs, (db, key) => {
      this.#observer.onEffect?.(index, { kind: 'drop', db, key, isExpired: true });
    });
    this.#redis.advanceFields(nowMs, (db, key, isGone, fieldCount) => {
      this.#observer.onFieldsExpired?.(db, fieldCount);
      const edit = { kind: 'hashEnd', beforeMs: nowMs } as const;
      this.#observer.onEffect?.(index, { kind: 'edit', db, key, edit });
      if (isGone) this.#observer.onEffect?.(index, { kind: 'drop', db, key, isExpired: false });
    });
  }

  /** Prefetches the keys of the next commands into the CPU cache. Does not change the state. */
  readAhead(commands: readonly Command[]): void {
    if (!this.#store.isLarge) return;
    const keys: string[] = [];
    for (const command of commands) {
      if (command.kind !== 'request' && command.kind !== 'oneShot') continue;
      const { operation } = command;
      if ('key' in operation) keys.push(operation.key);
      else keys.push(...keysOf(operation));
    }
    this.#store.readAhead(keys);
  }

  /** Like `readAhead`, for keys that `get` is about to be called with, in this order. */
  readKeysAhead(keys: readonly string[]): void {
    if (this.#store.isLarge) this.#store.readAhead(keys);
  }

  /** The key's current value and version. */
  get(key: string): VersionedValue | undefined {
    return this.#store.get(key, this.#copies);
  }

  /** See `Store.stringOf`. */
  stringOf(key: string): StringValue | undefined {
    return this.#store.stringOf(key);
  }

  expiryOf(key: string): Expiry {
    return this.#store.expiryOf(key);
  }

  /** See `Lifetime.unixMs`. */
  unixTimeOf(key: string): number | undefined {
    return this.#store.unixTimeOf(key);
  }

  /** Like `expiryOf`, but also for a key that holds a Redis collection. */
  expiryOfAnyType(key: string): Expiry {
    return redisEntryOf(this.#redis, key)?.expiry ?? this.expiryOf(key);
  }

  /** Why the key cannot be read or written, if it holds a Redis collection. */
  wrongTypeOf(key: string): WrongType | undefined {
    return wrongTypeOf(this.#redis, key);
  }

  /**
   * A ticket's id is the index of the entry that creates it. If that entry is not applied yet, the
   * ticket is reported as gone.
   */
  stateOfTicket(id: number): TicketState {
    return this.#locks.stateOf(id);
  }

  /** The name of the ticket's lock; undefined if the ticket is gone. */
  lockOfTicket(id: number): string | undefined {
    return this.#locks.nameOf(id);
  }

  /** Whether a ticket that is due at this log time passes the test. */
  hasDueTicket(nowMs: number, test: (ticket: Ticket) => boolean): boolean {
    return this.#locks.hasDue(nowMs, test);
  }

  /** At most `limit` tickets of the locks under a prefix, by name and then in order of arrival. */
  listTickets(prefix: string, limit: number): readonly Ticket[] {
    return this.#locks.list(prefix, limit);
  }

  /**
   * Returns items in the order of their keys' UTF-8 bytes, or in reverse, within the limits of one
   * response.
   */
  scan(bounds: ScanRange): ScanResult {
    return this.#store.scan(bounds, this.#copies);
  }

  /** The native keys, or those with a TTL, for eviction. Undefined if there are none. */
  poolOf(isExpiringOnly: boolean): KeyPool | undefined {
    return this.#store.poolOf(isExpiringOnly);
  }

  /** Returns keys in the order of their rows, which needs no sorting. */
  listRows(range: RowRange): RowPage {
    return this.#store.listRows(range);
  }

  /**
   * Does the work of sorting about this many keys into the order that scans need. Returns false if
   * all are sorted. While a snapshot is loading, it does nothing and returns true. A bulk sort also
   * pauses once `isSliceOver` returns true.
   */
  sortKeys(atMost: number, isSliceOver?: () => boolean): boolean {
    // One sort of the complete state is much faster than sorting it while it arrives.
    return this.#isLoading || this.#store.sortKeys(atMost, isSliceOver);
  }

  contentBytes(level: number): number {
    const rowBytes = storedBytesOf(this.#store, level) + storedBytesOf(this.#staged, level);
    return rowBytes + this.#redis.storedBytes;
  }

  memoryUse(replyBytes: number): MemoryUse {
    return estimateMemory(this.#store, this.#staged, this.#locks, this.#redis, replyBytes);
  }

  freeze(): FrozenContent {
    const tables = {
      live: this.#freezeTable(this.#store),
      staged: this.#freezeTable(this.#staged),
    };
    return frozenKeys(this.quotaBytes, this.#locks.copyTickets(), tables, this.#redis.freeze());
  }

  #freezeTable(table: Store): FrozenTable {
    const source = table.rows;
    const [rows, sizeBytes] = [source.freeze(), Math.ceil(tableBytes(table))];
    const isDropped = (): boolean => source !== this.#store.rows && source !== this.#staged.rows;
    const keptBytes = (): number => rows.keptBytes + (isDropped() ? sizeBytes : 0);
    return { rows, rowCount: source.rowCount, firstFreeRow: source.firstFreeRow, keptBytes };
  }

  beginLoading(head: StateHead): void {
    this.#isLoading = true;
    this.#reset(head.coordination?.quotaBytes);
    this.#executor.nowMs = head.coordination?.nowMs ?? 0;
    this.#store.expect(head);
  }

  load(part: ContentPart): void {
    assert(part.kind !== 'machineState', "the store's snapshot holds no state of a machine");
    if (part.kind === 'rows') this.#store.load(part);
    else if (part.kind === 'stagedRows') {
      if (part.rows.firstRow === 0) this.#staged.expect(part);
      this.#staged.load(part.rows);
    } else if (part.kind === 'redisKeys') loadRedisPart(this.#redis, part);
    else if (part.kind === 'tickets') for (const ticket of part.tickets) this.#locks.add(ticket);
  }

  endLoading(appliedIdx: number): void {
    this.#isLoading = false;
    this.#observer.onLoaded(appliedIdx);
  }

  digestContent(digest: Digest): void {
    digestTable(digest, this.#store);
    if (this.#staged.size > 0) digestTable(digest.text('staged'), this.#staged);
    // A state without Redis keys has no such parts, so it keeps its digest (O5).
    for (const part of redisParts(this.#redis.storedKeys())) {
      digest.encoded({ write: writeRedisPart }, part);
    }
  }

  digestCoordination(digest: Digest): void {
    digest.number(this.quotaBytes ?? 0).number(this.#locks.ticketCount);
    for (const { id, name, limit, ttlMs, label, expiry, fence = 0 } of this.#locks.copyTickets()) {
      digest.number(id).text(name).number(limit).number(ttlMs).text(label).number(fence);
      digestExpiry(digest, expiry);
    }
  }

  /** Drops all keys and locks. */
  #reset(quotaBytes: number | undefined): void {
    this.#store = new Store(this.#hashSeed);
    this.#store.observer = this.#observer;
    this.#locks = new Locks((ticket) => this.#observer.onTicket(ticket));
    this.#staged = new Store(this.#hashSeed);
    this.#redis = new RedisData(this.#staged);
    this.#executor = new OperationExecutor(this.#store, this.#locks, this.#redis, quotaBytes);
  }
}

/** The approximate size of a table in a snapshot. */
function storedBytesOf({ rows, size }: Store, level: number): number {
  const freeRowBytes = level === BASE_LEVEL ? RECORD_BYTES : SPARSE_ROW_BYTES;
  return size * RECORD_BYTES + (rows.rowCount - size) * freeRowBytes + rows.besideLength;
}

function digestTable(digest: Digest, store: Store): void {
  digest.number(store.size);
  for (const { key, value, version } of store.entries()) {
    digest.text(key).versionedValue({ value, version });
    digestExpiry(digest, store.expiryOf(key));
    const unixMs = store.unixTimeOf(key);
    if (unixMs !== undefined) digest.text('at').number(unixMs);
  }
}

/** A key without an expiry adds nothing, so that logs of level 1 keep their digests (O5). */
function digestExpiry(digest: Digest, expiry: Expiry): void {
  if (expiry !== 0) digest.text(expiry < 0 ? 'ttl' : 'deadline').number(Math.abs(expiry));
}
