/**
 * Pure functions that tell from two servers' summaries what their logs must have in common.
 *
 * They rely on one fact: the log of a round holds every entry that was chosen in an earlier round,
 * and never contradicts one that was chosen in the round itself. This holds for summaries from any
 * two moments, so a late message cannot make two healthy logs look different.
 */

import { compareBallots, type LogIndex } from '../model/ballot.ts';
import type { LogExtent } from '../model/messages.ts';

/** Whether one log ends before entries that the other has decided in an earlier round. */
export function haveImpossibleLengths(a: LogExtent, b: LogExtent): boolean {
  return lacksChosen(a, b) || lacksChosen(b, a);
}

function lacksChosen(log: LogExtent, other: LogExtent): boolean {
  return (
    other.decidedIdx > log.acceptedIdx && compareBallots(other.decidedRound, log.acceptedRound) < 0
  );
}

/** Whether two healthy logs that both have an entry at `idx` must have the same one. */
export function mustAgreeAt(idx: LogIndex, a: LogExtent, b: LogExtent): boolean {
  if (idx < a.decidedIdx)
    return idx < b.decidedIdx || compareBallots(b.acceptedRound, a.decidedRound) >= 0;
  if (idx < b.decidedIdx) return compareBallots(a.acceptedRound, b.decidedRound) >= 0;
  return compareBallots(a.acceptedRound, b.acceptedRound) === 0;
}
