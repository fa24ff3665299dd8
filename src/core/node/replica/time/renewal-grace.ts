/**
 * Keeps time in which the leader accepted no renewal from ending a lock (V15).
 *
 * The leader's clock runs on during a stall: a pause, a long command, a full disk or a brief loss of
 * the quorum. An election counts as a stall of the new leader. The renewals of that time are still in
 * sockets, or their clients must send them again.
 *
 * For a while after a stall, the leader therefore appends no clock entry that would end a ticket (a
 * place in a lock's queue) or a gateway's record only because of the lost time. Appending an earlier
 * time instead would not do, because the later jump would cut short the TTLs that it starts.
 */

import { SUBSCRIPTIONS_DATABASE } from '../../../store/kv/model/format-constants.ts';
import { RENEWAL_GRACE_MS } from '../../../base/limits.ts';
import type { StateMachine } from '../ports/state-machine.ts';

interface Stall {
  readonly lostMs: number;
  /** The log time at which the stall ended. */
  readonly endMs: number;
  /** The value of `#openMs` at which the stall is forgotten. */
  readonly untilOpenMs: number;
}

export class RenewalGrace {
  readonly #store: StateMachine['store'];
  readonly #maxStepMs: number;
  /** The stalls whose grace has not ended, oldest first. */
  #stalls: Stall[] = [];
  /** For how long the leader has accepted renewals, and the log time at which it last did. */
  #openMs = 0;
  #openAtMs: number | undefined;
  #wasRejected = false;

  /** A gap of up to `maxStepMs` between two calls of `onOpen` is no stall. */
  constructor(store: StateMachine['store'], maxStepMs: number) {
    this.#store = store;
    this.#maxStepMs = maxStepMs;
  }

  /** Forgets all time that was lost so far. */
  reset(): void {
    this.#stalls = [];
    this.#openAtMs = undefined;
  }

  /** Treats the time since an earlier leader last accepted renewals as a stall. */
  beginAfter(servedMs: number): void {
    this.#openAtMs = servedMs;
    this.#wasRejected = true;
  }

  /** Called before the leader proposes writes. */
  onOpen(logMs: number): void {
    const gapMs = logMs - (this.#openAtMs ?? logMs);
    const stepMs = this.#wasRejected ? 0 : Math.min(gapMs, this.#maxStepMs);
    this.#openAtMs = logMs;
    this.#openMs += stepMs;
    this.#wasRejected = false;
    while ((this.#stalls[0]?.untilOpenMs ?? Infinity) <= this.#openMs) this.#stalls.shift();
    if (gapMs === stepMs) return;
    const untilOpenMs = this.#openMs + RENEWAL_GRACE_MS;
    const continued =
      this.#stalls.at(-1)?.untilOpenMs === untilOpenMs ? this.#stalls.pop() : undefined;
    const lostMs = gapMs - stepMs + (continued?.lostMs ?? 0);
    this.#stalls.push({ lostMs, endMs: logMs, untilOpenMs });
  }

  /** The log has rejected an entry, so it accepts no renewal either. */
  onRejected(): void {
    this.#wasRejected = true;
  }

  hasStallAfter(logMs: number): boolean {
    return (this.#stalls.at(-1)?.endMs ?? -Infinity) > logMs;
  }

  /** Whether a clock entry with this time must wait for renewals. */
  forbids(logMs: number): boolean {
    const last = this.#stalls.at(-1);
    if (last === undefined || this.#store.nextDeadlineMs >= logMs) return false;
    const fromMs = Math.max(1, logMs - this.#stalls.reduce((sum, { lostMs }) => sum + lostMs, 0));
    const isAtRisk = (expiry: number): boolean => expiry >= fromMs && expiry < logMs;
    for (const { expiry } of this.#store.redis.database(SUBSCRIPTIONS_DATABASE).expiries()) {
      if (isAtRisk(expiry)) return true;
    }
    return this.#store.hasDueTicket(logMs, ({ expiry, ttlMs }) => {
      return isAtRisk(expiry) && expiry - ttlMs < last.endMs;
    });
  }
}
