/**
 * Pure functions that decide which part of a log is transferred during the Prepare phase.
 *
 * They rely on two facts. First, if the best promise has accepted round r, then nothing was chosen
 * between r and the new ballot, and all logs of round r are prefixes of one another. Second, at
 * most 8 MiB of a log are undecided (R2), so the undecided suffix always fits in one message (L1).
 */

import {
  ballotsEqual,
  compareLogs,
  type Ballot,
  type LogIndex,
  type Pid,
} from '../model/ballot.ts';
import type { LogSlice, Prepare } from '../model/messages.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import { MAX_SYNC_BYTES } from '../../../base/limits.ts';

/** The state of a server's log, as reported in its Promise. */
export interface PromisedLog {
  readonly acceptedRound: Ballot;
  readonly decidedIdx: LogIndex;
  readonly acceptedIdx: LogIndex;
}

/**
 * Returns the suffix of a follower's log that the candidate lacks. The suffix starts where the two
 * logs are last known to agree, if that fits in one message. Otherwise it starts at the follower's
 * decidedIdx, and the candidate fetches the earlier, decided entries with separate requests.
 */
export function promiseSuffix<T>(log: ReplicatedLog<T>, prepare: Prepare): LogSlice<T> {
  if (compareLogs(log, prepare) <= 0) return { firstIdx: log.acceptedIdx, entries: [] };
  const agreedIdx = ballotsEqual(log.acceptedRound, prepare.acceptedRound)
    ? prepare.acceptedIdx
    : prepare.decidedIdx;
  const firstIdx = Math.max(Math.min(agreedIdx, log.acceptedIdx), log.compactedIdx);
  const entries = log.entries(firstIdx, log.acceptedIdx, MAX_SYNC_BYTES);
  if (firstIdx + entries.length === log.acceptedIdx) return { firstIdx, entries };
  const fromDecided = Math.max(firstIdx, log.decidedIdx);
  return { firstIdx: fromDecided, entries: log.entries(fromDecided, log.acceptedIdx) };
}

export interface Candidate<T> extends PromisedLog {
  readonly pid: Pid;
  readonly suffix: LogSlice<T>;
}

/** Returns the promise with the most up-to-date log, or undefined if none is ahead of `own`. */
export function bestPromise<T>(
  own: PromisedLog,
  promises: Iterable<Candidate<T>>,
): Candidate<T> | undefined {
  let best: Candidate<T> | undefined;
  for (const promise of promises) {
    if (compareLogs(promise, best ?? own) > 0) best = promise;
  }
  return best;
}

export type Adoption<T> =
  | { readonly kind: 'adopt'; readonly cutIdx: LogIndex; readonly entries: readonly T[] }
  /** The decided entries up to `upToIdx` must first be fetched from the promise's sender (L2). */
  | { readonly kind: 'fetch'; readonly upToIdx: LogIndex }
  /** The suffix was computed for an older state of the candidate's log; send Prepare again. */
  | { readonly kind: 'askAgain' };

/** Decides how a candidate whose log is `own` adopts the log of the best promise. */
export function planAdoption<T>(own: PromisedLog, best: Candidate<T>): Adoption<T> {
  const { firstIdx, entries } = best.suffix;
  if (firstIdx + entries.length !== best.acceptedIdx) return { kind: 'askAgain' };
  const isSameRound = ballotsEqual(best.acceptedRound, own.acceptedRound);
  const agreedIdx = isSameRound ? own.acceptedIdx : own.decidedIdx;
  if (firstIdx > agreedIdx) return { kind: 'fetch', upToIdx: firstIdx };
  const cutIdx = Math.max(firstIdx, own.decidedIdx);
  return { kind: 'adopt', cutIdx, entries: entries.slice(cutIdx - firstIdx) };
}

/**
 * Returns the index from which an AcceptSync replaces a follower's log: the end of the prefix that
 * the follower shares with the leader's adopted log. The result is never below the follower's
 * decided index, because decided entries always agree and the leader may have compacted them (P9).
 */
export function syncIdx(
  follower: PromisedLog,
  adopted: { readonly acceptedRound: Ballot; readonly length: LogIndex },
): LogIndex {
  const { decidedIdx } = follower;
  if (!ballotsEqual(follower.acceptedRound, adopted.acceptedRound)) return decidedIdx;
  return Math.max(decidedIdx, Math.min(follower.acceptedIdx, adopted.length));
}
