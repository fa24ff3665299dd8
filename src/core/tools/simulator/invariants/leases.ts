/** Checks the TTL of a key or a lock ticket against true time (invariants 21 and 22). */

import { MAX_CLOCK_DRIFT } from '../base/plan.js';
import { InvariantViolation } from './invariant-violation.js';

export interface Lease {
  readonly ttlMs: number;
  /** When the request that set the TTL first reached a node. */
  readonly arrivedUs: number;
  readonly appliedUs: number;
}

/** Checks that the TTL has passed, given that the entry at `index` has just ended it. */
export function checkLeaseEnd(
  name: string,
  lease: Lease | undefined,
  { index, nowUs }: { readonly index: number; readonly nowUs: number },
): void {
  if (lease === undefined) {
    throw new InvariantViolation(21, `${name} has no TTL, but expired at entry ${index}`);
  }
  const livedMs = (nowUs - lease.arrivedUs) / 1_000;
  if (livedMs >= lease.ttlMs / (1 + MAX_CLOCK_DRIFT)) return;
  const what = `expired at entry ${index} after ${livedMs} of ${lease.ttlMs} ms`;
  throw new InvariantViolation(21, `${name} ${what}`);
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
