/** The clocks of a simulated host, which outlive its processes. */

import type { HostTime } from '../../../core/base/platform/ports/index.ts';
import type { EventQueue } from '../base/event-queue.ts';

export const FIRST_WALL_MS = 1_700_000_000_000;

export class HostClocks {
  readonly #queue: EventQueue;
  readonly #rate: number;
  readonly #namesBoots: boolean;
  #offsetMs = 0;
  #bootCount = 0;
  #bootedAtMs = 0;

  /** Without `namesBoots`, the host cannot tell whether it has rebooted. */
  constructor(queue: EventQueue, rate: number, namesBoots: boolean) {
    this.#queue = queue;
    this.#rate = rate;
    this.#namesBoots = namesBoots;
  }

  read(): HostTime {
    const nowMs = this.#nowMs();
    return {
      wallMs: Math.floor(FIRST_WALL_MS + nowMs + this.#offsetMs),
      bootId: this.#namesBoots ? `boot ${this.#bootCount}` : undefined,
      uptimeMs: Math.floor(nowMs - this.#bootedAtMs),
    };
  }

  /** Sets the wall clock forwards or backwards. */
  jump(byMs: number): void {
    this.#offsetMs += byMs;
  }

  reboot(): void {
    this.#bootCount += 1;
    this.#bootedAtMs = this.#nowMs();
  }

  #nowMs(): number {
    return (this.#queue.nowUs / 1_000) * this.#rate;
  }
}
