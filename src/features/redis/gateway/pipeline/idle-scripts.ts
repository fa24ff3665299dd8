/**
 * Keeps the scripts with which a client polls out of the log (G56).
 *
 * At a low rate, a BullMQ worker asks for the next job twice in vain for each job that it gets, and each
 * such call would cost every node a sync. A script that will probably change nothing is sent as a read
 * first, like a pop in `empty-pops.ts`. Only the cost depends on the guess, and never the result.
 */

import type { Unit } from '../../engine/batch/batch.ts';
import type { UnitResult } from '../../engine/batch/results.ts';
import { findCommand } from '../../engine/commands/table.ts';

/** A null, a zero or an array of those is what a script usually returns if it has found nothing to do. */
const EMPTY_REPLY = /^(?:\*\d\r\n)?(?:(?::0|_|[$*]-1)\r\n){0,9}$/;
/** A script is tried as a read after this many empty replies in a row. */
const MIN_STREAK = 4;
/** After a wrong guess, the streak starts again from here. */
const STREAK_AFTER_MISS = -16;
const MAX_STREAKS = 32;

/** Predicts whether a script changes nothing, from what it has returned after the same previous call. */
export class ScriptForecast {
  /** The number of empty replies in a row, by the previous call and the script. */
  #streaks: Map<string, number> | undefined;
  /** The previous script and whether its reply was empty. */
  #previous = '';
  /** The script of the run in progress, if that run has nothing else. */
  #sha1: string | undefined;
  #hasMissed = false;

  /** Must be called for each run. */
  expectsNothing(units: readonly Unit[]): boolean {
    const lone = units.length === 1 && !units[0]!.isTransaction ? units[0]!.commands[0] : undefined;
    this.#sha1 = lone && findCommand(lone[0]!)?.script?.takes === 'sha1' ? lone[1] : undefined;
    this.#hasMissed = false;
    if (this.#sha1 !== undefined) return this.#streakOf(this.#sha1) >= MIN_STREAK;
    this.#previous = '';
    return false;
  }

  /** The script was tried as a read, and had to write. */
  noteMiss(): void {
    this.#hasMissed = true;
  }

  noteResult(result: UnitResult | undefined): void {
    const sha1 = this.#sha1;
    if (sha1 === undefined || result?.kind !== 'reply') return;
    const isEmpty = result.pieces === undefined && EMPTY_REPLY.test(result.reply);
    let streak = this.#streakOf(sha1);
    // A script that writes and returns nothing would mislead the forecast again and again.
    if (this.#hasMissed) streak = isEmpty ? -Infinity : STREAK_AFTER_MISS;
    else streak = isEmpty ? Math.min(streak + 1, MIN_STREAK) : Math.min(streak, 0);
    if (this.#streaks === undefined || this.#streaks.size > MAX_STREAKS) this.#streaks = new Map();
    this.#streaks.set(this.#previous + sha1, streak);
    this.#previous = sha1 + String(isEmpty);
  }

  #streakOf(sha1: string): number {
    return this.#streaks?.get(this.#previous + sha1) ?? 0;
  }
}
