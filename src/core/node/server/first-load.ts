/**
 * Notices when a node first gets real work. Until then it only exchanges heartbeats, and compiling
 * that code eagerly would cost more CPU time and memory than it saves.
 */

const WINDOW_MS = 500;
/** V8 fixes a function's first threshold at its eighth call, so the signal must come earlier. */
const BUSY_COUNT = 6;

export class FirstLoad {
  #onBusy: (() => void) | undefined;
  #window = { endsAtMs: -Infinity, workCount: 0 };

  constructor(onBusy: () => void) {
    this.#onBusy = onBusy;
  }

  /** `workCount` is the total of the entries applied and the reads served. */
  check(nowMs: number, workCount: number): void {
    if (workCount - this.#window.workCount >= BUSY_COUNT) {
      this.#onBusy?.();
      this.#onBusy = undefined;
    } else if (nowMs >= this.#window.endsAtMs) {
      this.#window = { endsAtMs: nowMs + WINDOW_MS, workCount };
    }
  }
}
