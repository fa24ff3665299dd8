/**
 * Derives protocol time from a monotonic clock: one tick every `tickMs`.
 *
 * A busy event loop is late for every tick. Missed ticks are delivered later, or elections would
 * take longer on a busy node than on its peers. At most `MAX_TICKS_AT_ONCE` are made up for, and
 * only after the sockets have been read, because a heartbeat round must not end before its replies
 * are seen (P12).
 *
 * An idle node would wake a hundred times a second only to count. It therefore sleeps through ticks
 * in which nothing is due, and delivers them together when the next one is due or before any other
 * input. Sleeping delays nothing.
 */

import { MAX_TICKS_AT_ONCE } from '../../base/limits.ts';
import type { Clock, Scheduler, Timer } from '../../base/platform/ports/index.ts';

export interface TickDriverOptions {
  readonly tickMs: number;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /**
   * Delivers `count` ticks. `lateMs` is how late the timer fired (R8), or undefined for ticks that
   * the node slept through.
   */
  readonly onTicks: (count: number, lateMs: number | undefined) => void;
  /**
   * Returns how many of the next ticks have nothing to do. Default: 0, so the node never sleeps.
   */
  readonly quietTicks?: () => number;
}

export class TickDriver {
  readonly #options: TickDriverOptions;
  /** When the next tick is due. */
  #dueAtMs = 0;
  /** How many of the next ticks are slept through. The timer is set for the tick after them. */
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

  /**
   * Delivers the ticks that have passed during sleep, or drops them if the process was paused. Call
   * this before any other input.
   */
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

  /** Shortens the sleep if an input has created work. Call this after each input. */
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
    const timer = scheduler.after(Math.max(0, this.#timerDueAtMs() - clock.nowMs()), () => {
      if (this.#missedCount() === 0) this.#tick();
      else {
        scheduler.defer(() => {
          if (this.#timer === timer) this.#tick();
        });
      }
    });
    this.#timer = timer;
  }

  #timerDueAtMs(): number {
    return this.#dueAtMs + this.#quietCount * this.#options.tickMs;
  }

  /** Ticks that are due in addition to the one whose timer has fired. */
  #missedCount(): number {
    const { clock, tickMs } = this.#options;
    return Math.max(0, Math.floor((clock.nowMs() - this.#timerDueAtMs()) / tickMs));
  }

  #tick(): void {
    const { clock, tickMs, onTicks, quietTicks } = this.#options;
    const lateMs = Math.max(0, clock.nowMs() - this.#timerDueAtMs());
    const missedCount = this.#missedCount();
    const count = this.#quietCount + missedCount + 1;
    this.#dueAtMs += count * tickMs;
    this.#quietCount = 0;
    // After a pause, cap all ticks, as it is unknown how much of the sleep preceded the pause.
    const wasPaused = missedCount >= MAX_TICKS_AT_ONCE;
    onTicks(wasPaused ? MAX_TICKS_AT_ONCE : count, lateMs);
    // `onTicks` may have stopped the driver.
    if (this.#timer === undefined) return;
    this.#quietCount = quietTicks?.() ?? 0;
    this.#arm();
  }
}
