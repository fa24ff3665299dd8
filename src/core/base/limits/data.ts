/** The sizes of keys and values, and of the requests and responses that carry them. */

import { KiB, MiB } from './units.ts';

/** The size limits of keys, values and single requests (R5). */
export const MAX_KEY_BYTES = 1 * KiB;
export const MAX_VALUE_BYTES = 1 * MiB;
/** The nesting of a machine's data. It keeps the recursive codec far from the end of the stack. */
export const MAX_MACHINE_DATA_DEPTH = 500;
/** The encoded fields of an error that `apply` threw, which a session stores with its last reply. */
export const MAX_THROWN_LENGTH = 16_000;
/**
 * A machine's state is encoded in one step, which blocks the event loop. A larger state still
 * works, but the node warns.
 */
export const MAX_MACHINE_STATE_BYTES = 16 * MiB;
/** The leader compares the states after a repeated command only below this encoded size. */
export const MAX_COMPARED_STATE_BYTES = 1 * MiB;
/** A leader compares the states after at least this many first commands of each kind. */
export const FIRST_COMPARED_COMMANDS = 4;
/** Later comparisons cover this much state for each second of log time. */
export const COMPARED_STATE_BYTES_PER_SECOND = 32 * KiB;
export const MAX_KEYS_PER_DELETE = 1_024;
export const MAX_SCAN_LIMIT = 10_000;
/**
 * The size limit of one scan response, which a single item may exceed. The client continues from
 * the last key that it received.
 */
export const MAX_SCAN_BYTES = 1 * MiB;
/**
 * One page of a listing by rows (the store's numbered slots for keys) passes at most this many
 * rows, used or free.
 */
export const MAX_ROWS_PER_PAGE = 65_536;

/** The most keys in one multi-key read. Their values may total at most `MAX_READ_BYTES`. */
export const MAX_KEYS_PER_READ = 1_024;
export const MAX_READ_BYTES = 1.5 * MiB;
/** The most lock holders and waiters in one listing. */
export const MAX_LISTED_TICKETS = 1_000;
