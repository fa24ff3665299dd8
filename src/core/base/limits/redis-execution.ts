/** The work, memory and history that a node spends on Redis commands and scripts. */

import { KiB, MiB } from './units.ts';

/**
 * The work that one Redis command, script or EXEC may do without making progress unless `work_limit`
 * is set, and the memory that it may allocate then. A charge of 1 is 10 to 20 ns of CPU time (G13).
 */
export const DEFAULT_REDIS_WORK_LIMIT = 50_000_000;
export const MAX_REDIS_WORK_LIMIT = 200_000_000;
export const MAX_REDIS_ALLOCATED_BYTES = 1_024 * MiB;
/** With progress, a command may use this multiple of `work_limit`, and by default this much time. */
export const REDIS_CEILING_FACTOR = 30;
export const REDIS_CEILING_MS = 28_000;
/** The longest busy notice that a node heeds. It covers the ceiling of the highest `work_limit`. */
export const MAX_BUSY_NOTICE_MS = 140_000;
/** A command that needs more work than this runs again after the leader has warned its peers (G13). */
export const REDIS_TRIAL_WORK = 1_500_000;
/** The bounds of the reserve that workers have beyond the quota and the guards (G26). */
export const MIN_RESERVE_BYTES = 32 * MiB;
export const MAX_RESERVE_BYTES = 256 * MiB;
/** Taking an element opens twice its size plus this much of the reserve, for this long (G25). */
export const RESERVE_CREDIT_BYTES = 4 * KiB;
export const RESERVE_CREDIT_MS = 30_000;
/** No further command starts in a round, or in a turn of reads, after this much work or output (R8). */
export const REDIS_ROUND_WORK = 750_000;
export const REDIS_ROUND_BYTES = 512 * KiB;
/** A round also ends once it has copied this much from the state (R13). */
export const REDIS_ROUND_COPIED_BYTES = 8 * MiB;

/**
 * The effects and replies of one command, script or EXEC that need no feature level 5, and that every
 * node has the memory and the disk space for.
 */
export const MAX_REDIS_UNIT_BYTES = 6 * MiB;
/**
 * The encoded effects of one command, script or EXEC, and one encoded batch. Both leave space for
 * the keys and lengths that go with 256 MiB of values.
 */
export const MAX_REDIS_CHANGE_BYTES = 320 * MiB;
export const MAX_REDIS_BATCH_BYTES = 320 * MiB;
/** Larger effects span several log entries of this size, and a larger reply is held (G20, G23). */
export const REDIS_PART_BYTES = 1 * MiB;
/** A node applies this many effects of one entry before it yields to the event loop (R8). */
export const REDIS_SLICE_EFFECTS = 4_096;
/** A held reply that its gateway has not fetched is dropped after this long (G23). */
export const HELD_REPLY_TTL_MS = 600_000;
/** After a command with large messages, a node keeps that much more history for this long (G16). */
export const LARGE_MESSAGE_HISTORY_MS = 30_000;
/** A read with a larger reply does not share a batch with writes, whose replies enter the log. */
export const MAX_SHARED_READ_BYTES = 32 * KiB;
/** The batches of Redis commands that may wait for a round. */
export const MAX_WAITING_BATCH_BYTES = 64 * MiB;
/** A flush deletes this many native keys one by one. More need an effect of feature level 5. */
export const MAX_FLUSHED_NATIVE_KEYS = 10_000;
/** How many changes of keys a node remembers for WATCH (G15). */
export const REDIS_CHANGE_RECORDS = 512 * 1024;
/** How much a node remembers of published messages, and of changes for blocked clients (G16). */
export const REDIS_MESSAGE_HISTORY_BYTES = 32 * MiB;
export const REDIS_KEY_HISTORY_BYTES = 2 * MiB;
/** How much a node remembers of all changes, while a gateway has clients that cache (G35). */
export const REDIS_WRITE_HISTORY_BYTES = 8 * MiB;

/** A node keeps this many compiled scripts, and asks the gateway for the body of any other. */
export const MAX_COMPILED_SCRIPTS = 4_096;
/** The memory that compiling may allocate: for one script, and for all that a node keeps. */
export const MAX_COMPILED_SCRIPT_BYTES = 64 * MiB;
/** The work of compiling one script, which bounds the pause of a gateway at SCRIPT LOAD. */
export const MAX_SCRIPT_COMPILATION_WORK = 20_000_000;
/** The code of all shared function libraries, and of those of one restricted user. */
export const MAX_LIBRARY_BYTES = 8 * MiB;
/** What one user's calls may add to the variables of one library, and the variables of all (G63). */
export const MAX_LIBRARY_VARIABLE_BYTES = 16 * MiB;
export const MAX_NODE_VARIABLE_BYTES = 64 * MiB;
/** Tables in a script's reply may nest this deep. A deeper one becomes an error, as in Redis. */
export const MAX_SCRIPT_REPLY_DEPTH = 1_000;

/** `import --replace` renews the lease of its staged keys this often. */
export const STAGING_RENEWAL_MS = 1_000;
/** Another replacement may drop the staged keys when their lease has not been renewed for this long. */
export const STAGING_TAKEOVER_MS = 5_000;
/** The cluster drops them by itself after this long. */
export const STAGING_LEASE_MS = 60_000;
