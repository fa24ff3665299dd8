/**
 * What users, peers and the disk are held to, and bounds that must fit each other (R1).
 *
 * test/limits.test.ts asserts how they fit. A bound that tunes a single file stands in that file: how
 * often a client tries again, how much one write gathers. Sizes are bytes, times milliseconds unless
 * the name says ticks. A limit that protects memory is checked before anything is allocated.
 */

const KiB = 1024;
const MiB = 1024 * KiB;

/** Protocol time (protocol defaults; a tick is the owner's clock). */
export const TICK_MS = 10;
/**
 * How many missed ticks a late node makes up for: a third of the default election timeout (P12).
 */
export const MAX_TICKS_AT_ONCE = 10;
export const DEFAULT_ELECTION_TICK_TIMEOUT = 30;
export const DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT = 20;
export const DEFAULT_FLUSH_BATCH_TICK_TIMEOUT = 1;
export const DEFAULT_BATCH_SIZE = 1;
export const DEFAULT_BUFFER_SIZE = 100_000;

/** The encoded bytes of all undecided entries, adopted ones included (R2). */
export const MAX_UNDECIDED_BYTES = 8 * MiB;
/** One AcceptSync or Promise with decided entries in it; undecided ones always go whole (L1). */
export const MAX_SYNC_BYTES = 1 * MiB;
/** One AcceptDecide. */
export const MAX_CHUNK_BYTES = 1 * MiB;
/** One chunk of a decided transfer: it is read in one turn of the event loop, for whoever asks from far behind (R8). */
export const MAX_TRANSFER_BYTES = 2 * MiB;
export const MAX_TRANSFER_ENTRIES = 8_192;
/** The same until the link has shown that it carries more (X11). */
export const MIN_TRANSFER_BYTES = 256 * KiB;
/** Bytes in flight to one follower before the leader waits for its Accepted (R3, R10), or it for its own disk (X12). */
export const MAX_INFLIGHT_BYTES = 8 * MiB;
export const MIN_INFLIGHT_BYTES = 64 * KiB;
/** Proposals that wait for a leader in the core. */
export const MAX_BUFFERED_PROPOSAL_BYTES = 8 * MiB;
/** Linearizable reads that wait in the core. */
export const MAX_WAITING_READS = 100_000;

/** The largest frame between nodes, and the largest record of a segment (N5, D11). */
export const MAX_PEER_FRAME_BYTES = 16 * MiB;
export const MAX_RECORD_BYTES = 16 * MiB;
/** The largest frame of a client (N5). */
export const MAX_CLIENT_FRAME_BYTES = 2 * MiB;
export const MAX_HANDSHAKE_BYTES = 4 * KiB;
export const HANDSHAKE_TIMEOUT_MS = 2_000;
/** What may wait in a socket before the link, or the client, is given up (R3, R4). */
export const MAX_PEER_SEND_BUFFER_BYTES = 24 * MiB;
export const MAX_CLIENT_SEND_BUFFER_BYTES = 4 * MiB;
/** How long a client that has stopped reading keeps its connection (R4). */
export const CLIENT_READ_PATIENCE_MS = 10_000;
/** The same for one that has stopped in the middle of a large request (R4). */
export const CLIENT_SEND_PATIENCE_MS = 2_000;
export const MAX_CLIENT_CONNECTIONS = 1_024;
/**
 * When all places are taken, a newcomer replaces a client that has been idle for this long, if it
 * is one of the last VISITOR_PLACES that came (R9).
 */
export const IDLE_CLIENT_MS = 10_000;
export const VISITOR_PLACES = 16;
/** Answers that the clients of a node have not read yet, all together (R9). */
export const MAX_UNREAD_ANSWER_BYTES = 256 * MiB;
/** Large requests that a node receives side by side, beyond the first piece of each (R9). */
export const MAX_RECEIVING_BYTES = 64 * MiB;
/** Requests of one connection that are waiting for an answer. */
export const MAX_CLIENT_INFLIGHT_REQUESTS = 4_096;
/** Requests that a node holds before they are proposed, or while a read is confirmed. */
export const MAX_WAITING_REQUESTS = 100_000;
export const MAX_WAITING_REQUEST_BYTES = 16 * MiB;
/** How long a request waits for an election, a link to the leader, a quorum; then it is refused. */
export const PATIENCE_WITH_ELECTION_MS = 2_000;
export const PATIENCE_WITHOUT_LINK_MS = 1_200;
export const PATIENCE_WITHOUT_QUORUM_MS = 1_000;
/** How long a forwarded proposal may stay without effect before it is forwarded again (H12). */
export const FORWARD_PATIENCE_MS = 1_000;
/**
 * How long a relayed request waits for its answer before it is sent again; doubled each time (X7).
 */
export const RELAY_PATIENCE_MS = 100;
/** How long a node keeps what it relays for another one, which may have given up on it (X7). */
export const RELAY_FOR_OTHERS_MS = 3_000;
/** How long a route that gave no answer is tried last (X7). */
export const RELAY_SUSPICION_MS = 2_000;
/** Requests that a node has passed on and that have no answer yet (R1). */
export const MAX_RELAYED_REQUESTS = 4_096;
/** How long entries are applied, or a snapshot is made or loaded, before the event loop gets its turn (R8). */
export const SLICE_MS = 3;
/** How many new keys are sorted into the key order before the event loop gets its turn (R8). */
export const KEY_SORT_SLICE = 1_024;
/** How many items scans give before the event loop gets its turn (R8): about 5 ms. */
export const SCAN_SLICE = 10_000;
/**
 * With more keys than this, a digest of the state would hold up the event loop: 40 ms of an idle
 * node (R8).
 */
export const MAX_DIGEST_KEYS = 20_000;
/** The same while clients are waiting (R8). */
export const MAX_DIGEST_KEYS_AT_WORK = 1_000;
/** The same for the size of its values: this many characters or bytes for each key allowed (R8). */
export const DIGEST_VALUE_LENGTH = 200;
/** After so many ticks without a write a node is at rest: it sorts keys, and spends more on a digest (R8). */
export const REST_TICKS = 10;
/** Ticks between two checks of the deadlines of waiting requests. */
export const DEADLINE_CHECK_TICKS = 5;
/**
 * Above the first, a client waits before it sends more; above the second, its connection is given
 * up.
 */
export const CLIENT_HIGH_WATER_BYTES = 1 * MiB;
export const MAX_CLIENT_REQUEST_BUFFER_BYTES = 16 * MiB;
/** Accepted connections that have not yet said who they are (N6). */
export const MAX_PENDING_HANDSHAKES = 256;
/**
 * Files that a node keeps for itself. It has about 30 open, and two more at each new segment (R9).
 */
export const RESERVED_FILES = 64;
export const RESERVED_FILES_PER_PEER = 4;
/** A node that may open fewer files than this does not start (R9). */
export const MIN_OPEN_FILES = 256;
/** How long a closing connection waits for its last bytes to leave. */
export const FAREWELL_MS = 1_000;
/** How long a node accepts no connections after it ran out of file descriptors (R7). */
export const ACCEPT_PAUSE_MS = 200;
/** Bad input from one peer is logged at most this often (N5). */
export const BAD_INPUT_LOG_INTERVAL_MS = 60_000;
export const MAX_DECODE_DEPTH = 32;

/** What a user may store, and ask for at once (R5). */
export const MAX_KEY_BYTES = 1 * KiB;
export const MAX_VALUE_BYTES = 1 * MiB;
export const MAX_KEYS_PER_DELETE = 1_024;
export const MAX_SCAN_LIMIT = 10_000;
/** One scan answer; the client asks on from the last key. */
export const MAX_SCAN_BYTES = 1 * MiB;

/** One consistent read of several keys. Its values together are at most `MAX_READ_BYTES`. */
export const MAX_KEYS_PER_READ = 1_024;
export const MAX_READ_BYTES = 1.5 * MiB;
/** One list of lock holders and waiters. */
export const MAX_LISTED_TICKETS = 1_000;
/** A read of an overdue key waits at most this long for the entry that removes the key (V9). */
export const OVERDUE_READ_WAIT_MS = 100;

/** Watches and lock waiters on one node. They do not count as requests in flight (W4). */
export const MAX_LONG_POLLS = 65_536;
/** A watch or lock waiter gets a response after this long, even if nothing has changed. */
export const MAX_LONG_POLL_MS = 10_000;
/** A node that has heard of no leader for this many ticks rejects watches and lock waiters (W7). */
export const MAX_LEADERLESS_TICKS = 2 * DEFAULT_ELECTION_TICK_TIMEOUT;
/** The history for watches: keys with their small values, and values longer than 64 bytes (W5). */
export const HISTORY_BYTES = 16 * MiB;
export const HISTORY_VALUE_BYTES = 32 * MiB;
/** A response to a watch ends with the entry that takes it beyond this size. */
export const WATCH_RESPONSE_BYTES = 256 * KiB;

/** Replicated state, written by the first entry of the log (C3). */
export const DEFAULT_SESSION_LIMIT = 16_384;
export const DEFAULT_ONE_SHOT_LIMIT = 65_536;

/** One client handle: sessions, each with one request in flight, and calls that wait for one. */
export const MAX_CLIENT_SESSIONS = 256;
export const MAX_CLIENT_WAITING_CALLS = 100_000;

/** A snapshot may be made each time the log has grown by this much. */
export const SNAPSHOT_POINT_BYTES = 8 * MiB;
/**
 * The log grows by the size of the last snapshot before the next one is made. Beyond this size by half
 * of it: a restart reads all of it again.
 */
export const LARGE_SNAPSHOT_BYTES = 32 * MiB;
/** At least this much log stays below a snapshot: twice what may be in flight to a follower (L7). */
export const KEPT_LOG_BYTES = 2 * MAX_INFLIGHT_BYTES;
/**
 * How long the making of a snapshot pauses after each chunk: a multiple of what it took, and at least
 * so long that the disk is the log's again.
 */
export const SNAPSHOT_PAUSE_FACTOR = 10;
export const SNAPSHOT_PAUSE_MS = 12;
/** So much may be held in memory for a snapshot, or be logged since it began; with more, it hurries. */
export const MAX_FROZEN_BYTES = 64 * MiB;
/** How long after a snapshot that did not fit its disk the next one is tried. */
export const SNAPSHOT_RETRY_MS = 5_000;
/** The same for one that is fetched: without it the node is behind, and a quorum may need it. */
export const FETCH_RETRY_MS = 2_000;
/** So much log may lie behind a snapshot that somebody fetches, or twice its size (X9). */
export const MAX_LOG_BEHIND_SERVED_BYTES = 256 * MiB;
/** A snapshot stays the newest one for this long after somebody has asked for a part of it (X9). */
export const SERVED_PATIENCE_MS = 10_000;
/** Who gave a snapshot gives the log behind it, too: each time this has passed, less of it must be missing (X9). */
export const LOG_PATIENCE_MS = 5_000;
/** A chunk that has not come after this long is asked of another node. */
export const CHUNK_PATIENCE_MS = 1_000;
/** It grows with a node that is late and the only one, up to this: its snapshot stays that long (X9). */
export const MAX_CHUNK_PATIENCE_MS = 8_000;
export const CHUNKS_PER_SOURCE = 4;
export const MAX_CHUNKS_UNDER_WAY = 32;
/**
 * One piece of a snapshot; a larger item stands alone. It is made in one turn of the event loop and
 * written at once: the log waits for the one and for the other (R8).
 */
export const SNAPSHOT_CHUNK_BYTES = 128 * KiB;
/** So much of a snapshot is read at once, and written at once if somebody waits for it. */
export const SNAPSHOT_RUN_BYTES = MiB;
/** Of the last snapshots, so that nodes have one in common although some were skipped (D38). */
export const KEPT_DIGESTS = 4;
/** Chunks of earlier versions are larger. */
export const MAX_SNAPSHOT_CHUNK_BYTES = MiB;
export const MAX_SNAPSHOT_CHUNK_ITEMS = 16_384;
/** Sessions and one-shots are objects, and take longer than rows: no turn of the event loop may. */
export const MAX_SNAPSHOT_TABLE_ITEMS = 256;

/** Segments (D16, D19). */
export const DEFAULT_SEGMENT_BYTES = 8 * MiB;
export const MIN_SEGMENT_BYTES = 4 * KiB;
/** A segment is read whole when the log is opened. */
export const MAX_SEGMENT_BYTES = 256 * MiB;
/** How many zeros are written at a time when a segment is filled (D16). */
export const FILL_BYTES = MiB;
export const LOG_TAIL_CACHE_BYTES = 16 * MiB;
/** The event loop waits for a sync only if syncs take no longer than this (R8). */
export const LOOP_SYNC_LIMIT_MS = 2;
/**
 * After this many more quick syncs than slow ones on the thread, the loop waits for the next one
 * itself (R8).
 */
export const QUICK_SYNC_LEAD = 8;
/** On an idle node, a Mark record proves a sync at most this long after it (D10). */
export const MARK_DELAY_MS = 50;
/**
 * Writes are refused when less disk space than this is free, in segments, and room for the next snapshot (D19). Three
 * nodes that share a disk may take a segment each at the same moment.
 */
export const DISK_RESERVE_SEGMENTS = 5;
/** Deletes, and whatever comes to a follower, when less than this is free. */
export const LOG_RESERVE_SEGMENTS = 3;

/** How often a node checks that others can still find its socket and its files (S12). */
export const PLACE_LOOK_MS = 500;

/** Linux silently cuts a socket path that is longer (N2). */
export const MAX_SOCKET_PATH_BYTES = 107;
/** The same on every Unix. */
export const MAX_PORTABLE_SOCKET_PATH_BYTES = 103;
export const RECONNECT_BACKOFF_MIN_MS = 10;
export const RECONNECT_BACKOFF_MAX_MS = 1_000;
/** A link that lasted this long starts its back-off anew when it is lost. */
export const STABLE_LINK_MS = 1_000;

/** init makes one to nine nodes; the core has no cap. */
export const MAX_INIT_NODES = 9;
export const MAX_PID = 2 ** 32 - 1;

export const DEFAULT_COMMAND_TIMEOUT_MS = 5_000;
export const DEFAULT_START_TIMEOUT_MS = 30_000;
/** A snapshot of some GiB takes that long on a busy machine. */
export const DEFAULT_SNAPSHOT_TIMEOUT_MS = 300_000;
/** How long a node that joins lets others go first (S13). */
export const MODEST_MS = 2_000;
export const MODEST_RETRY_MS = 100;
/** From SIGTERM to exit (S1). */
export const SHUTDOWN_GRACE_MS = 5_000;
/** Of that, how long requests under way may still take. */
export const SHUTDOWN_DRAIN_MS = 300;
/** Before that, a leader looks for a successor: for one election timeout at most. */
export const SHUTDOWN_HAND_OVER_MS = 300;
/** How long a follower that was told to lead may take, before the next one is told (E8). */
export const HAND_OVER_ATTEMPT_MS = 100;
/** How long `leader move` waits at most (E8). */
export const HAND_OVER_PATIENCE_MS = 1_000;
export const MAX_NODE_LOG_BYTES = 16 * MiB;
