/** The callers whose certificates a node keeps rejecting, as after a restore or a revocation. */

import type { Clock } from '../../../io/platform/ports/index.js';
import type { Lockout } from '../../../logic/wire/node-conditions.js';

/** A single command with a wrong certificate gives up sooner, and causes no warning. */
const PERSISTENT_MS = 4_000;
const KEPT_MS = 15_000;
/** The callers are not authenticated, so their number and their text are limited. */
const MAX_CALLERS = 16;
const MAX_TEXT_LENGTH = 300;

interface Entry {
  readonly lockout: Lockout;
  readonly firstMs: number;
  readonly lastMs: number;
}

export class Lockouts {
  readonly #clock: Clock;
  readonly #callers = new Map<string, Entry>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(caller: string, fullReason: string, cause: Lockout['cause'] = 'invalid'): void {
    this.#expire();
    const reason = fullReason.slice(0, MAX_TEXT_LENGTH);
    const key = `${caller} ${reason}`;
    const nowMs = this.#clock.nowMs();
    const known = this.#callers.get(key);
    if (known === undefined && this.#callers.size >= MAX_CALLERS) return;
    const lockout = { caller, reason, cause };
    this.#callers.set(key, { lockout, firstMs: known?.firstMs ?? nowMs, lastMs: nowMs });
  }

  /** Returns the callers that have kept trying. */
  list(): Lockout[] {
    this.#expire();
    return [...this.#callers.values()]
      .filter(({ firstMs, lastMs }) => lastMs - firstMs >= PERSISTENT_MS)
      .map(({ lockout }) => lockout);
  }

  #expire(): void {
    for (const [key, { lastMs }] of this.#callers)
      if (this.#clock.nowMs() - lastMs >= KEPT_MS) this.#callers.delete(key);
  }
}
