/** The callers whose certificates a node keeps rejecting, as after a restore or a revocation. */

import type { Clock } from '../../../io/platform/ports/index.js';

/** A single command with a wrong certificate gives up sooner, and causes no warning. */
const PERSISTENT_MS = 4_000;
const KEPT_MS = 15_000;
/** The callers are not authenticated, so their number and their text are limited. */
const MAX_CALLERS = 16;
const MAX_TEXT_LENGTH = 300;

export class Lockouts {
  readonly #clock: Clock;
  readonly #callers = new Map<string, { readonly firstMs: number; lastMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(caller: string, reason: string): void {
    this.#expire();
    const text = `${caller} is locked out: ${reason}`.slice(0, MAX_TEXT_LENGTH);
    const nowMs = this.#clock.nowMs();
    const known = this.#callers.get(text);
    if (known !== undefined) known.lastMs = nowMs;
    else if (this.#callers.size < MAX_CALLERS)
      this.#callers.set(text, { firstMs: nowMs, lastMs: nowMs });
  }

  /** Returns one warning for each caller. */
  warnings(): string[] {
    this.#expire();
    return [...this.#callers]
      .filter(([, { firstMs, lastMs }]) => lastMs - firstMs >= PERSISTENT_MS)
      .map(([text]) => `${text}. Stop it, or let it join again with omnikv invite`);
  }

  #expire(): void {
    for (const [text, { lastMs }] of this.#callers)
      if (this.#clock.nowMs() - lastMs >= KEPT_MS) this.#callers.delete(text);
  }
}
