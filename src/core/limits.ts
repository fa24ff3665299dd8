/**
 * The limits on users, peers and the disk, and the bounds that depend on each other (R1).
 *
 * test/limits.test.ts asserts those dependencies. A constant that tunes only one file, such as a
 * client's retry count, is defined in that file. Sizes are in bytes, and times in milliseconds
 * unless the name says ticks. A limit that protects memory is checked before anything is allocated.
 */

const KiB = 1024;
const MiB = 1024 * KiB;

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
/** The most linearizable reads that may wait for confirmation in the protocol. */
export const MAX_WAITING_READS = 100_000;
/** The newest protocol events that are kept for an application that does not take them. */
export const KEPT_EVENTS = 10_000;

/** The largest frame between nodes, and the largest record of a segment (N5, D11). */
export const MAX_PEER_FRAME_BYTES = 16 * MiB;
export const MAX_RECORD_BYTES = 16 * MiB;
/** The largest frame between a client and a node, in either direction (N5). */
export const MAX_CLIENT_FRAME_BYTES = 2 * MiB;
/**
 * From protocol 10 on, a frame may be this large for a batch of Redis commands or for its answer,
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
/** Ticks between two checks of the deadlines of waiting requests. */
export const DEADLINE_CHECK_TICKS = 5;
/**
 * With this many unsent bytes, a client waits before it sends more. Above
 * `MAX_CLIENT_REQUEST_BUFFER_BYTES`, it closes the connection.
 */
export const CLIENT_HIGH_WATER_BYTES = 1 * MiB;
export const MAX_CLIENT_REQUEST_BUFFER_BYTES = 16 * MiB;
/** The most accepted connections that have not completed their handshake (N6). */
export const MAX_PENDING_HANDSHAKES = 256;
/**
 * The file descriptors that a node reserves for its own use. It keeps about 30 open, and needs two
 * more to start a new segment (R9).
 */
export const RESERVED_FILES = 64;
export const RESERVED_FILES_PER_PEER = 4;
/** A node process needs at least this limit on open files; `replicate` does not check it (R9). */
export const MIN_OPEN_FILES = 256;
/** How long a closing connection waits for its remaining bytes to be sent. */
export const CLOSE_TIMEOUT_MS = 1_000;
/** How long a node accepts no connections after it ran out of file descriptors (R7). */
export const ACCEPT_PAUSE_MS = 200;
/** Bad input from one peer is logged at most this often (N5). */
export const BAD_INPUT_LOG_INTERVAL_MS = 60_000;
export const MAX_DECODE_DEPTH = 32;

/** The size limits of keys, values and single requests (R5). */
export const MAX_KEY_BYTES = 1 * KiB;
export const MAX_VALUE_BYTES = 1 * MiB;
/** The nesting of a machine's data. It keeps the recursive codec far from the end of the stack. */
export const MAX_MACHINE_DATA_DEPTH = 500;
/**
 * A machine's state is encoded in one step, which blocks the event loop. A larger state still
 * works, but the node warns.
 */
export const MAX_MACHINE_STATE_BYTES = 16 * MiB;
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
/**
 * A read of a key whose TTL has passed waits at most this long for the entry that removes the
 * key (V9).
 */
export const OVERDUE_READ_WAIT_MS = 100;
/** A longer time without a leader is an outage, which counts for TTLs, and not an election (V12). */
export const OUTAGE_MS = 5_000;
/** For how long a leader that has stalled accepts renewals before the lost time ends a lock (V15). */
export const RENEWAL_GRACE_MS = 2_000;

/** Watches and lock waiters on one node. They do not count as requests in flight (W4). */
export const MAX_LONG_POLLS = 65_536;
/** A watch or lock waiter gets a response after this long, even if nothing has changed. */
export const MAX_LONG_POLL_MS = 10_000;
/** A node that has heard of no leader for this many ticks rejects watches and lock waiters (W7). */
export const MAX_LEADERLESS_TICKS = 2 * DEFAULT_ELECTION_TICK_TIMEOUT;
/**
 * The size of the change history for watches. The first budget covers keys and small values, and
 * the second covers values longer than 64 bytes (W5).
 */
export const HISTORY_BYTES = 16 * MiB;
export const HISTORY_VALUE_BYTES = 32 * MiB;
/** A response to a watch ends with the entry that takes it beyond this size. */
export const WATCH_RESPONSE_BYTES = 256 * KiB;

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

/** A snapshot may be taken each time the log has grown by this much. */
export const SNAPSHOT_POINT_BYTES = 8 * MiB;
/**
 * Between snapshots, the log must grow by the size of the last snapshot. For larger snapshots it
 * must grow only by this much or by half their size, whichever is more, because a restart has to
 * replay that log.
 */
export const LARGE_SNAPSHOT_BYTES = 32 * MiB;
/**
 * Compaction keeps at least this much log before a snapshot: twice what may be in flight to a
 * follower (L7).
 */
export const KEPT_LOG_BYTES = 2 * MAX_INFLIGHT_BYTES;
/**
 * After each chunk, a snapshot pauses for this multiple of the time that the chunk took, and for at
 * least `SNAPSHOT_PAUSE_MS`, so that the log gets its share of the disk. A snapshot that has sped
 * up (see `MAX_FROZEN_BYTES`) pauses less.
 */
export const SNAPSHOT_PAUSE_FACTOR = 10;
export const SNAPSHOT_PAUSE_MS = 12;
/**
 * A snapshot in progress speeds up once it retains this much memory, or once the log has grown by
 * this much since it began.
 */
export const MAX_FROZEN_BYTES = 64 * MiB;
/** The delay before a snapshot is retried after the disk had no space for it. */
export const SNAPSHOT_RETRY_MS = 5_000;
/**
 * The delay before a snapshot download is retried after the disk had no space for it. This is
 * shorter, because the node lags until then and a quorum may need it.
 */
export const FETCH_RETRY_MS = 2_000;
/**
 * A node keeps a snapshot that a peer is fetching until the log after it reaches this size or twice
 * the snapshot's size, whichever is more (X9).
 */
export const MAX_LOG_BEHIND_SERVED_BYTES = 256 * MiB;
/**
 * A snapshot is not replaced for this long after a peer has requested part of it (X9), unless a new
 * one is requested or urgent, or the log reaches the limit above.
 */
export const SERVED_SNAPSHOT_HOLD_MS = 10_000;
/**
 * After fetching a snapshot, a node gets the rest of the log from the same source. It ignores other
 * snapshot offers as long as its lag shrinks in each interval of this length (X9).
 */
export const LOG_PROGRESS_TIMEOUT_MS = 5_000;
/** A snapshot chunk that has not arrived after this long is requested from another node. */
export const CHUNK_TIMEOUT_MS = 1_000;
/**
 * If a slow node is the only source, the chunk timeout doubles up to this value. The source keeps
 * its snapshot at least that long (X9).
 */
export const MAX_CHUNK_TIMEOUT_MS = 8_000;
export const CHUNKS_PER_SOURCE = 4;
export const MAX_CHUNKS_UNDER_WAY = 32;
/**
 * The target size of a snapshot chunk; a larger item gets a chunk of its own. A chunk is encoded in
 * one turn of the event loop and written in one call, and both delay the log (R8).
 */
export const SNAPSHOT_CHUNK_BYTES = 128 * KiB;
/**
 * How much of a snapshot is read in one call, and written in one call if the snapshot has sped up
 * (see `MAX_FROZEN_BYTES`).
 */
export const SNAPSHOT_RUN_BYTES = MiB;
/**
 * How many recent snapshot digests a node keeps, so that nodes have one in common even if they
 * skipped different snapshots (D38).
 */
export const KEPT_DIGESTS = 4;
/** The most row records or machine state in a chunk. Older versions wrote chunks of this size. */
export const MAX_SNAPSHOT_CHUNK_BYTES = MiB;
export const MAX_SNAPSHOT_CHUNK_ITEMS = 16_384;
/**
 * The most sessions or idempotency records in one chunk. They take longer to encode than keys and
 * values, and a chunk must not block the event loop for long.
 */
export const MAX_SNAPSHOT_TABLE_ITEMS = 256;
/** The most Redis strings and elements of collections in one chunk. */
export const MAX_SNAPSHOT_REDIS_ITEMS = 4_096;
/** The largest chunk that a peer may send: a session with the largest stored Redis reply fits. */
export const MAX_SENT_CHUNK_BYTES = 8 * MiB;

/** The size of one segment file of the log (D16, D19). */
export const DEFAULT_SEGMENT_BYTES = 8 * MiB;
export const MIN_SEGMENT_BYTES = 4 * KiB;
/** Segments are limited because each is read in full when the log is opened. */
export const MAX_SEGMENT_BYTES = 256 * MiB;
/** How many zeros are written at a time when a new segment is preallocated (D16). */
export const FILL_BYTES = MiB;
export const LOG_TAIL_CACHE_BYTES = 16 * MiB;
/** Syncs run on the event loop only while they take no longer than this (R8). */
export const LOOP_SYNC_LIMIT_MS = 2;
/**
 * Syncs move from the worker thread to the event loop once the fast ones outnumber the slow ones by
 * this much (R8).
 */
export const QUICK_SYNC_LEAD = 8;
/**
 * A Mark is a log record that confirms that the earlier records were synced. An idle node writes
 * one at most this long after a sync (D10).
 */
export const MARK_DELAY_MS = 50;
/**
 * Writes are rejected when the free disk space is below this many segments plus the size of the
 * next snapshot (D19). Three nodes on one disk may each allocate a segment at the same moment.
 */
export const DISK_RESERVE_SEGMENTS = 5;
/**
 * The lower reserve, in segments, below which even deletes and entries from the leader are
 * rejected.
 */
export const LOG_RESERVE_SEGMENTS = 3;

/** How often a server process checks that its socket and its files in `run/` still exist (S12). */
export const RUN_FILE_CHECK_MS = 500;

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
/** How often a server process checks whether its certificate files have changed. */
export const CREDENTIALS_CHECK_MS = 60_000;

/**
 * The most nodes that a new cluster of server processes can have. The protocol itself has no such
 * limit.
 */
export const MAX_INIT_NODES = 9;
export const MAX_PID = 2 ** 32 - 1;

export const DEFAULT_INVITATION_MS = 3_600_000;
export const DEFAULT_JOIN_TIMEOUT_MS = 15_000;
export const MAX_INVITATION_MS = 30 * 86_400_000;
/** An invitation lists the addresses of at most this many members. */
export const MAX_INVITATION_SEEDS = 3;
/** How long a node waits for a read or a change of the access state that it requested itself. */
export const ACCESS_CHANGE_TIMEOUT_MS = 3_000;
/** The least time between two checks of whether the list of nodes needs a change. */
export const ROSTER_POLL_MS = 50;
/** How often a node announces its address until the log has it, or until it is admitted. */
export const ANNOUNCE_EVERY_MS = 100;
/** The leader stops waiting for a joining node that has announced nothing for this long. */
export const CANDIDATE_SILENCE_MS = 2_000;

export const DEFAULT_COMMAND_TIMEOUT_MS = 5_000;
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
/** A hand-over takes two round trips, and one more if the successor's window is full (E9). */
export const HAND_OVER_ROUND_TRIPS = 3;
/** How long the leader waits for one follower to take over before it asks the next (E8). */
export const HAND_OVER_ATTEMPT_MS = 100;
/** The longest time that `leader move` waits (E8). */
export const HAND_OVER_TIMEOUT_MS = 1_000;
export const MAX_NODE_LOG_BYTES = 16 * MiB;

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
/** The work of the patterns that a gateway matches for one command, and a reserve for messages (G32). */
export const MAX_GATEWAY_MATCH_WORK = 2_000_000;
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

/**
 * The limits on one Redis command or transaction. The bytes are those of all arguments: four of the
 * largest values, and 1 MiB for their keys. A gateway with little memory lowers these and the other
 * limits on its memory (`redis/model/memory-limits.ts`, G2).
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
/** How often a gateway announces itself for Sentinel discovery, and how long that lasts. */
export const REDIS_ANNOUNCE_MS = 1_000;
export const REDIS_ANNOUNCEMENT_TTL_MS = 5_000;

/** A client on another host downloads a snapshot in pieces of this size. */
export const SNAPSHOT_PIECE_BYTES = 256 * 1024;

/** How many pieces of a snapshot one connection may have requested and not yet received. */
export const MAX_SNAPSHOT_PIECES_IN_FLIGHT = 8;

/** A node closes a snapshot file that a client has not read from for this long. */
export const SNAPSHOT_DOWNLOAD_IDLE_MS = 30_000;

/** Writes that the leader appends within one such interval share a stamp. It divides a second (Y1). */
export const STAMP_INTERVAL_MS = 10;
/** An archive reads the log in pages of this size, which a single entry may exceed (R8). */
export const LOG_PAGE_BYTES = 512 * KiB;

/** The log lines that a server process keeps in memory, for `why` and `top` on other hosts. */
export const MAX_RECENT_EVENTS = 200;
/** A node keeps this many compiled scripts, and asks the gateway for the body of any other. */
export const MAX_COMPILED_SCRIPTS = 4_096;
/** The memory that compiling may allocate: for one script, and for all that a node keeps. */
export const MAX_COMPILED_SCRIPT_BYTES = 64 * MiB;
/** The work of compiling one script, which bounds the pause of a gateway at SCRIPT LOAD. */
export const MAX_SCRIPT_COMPILATION_WORK = 20_000_000;
/** Tables in a script's reply may nest this deep. A deeper one becomes an error, as in Redis. */
export const MAX_SCRIPT_REPLY_DEPTH = 1_000;
