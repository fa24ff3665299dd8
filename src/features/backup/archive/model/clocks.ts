/** What an archiver records about the leader's clock and its own. All times are Unix times. */

import { formatDuration } from '../../../../core/base/text.ts';

/** Two clocks agree within this, and a smaller change of one clock is ignored (Y20). */
export const AGREEMENT_MS = 2_000;

/** One response of the leader, timed by the archiver. */
export interface Reading {
  /** The end of the decided log. */
  readonly idx: number;
  readonly leaderMs: number;
  /** The archiver's clock at its request and at the response. */
  readonly askedMs: number;
  readonly answeredMs: number;
}

/** A change of the archiver's wall clock, measured against the time since its host booted (Y22). */
export interface ClockStep {
  /** The times that the clock showed since the previous step, or since the archiver started. */
  readonly fromMs: number;
  readonly toMs: number;
  /** The time that replaced `toMs`. */
  readonly newMs: number;
}

/** How far the leader's clock is certainly ahead. Negative if it is behind. */
function leadOf({ leaderMs, askedMs, answeredMs }: Reading): number {
  return Math.max(0, leaderMs - answeredMs) + Math.min(0, leaderMs - askedMs);
}

export function clocksAgree(reading: Reading): boolean {
  return Math.abs(leadOf(reading)) <= AGREEMENT_MS;
}

/** Returns words such as "10 min behind the archiver's". */
export function describeLead(reading: Reading): string {
  const leadMs = leadOf(reading);
  return `${formatDuration(Math.abs(leadMs))} ${leadMs > 0 ? 'ahead of' : 'behind'} the archiver's`;
}

/** Whether the archiver's clock alone tells the time of the entries between two readings. */
export function areClose(earlier: Reading, later: Reading): boolean {
  return later.answeredMs - earlier.askedMs <= AGREEMENT_MS;
}
