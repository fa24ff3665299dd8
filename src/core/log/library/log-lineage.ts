/**
 * Tracks which leader's log this server's entries come from (Z25).
 *
 * Two calls may append equal values, so no comparison can show that an entry is still the one that a
 * leader put at an index. Only the history of the log can.
 */

import { compareBallots, type Ballot, type LogIndex, type Pid } from '../omnipaxos/model/ballot.ts';
import type { LogWatcher } from '../omnipaxos/model/options.ts';
import type { Leadership } from './message-header.ts';

/** A leadership, with the run of its leader unless that is this server. */
export interface RunLeadership extends Leadership {
  readonly runId?: number | undefined;
}

/** The protocol holds this object from its own construction on, so it has no context. */
export class LogLineage implements LogWatcher {
  readonly #pid: Pid;
  #keptIdx: LogIndex = Infinity;
  /** The earliest round that this run has accepted, and since which its log has only grown. */
  #firstBallot: Ballot | undefined;
  #leadership: Leadership | undefined;

  constructor(pid: Pid) {
    this.#pid = pid;
  }

  /** The latest ballot whose Prepare phase this run has finished as the leader. */
  get leadership(): Leadership | undefined {
    return this.#leadership;
  }

  /** The entries below this index belong to the log of the round that was accepted at the last `mark`. */
  get keptIdx(): LogIndex {
    return this.#keptIdx;
  }

  /** The log must be synchronised with the promised ballot. */
  mark(): void {
    this.#keptIdx = Infinity;
  }

  noteLaterRound(fromIdx: LogIndex, acceptedIdx: LogIndex): void {
    this.#keptIdx = Math.min(this.#keptIdx, fromIdx);
    if (fromIdx < acceptedIdx) this.#firstBallot = undefined;
  }

  noteAcceptedRound(ballot: Ballot, acceptedIdx: LogIndex): void {
    this.#firstBallot ??= ballot;
    if (ballot.pid === this.#pid)
      this.#leadership = { ballot, adoptedIdx: acceptedIdx, firstBallot: this.#firstBallot };
  }
}

/**
 * Whether the later log begins with the whole earlier one, as after a change of members. The ballots alone
 * cannot show this, because a crash can make a leader forget the first ballot of a configuration (M13).
 */
export function continues(later: RunLeadership, earlier: RunLeadership): boolean {
  return later.runId === earlier.runId && compareBallots(later.firstBallot, earlier.ballot) <= 0;
}

/** Returns a copy for a message, which a program may change. */
export function copyLeadership({ ballot, adoptedIdx, firstBallot }: Leadership): Leadership {
  return { ballot: { ...ballot }, adoptedIdx, firstBallot: { ...firstBallot } };
}
