/** The intervals of log time, by which keys and locks expire, and of the stamps of an archive. */

/**
 * A read of a key whose TTL has passed waits at most this long for the entry that removes the
 * key (V9).
 */
export const OVERDUE_READ_WAIT_MS = 100;
/** A longer time without a leader is an outage, which counts for TTLs, and not an election (V12). */
export const OUTAGE_MS = 5_000;
/** For how long a leader that has stalled accepts renewals before the lost time ends a lock (V15). */
export const RENEWAL_GRACE_MS = 2_000;

/** Writes that the leader appends within one such interval share a stamp. It divides a second (Y1). */
export const STAMP_INTERVAL_MS = 10;
