/** The intervals of log time, by which keys and locks expire, and of the stamps of an archive. */

/** A longer time without a leader is an outage and not an election, so locks get no grace (V12, V15). */
export const OUTAGE_MS = 5_000;
/** For how long a leader accepts renewals after a stall or an election before the lost time ends a lock (V15). */
export const RENEWAL_GRACE_MS = 2_000;

/** Writes that the leader appends within one such interval share a stamp. It divides a second (Y1). */
export const STAMP_INTERVAL_MS = 10;
