/** Executes operations on the keys and locks, within the quota. */

import { bytesOfText } from '../../base/codec/byte-string.ts';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../../base/limits.ts';
import { executeStatement } from './execute/execute-statement.ts';
import { executeTransaction } from './execute/execute-transaction.ts';
import { StoreOverlay } from './execute/store-overlay.ts';
import type { KeySpace } from './model/key-space.ts';
import { redisEntryOf, SharedKeySpace } from './execute/shared-key-space.ts';
import type { Locks } from './locks.ts';
import { KEY_OVERHEAD_BYTES } from './model/format-constants.ts';
import {
  keysOf,
  mayGrow,
  type StoreOperation,
  type KeyOperation,
  type Transaction,
} from './operations/index.ts';
import type { OperationReply } from './operations/replies.ts';
import type { SetQuota } from './operations/set-quota.ts';
import { changePolicy } from './redis/eviction.ts';
import type { RedisData } from './redis/redis-data.ts';
import type { Store } from './store.ts';

/** With this much of the quota left, an operation on one key fits without being measured. */
const LARGEST_KEY_BYTES = KEY_OVERHEAD_BYTES + MAX_KEY_BYTES + MAX_VALUE_BYTES;

const QUOTA_EXCEEDED: OperationReply = { kind: 'quotaExceeded' };

export class OperationExecutor {
  readonly #store: Store;
  readonly #locks: Locks;
  readonly #redis: RedisData;
  #quotaBytes: number | undefined;
  /** The replicated time, which the owner keeps current. */
  nowMs = 0;
  readonly #isHeld = (ticket: number): boolean => this.#locks.stateOf(ticket).kind === 'held';

  constructor(store: Store, locks: Locks, redis: RedisData, quotaBytes: number | undefined) {
    this.#store = store;
    this.#locks = locks;
    this.#redis = redis;
    this.#quotaBytes = quotaBytes;
  }

  get quotaBytes(): number | undefined {
    return this.#quotaBytes;
  }

  get usedBytes(): number {
    return this.#store.usedBytes + this.#locks.usedBytes + this.#redis.usedBytes;
  }

  execute(operation: StoreOperation, index: number): OperationReply {
    switch (operation.kind) {
      case 'put':
      case 'delete':
      case 'increment':
      case 'decrement':
      case 'compareAndSet':
      case 'touch':
        if (this.#namesCollection(operation)) return this.#executeOnCollections(operation, index);
        if (this.#surelyFits(operation)) return executeStatement(this.#store, operation, index);
        return this.#executeOnOverlay(operation, index);
      case 'transaction':
        if (this.#namesCollection(operation)) return this.#executeOnCollections(operation, index);
        return this.#executeOnOverlay(operation, index);
      case 'acquire':
        return this.#locks.acquire(operation, index, this.#freeBytes());
      case 'renew':
        return { kind: 'renewed', states: operation.tickets.map((id) => this.#locks.renew(id)) };
      case 'release':
        return { kind: 'released', count: this.#locks.release(operation.tickets, index) };
      case 'setQuota':
        return this.#setQuota(operation, index);
    }
  }

  #setQuota({ quotaBytes, eviction }: SetQuota, index: number): OperationReply {
    if (eviction?.keepsQuota !== true) this.#quotaBytes = quotaBytes;
    if (eviction !== undefined) {
      const effect = changePolicy(this.#redis, eviction);
      this.#store.observer.onEffect?.(index, effect);
    }
    return { kind: 'quotaSet', usedBytes: this.usedBytes };
  }

  /**
   * The quota that is left. Never negative, so operations that do not grow the state still pass.
   */
  #freeBytes(): number {
    if (this.#quotaBytes === undefined) return Infinity;
    return Math.max(0, this.#quotaBytes - this.usedBytes);
  }

  #surelyFits(operation: KeyOperation): boolean {
    return this.#freeBytes() >= LARGEST_KEY_BYTES || !mayGrow(operation);
  }

  #fits(overlay: StoreOverlay): boolean {
    return this.#quotaBytes === undefined || overlay.growthBytes <= this.#freeBytes();
  }

  #executeOnOverlay(operation: KeyOperation | Transaction, index: number): OperationReply {
    const overlay = new StoreOverlay(this.#store);
    const reply = this.#executeOn(overlay, operation, index);
    if (reply.kind === 'aborted') return reply;
    if (!this.#fits(overlay)) return QUOTA_EXCEEDED;
    overlay.commit(this.#store, index);
    return reply;
  }

  #namesCollection(operation: KeyOperation | Transaction): boolean {
    if (this.#redis.database(0).size === 0) return false;
    return keysOf(operation).some((key) => redisEntryOf(this.#redis, key) !== undefined);
  }

  #executeOnCollections(operation: KeyOperation | Transaction, index: number): OperationReply {
    const overlay = new StoreOverlay(this.#store);
    const keys = new SharedKeySpace(overlay, this.#redis);
    const reply = this.#executeOn(keys, operation, index);
    if (keys.wrongType !== undefined) return keys.wrongType;
    if (reply.kind === 'aborted') return reply;
    if (overlay.growthBytes - keys.freedBytes > this.#freeBytes()) return QUOTA_EXCEEDED;
    for (const key of Array.from(keys.removedKeys, bytesOfText)) {
      this.#redis.writable(0).remove(key);
      this.#store.observer.onEffect?.(index, { kind: 'drop', db: 0, key, isExpired: false });
    }
    overlay.commit(this.#store, index);
    return reply;
  }

  #executeOn(keys: KeySpace, operation: KeyOperation | Transaction, index: number): OperationReply {
    if (operation.kind !== 'transaction') return executeStatement(keys, operation, index);
    return executeTransaction(keys, operation, { index, nowMs: this.nowMs, isHeld: this.#isHeld });
  }
}
