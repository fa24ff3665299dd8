/**
 * Protocol time from a monotonic clock: one tick every `tickMs`.
 *
 * A busy event loop is late at every tick. Missed ticks are made up for, or elections would take
 * longer on a busy node than on its peers. But never more than `MAX_TICKS_AT_ONCE`, and only after
 * the sockets have been read: a round must not end before its answers have been seen (P12).
 *
 * An idle node would wake up a hundred times a second to count. So it sleeps through ticks in which nothing is due, and
 * gives them together: when the next one is due, or before any other input. Nothing happens later than without that.
 */

import { MAX_TICKS_AT_ONCE } from '../limits.js';
import type { Clock, Scheduler, Timer } from '../platform/ports/index.js';

export interface TickDriverOptions {
  readonly tickMs: number;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** `lateMs`: how much later than due the first of them was (R8); undefined if nothing was due, and it slept. */
  readonly onTicks: (count: number, lateMs: number | undefined) => void;
  /** How many of the next ticks have nothing to do. Default: none, so that each comes by itself. */
  readonly quietTicks?: () => number;
}

export class TickDriver {
  readonly #options: TickDriverOptions;
  /** When the next tick is due. */
  #dueAtMs = 0;
  /** How many of the next ticks it sleeps through. The timer is for the one behind them. */
  #quietCount = 0;
  #timer: Timer | undefined;

  constructor(options: TickDriverOptions) {
    this.#options = options;
  }

  start(): void {
    this.#dueAtMs = this.#options.clock.nowMs() + this.#options.tickMs;
    this.#arm();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#quietCount = 0;
  }

  /** Gives the ticks that have passed in its sleep. To be called before any other input. */
  catchUp(): void {
    if (this.#quietCount === 0) return;
    const { clock, tickMs, onTicks } = this.#options;
    const passedCount = Math.floor((clock.nowMs() - this.#dueAtMs) / tickMs) + 1;
    const count = Math.min(passedCount, this.#quietCount);
    if (count <= 0) return;
    const wasPaused = this.#missedCount() >= MAX_TICKS_AT_ONCE;
    this.#quietCount -= count;
    this.#dueAtMs += count * tickMs;
    if (!wasPaused) onTicks(count, undefined);
  }

  /** Wakes up sooner if an input has left something to do. To be called after it. */
  review(): void {
    if (this.#quietCount === 0) return;
    const quietCount = this.#options.quietTicks?.() ?? 0;
    if (quietCount >= this.#quietCount) return;
    this.#quietCount = quietCount;
    this.#timer?.cancel();
    this.#arm();
  }

  #arm(): void {
    const { clock, scheduler } = this.#options;
    const timer = scheduler.after(Math.max(0, this.#timerDueAtMs - clock.nowMs()), () => {
      if (this.#missedCount() === 0) this.#tick();
      else {
        scheduler.defer(() => {
          if (this.#timer === timer) this.#tick();
        });
      }
    });
    this.#timer = timer;
  }

  get #timerDueAtMs(): number {
    return this.#dueAtMs + this.#quietCount * this.#options.tickMs;
  }

  /** Ticks that are due in addition to the one whose timer has fired. */
  #missedCount(): number {
    const { clock, tickMs } = this.#options;
    return Math.max(0, Math.floor((clock.nowMs() - this.#timerDueAtMs) / tickMs));
  }

  #tick(): void {
    const { clock, tickMs, onTicks, quietTicks } = this.#options;
    const lateMs = Math.max(0, clock.nowMs() - this.#timerDueAtMs);
    const missedCount = this.#missedCount();
    const count = this.#quietCount + missedCount + 1;
    this.#dueAtMs += count * tickMs;
    this.#quietCount = 0;
    // Nobody knows where in its sleep a paused process stood still.
    const wasPaused = missedCount >= MAX_TICKS_AT_ONCE;
    onTicks(wasPaused ? MAX_TICKS_AT_ONCE : count, lateMs);
    // Stopped meanwhile.
    if (this.#timer === undefined) return;
    this.#quietCount = quietTicks?.() ?? 0;
    this.#arm();
  }
}
