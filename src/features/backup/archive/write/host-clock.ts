/**
 * Reads the archiver's wall clock, and notices when it is set. An archiver on the leader's host
 * shares the leader's clock, so a later correction is the only sign that both were wrong (Y22).
 */

import { AGREEMENT_MS, type ClockStep } from '../model/clocks.ts';
import type { Host } from '../model/ports.ts';

export class HostClock {
  /** The steps that the caller has not removed yet, oldest first. */
  readonly steps: ClockStep[] = [];
  readonly #host: Host;
  /** The wall clock after the last step, or at the start. */
  #sinceMs: number;
  /** The wall clock minus the uptime. It follows a drift, so that no drift adds up to a step. */
  #bootMs: number;

  constructor(host: Host) {
    this.#host = host;
    const { wallMs, uptimeMs } = this.#sample();
    this.#sinceMs = wallMs;
    this.#bootMs = wallMs - uptimeMs;
  }

  read(): { readonly wallMs: number; readonly uptimeMs: number } {
    const { wallMs, uptimeMs } = this.#sample();
    const expectedMs = Math.max(0, this.#bootMs + uptimeMs);
    if (Math.abs(wallMs - expectedMs) > AGREEMENT_MS) {
      this.steps.push({ fromMs: this.#sinceMs, toMs: expectedMs, newMs: wallMs });
      this.#sinceMs = wallMs;
    }
    this.#bootMs = wallMs - uptimeMs;
    return { wallMs, uptimeMs };
  }

  /** Tries again if the process was paused between the two clocks, which would look like a step. */
  #sample() {
    for (;;) {
      const uptimeMs = Math.floor(this.#host.uptimeMs());
      const wallMs = Math.max(0, Math.floor(this.#host.wallMs()));
      if (this.#host.uptimeMs() - uptimeMs < AGREEMENT_MS / 4) return { wallMs, uptimeMs };
    }
  }
}
