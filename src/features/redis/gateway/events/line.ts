/** A line is the queue of the blocked commands that want the same thing from the same key. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Waiter } from './waiter.ts';

/** One attempt takes a new element, and the other finds that there are no more. */
export const FIRST_WAVE = 2;

/** The lines that must be served before a run of commands. */
export class LinesAhead {
  readonly lastTicket: number;
  count = 0;
  onServed: (() => void) | undefined;

  /** The run follows only the moves of waiters up to `lastTicket`, or a ring could hold it forever. */
  constructor(lastTicket: number) {
    this.lastTicket = lastTicket;
  }
}

export class Line {
  readonly db: number;
  readonly key: ByteString;
  readonly want: string;
  waiters = new Set<Waiter>();
  /** The number of waiters with an open attempt, which may be for another of their keys. */
  openCount = 0;
  /** The index of the key's latest known change. */
  changedIdx = -1;
  /** An attempt has found nothing, and has seen every entry before this index. */
  checkedIdx = -1;
  wave = FIRST_WAVE;
  /** The runs that wait until an attempt has found nothing after the change at some index. */
  readonly held = new Map<LinesAhead, number>();
  #lastTicket = 0;
  #isSorted = true;

  constructor(db: number, key: ByteString, want: string) {
    this.db = db;
    this.key = key;
    this.want = want;
  }

  get isDue(): boolean {
    return this.changedIdx >= this.checkedIdx;
  }

  add(waiter: Waiter): void {
    this.waiters.add(waiter);
    if (waiter.ticket < this.#lastTicket) this.#isSorted = false;
    else this.#lastTicket = waiter.ticket;
  }

  hold(ahead: LinesAhead): void {
    if (!this.held.has(ahead)) ahead.count++;
    this.held.set(ahead, this.changedIdx);
  }

  /** Releases the held runs whose key changed before `checkedIdx`. */
  release(checkedIdx: number): void {
    for (const [ahead, changedIdx] of this.held) {
      if (changedIdx >= checkedIdx) continue;
      this.held.delete(ahead);
      if (--ahead.count === 0) ahead.onServed?.();
    }
  }

  firstExcept(others: ReadonlySet<Waiter>): Waiter | undefined {
    for (const waiter of this.inOrder()) if (!others.has(waiter)) return waiter;
    return undefined;
  }

  /** The first `count` waiters without an open attempt. What serves one reader serves them all. */
  nextIdle(count: number): Waiter[] {
    const idle: Waiter[] = [];
    for (const waiter of this.inOrder()) {
      if (this.openCount + idle.length === this.waiters.size) break;
      if (waiter.isAttemptOpen) continue;
      if (!waiter.isRead && idle.length >= count) break;
      idle.push(waiter);
    }
    return idle;
  }

  inOrder(): ReadonlySet<Waiter> {
    if (!this.#isSorted) this.waiters = new Set([...this.waiters].sort(byArrival));
    this.#isSorted = true;
    return this.waiters;
  }
}

/** Walks through a line once, however many of its waiters ask for their predecessors. */
export class LineCursor {
  readonly #rest: Iterator<Waiter, undefined>;
  #next: Waiter | undefined;

  constructor(line: Line) {
    this.#rest = line.inOrder().values();
    this.#next = this.#rest.next().value;
  }

  /** Returns the next waiter and passes it, if it arrived before `later`. */
  nextBefore(later: Waiter): Waiter | undefined {
    const next = this.#next;
    if (next === undefined || next.ticket >= later.ticket) return undefined;
    this.#next = this.#rest.next().value;
    return next;
  }
}

export function byArrival(a: Waiter, b: Waiter): number {
  return a.ticket - b.ticket;
}
