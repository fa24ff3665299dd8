/**
 * Bounds the memory that all connections together use for incomplete commands, unanswered commands
 * and unread replies. Limits for each connection are not enough, because ten thousand connections
 * can each stay just below theirs. When memory is short, the user that holds the most pays for it.
 */

import type { Scheduler, Timer } from '../../../../core/base/platform/ports/index.ts';
import type { MemoryLimits } from '../model/memory-limits.ts';

/** A user that holds less than this part of a budget does not wait when others have used it up. */
const MODEST_SHARE = 1 / 8;
/** Above this part of their limit, incomplete commands take turns. The rest holds one of any size. */
const CROWDED_SHARE = 1 / 3;
/** A connection loses its turn if it sends less than this within `TURN_MS`. */
const MIN_PROGRESS_BYTES = 64 * 1_024;
const TURN_MS = 1_000;

export interface MemoryUser {
  /** The serial number of the connection's user. */
  readonly user: number;
  /** Rejects the command that has only partly arrived, or the open transaction if that is larger. */
  abandonCommand(): void;
  /** Closes the connection, and discards its unread replies. */
  evict(): void;
  /** Continues reading after `mayRead` or `hasTurn` returned false. */
  wake(): void;
}

/**
 * The bytes of one kind that each connection holds beyond the `reservedBytes` that it may always
 * use, oldest holder first.
 */
class Ledger {
  private readonly reservedBytes: number;
  readonly holders = new Map<MemoryUser, { bytes: number; user: number }>();
  totalBytes = 0;
  readonly #userBytes = new Map<number, number>();

  constructor(reservedBytes: number) {
    this.reservedBytes = reservedBytes;
  }

  bytesOf(user: number): number {
    return this.#userBytes.get(user) ?? 0;
  }

  /** The connections of the user that holds the most, oldest first. */
  holdersOfLargestUser(): [MemoryUser, number][] {
    const [largest] = [...this.#userBytes].reduce(larger);
    return [...this.holders]
      .filter(([, { user }]) => user === largest)
      .map(([holder, { bytes }]) => [holder, bytes]);
  }

  set(holder: MemoryUser, bytes: number): void {
    const excess = Math.max(0, bytes - this.reservedBytes);
    if (excess === 0 && this.totalBytes === 0) return;
    const before = this.holders.get(holder);
    if (before !== undefined) this.#add(before.user, -before.bytes);
    if (excess === 0) this.holders.delete(holder);
    else {
      this.holders.set(holder, { bytes: excess, user: holder.user });
      this.#add(holder.user, excess);
    }
  }

  #add(user: number, bytes: number): void {
    const sum = this.bytesOf(user) + bytes;
    this.totalBytes += bytes;
    if (sum === 0) this.#userBytes.delete(user);
    else this.#userBytes.set(user, sum);
  }
}

function larger<T>(a: [T, number], b: [T, number]): [T, number] {
  return b[1] > a[1] ? b : a;
}

export class MemoryBudget {
  /** The unread bytes that occupy no memory of their own, because subscribers share a message. */
  sharedBytes = 0;
  readonly #limits: MemoryLimits;
  readonly #incomplete: Ledger;
  readonly #unanswered: Ledger;
  readonly #unread: Ledger;
  readonly #waiting = new Set<MemoryUser>();
  readonly #scheduler: Scheduler;
  /** The connections that wait for an older incomplete command of their user. */
  readonly #queued = new Set<MemoryUser>();
  /** The size of each incomplete command at the last check, and whether it had stopped growing. */
  readonly #progress = new Map<MemoryUser, { bytes: number; isStalled: boolean }>();
  #timer: Timer | undefined;

  constructor(limits: MemoryLimits, scheduler: Scheduler) {
    this.#limits = limits;
    this.#scheduler = scheduler;
    this.#incomplete = new Ledger(limits.reservedBytes);
    this.#unanswered = new Ledger(limits.reservedBytes);
    this.#unread = new Ledger(limits.reservedBytes);
  }

  /**
   * Records the size of a command that has only partly arrived, plus that of a transaction without
   * its EXEC. While the total is over its limit, the oldest holder of the largest user must abandon
   * one of them.
   */
  setIncomplete(user: MemoryUser, bytes: number): void {
    const ledger = this.#incomplete;
    const { size } = ledger.holders;
    ledger.set(user, bytes);
    while (ledger.totalBytes > this.#limits.incompleteBytes) {
      const [oldest] = ledger.holdersOfLargestUser()[0]!;
      ledger.set(oldest, 0);
      this.#progress.delete(oldest);
      oldest.abandonCommand();
    }
    if (ledger.holders.size >= size) return;
    this.#progress.delete(user);
    this.#passTurns();
  }

  /**
   * Many large commands that arrive together would all stay incomplete until one is rejected. They are
   * therefore read one after another, oldest first. If this returns false, `user.wake` is called
   * when the connection's turn has come.
   */
  hasTurn(user: MemoryUser): boolean {
    if (!this.#isBehindAnother(user)) return true;
    this.#queued.add(user);
    this.#timer ??= this.#scheduler.after(TURN_MS, () => this.#checkProgress());
    return false;
  }

  /** Records the size of the commands that wait for their replies. */
  setUnanswered(user: MemoryUser, bytes: number): void {
    this.#unanswered.set(user, bytes);
    if (this.#waiting.size === 0 || this.#isInputFull(user)) return;
    for (const waiter of this.#waiting) {
      if (this.#isInputFull(waiter)) continue;
      this.#waiting.delete(waiter);
      waiter.wake();
    }
  }

  /**
   * Records the size of the replies that the client has not read. While the total is over its
   * limit, the largest user's connection with the most is closed.
   */
  setUnread(user: MemoryUser, bytes: number): void {
    const ledger = this.#unread;
    ledger.set(user, bytes);
    while (ledger.totalBytes - this.sharedBytes > this.#limits.totalUnreadBytes) {
      const [largest] = ledger.holdersOfLargestUser().reduce(larger);
      ledger.set(largest, 0);
      largest.evict();
    }
  }

  /** If this returns false, `user.wake` is called once the budget allows reading again. */
  mayRead(user: MemoryUser): boolean {
    if (!this.#isInputFull(user)) return true;
    if (!this.#unanswered.holders.has(user) && !this.#incomplete.holders.has(user)) return true;
    this.#waiting.add(user);
    return false;
  }

  /** How many bytes of unread replies a connection may have before its commands must wait. */
  unreadLimit({ user }: MemoryUser, isAuthenticated: boolean): number {
    const limits = this.#limits;
    const isShort =
      this.#unread.totalBytes - this.sharedBytes > limits.unreadBudgetBytes &&
      this.#unread.bytesOf(user) > MODEST_SHARE * limits.unreadBudgetBytes;
    return isShort || !isAuthenticated ? limits.reservedBytes : limits.unreadBytes;
  }

  release(user: MemoryUser): void {
    this.#waiting.delete(user);
    this.#queued.delete(user);
    this.setUnread(user, 0);
    this.setIncomplete(user, 0);
    this.setUnanswered(user, 0);
  }

  #isBehindAnother(connection: MemoryUser): boolean {
    const { totalBytes, holders } = this.#incomplete;
    if (totalBytes <= CROWDED_SHARE * this.#limits.incompleteBytes || !holders.has(connection))
      return false;
    for (const [holder, { user, bytes }] of holders) {
      if (holder === connection) break;
      if (user === connection.user && !this.#isStalled(holder, bytes)) return true;
    }
    return false;
  }

  #isStalled(holder: MemoryUser, bytes: number): boolean {
    const last = this.#progress.get(holder);
    return last?.isStalled === true && bytes < last.bytes + MIN_PROGRESS_BYTES;
  }

  /** A client that sends slowly, or leaves its transaction open, must not hold up the others. */
  #checkProgress(): void {
    for (const [holder, { bytes }] of this.#incomplete.holders) {
      const before = this.#progress.get(holder)?.bytes ?? -Infinity;
      const isPaused = this.#queued.has(holder) || this.#waiting.has(holder);
      this.#progress.set(holder, {
        bytes,
        isStalled: !isPaused && bytes < before + MIN_PROGRESS_BYTES,
      });
    }
    this.#timer = this.#scheduler.after(TURN_MS, () => this.#checkProgress());
    this.#passTurns();
  }

  #passTurns(): void {
    for (const connection of this.#queued) {
      if (this.#isBehindAnother(connection)) continue;
      this.#queued.delete(connection);
      // Its progress counts from the next check, so that it has a whole turn.
      this.#progress.delete(connection);
      connection.wake();
    }
    if (this.#queued.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #isInputFull({ user }: MemoryUser): boolean {
    const budgetBytes = this.#limits.unansweredBudgetBytes;
    const ledger = this.#unanswered;
    return ledger.totalBytes > budgetBytes && ledger.bytesOf(user) > MODEST_SHARE * budgetBytes;
  }
}
