/**
 * How far log time advances when a backup is used some time after it was taken (D41).
 *
 * Log time is the replicated clock in which the deadlines of expiring keys are stored. It advances
 * only with clock entries, which the leader writes to the log along with its wall time. A key's TTL
 * starts, and becomes a deadline, at the first clock entry after its write.
 */

import type { Coordination } from '../../../core/store/kv/frozen-state.ts';
import type { Lifetime } from '../../../core/store/kv/model/expiry.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import type { RedisKeysPart } from '../../../core/store/kv/redis/snapshot-parts.ts';

export interface Ageing {
  /** The wall time since the last clock entry, or 0 if the deadlines are kept. */
  readonly ageMs: number;
  /** The log time after `ageMs` have passed. */
  readonly logMs: number;
  /** The wall clock is earlier than the last clock entry, so the true age is unknown. */
  readonly isClockBehind: boolean;
}

export const NO_AGEING: Ageing = { ageMs: 0, logMs: 0, isClockBehind: false };

/**
 * `wallMs` is the wall clock, or undefined to keep the deadlines.
 *
 * Only deadlines age. A TTL that had not started keeps its full length: its write may be days later
 * than the last clock entry, so subtracting the age could remove the key early.
 */
export function ageingOf(
  coordination: Coordination | undefined,
  wallMs: number | undefined,
): Ageing {
  if (coordination === undefined) return NO_AGEING;
  const hasClockEntry = coordination.wallMs > 0;
  const passedMs =
    wallMs !== undefined && hasClockEntry ? Math.floor(wallMs) - coordination.wallMs : 0;
  const ageMs = Math.max(0, passedMs);
  return { ageMs, logMs: coordination.nowMs + ageMs, isClockBehind: passedMs < 0 };
}

/** Counts the hash fields of a state that have a TTL, and the overdue ones among them. */
export class FieldCounts {
  expiringCount = 0;
  overdueCount = 0;

  add({ db, pieces }: RedisKeysPart, isOverdue: (lifetime: Lifetime) => boolean): void {
    for (const piece of db < REDIS_DATABASES ? pieces : []) {
      // Packed keys have no expiring fields.
      if ('bytes' in piece || typeof piece.content === 'string') continue;
      const expiring = piece.content.filter((edit) => edit.kind === 'hashPutExpiring');
      this.expiringCount += expiring.length;
      this.overdueCount += expiring.filter(isOverdue).length;
    }
  }
}
