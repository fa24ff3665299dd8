/**
 * Keeps the blocking pops of an idle connection out of the log (G56).
 *
 * Every write gets an entry, or a delayed copy of it could later take an element (G10). A pop that will
 * probably find nothing is therefore sent as a read first, which no leader lets change anything. If it
 * finds an element after all, it is sent again as a write, so a wrong guess costs one round trip.
 */

import type { Unit } from '../../engine/batch/batch.ts';
import { wouldWrite } from '../../engine/batch/results.ts';
import { findCommand } from '../../engine/commands/table.ts';
import type { Run } from '../requests/batcher.ts';
import { isUnavailable } from '../requests/failures.ts';

type PopEnd = 'servedAtOnce' | 'servedLater' | 'timedOut';

/**
 * Predicts whether a pop finds nothing, from what last followed the same outcome of the previous pop.
 * This also fits a BullMQ worker, whose pops alternate between waiting and finding its own marker.
 */
export class PopForecast {
  readonly #isEmptyAfter = { servedAtOnce: false, servedLater: false };
  #last: PopEnd = 'servedAtOnce';

  /** XREADGROUP is no pop: even without an entry, it stores when its consumer was last seen. */
  expectsNothing({ commands }: Unit): boolean {
    if (findCommand(commands[0]![0]!)?.waitsFor === undefined) return false;
    return this.#last === 'timedOut' || this.#isEmptyAfter[this.#last];
  }

  note(end: PopEnd): void {
    if (this.#last !== 'timedOut') this.#isEmptyAfter[this.#last] = end !== 'servedAtOnce';
    this.#last = end;
  }
}

/** Wraps a run that consists of one blocking pop or script. The wrapper calls `sendAsWrite` if it must write. */
export function asRead(run: Run, sendAsWrite: () => void): Run {
  return {
    units: run.units,
    isRead: true,
    sizeBytes: run.sizeBytes,
    isDropped: (delayMs) => run.isDropped(delayMs),
    answered: (answer) => {
      if (answer.results.some(wouldWrite)) sendAsWrite();
      else run.answered(answer);
    },
    failed: (error) => {
      if (isUnavailable(error)) run.failed(error);
      else sendAsWrite();
    },
  };
}
