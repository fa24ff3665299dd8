/** Checks the TTL of a key or a lock ticket against true time (invariants 21 and 22). */

import { OUTAGE_MS, RENEWAL_GRACE_MS } from '../../../core/base/limits.ts';
import { formatBallot } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { LeaderReading } from '../../../core/store/wire/clock-codec.ts';
import { MAX_CLOCK_DRIFT } from '../base/plan.ts';
import { InvariantViolation } from './invariant-violation.ts';

export interface Lease {
  readonly ttlMs: number;
  /** When the request that set the TTL first reached a node. */
  readonly arrivedUs: number;
  readonly appliedUs: number;
}

/**
 * By how much V14 lets a TTL end early. That is zero, unless a wall clock was set ahead, older readings
 * have confirmed an outage, and the leaders since those readings had lost more than `OUTAGE_MS`.
 */
export class EarlyAllowance {
  /** How far the first notice of each ballot was behind the fastest possible clock. */
  readonly #firstLagsMs = new Map<string, number>();
  #maxLagMs = -Infinity;
  #wasSetAhead = false;
  readonly #grants: { readonly atUs: number; readonly earlyMs: number }[] = [];

  onClockSet(byMs: number): void {
    this.#wasSetAhead ||= byMs > 0;
  }

  onNotice({ ballot, logMs }: LeaderReading, nowUs: number): void {
    const lagMs = (nowUs / 1_000) * (1 + MAX_CLOCK_DRIFT) - logMs;
    this.#maxLagMs = Math.max(this.#maxLagMs, lagMs);
    const name = formatBallot(ballot);
    if (!this.#firstLagsMs.has(name)) this.#firstLagsMs.set(name, lagMs);
  }

  onConfirmedByOlder(ballots: readonly string[], nowUs: number): void {
    // A leader without connections sends no notice, but keeps its own reading.
    const leastMs = Math.min(...this.#firstLagsMs.values());
    const lagsMs = ballots.map((name) => this.#firstLagsMs.get(name) ?? leastMs);
    const earlyMs = this.#maxLagMs - Math.min(...lagsMs) - OUTAGE_MS;
    if (this.#wasSetAhead && earlyMs > 0) this.#grants.push({ atUs: nowUs, earlyMs });
  }

  of({ arrivedUs }: Lease): number {
    return this.#grants.reduce((sum, each) => sum + (each.atUs < arrivedUs ? 0 : each.earlyMs), 0);
  }
}

export interface LeaseClocks {
  readonly nowUs: () => number;
  readonly earlyAllowance?: EarlyAllowance | undefined;
}

/** Checks that the TTL has passed, given that the entry at `index` has just ended it. */
export function checkLeaseEnd(
  name: string,
  lease: Lease | undefined,
  index: number,
  { nowUs, earlyAllowance }: LeaseClocks,
): void {
  if (lease === undefined) {
    throw new InvariantViolation(21, `${name} has no TTL, but expired at entry ${index}`);
  }
  const livedMs = (nowUs() - lease.arrivedUs) / 1_000;
  if (livedMs >= (lease.ttlMs - (earlyAllowance?.of(lease) ?? 0)) / (1 + MAX_CLOCK_DRIFT)) return;
  const what = `expired at entry ${index} after ${livedMs} of ${lease.ttlMs} ms`;
  throw new InvariantViolation(21, `${name} ${what}`);
}

/** Whether a new leader may be withholding its clock entries, so that an overdue ticket can be renewed (V15). */
export function mayBeInGrace(
  tickets: readonly Lease[],
  leaderReadyUs: number,
  nowUs: number,
): boolean {
  const msSince = (atUs: number): number => (nowUs - atUs) / 1_000;
  if (msSince(leaderReadyUs) > RENEWAL_GRACE_MS / (1 - MAX_CLOCK_DRIFT)) return false;
  return tickets.some(({ ttlMs, arrivedUs }) => msSince(arrivedUs) > ttlMs / (1 + MAX_CLOCK_DRIFT));
}

export interface HealthyPeriod {
  /** A leader has served since this time. */
  readonly sinceUs: number;
  readonly nowUs: number;
  readonly allowanceMs: number;
}

/** Checks that no lease has outlived its TTL by more than the allowance. */
export function checkOverdue(
  leases: Iterable<readonly [name: string, Lease]>,
  { sinceUs, nowUs, allowanceMs }: HealthyPeriod,
): void {
  for (const [name, { ttlMs, appliedUs }] of leases) {
    const livedMs = (nowUs - Math.max(appliedUs, sinceUs)) / 1_000;
    if (livedMs <= ttlMs / (1 - MAX_CLOCK_DRIFT) + allowanceMs) continue;
    throw new InvariantViolation(22, `${name} has lived ${livedMs} ms with a TTL of ${ttlMs} ms`);
  }
}
