/**
 * The replicated state machine, which applies log entries and returns their replies.
 *
 * It depends on the log alone: the same entries produce the same replies and state on every node,
 * regardless of clocks, batching or restarts. `appliedIdx` is exclusive, like all indices. Entry 0
 * sets the capacities of the two tables that detect retries: one for sessions, and one for requests
 * with an idempotency key ("one-shots"). Only this class decides whether a command is new, stale or
 * expired (C2).
 *
 * Time advances only through clock entries, which the leader appends. The feature level is a number
 * in the log that says which operations and formats all nodes support. A ticket is one client's
 * place in a lock's queue, as a holder or a waiter.
 */

import { assert, unreachable } from '../assert.js';
import type { Configuration } from '../membership.js';
import type { Command, CommandReply } from './operations/command.js';
import type { VersionedValue } from './model/value.js';
import { Digest } from './digest.js';
import { RECORD_BYTES } from './model/record.js';
import { FrozenState, type Coordination, type StatePart } from './frozen-state.js';
import { estimateMemory, type MemoryUse } from './memory-use.js';
import { nonceKey } from './model/nonce.js';
import { OneShotTable } from './one-shots.js';
import { SessionTable } from './sessions.js';
import { Store } from './store.js';
import type { ScanBounds, ScanResult } from './model/scan.js';
import { Executor } from './executor.js';
import { Locks } from './locks.js';
import type { Expiry } from './model/expiry.js';
import { BASE_LEVEL, MAX_SESSION_REPLY_BYTES } from './model/format-constants.js';
import { NO_OBSERVER, type StateObserver } from './model/state-observer.js';
import type { Ticket, TicketState } from './model/ticket.js';
import { keysOf, type Operation } from './operations/index.js';

interface Tables {
  readonly sessions: SessionTable;
  readonly oneShots: OneShotTable;
}

/**
 * The approximate size of a free row (the slot of a deleted key) in a snapshot, from feature level
 * 2 on.
 */
const SPARSE_ROW_BYTES = 3;
const CONFIGURED: CommandReply = { kind: 'configured' };

export class KvStateMachine {
  #observer: StateObserver = NO_OBSERVER;
  readonly #hashSeed: number | undefined;
  #store!: Store;
  #locks!: Locks;
  #executor!: Executor;
  #level = BASE_LEVEL;
  #nowMs = 0;
  #wallMs = 0;
  /** Undefined until entry 0 has set their limits. */
  #tables: Tables | undefined;
  #appliedIdx = 0;
  #isLoading = false;
  /**
   * The configuration from the last effective stop sign; undefined if the members never changed.
   */
  #configuration: Configuration | undefined;

  /**
   * `hashSeed` is a 32-bit integer for the hash table. It has no effect on the replicated state.
   */
  constructor(hashSeed?: number) {
    this.#hashSeed = hashSeed;
    this.#reset(undefined);
  }

  /** How many entries of the log have been applied; the next one has this index. */
  get appliedIdx(): number {
    return this.#appliedIdx;
  }

  get keyCount(): number {
    return this.#store.size;
  }

  /** The size of all string and binary values in bytes, plus that of long keys in characters. */
  get valueLength(): number {
    return this.#store.rows.besideLength;
  }

  /** The approximate size of the keys and values in a snapshot. */
  get contentBytes(): number {
    const freeRowCount = this.#store.rows.rowCount - this.keyCount;
    const freeRowBytes = this.#level === BASE_LEVEL ? RECORD_BYTES : SPARSE_ROW_BYTES;
    return this.keyCount * RECORD_BYTES + freeRowCount * freeRowBytes + this.valueLength;
  }

  get memoryUse(): MemoryUse {
    return estimateMemory(this.#store, this.#locks, this.#tables?.sessions.replyBytes ?? 0);
  }

  /** Grows with each key that is added. It is not replicated, and loading a snapshot resets it. */
  get addedKeyCount(): number {
    return this.#store.addedKeyCount;
  }

  get sessionCount(): number {
    return this.#tables?.sessions.size ?? 0;
  }

  /** The feature level that the log has reached. */
  get level(): number {
    return this.#level;
  }

  /** The log time: the latest time of all clock entries that were applied. */
  get nowMs(): number {
    return this.#nowMs;
  }

  get quotaBytes(): number | undefined {
    return this.#executor.quotaBytes;
  }

  /** What the keys and tickets count under the quota. */
  get usedBytes(): number {
    return this.#executor.usedBytes;
  }

  get expiringKeyCount(): number {
    return this.#store.expiries.size;
  }

  get ticketCount(): number {
    return this.#locks.ticketCount;
  }

  /** Whether a TTL may be waiting for the clock entry that starts it. */
  get hasUnstartedTtls(): boolean {
    return this.#store.expiries.hasUnstarted || this.#locks.expiries.hasUnstarted;
  }

  /** The earliest deadline of a key or a ticket, in log time; Infinity if there is none. */
  get nextDeadlineMs(): number {
    const ofKeys = this.#store.expiries.nextDeadlineMs ?? Infinity;
    return Math.min(ofKeys, this.#locks.expiries.nextDeadlineMs ?? Infinity);
  }

  /** Replaces the observer. */
  observe(observer: StateObserver): void {
    this.#observer = this.#store.observer = observer;
  }

  /** Applies the entry at `index`, which must be the next one, and returns its reply. */
  apply(index: number, command: Command): CommandReply {
    assert(index === this.#appliedIdx, 'entries are applied in log order');
    const reply = this.#applyCommand(index, command);
    this.#appliedIdx = index + 1;
    return reply;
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

  /** The key's value and version at `appliedIdx`. */
  get(key: string): VersionedValue | undefined {
    return this.#store.get(key);
  }

  expiryOf(key: string): Expiry {
    return this.#store.expiryOf(key);
  }

  /**
   * A ticket's id is the index of the entry that creates it. If that entry is not applied yet, the
   * ticket is reported as gone.
   */
  stateOfTicket(id: number): TicketState {
    return this.#locks.stateOf(id);
  }

  /** At most `limit` tickets of the locks under a prefix, by name and then in order of arrival. */
  listTickets(prefix: string, limit: number): readonly Ticket[] {
    return this.#locks.list(prefix, limit);
  }

  /** Whether an operation on one key would exceed the quota if it were the next entry. */
  exceedsQuota(operation: Operation): boolean {
    return !this.#isLoading && this.#executor.exceedsQuota(operation, this.#appliedIdx);
  }

  /** Returns items in the order of their keys' UTF-8 bytes, within the limits of one response. */
  scan(bounds: ScanBounds): ScanResult {
    return this.#store.scan(bounds);
  }

  /** The stored reply of a repeated command. Undefined does not mean that the command is new. */
  findReply(command: Command): CommandReply | undefined {
    // While loading, a stored reply must not be given before its effect is in the state (P8).
    if (this.#isLoading) return undefined;
    if (command.kind === 'request') {
      return this.#tables?.sessions.findReply(command.sessionId, command.sequence);
    }
    return command.kind === 'oneShot'
      ? this.#tables?.oneShots.find(nonceKey(command.nonce))
      : undefined;
  }

  /**
   * Sorts at most this many keys into the order that scans need. Returns false if all are sorted.
   */
  sortKeys(atMost: number): boolean {
    // One sort of the complete state is much faster than sorting it while it arrives.
    return this.#isLoading || this.#store.sortKeys(atMost);
  }

  /** Canonical fingerprint of the whole state and `appliedIdx`: 16 hex digits. */
  digest(): string {
    const digest = new Digest().number(this.#appliedIdx).number(this.#store.size);
    for (const { key, value, version } of this.#store.entries()) {
      digest.text(key).versionedValue({ value, version });
      digestExpiry(digest, this.#store.expiryOf(key));
    }
    if (this.#tables !== undefined) digestTables(digest, this.#tables);
    const coordination = this.#coordination;
    if (coordination !== undefined) digestCoordination(digest, coordination, this.#locks);
    return digest.hex();
  }

  /**
   * Returns a view of the current state that can be read while further entries are applied. Writes
   * cost more until it is thawed.
   */
  freeze(): FrozenState {
    const tables = this.#tables;
    assert(tables !== undefined && !this.#isLoading, 'there is a state that can be frozen');
    const { sessions, oneShots } = tables;
    const { rows } = this.#store;
    const coordination = this.#coordination;
    return new FrozenState(this.#appliedIdx, {
      head: {
        kind: 'head',
        sessionLimit: sessions.limit,
        oneShotLimit: oneShots.limit,
        evictedIdx: oneShots.evictedIdx,
        rowCount: rows.rowCount,
        firstFreeRow: rows.firstFreeRow,
        configuration: this.#configuration,
        ...(coordination && { coordination }),
      },
      sessions: Array.from(sessions.sessions(), (session) => ({ ...session })),
      oneShots: [...oneShots.oneShots()],
      tickets: this.#locks.copyTickets(),
      rows: rows.freeze(),
    });
  }

  /**
   * Whether a snapshot is partly loaded. `appliedIdx` keeps its old value meanwhile, and the state
   * must not be read.
   */
  get isLoading(): boolean {
    return this.#isLoading;
  }

  /** Loads the next part of a snapshot. The first part, its head, discards the current state. */
  load(part: StatePart): void {
    if (part.kind === 'head') {
      const { sessionLimit, oneShotLimit, evictedIdx } = part;
      this.#isLoading = true;
      this.#configuration = part.configuration;
      this.#reset(part.coordination);
      this.#store.expect(part);
      this.#tables = {
        sessions: new SessionTable(sessionLimit),
        oneShots: new OneShotTable(oneShotLimit, evictedIdx),
      };
      return;
    }
    assert(this.#isLoading && this.#tables !== undefined, 'a state begins with its head');
    switch (part.kind) {
      case 'sessions':
        this.#tables.sessions.load(part.sessions);
        return;
      case 'oneShots':
        this.#tables.oneShots.load(part.oneShots);
        return;
      case 'tickets':
        for (const ticket of part.tickets) this.#locks.add(ticket);
        return;
      case 'rows':
        this.#store.load(part);
        return;
    }
  }

  /** Finishes loading a snapshot that reflects all entries below `appliedIdx`. */
  endLoading(appliedIdx: number): void {
    assert(this.#isLoading, 'a state was loaded');
    this.#isLoading = false;
    this.#appliedIdx = appliedIdx;
    this.#observer.onLoaded(appliedIdx);
  }

  get #coordination(): Coordination | undefined {
    if (this.#level === BASE_LEVEL) return undefined;
    const { level, nowMs, quotaBytes } = this;
    return { level, nowMs, wallMs: this.#wallMs, quotaBytes };
  }

  /** Drops all keys and locks, and takes the level, time and quota from `coordination`. */
  #reset(coordination: Coordination | undefined): void {
    this.#store = new Store(this.#hashSeed);
    this.#store.observer = this.#observer;
    this.#locks = new Locks((ticket) => this.#observer.onTicket(ticket));
    this.#executor = new Executor(this.#store, this.#locks, coordination?.quotaBytes);
    this.#level = coordination?.level ?? BASE_LEVEL;
    this.#nowMs = coordination?.nowMs ?? 0;
    this.#wallMs = coordination?.wallMs ?? 0;
  }

  #applyCommand(index: number, command: Command): CommandReply {
    if (command.kind === 'configure') return this.#configure(command);
    const tables = this.#tables;
    assert(tables !== undefined, 'entry 0 sets the limits, before any other');
    switch (command.kind) {
      case 'stopSign': {
        // Ignore a stop sign for a configuration that has ended. A later leader may adopt one
        // (H23).
        const inForce = this.#configuration?.configurationId ?? command.ends;
        if (command.ends === inForce) this.#configuration = command.next;
        return CONFIGURED;
      }
      case 'level':
        this.#level = Math.max(this.#level, command.level);
        return CONFIGURED;
      case 'clock':
        this.#nowMs = Math.max(this.#nowMs, command.logMs);
        this.#wallMs = command.wallMs;
        this.#store.advance(this.#nowMs, index);
        this.#locks.advance(this.#nowMs, index);
        return CONFIGURED;
      case 'register':
        return tables.sessions.register(nonceKey(command.nonce), index);
      case 'request': {
        const verdict = tables.sessions.classify(command.sessionId, command.sequence);
        if (verdict.kind === 'answered') return verdict.reply;
        const reply = this.#executor.execute(command.operation, index);
        const answer: CommandReply = { kind: 'executed', reply };
        tables.sessions.executed(verdict.session, answer, index);
        if (this.#level > BASE_LEVEL) tables.sessions.limitReplies(MAX_SESSION_REPLY_BYTES);
        return answer;
      }
      case 'oneShot': {
        const nonce = nonceKey(command.nonce);
        const verdict = tables.oneShots.classify(nonce, command.floorIdx, index);
        if (verdict.kind === 'answered') return verdict.reply;
        const reply = this.#executor.execute(command.operation, index);
        return tables.oneShots.executed(nonce, reply, index);
      }
      default:
        return unreachable(command);
    }
  }

  /**
   * Sets the table limits. Two leaders may each have proposed them, so only the first entry counts.
   */
  #configure(limits: {
    readonly sessionLimit: number;
    readonly oneShotLimit: number;
  }): CommandReply {
    this.#tables ??= {
      sessions: new SessionTable(limits.sessionLimit),
      oneShots: new OneShotTable(limits.oneShotLimit),
    };
    return CONFIGURED;
  }
}

function digestTables(digest: Digest, tables: Tables): void {
  const { sessions, oneShots } = tables;
  digest.number(sessions.limit).number(sessions.size);
  for (const session of sessions.sessions()) {
    digest.number(session.id).binary(session.nonce).number(session.lastSequence);
    digest.number(session.lastCommittedIdx);
    digest.number(session.lastReply === undefined ? 0 : 1);
    if (session.lastReply !== undefined) digest.commandReply(session.lastReply);
  }
  digest
    .number(oneShots.limit)
    .number(oneShots.size)
    .number(oneShots.evictedIdx + 1);
  for (const oneShot of oneShots.oneShots()) {
    digest.number(oneShot.index).binary(oneShot.nonce).commandReply(oneShot.reply);
  }
}

/** A key without an expiry adds nothing, so that logs of level 1 keep their digests (O5). */
function digestExpiry(digest: Digest, expiry: Expiry): void {
  if (expiry !== 0) digest.text(expiry < 0 ? 'ttl' : 'deadline').number(Math.abs(expiry));
}

function digestCoordination(digest: Digest, coordination: Coordination, locks: Locks): void {
  const { level, nowMs, wallMs, quotaBytes = 0 } = coordination;
  digest.number(level).number(nowMs).number(wallMs).number(quotaBytes).number(locks.ticketCount);
  for (const { id, name, limit, ttlMs, label, expiry, fence = 0 } of locks.copyTickets()) {
    digest.number(id).text(name).number(limit).number(ttlMs).text(label).number(fence);
    digestExpiry(digest, expiry);
  }
}
