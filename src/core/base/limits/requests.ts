/** How many requests may wait in a node or a client, and for how long. */

import { MiB } from './units.ts';

export const DEFAULT_COMMAND_TIMEOUT_MS = 5_000;
/** A command that sends many requests retries each for this long, unless it has `--timeout`. */
export const LONG_COMMAND_TIMEOUT_MS = 60_000;
/** Progress extends the time of one request only up to this, so that a trickle cannot hold memory (R14). */
export const MAX_TRANSFER_MS = 600_000;
/** The narrowest link on which every transfer must end (R14). */
export const MIN_LINK_BYTES_PER_SECOND = 250_000;

/**
 * The most writes that may wait on a node to be proposed. The same limit applies separately to the
 * reads that it holds, and to the retries of undecided writes.
 */
export const MAX_WAITING_REQUESTS = 100_000;
export const MAX_WAITING_REQUEST_BYTES = 16 * MiB;
/**
 * The timeouts below are chosen for a local network. Some, such as those of forwarding, relaying
 * and hand-over, grow by the round trips that they span. One round trip counts as at most this long
 * (E9).
 */
export const MAX_ROUND_TRIP_MS = 750;
/**
 * How long a request waits for an election, for a link to the leader, or for a quorum, before it is
 * rejected.
 */
export const ELECTION_WAIT_MS = 2_000;
export const LEADER_LINK_WAIT_MS = 1_200;
export const QUORUM_WAIT_MS = 1_000;
/** A forwarded proposal that has had no effect for this long is forwarded again (H12). */
export const FORWARD_TIMEOUT_MS = 1_000;
/**
 * A node without a link to the leader relays requests through a peer. A relayed request is resent
 * if it gets no response for this long, and each retry doubles the time (X7).
 */
export const RELAY_TIMEOUT_MS = 100;
/**
 * How long a node keeps a request that it relays for another node, which may have given up (X7).
 */
export const RELAY_FOR_OTHERS_MS = 3_000;
/** For this long, a relay route that failed to respond is tried only after the others (X7). */
export const RELAY_SUSPICION_MS = 2_000;
/** The most requests that a node may have relayed without a response yet (R1). */
export const MAX_RELAYED_REQUESTS = 4_096;

/** Ticks between two checks of the deadlines of waiting requests. */
export const DEADLINE_CHECK_TICKS = 5;

/**
 * How many sessions, and how many requests with an idempotency key ("one-shots"), the cluster
 * remembers. The first log entry makes both limits part of the replicated state (C3).
 */
export const DEFAULT_SESSION_LIMIT = 16_384;
export const DEFAULT_ONE_SHOT_LIMIT = 65_536;

/**
 * The most sessions of one client, each with one request in flight, and the most calls that may
 * wait for a free session.
 */
export const MAX_CLIENT_SESSIONS = 256;
export const MAX_CLIENT_WAITING_CALLS = 100_000;
