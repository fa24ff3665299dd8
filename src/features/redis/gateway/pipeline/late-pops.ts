/**
 * After an outage, the blocking pops that have waited are answered before the other commands (G31).
 *
 * Celery waits for `BRPOP` in an event loop, which a heartbeat on another connection blocks during the
 * outage. As soon as the heartbeat has its reply, Celery closes the connection of the overdue `BRPOP`.
 * A task whose reply the gateway writes at that moment would be lost.
 */

import type { Clock, Scheduler } from '../../../../core/base/platform/ports/index.ts';

/** A command that takes this long has waited for a quorum or for a long script. */
const LATE_MS = 5_000;
const POLL_MS = 20;
/** A pop delays the reply to another command by at most this long. */
const MAX_DELAY_MS = 3_000;

export class LatePops {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  /** When each pop without a result began, by connection. The oldest is first. */
  readonly #startedAtMs = new Map<object, number>();

  constructor({ clock, scheduler }: { readonly clock: Clock; readonly scheduler: Scheduler }) {
    this.#clock = clock;
    this.#scheduler = scheduler;
  }

  add(owner: object, startedAtMs: number): void {
    this.#startedAtMs.set(owner, startedAtMs);
  }

  remove(owner: object): void {
    if (this.#startedAtMs.size > 0) this.#startedAtMs.delete(owner);
  }

  isLate(startedAtMs: number): boolean {
    return this.#clock.nowMs() - startedAtMs >= LATE_MS;
  }

  /** Whether the owner's command is late too, and must let a late pop go first. */
  precedes(owner: object, startedAtMs: number): boolean {
    if (this.#startedAtMs.size === 0 || this.#startedAtMs.has(owner)) return false;
    return this.isLate(startedAtMs) && this.#hasLatePop();
  }

  /** Calls `resume` when no late pop is left, or after the longest delay. */
  wait(resume: () => void, leftMs = MAX_DELAY_MS): void {
    this.#scheduler.after(POLL_MS, () => {
      if (leftMs > POLL_MS && this.#hasLatePop()) this.wait(resume, leftMs - POLL_MS);
      else resume();
    });
  }

  #hasLatePop(): boolean {
    const [oldestMs] = this.#startedAtMs.values();
    return oldestMs !== undefined && this.isLate(oldestMs);
  }
}
