/**
 * Bounds the memory that all connections together use for incomplete commands, unanswered commands
 * and unread replies. Limits for each connection are not enough, because ten thousand connections
 * can each stay just below theirs.
 */

import {
  MAX_REDIS_INCOMPLETE_BYTES,
  MAX_REDIS_TOTAL_UNREAD_BYTES,
  MAX_REDIS_UNREAD_BYTES,
  REDIS_RESERVED_BYTES,
  REDIS_UNANSWERED_BUDGET_BYTES,
  REDIS_UNREAD_BUDGET_BYTES,
} from '../../limits.js';

export const DEFAULT_MEMORY_LIMITS = {
  reservedBytes: REDIS_RESERVED_BYTES,
  unreadBytes: MAX_REDIS_UNREAD_BYTES,
  unansweredBudgetBytes: REDIS_UNANSWERED_BUDGET_BYTES,
  unreadBudgetBytes: REDIS_UNREAD_BUDGET_BYTES,
  incompleteBytes: MAX_REDIS_INCOMPLETE_BYTES,
  totalUnreadBytes: MAX_REDIS_TOTAL_UNREAD_BYTES,
};

export type MemoryLimits = typeof DEFAULT_MEMORY_LIMITS;

export interface MemoryUser {
  /** Rejects the command that has only partly arrived, or the open transaction if that is larger. */
  abandonCommand(): void;
  /** Closes the connection, and discards its unread replies. */
  evict(): void;
  /** Continues reading after `mayRead` returned false. */
  wake(): void;
}

/**
 * The bytes of one kind that each connection holds beyond the `reservedBytes` that it may always
 * use, oldest holder first.
 */
class Ledger {
  readonly holders = new Map<MemoryUser, number>();
  totalBytes = 0;

  constructor(private readonly reservedBytes: number) {}

  set(user: MemoryUser, bytes: number): void {
    const excess = Math.max(0, bytes - this.reservedBytes);
    if (excess === 0 && this.totalBytes === 0) return;
    this.totalBytes += excess - (this.holders.get(user) ?? 0);
    if (excess === 0) this.holders.delete(user);
    else this.holders.set(user, excess);
  }
}

export class MemoryBudget {
  readonly #limits: MemoryLimits;
  readonly #incomplete: Ledger;
  readonly #unanswered: Ledger;
  readonly #unread: Ledger;
  readonly #waiting = new Set<MemoryUser>();

  constructor(limits: MemoryLimits) {
    this.#limits = limits;
    this.#incomplete = new Ledger(limits.reservedBytes);
    this.#unanswered = new Ledger(limits.reservedBytes);
    this.#unread = new Ledger(limits.reservedBytes);
  }

  /**
   * Records the size of a command that has only partly arrived, plus that of a transaction without
   * its EXEC. While the total is over its limit, the oldest holder must abandon one of them.
   */
  setIncomplete(user: MemoryUser, bytes: number): void {
    const ledger = this.#incomplete;
    ledger.set(user, bytes);
    while (ledger.totalBytes > this.#limits.incompleteBytes) {
      const [oldest] = ledger.holders.keys();
      ledger.set(oldest!, 0);
      oldest!.abandonCommand();
    }
  }

  /** Records the size of the commands that wait for their replies. */
  setUnanswered(user: MemoryUser, bytes: number): void {
    this.#unanswered.set(user, bytes);
    if (this.#waiting.size === 0 || this.#isInputFull()) return;
    for (const waiter of this.#waiting) waiter.wake();
    this.#waiting.clear();
  }

  /**
   * Records the size of the replies that the client has not read. While the total is over its
   * limit, the connection with the most is closed.
   */
  setUnread(user: MemoryUser, bytes: number): void {
    const ledger = this.#unread;
    ledger.set(user, bytes);
    while (ledger.totalBytes > this.#limits.totalUnreadBytes) {
      const [largest] = [...ledger.holders].reduce((a, b) => (b[1] > a[1] ? b : a));
      ledger.set(largest, 0);
      largest.evict();
    }
  }

  /** If this returns false, `user.wake` is called once the budget allows reading again. */
  mayRead(user: MemoryUser): boolean {
    if (!this.#isInputFull()) return true;
    if (!this.#unanswered.holders.has(user) && !this.#incomplete.holders.has(user)) return true;
    this.#waiting.add(user);
    return false;
  }

  /** How many bytes of unread replies a connection may have before its commands must wait. */
  unreadLimit(isAuthenticated: boolean): number {
    const limits = this.#limits;
    const isShort = this.#unread.totalBytes > limits.unreadBudgetBytes;
    return isShort || !isAuthenticated ? limits.reservedBytes : limits.unreadBytes;
  }

  release(user: MemoryUser): void {
    this.#waiting.delete(user);
    this.setIncomplete(user, 0);
    this.setUnanswered(user, 0);
    this.setUnread(user, 0);
  }

  #isInputFull(): boolean {
    return this.#unanswered.totalBytes > this.#limits.unansweredBudgetBytes;
  }
}
