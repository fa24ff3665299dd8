/** The timing of the consensus protocol, and the bounds on what it buffers and sends. */

import { KiB, MiB } from './units.ts';

/** The default duration of one protocol tick on a server. The protocol itself only counts ticks. */
export const TICK_MS = 10;
/**
 * The most missed ticks that a delayed node makes up for at once: a third of the default election
 * timeout (P12).
 */
export const MAX_TICKS_AT_ONCE = 10;
export const DEFAULT_ELECTION_TICK_TIMEOUT = 30;
export const DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT = 20;
export const DEFAULT_FLUSH_BATCH_TICK_TIMEOUT = 1;
export const DEFAULT_BATCH_SIZE = 1;
export const DEFAULT_BUFFER_SIZE = 100_000;

/**
 * The total encoded size of all undecided entries, including those adopted from another node (R2).
 */
export const MAX_UNDECIDED_BYTES = 8 * MiB;
/**
 * The size limit of an AcceptSync or Promise that carries decided entries. Undecided entries are
 * always sent in full (L1).
 */
export const MAX_SYNC_BYTES = 1 * MiB;
/** The size limit of one AcceptDecide message. */
export const MAX_CHUNK_BYTES = 1 * MiB;
/**
 * The size limit of one chunk of decided entries for a lagging node. A chunk is read in a single
 * turn of the event loop (R8).
 */
export const MAX_TRANSFER_BYTES = 2 * MiB;
export const MAX_TRANSFER_ENTRIES = 8_192;
/**
 * The size of a chunk of decided entries until the link has proved that it can carry more (X11).
 */
export const MIN_TRANSFER_BYTES = 256 * KiB;
/**
 * The most bytes in flight to one follower before the leader waits for its Accepted (R3, R10). A
 * follower also waits when this much has not reached its own disk yet (X12).
 */
export const MAX_INFLIGHT_BYTES = 8 * MiB;
export const MIN_INFLIGHT_BYTES = 64 * KiB;
/** The total size of the proposals that the protocol buffers while there is no leader. */
export const MAX_BUFFERED_PROPOSAL_BYTES = 8 * MiB;
/** The election timeouts without a leader that has a quorum, after which `appendNotify` rejects. */
export const MAX_LEADERLESS_TIMEOUTS = 20;
/** The most linearizable reads that may wait for confirmation in the protocol. */
export const MAX_WAITING_READS = 100_000;
/** The newest protocol events that are kept for an application that does not take them. */
export const KEPT_EVENTS = 10_000;

/** A hand-over takes two round trips, and one more if the successor's window is full (E9). */
export const HAND_OVER_ROUND_TRIPS = 3;
/** How long the leader waits for one follower to take over before it asks the next (E8). */
export const HAND_OVER_ATTEMPT_MS = 100;
/** The longest time that `leader move` waits (E8). */
export const HAND_OVER_TIMEOUT_MS = 1_000;

/** How long a follower with a higher priority must be in step before it gets the leadership (E16). */
export const LEADER_RETURN_MS = 10_000;
/** That wait doubles up to this limit (E17). */
export const MAX_LEADER_RETURN_MS = 3_600_000;
/** A leadership that ends sooner doubles the wait, and one that lasts this long resets it (E17). */
export const STEADY_LEADERSHIP_MS = 600_000;
