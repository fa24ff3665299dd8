/**
 * Schedules the calls of an open loop.
 *
 * Calls are scheduled at equal intervals, however slow the responses are. A call that finds no free
 * caller starts late, and is measured from its scheduled time. `leftOver` returns the calls that
 * had not started by `giveUpMs`, so that they are still counted.
 */

export interface PacerOptions {
  readonly firstMs: number;
  /** No call is scheduled at or after this time. */
  readonly endMs: number;
  readonly giveUpMs: number;
  readonly perSecond: number;
  readonly now: () => number;
  readonly wakeIn: (delayMs: number, wake: () => void) => void;
}

export class Pacer {
  readonly #options: PacerOptions;
  readonly #callCount: number;
  #handedOut = 0;
  #isWakeSet = false;
  readonly #free: ((intendedMs: number | undefined) => void)[] = [];

  constructor(options: PacerOptions) {
    this.#options = options;
    const seconds = Math.max(0, options.endMs - options.firstMs) / 1_000;
    this.#callCount = Math.ceil(seconds * options.perSecond);
  }

  /**
   * Resolves to the next call's scheduled time once that has passed, or to undefined after the last
   * call.
   */
  async next(): Promise<number | undefined> {
    return await new Promise((resolve) => {
      this.#free.push(resolve);
      this.#release();
    });
  }

  /** Returns the scheduled times of the calls that never started. */
  leftOver(): readonly number[] {
    const count = this.#callCount - this.#handedOut;
    return Array.from({ length: count }, (_, i) => this.#intendedMs(this.#handedOut + i));
  }

  #release(): void {
    const nowMs = this.#options.now();
    const isOver = nowMs >= this.#options.giveUpMs;
    while (this.#free.length > 0) {
      const intendedMs = this.#intendedMs(this.#handedOut);
      const isLast = isOver || this.#handedOut >= this.#callCount;
      if (!isLast && intendedMs > nowMs) {
        this.#wakeIn(intendedMs - nowMs);
        return;
      }
      const resolve = this.#free.shift();
      if (!isLast) this.#handedOut += 1;
      resolve?.(isLast ? undefined : intendedMs);
    }
  }

  #wakeIn(delayMs: number): void {
    if (this.#isWakeSet) return;
    this.#isWakeSet = true;
    this.#options.wakeIn(delayMs, () => {
      this.#isWakeSet = false;
      this.#release();
    });
  }

  #intendedMs(call: number): number {
    return this.#options.firstMs + (call * 1_000) / this.#options.perSecond;
  }
}
