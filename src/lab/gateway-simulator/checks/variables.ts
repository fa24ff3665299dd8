/**
 * Invariant 63: the variables of a library and the keys show the same calls, and the variables last.
 *
 * Each function returns a key together with the value that its variables give for it. The two differ
 * if a call has left a trace without its write, or if a read has run between a call and its entry.
 */

import type { MarkCounter } from '../../simulator/base/marks.ts';
import { InvariantViolation } from '../../simulator/invariants/invariant-violation.ts';
import { describeCall, type Call } from '../process/connection.ts';

/**
 * `start` is the value of the key when the variables were new. `loadCount` counts the loads of
 * the library, each of which resets them.
 */
type Reply = readonly [stored: number, derived: number, start: number, loadCount: number];

export class VariableCheck {
  readonly marks: MarkCounter;
  readonly calls: Call[] = [];
  /** The writes during which no leader became ready, each with the time at which the last one did. */
  readonly steadyWrites = new Map<Call, number>();

  constructor(marks: MarkCounter) {
    this.marks = marks;
  }

  check(): void {
    const starts = new Map<string, number>();
    for (const call of this.calls) {
      if (!Array.isArray(call.reply)) continue;
      const [stored, derived, start, loadCount] = call.reply as unknown as Reply;
      if (derived !== stored) fail(call, `found ${stored} in the key, and ${derived} in variables`);
      const leaderReadyUs = this.steadyWrites.get(call);
      if (leaderReadyUs === undefined) continue;
      const period = `${leaderReadyUs} ${loadCount}`;
      if (!starts.has(period)) starts.set(period, start);
      else if (starts.get(period) === start) this.marks.hit('variables kept between calls');
      else fail(call, 'found variables that were reset without a new leader or a load');
    }
  }
}

function fail(call: Call, what: string): never {
  throw new InvariantViolation(63, `${describeCall(call)} ${what}`);
}
