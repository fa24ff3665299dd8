/**
 * Bounds the work of matching each user's patterns against the published messages (G32).
 *
 * Ordinary patterns stay within an allowance that each message brings. Work beyond it comes from the
 * user's own allowance, which refills with time, so one user's patterns never fail another's.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Glob } from '../../engine/model/glob.ts';
import { MAX_GATEWAY_MATCH_WORK } from '../../../../core/base/limits.ts';
import type { Clock } from '../../../../core/base/platform/ports/index.ts';
import { freeWorkFor } from '../model/match-meter.ts';

/** What visiting a pattern costs, even if its first byte differs. */
const VISIT_WORK = 4;
/** The allowance of all patterns of a user for one message, in allowances of one match. */
const FREE_MATCHES = 128;
/** About a tenth of the gateway's time. */
const WORK_PER_MS = 6_000;

const EXHAUSTED = new Error('matching channel patterns has used up its allowance of work');

interface Budget {
  allowance: number;
  refilledAtMs: number;
  /** The number of the latest message, and what is left of its allowance. */
  message: number;
  messageWork: number;
}

export class PatternBudgets {
  readonly #clock: Clock;
  readonly #budgets = new Map<number, Budget>();
  #message = 0;
  /** The budget and the allowance of the match in progress. */
  #budget: Budget | undefined;
  #freeWork = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  nextMessage(): void {
    this.#message++;
  }

  /** Returns undefined if the user cannot afford the match. */
  matches(user: number, glob: Glob, channel: ByteString): boolean | undefined {
    const budget = (this.#budget = this.#budgetOf(user, channel));
    this.#freeWork = Math.min(freeWorkFor(channel), budget.messageWork);
    try {
      this.charge(VISIT_WORK);
      return glob.matches(channel, this);
    } catch (error) {
      if (error !== EXHAUSTED) throw error;
      return undefined;
    }
  }

  charge(work: number): void {
    const budget = this.#budget!;
    const freeWork = Math.min(work, this.#freeWork);
    this.#freeWork -= freeWork;
    budget.messageWork -= freeWork;
    if (work === freeWork || (budget.allowance -= work - freeWork) >= 0) return;
    budget.allowance = 0;
    throw EXHAUSTED;
  }

  #budgetOf(user: number, channel: ByteString): Budget {
    let budget = this.#budgets.get(user);
    if (budget === undefined) {
      budget = { allowance: 0, refilledAtMs: -Infinity, message: 0, messageWork: 0 };
      this.#budgets.set(user, budget);
    }
    if (budget.message === this.#message) return budget;
    const nowMs = this.#clock.nowMs();
    const refilled = budget.allowance + WORK_PER_MS * (nowMs - budget.refilledAtMs);
    budget.allowance = Math.min(refilled, MAX_GATEWAY_MATCH_WORK);
    budget.refilledAtMs = nowMs;
    budget.message = this.#message;
    // Clients with the gateway's own rights may have any number of ordinary patterns.
    budget.messageWork = user === 0 ? Infinity : FREE_MATCHES * freeWorkFor(channel);
    return budget;
  }
}
