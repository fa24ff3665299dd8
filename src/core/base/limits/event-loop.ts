/** How much work a node does before it yields to the event loop. */

/**
 * How long a node applies entries, or writes or loads a snapshot, before it yields to the event
 * loop (R8).
 */
export const SLICE_MS = 3;
/**
 * How many new keys are merged into the sorted key order before yielding to the event loop (R8).
 */
export const KEY_SORT_SLICE = 1_024;
/** How many items scans return before yielding to the event loop, which takes about 5 ms (R8). */
export const SCAN_SLICE = 10_000;
/**
 * The most keys for which an idle node computes a state digest (a checksum for comparing nodes)
 * while it answers a status request. At this size, the digest blocks the event loop for about
 * 40 ms (R8).
 */
export const MAX_DIGEST_KEYS = 20_000;
/** The most keys for which a busy node computes a state digest for its status (R8). */
export const MAX_DIGEST_KEYS_AT_WORK = 1_000;
/**
 * A status has a digest only if the total length of all values, in bytes or characters, is below
 * this number times the key limit above (R8).
 */
export const DIGEST_VALUE_LENGTH = 200;
/**
 * After this many ticks without a write, a node counts as idle: it sorts its keys and allows a
 * larger digest (R8).
 */
export const IDLE_AFTER_TICKS = 10;
