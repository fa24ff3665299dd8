/**
 * Measures the event loop's delay from the lateness of the most recent tick timers (R8).
 *
 * A tick waits for whatever blocks the loop, so its lateness shows how long the loop was blocked.
 * Recording stores one number; the percentile is computed on demand.
 */

/** One minute at one tick per 10 ms, and longer if the node sleeps through ticks. */
const SAMPLE_COUNT = 6_000;

export interface LoopDelaySummary {
  readonly p99Ms: number;
  readonly maxMs: number;
}

export class LoopDelay {
  readonly #samples = new Float64Array(SAMPLE_COUNT);
  #count = 0;

  record(lateMs: number): void {
    this.#samples[this.#count % SAMPLE_COUNT] = lateMs;
    this.#count += 1;
  }

  /** Returns zeros if nothing has been recorded yet. */
  summary(): LoopDelaySummary {
    const sorted = this.#samples.slice(0, Math.min(this.#count, SAMPLE_COUNT)).sort();
    const rank = Math.max(0, Math.ceil(sorted.length * 0.99) - 1);
    return { p99Ms: rounded(sorted[rank] ?? 0), maxMs: rounded(sorted.at(-1) ?? 0) };
  }
}

function rounded(ms: number): number {
  return Math.round(ms * 100) / 100;
}
