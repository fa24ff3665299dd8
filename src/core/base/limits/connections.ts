/** The limits on frames, sockets and handshakes, between nodes and with clients. */

import { KiB, MiB } from './units.ts';

/** The largest frame between nodes, and the largest record of a segment (N5, D11). */
export const MAX_PEER_FRAME_BYTES = 16 * MiB;
export const MAX_RECORD_BYTES = 16 * MiB;
/** The largest frame between a client and a node, in either direction (N5). */
export const MAX_CLIENT_FRAME_BYTES = 2 * MiB;
/**
 * A frame may be this large for a batch of Redis commands or for its answer,
 * and a connection buffers two such answers besides the usual amount.
 */
export const MAX_REDIS_FRAME_BYTES = 8 * MiB;
export const MAX_REDIS_SEND_BUFFER_BYTES = 20 * MiB;
export const MAX_HANDSHAKE_BYTES = 4 * KiB;
export const HANDSHAKE_TIMEOUT_MS = 2_000;
/**
 * The most unsent bytes in a socket before the connection to the peer or client is closed (R3, R4).
 */
export const MAX_PEER_SEND_BUFFER_BYTES = 24 * MiB;
export const MAX_CLIENT_SEND_BUFFER_BYTES = 4 * MiB;
/** How long a client that has stopped reading keeps its connection (R4). */
export const CLIENT_READ_TIMEOUT_MS = 10_000;
/** How long a client that stalls in the middle of a large request keeps its connection (R4). */
export const CLIENT_SEND_TIMEOUT_MS = 2_000;
export const MAX_CLIENT_CONNECTIONS = 1_024;
/**
 * At the connection limit, a new client replaces one that has been idle for this long. Only the
 * newest clients can be replaced, so that a burst cannot evict long-standing ones (R9).
 */
export const IDLE_CLIENT_MS = 10_000;
export const REPLACEABLE_CLIENTS = 16;
/** The total size of the responses that a node's clients have not read yet (R9). */
export const MAX_UNREAD_ANSWER_BYTES = 256 * MiB;
/** The total size that a node reserves for large requests that have only partly arrived (R9). */
export const MAX_RECEIVING_BYTES = 64 * MiB;
/** The most requests of one connection that may be waiting for a response. */
export const MAX_CLIENT_INFLIGHT_REQUESTS = 4_096;

/**
 * With this many unsent bytes, a client waits before it sends more. Above
 * `MAX_CLIENT_REQUEST_BUFFER_BYTES`, it closes the connection.
 */
export const CLIENT_HIGH_WATER_BYTES = 1 * MiB;
export const MAX_CLIENT_REQUEST_BUFFER_BYTES = 16 * MiB;
/** The most accepted connections that have not completed their handshake (N6). */
export const MAX_PENDING_HANDSHAKES = 256;

/** How long a closing connection waits for its remaining bytes to be sent. */
export const CLOSE_TIMEOUT_MS = 1_000;
/** How long a node accepts no connections after it ran out of file descriptors (R7). */
export const ACCEPT_PAUSE_MS = 200;
/** Bad input from one peer is logged at most this often (N5). */
export const BAD_INPUT_LOG_INTERVAL_MS = 60_000;
/** One caller gets this many audit lines for one action, and then one in each interval (N56). */
export const AUDIT_BURST_LINES = 1_000;
export const AUDIT_INTERVAL_MS = 10_000;
/** The same for the rejected attempts from one address. */
export const AUDIT_FAILURE_BURST_LINES = 10;
export const AUDIT_FAILURE_INTERVAL_MS = 60_000;
/** Logins, and requests that programs repeat, get one line for each address in this time. */
export const AUDIT_REPEAT_INTERVAL_MS = 3_600_000;
/** A proposed change of members that is not decided in this time is logged as unknown. */
export const AUDIT_MEMBER_CHANGE_MS = 60_000;
export const MAX_CLAIMED_LOGIN_BYTES = 128;
export const MAX_DECODE_DEPTH = 32;

/** Linux silently truncates a longer socket path (N2). */
export const MAX_SOCKET_PATH_BYTES = 107;
/** The longest socket path that works on every Unix. */
export const MAX_PORTABLE_SOCKET_PATH_BYTES = 103;
export const RECONNECT_BACKOFF_MIN_MS = 10;
export const RECONNECT_BACKOFF_MAX_MS = 1_000;
/** If a connection lasted this long, its reconnect backoff restarts from the minimum. */
export const STABLE_LINK_MS = 1_000;
/**
 * The time that the dialling side allows for a name lookup, the TCP and TLS handshakes and the
 * hello together. A listener allows as long for the TLS handshake.
 */
export const NETWORK_HANDSHAKE_TIMEOUT_MS = 5_000;
/** How often a new TCP connection is attempted while a host does not answer (N17). */
export const TCP_RETRY_MS = 250;
/** The kernel probes a TCP connection that has been idle for this long. */
export const TCP_KEEP_ALIVE_MS = 5_000;
/** A connection to a peer that has been silent for this long is closed (N17). */
export const DEAD_LINK_MS = 10_000;
/** The largest request or response under a pre-shared key, and the time for both. */
export const MAX_PSK_FRAME_BYTES = 64 * KiB;
export const PSK_TIMEOUT_MS = 30_000;
