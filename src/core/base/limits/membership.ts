/** The size of a cluster, and the timing of invitations and joins. */

/**
 * The most nodes that a new cluster of server processes can have. The protocol itself has no such
 * limit.
 */
export const MAX_INIT_NODES = 9;
export const MAX_PID = 2 ** 32 - 1;

/** The longest name of a zone, which is also the limit of a Kubernetes label's value. */
export const MAX_ZONE_LENGTH = 63;
/** The priority that `--leader-zone` gives, which leaves lower values for a second choice. */
export const DEFAULT_LEADER_ZONE_PRIORITY = 100;

/** A restored cluster remembers this many of the clusters that it has replaced, the latest first. */
export const MAX_PREDECESSORS = 32;
/** How long a starting node waits to learn whether a successor has taken a member's address (N36). */
export const SUCCESSOR_CALL_TIMEOUT_MS = 3_000;
/** How often a node checks for a second cluster at the addresses of abandoned or replaced members (N65, N66). */
export const ABANDONED_CHECK_MS = 10_000;
/** How long those checks continue after the abandonment or the restore. */
export const ABANDONED_WATCH_MS = 30 * 24 * 60 * 60 * 1_000;
/** A gateway or an archiver follows a successor once its cluster has had no quorum for this long (N48). */
export const SUCCESSOR_WAIT_MS = 30_000;
/** A client gives up its cluster once only another one has answered at its addresses for this long (C10). */
export const CLUSTER_REPLACED_AFTER_MS = 25_000;
/**
 * A node that lacks a quorum for up to this many heartbeat rounds, or this long if that is more, has
 * only seen an election, and still counts as having had a quorum (N35).
 */
export const ORDINARY_ELECTION_ROUNDS = 30;
export const ORDINARY_ELECTION_MS = 10_000;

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

/** A member can be abandoned once nothing has answered at its address for this long (M21). */
export const ABANDON_SILENCE_MS = 30_000;
/** The survivors of `member abandon` return to their ordinary quorums after this long (M19). */
export const NARROWING_MS = 60_000;
/** How long `member abandon` waits by default until the survivors serve. */
export const ABANDON_TIMEOUT_MS = 30_000;

/** How long a step of a rotation of the authority waits by default for nodes and clients. */
export const DEFAULT_ROTATION_TIMEOUT_MS = 30_000;
/** `status` warns of a rotation that has been open for this long. */
export const ROTATION_WARNING_MS = 7 * 86_400_000;
/** How soon a node or a client repeats its part of a rotation after a failure. */
export const ROTATION_RETRY_MS = 250;
/** How long a node waits for another node that is changing their common `tls/`. */
export const AUTHORITY_LOCK_MS = 5_000;
/** How often a gateway or an archiver asks whether it must renew its credentials. */
export const RENEWAL_POLL_MS = 2_000;
/** How often it renews again, while another copy of its credentials has the old certificate. */
export const RENEWAL_REPEAT_MS = 60_000;
/** How long a client waits for one node to renew its certificate. */
export const RENEWAL_CALL_TIMEOUT_MS = 5_000;
/** How long `rescue` waits by default until the cluster serves, which includes loading its data. */
export const RESCUE_TIMEOUT_MS = 300_000;

/** The longest `clusterName` of the log library. */
export const MAX_CLUSTER_NAME_BYTES = 256;
