/**
 * Bounds the work of matching each user's patterns against the published messages (G32).
 *
 * Ordinary patterns stay within an allowance that each message brings. Work beyond it comes from the
 * user's own reserve, which refills with time, so one user's patterns never fail another's.
 */

import type { ByteString } from '../../codec/byte-string.js';
import type { Glob } from '../../keyspace/model/glob.js';
import { MAX_GATEWAY_MATCH_WORK } from '../../limits.js';
import type { Clock } from '../../platform/ports/index.js';
import { freeUnitsFor } from '../model/match-meter.js';

/** What visiting a pattern costs, even if its first byte differs. */
const VISIT_UNITS = 4;
/** The allowance of all patterns of a user for one message, in allowances of one match. */
const FREE_MATCHES = 128;
/** About a tenth of the gateway's time. */
const UNITS_PER_MS = 6_000;

const EXHAUSTED = new Error('the reserve of work is used up');

interface Budget {
  reserveUnits: number;
  refilledAtMs: number;
  /** The number of the latest message, and what is left of its allowance. */
  message: number;
  messageUnits: number;
}

export class PatternBudgets {
  readonly #clock: Clock;
  readonly #budgets = new Map<number, Budget>();
  #message = 0;
  /** The budget and the allowance of the match in progress. */
  #budget: Budget | undefined;
  #freeUnits = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  nextMessage(): void {
    this.#message++;
  }

  /** Returns undefined if the user cannot afford the match. */
  matches(user: number, glob: Glob, channel: ByteString): boolean | undefined {
    const budget = (this.#budget = this.#budgetOf(user, channel));
    this.#freeUnits = Math.min(freeUnitsFor(channel), budget.messageUnits);
    try {
      this.charge(VISIT_UNITS);
      return glob.matches(channel, this);
    } catch (error) {
      if (error !== EXHAUSTED) throw error;
      return undefined;
    }
  }

  charge(units: number): void {
    const budget = this.#budget!;
    const freeUnits = Math.min(units, this.#freeUnits);
    this.#freeUnits -= freeUnits;
    budget.messageUnits -= freeUnits;
    if (units === freeUnits || (budget.reserveUnits -= units - freeUnits) >= 0) return;
    budget.reserveUnits = 0;
    throw EXHAUSTED;
  }

  #budgetOf(user: number, channel: ByteString): Budget {
    let budget = this.#budgets.get(user);
    if (budget === undefined) {
      budget = { reserveUnits: 0, refilledAtMs: -Infinity, message: 0, messageUnits: 0 };
      this.#budgets.set(user, budget);
    }
    if (budget.message === this.#message) return budget;
    const nowMs = this.#clock.nowMs();
    const refilled = budget.reserveUnits + UNITS_PER_MS * (nowMs - budget.refilledAtMs);
    budget.reserveUnits = Math.min(refilled, MAX_GATEWAY_MATCH_WORK);
    budget.refilledAtMs = nowMs;
    budget.message = this.#message;
    // Clients with the gateway's own rights may have any number of ordinary patterns.
    budget.messageUnits = user === 0 ? Infinity : FREE_MATCHES * freeUnitsFor(channel);
    return budget;
  }
}
