/**
 * The invariants of expiry, locks, watches, the quota and feature levels (21 to 26 in
 * invariant-violation.ts). A ticket is a client's place in a lock's queue, and has a TTL. The
 * feature level says which operations the log may contain.
 *
 * This class follows the decided log with records of its own, and compares them with what the state
 * machine did. Unlike any node it knows the true time at which each request arrived.
 */

import {
  LARGE_DATA_LEVEL,
  EFFECTS_LEVEL,
  LEVEL_9,
  LOWEST_SERVED_LEVEL,
  NETWORK_LEVEL,
  OPERATOR_LEVEL,
  RECOVERY_LEVEL,
  REDIS_LEVEL,
} from '../../../core/store/kv/model/format-constants.ts';
import {
  decodeChanges,
  type KeyChange,
  type KeySelector,
} from '../../../core/store/kv/model/change.ts';
import type { KvStateMachine } from '../../../core/store/kv/kv-state-machine.ts';
import { NO_EXPIRY } from '../../../core/store/kv/model/expiry.ts';
import type { Value } from '../../../core/store/kv/model/value.ts';
import type { Command, OperationReply } from '../../../core/store/kv/operations/command.ts';
import {
  levelOf,
  type Operation,
  type Statement,
} from '../../../core/store/kv/operations/index.ts';
import type { Effect, KeyEffect } from '../../../core/store/kv/redis/model/effect.ts';
import { fitsNativeValue } from '../../../core/store/kv/redis/native-keys.ts';
import { nativeKeyOf } from '../../../core/store/kv/redis/native-keys.ts';
import { areEntriesEqual } from '../../../core/log/omnipaxos/model/entry-equality.ts';
import type { AnswerTo, RequestOf } from '../../../core/store/wire/requests.ts';
import type { Mark } from '../base/marks.ts';
import { EvictionCheck } from './eviction.ts';
import { InvariantViolation } from './invariant-violation.ts';
import { checkLeaseEnd, type Lease, type LeaseClocks } from './leases.ts';
import { valueOfStored } from '../../../core/store/kv/model/paged-string.ts';

/**
 * The bytes that the manual says each key and ticket adds to the quota's usage. They are repeated
 * here so that a change to them is noticed.
 */
const KEY_BYTES = 96;
const TICKET_BYTES = 256;
/** What the manual says that workers may add beyond a small quota. */
const RESERVE_BYTES = 32 * 2 ** 20;

const LEVELS: Partial<Record<Command['kind'], number>> = {
  clock: 2,
  effects: REDIS_LEVEL,
  outcomes: OPERATOR_LEVEL,
  part: LARGE_DATA_LEVEL,
};

const utf8 = new TextEncoder();

/** The first execution of a request. `arrivedUs` is when it first reached any node. */
export interface Execution {
  readonly operation: Operation;
  readonly reply: OperationReply;
  readonly arrivedUs: number;
}

interface KnownTicket {
  readonly name: string;
  readonly limit: number;
  readonly sizeBytes: number;
  lease: Lease;
  isHolding: boolean;
}

export interface CoordinationOptions extends LeaseClocks {
  readonly mark: (mark: Mark) => void;
  /** Whether the nodes have so little memory that they may reject a Redis command for it. */
  readonly hasMemoryLimit?: boolean | undefined;
}

interface KeyListener {
  /** The entry that is being applied has changed a native key or its TTL. */
  onNativeChange(key: string): void;
  onEffect(effect: Effect): void;
}

export class CoordinationCheck {
  /** Every put and delete of a key, including expiries, in log order. */
  readonly changes: KeyChange[] = [];
  readonly #machine: KvStateMachine;
  readonly #options: CoordinationOptions;
  readonly #leases = new Map<string, Lease>();
  readonly #tickets = new Map<number, KnownTicket>();
  readonly #lastFences = new Map<string, number>();
  readonly #keyBytes = new Map<string, number>();
  /** What the state machine has reported and `onFolded` has not examined yet. */
  readonly #changedTickets = new Set<number>();
  readonly #effects: Effect[] = [];
  readonly #eviction: EvictionCheck;
  #examinedCount = 0;
  /** The usage of native keys and tickets, and the whole usage after the previous entry. */
  #usedBytes = 0;
  #checkedBytes = 0;
  #hasHadCollection = false;
  #quotaBytes = Infinity;
  /** The names that have held more than a native value, in any database. Only they can be displaced (W11). */
  readonly #redisNames = new Set<string>();
  #level = 1;

  /**
   * `machine` is the reference state machine, which applies ("folds") the decided log once. It has
   * only one observer, so this class passes the changes on to `next`.
   */
  constructor(machine: KvStateMachine, options: CoordinationOptions, next: KeyListener) {
    this.#machine = machine;
    this.#options = options;
    this.#eviction = new EvictionCheck(options.mark);
    const onChange = (change: KeyChange): void => {
      this.changes.push(change);
      next.onNativeChange(change.key);
    };
    machine.store.observe({
      onPut: (index, key, value) =>
        onChange({ kind: 'put', index, key, value: valueOfStored(value) }),
      onDelete: (index, key, isExpired) => onChange({ kind: 'delete', index, key, isExpired }),
      onTouch: (key, oldExpiry, expiry) => {
        // Removing a TTL that the key does not have changes nothing, as with PERSIST in Redis.
        if (oldExpiry !== NO_EXPIRY || expiry !== NO_EXPIRY) next.onNativeChange(key);
      },
      onTicket: (ticket) => this.#changedTickets.add(ticket),
      onEffect: (_index, effect) => {
        this.#effects.push(effect);
        if (mayDisplace(effect)) this.#redisNames.add(effect.key);
        next.onEffect(effect);
      },
      onLoaded: () => undefined,
    });
  }

  /** How many entries some node has applied. */
  get appliedIdx(): number {
    return this.#machine.appliedIdx;
  }

  get level(): number {
    return this.#level;
  }

  /** The TTLs of all native keys and tickets, by name. */
  get leases(): readonly (readonly [string, Lease])[] {
    const tickets = [...this.#tickets].map(([id, { lease }]) => [`ticket ${id}`, lease] as const);
    return [...this.#leases, ...tickets];
  }

  get ticketLeases(): readonly Lease[] {
    return [...this.#tickets.values()].map(({ lease }) => lease);
  }

  onFolded(index: number, command: Command, execution: Execution | undefined): void {
    this.#checkLevel(index, command, execution);
    for (; this.#examinedCount < this.changes.length; this.#examinedCount++) {
      this.#onChange(this.changes[this.#examinedCount]!);
    }
    if (execution !== undefined) this.#onExecuted(index, execution);
    if (this.#changedTickets.size > 0) this.#onTickets(index, execution?.operation);
    this.#checkUsage(index, command.kind === 'effects' && this.#mayUseReserve());
    this.#eviction.onFolded(index, execution?.operation, this.#effects);
    this.#effects.length = 0;
  }

  /** Checks a node's response to one poll of a watch against the log. */
  checkChanges(
    pid: number,
    { selector, since }: RequestOf<'watch'>,
    answer: AnswerTo<'watch'>,
  ): void {
    const { next } = answer;
    const expected = this.changes
      .slice(this.positionOf(since), this.positionOf(next))
      .filter(({ key }) => isSelected(selector, key));
    const decoded = decodeChanges(answer.changes);
    const isKnown = next >= since && next <= Math.max(since, this.appliedIdx);
    const changes = decoded.ok && decoded.value.map((change) => this.#withoutDisplacement(change));
    if (isKnown && areEntriesEqual(changes, expected)) return;
    const what = `did not answer with the ${expected.length} changes from ${since} to ${next}`;
    throw new InvariantViolation(24, `node ${pid} ${what}`);
  }

  /** A node examines a swapped table later than the reference does, so either may see the displacement. */
  #withoutDisplacement(change: KeyChange): KeyChange {
    const { kind, index, key } = change;
    if (kind !== 'delete' || !this.mayBeDisplacement(change)) return change;
    return { kind, index, key, isExpired: change.isExpired };
  }

  mayBeDisplacement({ kind, key }: KeyChange): boolean {
    return kind === 'delete' && this.#redisNames.has(key);
  }

  /** The position in `changes` of the first change at or after a log index. */
  positionOf(index: number): number {
    let position = this.changes.length;
    while (position > 0 && this.changes[position - 1]!.index >= index) position -= 1;
    return position;
  }

  #checkLevel(index: number, command: Command, execution: Execution | undefined): void {
    if (command.kind === 'configure' && command.machineName !== undefined)
      this.#level = NETWORK_LEVEL;
    if (command.kind === 'level' && command.level > this.#level) {
      this.#level = command.level;
      if (this.changes.length > 0) this.#options.mark('level raised in a cluster with data');
    }
    let needed = 'operation' in command ? levelOf(command.operation) : (LEVELS[command.kind] ?? 1);
    if (this.#effects.some(isNetResult)) needed = RECOVERY_LEVEL;
    // The requests of an old log have reached no node in this run.
    if (execution !== undefined && execution.arrivedUs > 0)
      needed = Math.max(needed, LOWEST_SERVED_LEVEL);
    if (command.kind === 'outcomes' && command.checks !== undefined) needed = LEVEL_9;
    if (command.kind === 'outcomes' && command.effects !== undefined) needed = EFFECTS_LEVEL;
    if (needed <= this.#level) return;
    throw new InvariantViolation(
      26,
      `entry ${index} needs level ${needed}, the log has ${this.#level}`,
    );
  }

  #onChange(change: KeyChange): void {
    const { key } = change;
    this.#usedBytes -= this.#keyBytes.get(key) ?? 0;
    if (change.kind === 'put') {
      const sizeBytes = KEY_BYTES + utf8.encode(key).length + contentBytesOf(change.value);
      this.#keyBytes.set(key, sizeBytes);
      this.#usedBytes += sizeBytes;
      return;
    }
    if (change.isExpired) {
      this.#checkEnd(`key ${key}`, this.#leases.get(key), change.index);
      this.#options.mark('key expired');
      this.#leases.delete(key);
    }
    this.#keyBytes.delete(key);
  }

  #onExecuted(index: number, { operation, reply, arrivedUs }: Execution): void {
    const leaseOf = (ttlMs: number): Lease => ({
      ttlMs,
      arrivedUs,
      appliedUs: this.#options.nowUs(),
    });
    if (reply.kind === 'quotaExceeded') this.#options.mark('write rejected by the quota');
    switch (operation.kind) {
      case 'setQuota':
        if (operation.eviction?.keepsQuota !== true)
          this.#quotaBytes = operation.quotaBytes ?? Infinity;
        return;
      case 'acquire': {
        if (reply.kind !== 'held' && reply.kind !== 'waiting') return;
        const { name, limit, label, ttlMs } = operation;
        const sizeBytes = TICKET_BYTES + name.length + label.length;
        this.#tickets.set(index, {
          name,
          limit,
          sizeBytes,
          lease: leaseOf(ttlMs),
          isHolding: false,
        });
        this.#usedBytes += sizeBytes;
        this.#changedTickets.add(index);
        return;
      }
      case 'renew':
        for (const id of operation.tickets) {
          const ticket = this.#tickets.get(id);
          if (ticket !== undefined) ticket.lease = leaseOf(ticket.lease.ttlMs);
        }
        return;
      case 'release':
      case 'access':
      case 'apply':
      case 'enroll':
        return;
      case 'redis':
        for (const effect of this.#effects) this.#onEffect(effect, leaseOf);
        return;
      case 'transaction':
        if (reply.kind === 'aborted') this.#options.mark('transaction aborted');
        if (reply.kind !== 'committed') return;
        this.#options.mark('transaction committed');
        operation.statements.forEach((each, at) =>
          this.#onStatement(each, reply.replies[at]!, leaseOf),
        );
        return;
      default:
        this.#onStatement(operation, reply, leaseOf);
    }
  }

  /** Follows the TTLs that Redis commands give to native keys. */
  #onEffect(effect: Effect, leaseOf: (ttlMs: number) => Lease): void {
    if (effect.kind === 'exchange') {
      for (const key of this.#leases.keys())
        if (this.#machine.store.get(key) === undefined) this.#leases.delete(key);
    }
    const key = 'key' in effect ? nativeKeyOf(effect.db, effect.key) : undefined;
    const keepsTtl = effect.kind === 'patch' || (effect.kind === 'set' && effect.keepsTtl);
    if (key === undefined || keepsTtl) return;
    // If the entry sets an overdue key again, only this effect shows that the key has expired.
    if (effect.kind === 'drop' && effect.isExpired && this.#leases.has(key)) {
      this.#checkEnd(`key ${key}`, this.#leases.get(key), this.appliedIdx - 1);
    }
    const ttlMs = effect.kind === 'expire' ? effect.ttlMs : undefined;
    if (ttlMs === undefined || this.#machine.store.get(key) === undefined) this.#leases.delete(key);
    else this.#leases.set(key, leaseOf(ttlMs));
  }

  #onStatement(
    statement: Statement,
    reply: OperationReply,
    leaseOf: (ttlMs: number) => Lease,
  ): void {
    if (statement.kind === 'delete' && reply.kind === 'deleted') {
      for (const key of statement.keys) this.#leases.delete(key);
    }
    if (reply.kind === 'skipped') this.#options.mark('statement skipped by a guard');
    if (statement.kind === 'copy' && reply.kind === 'stored') {
      this.#passOnLease(statement.from, statement.key, 0);
    } else if (statement.kind === 'prolong' && reply.kind === 'touched') {
      this.#passOnLease(statement.key, statement.key, statement.byMs);
    }
    if (statement.kind !== 'put' && statement.kind !== 'touch') return;
    const { key, ttlMs } = statement;
    const hasEffect = reply.kind === 'stored' || (reply.kind === 'touched' && reply.exists);
    if (!hasEffect || ttlMs === 'keep') return;
    if (ttlMs === undefined) this.#leases.delete(key);
    else this.#leases.set(key, leaseOf(ttlMs));
  }

  /**
   * Gives `key` the TTL of `from` plus `extraMs`, or no TTL if `from` has none. The remaining time
   * starts again when this entry is applied, so the deadline for an overdue expiry counts from now.
   */
  #passOnLease(from: string, key: string, extraMs: number): void {
    const lease = this.#leases.get(from);
    if (lease === undefined) this.#leases.delete(key);
    else {
      const { ttlMs, arrivedUs } = lease;
      this.#leases.set(key, {
        ttlMs: ttlMs + extraMs,
        arrivedUs,
        appliedUs: this.#options.nowUs(),
      });
    }
  }

  #onTickets(index: number, operation: Operation | undefined): void {
    const ids = [...this.#changedTickets].sort((a, b) => a - b);
    this.#changedTickets.clear();
    for (const id of ids) {
      if (this.#machine.store.stateOfTicket(id).kind !== 'gone') continue;
      const { lease, sizeBytes } = this.#tickets.get(id)!;
      if (operation?.kind !== 'release' || !operation.tickets.includes(id)) {
        this.#checkEnd(`ticket ${id}`, lease, index);
        this.#options.mark('ticket expired');
      }
      this.#tickets.delete(id);
      this.#usedBytes -= sizeBytes;
    }
    for (const id of ids) {
      const state = this.#machine.store.stateOfTicket(id);
      if (state.kind === 'held') this.#onHolding(id, state.fence, index);
    }
  }

  #onHolding(id: number, fence: number, index: number): void {
    const ticket = this.#tickets.get(id)!;
    const { name, limit } = ticket;
    const fail = (what: string): never => {
      throw new InvariantViolation(23, `ticket ${id} of lock ${name} ${what}`);
    };
    ticket.isHolding = true;
    const queue = [...this.#tickets].filter(([, each]) => each.name === name);
    if (queue.filter(([, each]) => each.isHolding).length > limit) fail('is a holder too many');
    if (queue.some(([other, each]) => other < id && !each.isHolding)) fail('has passed a waiter');
    const last = this.#lastFences.get(name) ?? -1;
    // One entry can give a semaphore several holders, which then share a fence.
    const hasGrown = limit === 1 ? fence > last : fence >= last;
    if (!hasGrown || fence !== index)
      fail(`has fence ${fence} at entry ${index}, after fence ${last}`);
    this.#lastFences.set(name, fence);
    if (id < index) this.#options.mark('lock passed to a waiter');
  }

  #checkEnd(name: string, lease: Lease | undefined, index: number): void {
    checkLeaseEnd(name, lease, index, this.#options);
  }

  /** Only a store that has had a collection has workers, and a plain push is never theirs (G25). */
  #mayUseReserve(): boolean {
    const effects = this.#effects;
    this.#hasHadCollection ||= effects.some(({ kind }) => kind === 'edit' || kind === 'content');
    const isPush = effects.every((each) =>
      each.kind === 'content'
        ? each.type === 'list' && each.takenCount === 0
        : each.kind === 'edit' && each.edit.kind === 'listInsert',
    );
    return this.#hasHadCollection && !isPush;
  }

  #checkUsage(index: number, mayUseReserve: boolean): void {
    const usedBefore = this.#checkedBytes;
    const used = this.#usedBytes + this.#machine.store.redis.usedBytes;
    this.#checkedBytes = used;
    if (used !== this.#machine.store.usedBytes) {
      const what = `counts ${this.#machine.store.usedBytes} bytes, its changes add up to ${used}`;
      throw new InvariantViolation(25, `the state after entry ${index} ${what}`);
    }
    if (used <= usedBefore || used <= this.#quotaBytes + (mayUseReserve ? RESERVE_BYTES : 0))
      return;
    // The leader evicts the excess of an exchange in later entries (G51).
    const isExchange = this.#effects.some(({ kind }) => kind === 'exchange');
    if (isExchange && used - this.#machine.store.evictable.sizeBytes <= this.#quotaBytes) return;
    const what = `grew the state to ${used} bytes, the quota is ${this.#quotaBytes}`;
    throw new InvariantViolation(25, `entry ${index} ${what}`);
  }
}

export function isSelected({ key, isPrefix }: KeySelector, candidate: string): boolean {
  return isPrefix ? candidate.startsWith(key) : candidate === key;
}

function contentBytesOf({ kind, value }: Value): number {
  if (kind === 'u64') return 0;
  return kind === 'text' ? utf8.encode(value).length : value.length;
}

function isNetResult(effect: Effect): boolean {
  const { kind } = effect.kind === 'edit' ? effect.edit : effect;
  return kind === 'content' || kind === 'hashPutAll' || kind === 'streamAddAll';
}

function mayDisplace(effect: Effect): effect is KeyEffect {
  const { kind } = effect;
  if (kind === 'set') return !fitsNativeValue(effect.value);
  return kind === 'edit' || kind === 'content' || kind === 'copy' || kind === 'patch';
}
