import type { Timer } from '../../base/platform/ports/index.ts';
import type { ClientPorts } from '../dispatch/connector.ts';

/** Node runs a timer at once if its delay does not fit 31 bits. */
const MAX_DELAY_MS = 2 ** 30;

/** A timer for a point in time. It can be moved, and it never fires early. */
export class Alarm {
  readonly #ports: ClientPorts;
  readonly #task: () => void;
  #timer: Timer | undefined;
  #atMs = Infinity;

  constructor(ports: ClientPorts, task: () => void) {
    this.#ports = ports;
    this.#task = task;
  }

  /** Infinity while the alarm is not set. */
  get atMs(): number {
    return this.#atMs;
  }

  set(atMs: number): void {
    this.clear();
    this.#atMs = atMs;
    if (atMs === Infinity) return;
    const { clock, scheduler } = this.#ports;
    const delayMs = Math.min(Math.max(0, Math.ceil(atMs - clock.nowMs())), MAX_DELAY_MS);
    this.#timer = scheduler.after(delayMs, () => {
      if (clock.nowMs() < atMs) {
        this.set(atMs);
        return;
      }
      this.clear();
      this.#task();
    });
  }

  setAfter(delayMs: number): void {
    this.set(this.#ports.clock.nowMs() + delayMs);
  }

  clear(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#atMs = Infinity;
  }
}
