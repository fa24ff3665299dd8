/**
 * Ballots, and distinct types for the protocol's numbers so that they cannot be mixed up.
 *
 * A ballot identifies one attempt to lead. Ballots are totally ordered by (configuration id, n,
 * priority, pid). The configuration id comes first because the log spans configurations, so a
 * ballot of an older one must never beat a ballot of a newer one.
 */

declare const flavor: unique symbol;
/** A number type that accepts plain numbers, but not numbers of another flavor. */
export type Flavored<Name extends string> = number & { readonly [flavor]?: Name };

/** The id of a server: 1 to 2^32 - 1. */
export type Pid = Flavored<'Pid'>;
/** A position in the log, or a length: a `decidedIdx` of 3 means entries 0, 1 and 2. */
export type LogIndex = Flavored<'LogIndex'>;
/** The number of a submitted storage batch: 1, 2, 3 … within one open storage. */
export type StoragePosition = Flavored<'StoragePosition'>;
/** The id of a configuration. It is at least 1, and increases with each membership change. */
export type ConfigurationId = Flavored<'ConfigurationId'>;

/** One attempt to lead. Ballots are compared field by field in this order; the higher wins. */
export interface Ballot {
  readonly configurationId: ConfigurationId;
  /** Increases with each attempt. After a membership change, only one server may use `FIRST_N`. */
  readonly n: number;
  /** The `leaderPriority` of the server that created the ballot. */
  readonly priority: number;
  /** The server that leads if this ballot wins. */
  readonly pid: Pid;
}

/**
 * After a membership change, this n is reserved for the leader that ended the previous
 * configuration (M13). Every other server has promised the ballot that decided the stop sign, and
 * so starts above it.
 */
export const FIRST_N = 1;

/** Lower than every ballot that a server can lead with. */
export const ZERO_BALLOT: Ballot = Object.freeze({
  configurationId: 0,
  n: 0,
  priority: 0,
  pid: 0,
});

/**
 * Compares two ballots. Returns a negative number, zero or a positive number, like a sort
 * comparator.
 */
export function compareBallots(a: Ballot, b: Ballot): number {
  return (
    a.configurationId - b.configurationId || a.n - b.n || a.priority - b.priority || a.pid - b.pid
  );
}

/** The fields that determine which of two logs is more up to date. */
export interface AcceptedLength {
  readonly acceptedRound: Ballot;
  readonly acceptedIdx: LogIndex;
}

/**
 * Orders logs by accepted round and then by length. The greatest log in a prepare quorum contains
 * every chosen entry.
 */
export function compareLogs(a: AcceptedLength, b: AcceptedLength): number {
  return compareBallots(a.acceptedRound, b.acceptedRound) || a.acceptedIdx - b.acceptedIdx;
}

export function ballotsEqual(a: Ballot, b: Ballot): boolean {
  return compareBallots(a, b) === 0;
}

export function maxBallot(a: Ballot, b: Ballot): Ballot {
  return compareBallots(a, b) >= 0 ? a : b;
}

/** Formats a ballot as `c1.n4.p0@2`: configuration 1, n 4, priority 0, led by server 2. */
export function formatBallot(ballot: Ballot): string {
  return `c${ballot.configurationId}.n${ballot.n}.p${ballot.priority}@${ballot.pid}`;
}

/**
 * Parses the output of `formatBallot`. Returns undefined for any other format, and for n = 0, which
 * means that the server has not tried to lead.
 */
export function parseBallot(text: string | undefined): Ballot | undefined {
  const match = /^c(\d+)\.n(\d+)\.p(-?\d+)@(\d+)$/.exec(text ?? '');
  if (match === null) return undefined;
  const [configurationId = 0, n = 0, priority = 0, pid = 0] = match.slice(1).map(Number);
  return n === 0 ? undefined : { configurationId, n, priority, pid };
}
