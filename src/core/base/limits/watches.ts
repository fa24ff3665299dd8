/** The limits on watches and lock waiters, and on the history of changes that serves them. */

import { DEFAULT_ELECTION_TICK_TIMEOUT } from './protocol.ts';
import { KiB, MiB } from './units.ts';

/** Watches and lock waiters on one node. They do not count as requests in flight (W4). */
export const MAX_LONG_POLLS = 65_536;
/** A watch or lock waiter gets a response after this long, even if nothing has changed. */
export const MAX_LONG_POLL_MS = 10_000;
/** A node that has heard of no leader for this many ticks rejects watches and lock waiters (W7). */
export const MAX_LEADERLESS_TICKS = 2 * DEFAULT_ELECTION_TICK_TIMEOUT;
/**
 * The size of the change history for watches. The first budget covers keys and small values, and
 * the second covers values longer than 64 bytes (W5).
 */
export const HISTORY_BYTES = 16 * MiB;
export const HISTORY_VALUE_BYTES = 32 * MiB;
/** A response to a watch ends with the entry that takes it beyond this size. */
export const WATCH_RESPONSE_BYTES = 256 * KiB;
