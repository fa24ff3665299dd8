/** How a process starts and stops, and the limits on its open files and its own log. */

import { MiB } from './units.ts';

export const DEFAULT_START_TIMEOUT_MS = 30_000;
/** A snapshot of several GiB can take this long on a busy machine. */
export const DEFAULT_SNAPSHOT_TIMEOUT_MS = 300_000;
/**
 * The longest time that a joining node runs at low CPU priority after it starts. Only a server
 * process that shares its cluster directory with other nodes lowers its priority (S13).
 */
export const LOW_PRIORITY_MS = 2_000;
export const LOW_PRIORITY_RETRY_MS = 100;
/** The time that a server process or the Redis gateway has to stop after SIGTERM (S1). */
export const SHUTDOWN_GRACE_MS = 5_000;
/** The part of the grace period in which requests in flight may still complete. */
export const SHUTDOWN_DRAIN_MS = 300;
/** How long a stopping leader tries to hand over before it drains: one default election timeout. */
export const SHUTDOWN_HAND_OVER_MS = 300;
/** The part of the grace period after which a node kills a gateway or an archiver that has not stopped. */
export const COMPANION_STOP_MS = 2_000;
/** How long the node then waits. A process that waits for a stalled disk does not die of SIGKILL. */
export const COMPANION_KILL_MS = 300;

/** How often a server process checks that its socket and its files in `run/` still exist (S12). */
export const RUN_FILE_CHECK_MS = 500;

/** How often a server process checks whether its certificate files have changed. */
export const CREDENTIALS_CHECK_MS = 60_000;
/** How often a Redis gateway checks whether its supplied certificate or password file has changed. */
export const SECRET_FILE_CHECK_MS = 5_000;

/**
 * The file descriptors that a node reserves for its own use. It keeps about 30 open, and needs two
 * more to start a new segment (R9).
 */
export const RESERVED_FILES = 64;
export const RESERVED_FILES_PER_PEER = 4;
/** A node process needs at least this limit on open files; `replicate` does not check it (R9). */
export const MIN_OPEN_FILES = 256;

export const MAX_NODE_LOG_BYTES = 16 * MiB;

/** The log lines that a server process keeps in memory, for `why` and `top` on other hosts. */
export const MAX_RECENT_EVENTS = 200;
