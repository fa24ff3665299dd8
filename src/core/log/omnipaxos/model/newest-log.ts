/** Chooses the log from which a cluster that has lost its quorum should go on. */

import { compareLogs, type AcceptedLength, type LogIndex } from './ballot.ts';

export interface LogPosition extends AcceptedLength {
  readonly decidedIdx: LogIndex;
}

/**
 * Returns the survivor whose log a new leader would adopt, or the first of several. If at least half of
 * the members survive, that log has every chosen entry. With fewer, a survivor that was catching up may
 * have decided entries beyond the end of that log, and is then preferred.
 */
export function withNewestLog<Survivor>(
  survivors: readonly Survivor[],
  logOf: (survivor: Survivor) => LogPosition,
): Survivor {
  const best = survivors.reduce((a, b) => (compareLogs(logOf(b), logOf(a)) > 0 ? b : a));
  const surest = survivors.reduce((a, b) => (logOf(b).decidedIdx > logOf(a).decidedIdx ? b : a));
  return logOf(surest).decidedIdx > logOf(best).acceptedIdx ? surest : best;
}
