/**
 * Constants that the state machine uses while it applies entries. Replicas that disagree on one of
 * them diverge, and an old log would replay to another state, so a constant changes only together
 * with a new feature level (O3). The feature level is a number in the log that says which
 * operations and formats all nodes support.
 */

const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * The level of a log in which no entry has raised it. It supports put, delete, increment and
 * compareAndSet.
 */
export const BASE_LEVEL = 1;
/** The level that adds conditions on delete, expiry, transactions, locks and the quota. */
export const COORDINATION_LEVEL = 2;
/**
 * The level that adds access control for other hosts, the operations of the Redis gateway, and
 * those of a user's machine.
 */
export const NETWORK_LEVEL = 3;
/** The level that adds the effects of Redis commands, with their databases and data types. */
export const REDIS_LEVEL = 4;
/** The level that adds large Redis values, commands of several entries, and long and absolute TTLs. */
export const LARGE_DATA_LEVEL = 5;
/** The level that adds net results, replacements, TTLs of hash fields and function libraries. */
export const RECOVERY_LEVEL = 6;
/** The level that adds the outcomes of a user's machine, rotations, several prefixes and successors. */
export const OPERATOR_LEVEL = 7;
/** The level of release 0.8.0, at which a flush or a replacement swaps the whole table of native keys. */
export const TABLE_SWAP_LEVEL = 8;
/** The level of release 0.11.0. docs/internals/formats.md lists what it adds. */
export const LEVEL_9 = 9;
/** A leader raises a lower level to this one before it accepts a write. Lower ones are only replayed (O8). */
export const LOWEST_SERVED_LEVEL = 8;
/** The highest level of the key-value store. */
export const HIGHEST_LEVEL = 9;
/** The log of a user's machine holds the effect of each command. No log of the store has this level. */
export const EFFECTS_LEVEL = 10;

/** Ten years. Sums of the replicated time and a TTL stay far below 2^53. */
export const MAX_TTL_MS = 3_650 * 86_400_000;
/** The limit on a TTL from Redis or an import, from level 5 on: 100,000 years, which is below 2^52. */
export const MAX_LONG_TTL_MS = 10_000 * MAX_TTL_MS;
/** The latest Unix time at which a field of a hash can expire, as in Redis: in the year 4199. */
export const MAX_FIELD_UNIX_MS = 2 ** 46 - 1;
/**
 * One clock entry (a log entry that advances time) removes at most this many expired keys, so that
 * no entry blocks the event loop (V5).
 */
export const MAX_EXPIRED_PER_ENTRY = 256;

export const MAX_TRANSACTION_CHECKS = 1_024;
/** The operations of one transaction name at most this many keys together. */
export const MAX_TRANSACTION_KEYS = 1_024;
/**
 * The limit on the keys and values of one transaction. All its changes must fit one response to a
 * watch.
 */
export const MAX_TRANSACTION_BYTES = 1.5 * MiB;
/**
 * The limit on the values that one transaction returns. A single value of the largest size fits.
 */
export const MAX_TRANSACTION_REPLY_BYTES = 1 * MiB;

/**
 * The limit on the stored replies of all requests with an idempotency key. The oldest are dropped
 * first.
 */
export const MAX_ONE_SHOT_REPLY_BYTES = 16 * MiB;
/**
 * The limit on the stored replies of all sessions, from level 2 on. Sessions are evicted beyond it.
 */
export const MAX_SESSION_REPLY_BYTES = 64 * MiB;

/** The limit on tickets, which are the holders and waiters of all locks together. */
export const MAX_TICKETS = 65_536;
/** One renew or release names at most this many tickets. */
export const MAX_TICKETS_PER_OPERATION = 1_024;
export const MAX_LABEL_BYTES = 256;

/**
 * What a key costs under the quota, besides its UTF-8 bytes and those of a string or binary value.
 */
export const KEY_OVERHEAD_BYTES = 96;
/**
 * What a ticket costs under the quota, besides the UTF-8 bytes of its lock's name and its label.
 */
export const TICKET_OVERHEAD_BYTES = 256;

/** The limit on client credentials that are not revoked. */
export const MAX_GRANTS = 1_024;
export const MAX_USERS = 1_024;
/** The limit on all prefixes of one holder together, so that the access state fits one snapshot chunk. */
export const MAX_GRANT_PREFIX_BYTES = 256;
export const MAX_GRANT_PREFIXES = 16;
/**
 * The limit on stored invitations. Used and expired ones are dropped to make space, except those of
 * nodes that are still joining.
 */
export const MAX_INVITATIONS = 64;
/** No id is given to a new node while the access state lists this many nodes. */
export const MAX_ROSTER_NODES = 128;
/** Only joining nodes are limited, because a stop sign may name any number of members. */
export const MAX_LISTED_NODES = 65_536;
/** The state remembers this many retired certificate authorities, and forgets the oldest first. */
export const MAX_RETIRED_AUTHORITIES = 256;
export const MAX_AUTHORITY_CERTIFICATE_BYTES = 4 * KiB;
/** A host name of 253 characters, a colon and a port. */
export const MAX_ADDRESS_BYTES = 259;

/** The Redis databases that clients can select. */
export const REDIS_DATABASES = 16;
/** A further database, in which gateways record their subscriptions. No client can select it. */
export const SUBSCRIPTIONS_DATABASE = 16;
/** Another hidden database, from level 5 on, which holds large replies until they are fetched. */
export const REPLIES_DATABASE = 17;
/** A hidden database, from level 5 on, which holds the settings that differ from their defaults. */
export const SETTINGS_DATABASE = 18;
/** From level 6 on, this database holds the notes of `import --replace`, and the next 16 its keys. */
export const REPLACEMENT_DATABASE = 19;
export const FIRST_STAGING_DATABASE = 20;
/** The last database. Only a file of replaced keys has it, for the notes that give their selection. */
export const SAVED_NOTES_DATABASE = 36;
/** The limit on a Redis key or channel. */
export const MAX_REDIS_KEY_BYTES = 64 * KiB;
/** The limit on the name of a key-space event. */
export const MAX_EVENT_NAME_BYTES = 64;
/** The limit on a Redis string, field, member or message, from level 5 on. */
export const MAX_REDIS_VALUE_BYTES = 64 * MiB;
/** The limit on a stream entry: its id, and its fields and values with their lengths. */
export const MAX_STREAM_ENTRY_BYTES = MAX_REDIS_VALUE_BYTES + MiB;
/** The limit on the effects and the replies of one log entry together. */
export const MAX_REDIS_ENTRY_BYTES = 7 * MiB;
/** The limit on the effects of a command that spans several entries, including its held reply. */
export const MAX_REDIS_PARTS_BYTES = 1_024 * MiB;
