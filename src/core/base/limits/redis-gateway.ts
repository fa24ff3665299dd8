/** The limits that a Redis gateway puts on its connections and on its own memory. */

import { KiB, MiB } from './units.ts';

/**
 * The limits on one Redis command or transaction. The bytes are those of all arguments: four of the
 * largest values, and 1 MiB for their keys. A gateway with little memory lowers these and the other
 * limits on its memory (`redis/gateway/model/memory-limits.ts`, G2).
 */
export const MAX_REDIS_ARGUMENTS = 16_777_216;
export const MAX_REDIS_COMMAND_BYTES = 257 * MiB;
export const MAX_REDIS_INLINE_BYTES = 64 * KiB;
/** The longest name that a Redis client may give itself or its library. */
export const MAX_REDIS_NAME_BYTES = 1 * KiB;
export const MAX_REDIS_CONNECTIONS = 32_768;
/**
 * A Redis connection with this many bytes of unread replies executes no further command, and gets no
 * further message. Some clients write a whole pipeline before they read, and one command may publish
 * 256 MiB, to which the protocol adds a header for each message.
 */
export const MAX_REDIS_UNREAD_BYTES = 384 * MiB;
/** A subscriber with this many unread bytes is disconnected if it stops reading. */
export const REDIS_SUBSCRIBER_BACKLOG_BYTES = 32 * MiB;
/** The limits on a command that the gateway executes itself, other than ECHO and PING, and on WATCH. */
export const MAX_GATEWAY_ARGUMENTS = 1_048_576;
export const MAX_GATEWAY_COMMAND_BYTES = 6 * MiB;
/** The replies of the commands that the gateway executes itself in one transaction. */
export const MAX_GATEWAY_REPLY_BYTES = 32 * MiB;
/** What a Redis connection may buffer in each direction even when the gateway is short of memory. */
export const REDIS_RESERVED_BYTES = 64 * KiB;
/** Above this size of all unanswered commands, connections that use more than their reserve wait. */
export const REDIS_UNANSWERED_BUDGET_BYTES = 64 * MiB;
/** A Redis connection with this many bytes of commands that have not started is not read from. */
export const MAX_REDIS_WAITING_BYTES = 4 * MiB;
/** The encoded replies of one command, script or EXEC: four of the largest values, and their headers. */
export const MAX_REDIS_REPLY_BYTES = 257 * MiB;
/** While a gateway holds more of the replies that are still arriving, only the oldest continues. */
export const REDIS_PARTIAL_REPLY_BYTES = 64 * MiB;
/** Commands share a request to the cluster up to about this size. */
export const REDIS_BATCH_BYTES = 256 * KiB;
/** The scripts that a gateway remembers. Beyond a limit, it forgets those that were not used lately. */
export const MAX_REDIS_SCRIPTS = 10_000;
export const MAX_REDIS_SCRIPT_CACHE_BYTES = 64 * MiB;
/** The memory of one gateway's subscriptions. */
export const MAX_REDIS_SUBSCRIPTION_BYTES = 256 * MiB;
/** The memory of the keys that one gateway tracks for its clients. Beyond it, old ones are invalidated. */
export const MAX_REDIS_TRACKING_BYTES = 128 * MiB;
export const MAX_REDIS_TRACKED_PREFIXES = 256;
/** A gateway that cannot confirm for this long that it follows the log invalidates all keys (G35). */
export const REDIS_TRACKING_LEASE_MS = 3_000;
/** The subscribers of a gateway that has died or lost the cluster still count for this long. */
export const REDIS_SUBSCRIBERS_TTL_MS = 15_000;

/** The work of the patterns that a gateway matches for one command, and a reserve for messages (G32). */
export const MAX_GATEWAY_MATCH_WORK = 2_000_000;

export const MAX_PASSWORD_BYTES = 1_024;
/** The minimum for a password that a person chooses and that other hosts can guess at. */
export const MIN_CHOSEN_PASSWORD_LENGTH = 16;
/** What a Redis connection gets before it has authenticated, and how many may be in that state. */
export const REDIS_AUTH_TIMEOUT_MS = 10_000;
export const MAX_REDIS_BYTES_BEFORE_AUTH = 64 * KiB;
export const MAX_REDIS_COMMANDS_BEFORE_AUTH = 100;
export const MAX_REDIS_CONNECTIONS_BEFORE_AUTH = 2_048;
/** How often a gateway asks whether its connected users still exist. */
export const REDIS_USER_CHECK_MS = 500;
/** How many of its busiest clients a gateway reports each second. */
export const REPORTED_BUSY_CLIENTS = 10;
/** How often a gateway announces itself for Sentinel discovery, and how long that lasts. */
export const REDIS_ANNOUNCE_MS = 1_000;
export const REDIS_ANNOUNCEMENT_TTL_MS = 5_000;
