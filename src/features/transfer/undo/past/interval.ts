/** Finds the past states that hold the jobs after a flush. */

import { advice, again } from '../../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import {
  flushesOf,
  formatTime,
  type DatabaseChange,
  type Flush,
} from '../../../backup/archive/index.ts';
import type { Entry, PastStates } from './past.ts';
import { isBefore } from './undone-flushes.ts';

/** What happened to some databases between a flush and its undo. */
export interface Interval {
  readonly flush: Flush;
  readonly databases: readonly number[];
  /** The changes of those databases, oldest first. */
  readonly changes: readonly DatabaseChange[];
}

/** Without `exchange`, the interval lasts until the present. */
export function intervalOf(
  flush: Flush,
  databases: readonly number[],
  changes: readonly DatabaseChange[],
  exchange?: Entry,
): Interval {
  const isInside = (change: DatabaseChange): boolean =>
    databases.includes(change.db) &&
    isBefore(flush, change) &&
    (exchange === undefined || isBefore(change, exchange));
  return { flush, databases, changes: changes.filter(isInside) };
}

/** The states before the later flushes. */
export function laterSourcesOf({ changes }: Interval): Pick<Flush, 'index' | 'databases'>[] {
  return flushesOf(changes).map(({ index, databases }) => ({ index, databases }));
}

/**
 * Returns why the newer jobs cannot be told from the restored ones, or undefined if they can. That needs
 * databases which the flush has emptied, and which only clients have filled since.
 */
export function obstacleToCarrying(
  { flush, databases, changes }: Interval,
  past: PastStates,
  exchange?: Entry,
): string | undefined {
  const other = databases.find((db) => !flush.databases.includes(db));
  if (other !== undefined) return `the flush has not emptied database ${other}`;
  const change = changes.find((each) => each.change !== 'flushed');
  if (change !== undefined)
    return `database ${change.db} was ${change.change} at ${formatTime(change.timeMs)}, after the flush`;
  return past.gapAfter({ ...flush, databases }, exchange);
}

export function cannotCarry(obstacle: string, outcome: string): OmnikvError {
  return new OmnikvError(
    'OMNIKV_USAGE',
    `the newer jobs cannot be kept, because ${obstacle}${outcome}`,
    {
      suggestions: [
        advice`To go without them, which leaves them only in the file of the replaced keys: ${again({ 'keep-jobs': false, 'no-keep-jobs': true })}`,
      ],
    },
  );
}
