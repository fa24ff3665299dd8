/**
 * Ballots, and the numbers of the protocol that must not be swapped.
 *
 * A ballot names one attempt to lead. Ballots are totally ordered by (configuration id, n,
 * priority, pid): the log goes on over configurations, so a ballot of an older one must never beat
 * one of a newer.
 */

declare const flavor: unique symbol;
/** A number with a meaning: plain numbers fit in, another flavor does not. */
export type Flavored<Name extends string> = number & { readonly [flavor]?: Name };

/** The id of a server: 1 to 2^32 - 1. */
export type Pid = Flavored<'Pid'>;
/** A length of the log, an exclusive upper bound: `decidedIdx` 3 means entries 0, 1 and 2. */
export type LogIndex = Flavored<'LogIndex'>;
/** The number of a submitted storage batch: 1, 2, 3 … within one process. */
export type StoragePosition = Flavored<'StoragePosition'>;
/** The id of a membership: 1 or more, growing with each change of the members. */
export type ConfigurationId = Flavored<'ConfigurationId'>;

/** One attempt to lead. Of two ballots the higher one wins: compared field by field, in this order. */
export interface Ballot {
  readonly configurationId: ConfigurationId;
  /** Grows with each attempt. After a change of members, `FIRST_N` belongs to one server alone. */
  readonly n: number;
  /** The `leaderPriority` of the server that made it. */
  readonly priority: number;
  /** Who leads if this ballot wins. */
  readonly pid: Pid;
}

/**
 * After a change of members this n belongs to whoever ended the configuration before (M13). All others have promised
 * the ballot that decided the stop sign, and so begin above it.
 */
export const FIRST_N = 1;

/** Smaller than every ballot that was ever led. */
export const ZERO_BALLOT: Ballot = Object.freeze({
  configurationId: 0,
  n: 0,
  priority: 0,
  pid: 0,
});

/** Negative, zero or positive, as for `Array.prototype.sort`. */
export function compareBallots(a: Ballot, b: Ballot): number {
  return (
    a.configurationId - b.configurationId || a.n - b.n || a.priority - b.priority || a.pid - b.pid
  );
}

/** What decides which of two logs holds more. */
export interface AcceptedLength {
  readonly acceptedRound: Ballot;
  readonly acceptedIdx: LogIndex;
}

/** By (accepted round, accepted length): the larger log holds everything that was chosen. */
export function compareLogs(a: AcceptedLength, b: AcceptedLength): number {
  return compareBallots(a.acceptedRound, b.acceptedRound) || a.acceptedIdx - b.acceptedIdx;
}

export function ballotsEqual(a: Ballot, b: Ballot): boolean {
  return compareBallots(a, b) === 0;
}

export function maxBallot(a: Ballot, b: Ballot): Ballot {
  return compareBallots(a, b) >= 0 ? a : b;
}

/** `c1.n4.p0@2`: configuration 1, n 4, priority 0, led by server 2. */
export function formatBallot(ballot: Ballot): string {
  return `c${ballot.configurationId}.n${ballot.n}.p${ballot.priority}@${ballot.pid}`;
}

/** Reads what `formatBallot` wrote. Undefined for n 0, "has not run", and for the text of another version. */
export function parseBallot(text: string | undefined): Ballot | undefined {
  const match = /^c(\d+)\.n(\d+)\.p(-?\d+)@(\d+)$/.exec(text ?? '');
  if (match === null) return undefined;
  const [configurationId = 0, n = 0, priority = 0, pid = 0] = match.slice(1).map(Number);
  return n === 0 ? undefined : { configurationId, n, priority, pid };
}
