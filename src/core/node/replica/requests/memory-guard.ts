/**
 * Keeps the store and the sessions' replies within the memory of a node (R12). The state of a
 * user's machine is not counted. A decided entry must be applied on every node, and again after
 * every restart, so a write can be rejected safely only before it is proposed.
 *
 * A write that would grow the state is rejected when the applied state has reached the budget.
 * Proposed writes are not in that state yet, so the guard reserves their worst case and lets
 * further writes wait for the outcome. Reservations are grouped by turn of the event loop.
 */

import { RAISE_HEAP, renderAdvice } from '../../../base/advice/index.ts';
import {
  describeMemoryLimit,
  howToRaise,
  joinWording,
  type MemoryLimit,
  type NodeCondition,
} from '../../../store/wire/node-conditions.ts';
import { SMALL_OVERWRITE_BYTES } from '../../../base/limits.ts';
import type { Clock } from '../../../base/platform/ports/index.ts';
import { NO_EXPIRY } from '../../../store/kv/model/expiry.ts';
import { valueMemoryBytes } from '../../../store/kv/model/heap-size.ts';
import {
  keysOf,
  mayGrow,
  ttlCountOf,
  type Operation,
  type Statement,
} from '../../../store/kv/operations/index.ts';
import { STATEMENTS } from '../../../store/kv/operations/statements.ts';
import { storedHeapBytesOf } from '../../../store/kv/table/row-values.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import { freeBytesBeside, headroomOf, type MemoryBudget, type MemoryHeadroom } from './headroom.ts';
import type { Proposal, Refusal } from './request.ts';
import { MAX_TRANSACTION_BYTES } from '../../../store/kv/model/format-constants.ts';

/** A generous bound for a key's fixed-size record and the headers of its key and value. */
const WRITE_OVERHEAD_BYTES = 192;
/**
 * Replies up to this size are not counted, because each session stores only one, so they add up to
 * little.
 */
const SMALL_REPLY_BYTES = 1_024;
/** How much a new leader proposes before it has applied the log and knows the size of the state. */
const BLIND_BYTES = 256 * 1_024;
const WARNING_SHARE = 0.8;
/** A store with less than this share of its budget free is as good as full. */
const FULL_MARGIN_SHARE = 0.01;
/** A rejection in a store that has space for smaller writes is reported for this long. */
const REJECTION_MS = 45_000;
/** A process with less to spare is at its ceiling, and a snapshot that keeps more is a cause. */
const STRAIN_BYTES = 16 * 1_024 * 1_024;

/** Clients and gateways repeat a request that gets this code, so the write waits in its sender (G73). */
export const AWAITS_SNAPSHOT: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message:
    'the leader is out of memory until it has written a snapshot. Try again shortly, or give the nodes more memory',
  leader: 0,
};

export interface MemoryGuardOptions {
  readonly consensus: Pick<Consensus, 'getAcceptedIdx'>;
  readonly stateMachine: Pick<StateMachine, 'appliedIdx' | 'memoryUse' | 'store'>;
  readonly budget: () => MemoryBudget;
  readonly clock: Clock;
  /** The memory of the old values that a snapshot in progress keeps. */
  readonly snapshotBytes: () => number;
}

export class MemoryGuard {
  readonly #options: MemoryGuardOptions;
  /** One reservation per turn, oldest first. Each is released when its last proposal settles. */
  readonly #reservations: { readonly last: Proposal; readonly sizeBytes: number }[] = [];
  #reservedBytes = 0;
  /** The part of `#reservedBytes` that this turn added. */
  #turnBytes = 0;
  #lastAdmitted: Proposal | undefined;
  #freeBytes = 0;
  #freeReplyBytes = 0;
  #reservableBytes = 0;
  #isExhausted = false;
  #isStrained = false;
  #lastRejection: { readonly atMs: number; readonly freeBytes: number } | undefined;

  constructor(options: MemoryGuardOptions) {
    this.#options = options;
  }

  get headroom(): MemoryHeadroom {
    return headroomOf(this.#options.budget(), this.#options.stateMachine.memoryUse);
  }

  get heapSetting(): string {
    return this.#options.budget().heapSetting ?? renderAdvice(RAISE_HEAP);
  }

  /**
   * Whether the old values of a snapshot have taken the process to its ceiling. Until the snapshot
   * releases them, an overwrite takes memory, and an eviction frees none.
   */
  get isStrained(): boolean {
    const { budget, snapshotBytes } = this.#options;
    return (budget().spareBytes ?? Infinity) < STRAIN_BYTES && snapshotBytes() > STRAIN_BYTES;
  }

  /** Whether the old values of a snapshot strain the process, or have lowered the budget for data. */
  get isSqueezed(): boolean {
    const { budget, snapshotBytes } = this.#options;
    if (snapshotBytes() <= STRAIN_BYTES) return false;
    return this.isStrained || (budget().excessBytes ?? 0) > 0;
  }

  /** How far the state may grow before a command of this size lacks memory. It may be negative. */
  freeBytesBeside(commandBytes: number): number {
    const { budget, stateMachine } = this.#options;
    return freeBytesBeside(budget(), stateMachine.memoryUse, commandBytes);
  }

  /** The error for a write that does not fit. */
  get message(): string {
    if (this.isStrained) return AWAITS_SNAPSHOT.message;
    return joinWording(describeMemoryLimit('the leader is out of memory', this.#nearestLimit()));
  }

  /** Whether no write fits, or one did not and no memory has been freed since. */
  get isRejecting(): boolean {
    const { freeBytes, budgetBytes } = this.headroom;
    const keptShare = this.#keptShare();
    const last = this.#lastRejection;
    if (keptShare >= 1) return true;
    if (last === undefined || freeBytes > last.freeBytes + FULL_MARGIN_SHARE * budgetBytes)
      return false;
    const isRecent = this.#options.clock.nowMs() - last.atMs < REJECTION_MS;
    return isRecent || keptShare >= 1 - FULL_MARGIN_SHARE;
  }

  /** What `status` shows when the state is near or at its budget. */
  get condition(): NodeCondition | undefined {
    if (this.#keptShare() < WARNING_SHARE) return undefined;
    return { kind: this.isRejecting ? 'memoryFull' : 'memoryLow', ...this.#nearestLimit() };
  }

  /** Records that a write was rejected for lack of memory. */
  readonly noteRejection = (): void => {
    this.#lastRejection = { atMs: this.#options.clock.nowMs(), freeBytes: this.headroom.freeBytes };
  };

  /** Starts a turn. `pendingCount` is the number of this node's own unapplied proposals. */
  begin(pendingCount: number): void {
    const { consensus, stateMachine, budget } = this.#options;
    const { appliedIdx, memoryUse } = stateMachine;
    while (this.#reservations[0]?.last.isSettled === true) {
      this.#reservedBytes -= this.#reservations.shift()!.sizeBytes;
    }
    const { freeBytes, budgetBytes, exhausted } = headroomOf(budget(), memoryUse);
    this.#freeBytes = freeBytes;
    this.#isExhausted = exhausted.includes('memoryBytes');
    this.#isStrained = this.isStrained;
    // Deleting keys does not free stored replies, so replies alone must never fill the budget.
    this.#freeReplyBytes = budgetBytes / 2 - memoryUse.replyBytes;
    const isBlind = consensus.getAcceptedIdx() - appliedIdx > pendingCount;
    this.#reservableBytes = Math.min(this.#freeBytes, isBlind ? BLIND_BYTES : Infinity);
  }

  /**
   * Reserves memory for an admitted proposal that may grow the state or store a large reply.
   * `isFunded` says that evictions in the log have made space for its growth.
   */
  admit(proposal: Proposal, operation: Operation, isFunded = false): 'admitted' | 'wait' | Refusal {
    if (this.#isExhausted && !isFunded && this.#addsTtl(operation))
      return this.#reject(this.message);
    if (this.#isStrained && proposal.sizeBytes >= SMALL_OVERWRITE_BYTES && mayGrow(operation))
      return this.#reject(this.message);
    // Only replies stored in sessions count. The table for idempotency keys has its own bound.
    const replyBytes = proposal.command.kind === 'request' ? this.#replyBytesOf(operation) : 0;
    if (replyBytes === 0 && (isFunded || !mayGrow(operation))) return 'admitted';
    // A conditional delete must work on a full node. The budget for replies bounds what it stores.
    const isFull = this.#freeBytes <= 0 && !isFunded;
    if (isFull && (replyBytes > 0 ? mayGrow(operation) : this.#growsNow(operation))) {
      return this.#reject(this.message);
    }
    if (replyBytes > 0 && this.#freeReplyBytes <= 0) {
      return this.#reject(
        'the leader is out of memory for the replies of failed conditional writes to large values. ' +
          `Write without a condition, or ${howToRaise(this.#nearestLimit())}`,
      );
    }
    const reservableBytes = Math.min(
      this.#reservableBytes,
      replyBytes > 0 ? this.#freeReplyBytes : Infinity,
    );
    if (this.#reservedBytes > 0 && this.#reservedBytes >= reservableBytes) return 'wait';
    const writes = operation.kind === 'transaction' ? operation.statements : undefined;
    // The source of a copy may be written by an unapplied entry, so assume the most that a
    // transaction can copy.
    const copiedBytes = writes?.some(({ kind }) => kind === 'copy') ? MAX_TRANSACTION_BYTES : 0;
    const overheadBytes = (writes?.length ?? 1) * WRITE_OVERHEAD_BYTES;
    // One character above U+00FF doubles the size of a string.
    const sizeBytes = 2 * (proposal.sizeBytes + copiedBytes) + overheadBytes + replyBytes;
    this.#reservedBytes += sizeBytes;
    this.#turnBytes += sizeBytes;
    this.#lastAdmitted = proposal;
    return 'admitted';
  }

  /** Ends a turn. */
  end(): void {
    if (this.#lastAdmitted === undefined) return;
    this.#reservations.push({ last: this.#lastAdmitted, sizeBytes: this.#turnBytes });
    this.#lastAdmitted = undefined;
    this.#turnBytes = 0;
  }

  /**
   * A session stores the reply, which has the current value of a key that was read or failed a
   * condition. A copied value is counted here too, because the entry does not contain it either.
   */
  #replyBytesOf(operation: Operation): number {
    let sizeBytes = 0;
    if (operation.kind === 'transaction') {
      for (const check of operation.checks) {
        if (check.kind === 'key')
          sizeBytes = Math.max(sizeBytes, this.#storedBytesOf(check.key) ?? 0);
      }
      for (const each of operation.statements) sizeBytes += this.#returnedBytesOf(each);
    } else sizeBytes = this.#returnedBytesOf(operation);
    return sizeBytes > SMALL_REPLY_BYTES ? sizeBytes : 0;
  }

  #returnedBytesOf(operation: Operation | Statement): number {
    if (operation.kind === 'read') return this.#storedBytesOf(operation.key) ?? 0;
    if (operation.kind === 'copy') return this.#storedBytesOf(operation.from) ?? 0;
    const isConditional =
      operation.kind === 'compareAndSet' ||
      ('condition' in operation && operation.condition !== undefined);
    return isConditional ? (this.#storedBytesOf(keysOf(operation)[0]!) ?? 0) : 0;
  }

  /**
   * Whether the operation would grow the current state. Existing counters, lock renewals and
   * releases, and overwrites that are no larger do not. They keep working on a full node, unless a
   * session might have to store a large reply for them.
   */
  #growsNow(operation: Operation | Statement): boolean {
    if (operation.kind === 'read' || operation.kind === 'guard' || operation.kind === 'prolong')
      return false;
    if (operation.kind === 'add') return this.#storedBytesOf(operation.key) === undefined;
    if (operation.kind === 'copy') return true;
    if (!mayGrow(operation)) return false;
    if (operation.kind === 'transaction')
      return operation.statements.some((each) => this.#growsNow(each));
    if (operation.kind === 'increment' || operation.kind === 'decrement')
      return this.#storedBytesOf(operation.key) === undefined;
    if (operation.kind !== 'put' && operation.kind !== 'compareAndSet') return true;
    const value = operation.kind === 'put' ? operation.value : operation.replacement;
    const stored = this.#options.stateMachine.store.get(operation.key)?.value;
    // A value of the same size but of another kind may move onto the V8 heap.
    if (stored === undefined || storedHeapBytesOf(value) > storedHeapBytesOf(stored)) return true;
    return valueMemoryBytes(value) > valueMemoryBytes(stored);
  }

  #storedBytesOf(key: string): number | undefined {
    const stored = this.#options.stateMachine.store.get(key);
    return stored && valueMemoryBytes(stored.value);
  }

  /** In a cache, the next write of data evicts for the TTLs too. */
  #addsTtl(operation: Operation): boolean {
    const { store } = this.#options.stateMachine;
    if (ttlCountOf(operation) === 0 || this.#keptShare() < 1) return false;
    const keys =
      operation.kind === 'transaction'
        ? operation.statements.flatMap((each) =>
            'key' in each && STATEMENTS.declarationOf(each).ttlCount(each) > 0 ? [each.key] : [],
          )
        : keysOf(operation);
    return keys.some((key) => store.expiryOf(key) === NO_EXPIRY);
  }

  /** Uses OMNIKV_DISK_FULL ("no space, do not retry"), as released clients fail on unknown ids. */
  #reject(message: string): Refusal {
    this.noteRejection();
    return { code: 'OMNIKV_DISK_FULL', message, leader: 0 };
  }

  /** The largest share of a budget that eviction cannot free. A cache is meant to be full. */
  #keptShare(): number {
    const { heapBytes, memoryBytes } = this.#options.stateMachine.store.evictable;
    const [heap, memory] = this.#limits();
    return Math.max(shareOf(heap, heapBytes), shareOf(memory, memoryBytes));
  }

  #nearestLimit(): MemoryLimit {
    const [heap, memory] = this.#limits();
    return shareOf(heap) > shareOf(memory) ? heap : memory;
  }

  #limits(): [MemoryLimit, MemoryLimit] {
    const use = this.#options.stateMachine.memoryUse;
    const { heapBytes, memoryBytes } = this.headroom;
    return [
      {
        name: 'heap',
        usedBytes: use.heapBytes,
        budgetBytes: use.heapBytes + heapBytes,
        heapSetting: this.heapSetting,
      },
      {
        name: 'memory',
        usedBytes: use.totalBytes,
        budgetBytes: use.totalBytes + memoryBytes,
        heapSetting: this.heapSetting,
      },
    ];
  }
}

function shareOf({ usedBytes, budgetBytes }: MemoryLimit, evictableBytes = 0): number {
  return (usedBytes - evictableBytes) / budgetBytes;
}
