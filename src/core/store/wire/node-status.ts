/**
 * The status that a running key-value server reports, as the JSON of a `status` response. Fields
 * may be added but never removed. Ballots are formatted as human-readable strings.
 */

import type { Predecessor } from '../kv/predecessors.ts';
import type { ReportedTraffic } from './client-traffic.ts';
import type { ReplacementStatus } from '../kv/redis/replacement.ts';
import type { Configuration } from '../../base/membership.ts';
import type { DiskFault } from './disk-fault.ts';
import type { LinkFault } from './link-fault.ts';
import type { NodeCondition } from './node-conditions.ts';

export interface NodeStatus {
  readonly pid: number;
  /** The operating system's process id, as opposed to the node id `pid`. */
  readonly osPid: number;
  readonly state: 'running';
  readonly role: 'leader' | 'follower';
  readonly phase: 'none' | 'prepare' | 'accept' | 'recover';
  /** The node that this node follows, or null if it knows of no leader. */
  readonly leader: number | null;
  /**
   * True if this node is a leader that is ready, has an accept quorum and has no stop sign pending.
   */
  readonly isServing: boolean;
  /** Present while `member abandon` has narrowed the node's configuration to these members. */
  readonly survivors?: readonly number[] | undefined;
  /** The highest ballot that the node has promised to follow. */
  readonly ballot: string;
  readonly promise: string;
  readonly acceptedRound: string;
  readonly decidedIdx: number;
  readonly acceptedIdx: number;
  readonly compactedIdx: number;
  readonly appliedIdx: number;
  readonly uptimeMs: number;
  /** The version of omnikv that the node runs. */
  readonly version: string;
  /** The highest feature level that this version supports. */
  readonly highestLevel: number;
  readonly links: Readonly<Record<string, LinkStatus>>;
  /**
   * The digest of the configuration file at startup. If the file's digest differs now, it has been
   * edited since.
   */
  readonly configDigest: string;
  /** Absent if the node has no zone. */
  readonly zone?: string | undefined;
  readonly leaderPriority: number;
  /** The zone that the node's `--leader-zone` names. */
  readonly leaderZone?: string | undefined;
  /** Present if this node leads although an answering peer has a higher priority. */
  readonly preferredLeader?: PreferredLeader | undefined;
  /** This node's own leader election state. */
  readonly election?: HeartbeatStatus & {
    /** True if this node leads and an accept quorum followed it in the last heartbeat round. */
    readonly hasQuorum: boolean;
  };
  /**
   * The peer that relays this node's client requests to the leader, or null if no relay is needed
   * or available (X7).
   */
  readonly relaysThrough?: number | null;
  /**
   * The latest configuration known to this node, or null if it is joining and has none yet (M7).
   */
  readonly configuration?: Configuration | null;
  /** The progress of a snapshot download from 0 to 1, or null if none is in progress. */
  readonly fetched?: number | null;
  /** Set while the node waits for enough disk space to fetch a snapshot of this size (X13). */
  readonly noRoomForBytes?: number;
  /** True while the node loads a snapshot that ends at `appliedIdx`. */
  readonly isLoading: boolean;
  /** What the node recovered from disk at startup, or null if its storage was new. */
  readonly recovered: RecoveredStatus | null;
  /** Absent while a snapshot loads. */
  readonly store?: StoreStatus | undefined;
  /** Null if the cluster has no archive. Absent while a snapshot loads. */
  readonly archive?: ArchiveStatus | null | undefined;
  /** The last flush whose earlier state the node has kept. Absent if it may have been undone. */
  readonly undoableFlush?: UndoableFlush | undefined;
  /** Present while the node has heard no leader with a quorum. */
  readonly withoutQuorum?: WithoutQuorum | undefined;
  /** The age of the last backup file. Absent if the node knows of none. */
  readonly backupFileAgeMs?: number | undefined;
  /** True if the disk is nearly full, so that new writes are rejected (D19). */
  readonly isDiskFull: boolean;
  /** Present while the node's listen address does not exist. The text is also in `warnings`. */
  readonly whyNotListening?: string | undefined;
  /** The members that have damaged data, and are asking this node to replace them. */
  readonly damagedPeers?: readonly number[] | undefined;
  /** Absent if the node's directory neither runs nor configures a gateway. */
  readonly redis?: GatewayStatus | undefined;
  /** Absent for a credential with a prefix. */
  readonly reportedGateways?: readonly ReportedGateway[] | undefined;
  /** @internal Set if a gateway has served, and no admin has given the gateways up since. */
  readonly expectsGateway?: true | undefined;
  /** @internal Only a leader whose metrics are being scraped knows this. Absent for a credential with a prefix. */
  readonly stuckQueueCount?: number | undefined;
  /** A credential with a prefix sees only its own gateways (G90). */
  readonly clientTraffic: readonly ReportedTraffic[];
  /** The assertions that have failed since the node started (G76). */
  readonly assertionFailureCount: number;
  /** Absent if there is nothing to say about the certificate authority. */
  readonly authority?: AuthorityStatus | undefined;
  /** The ids of the clusters that a restore has replaced by this one. Absent if there are none. */
  readonly predecessors?: readonly string[] | undefined;
  /** @internal The clusters whose archive this one may continue, although their nodes do not retire (Y69). */
  readonly archivePredecessors?: readonly Predecessor[] | undefined;
  /** The predecessors whose nodes retire when they reach this node (N63). */
  readonly retires?: readonly string[] | undefined;
  /** What an operator should know about. */
  readonly conditions: readonly NodeCondition[];
  /** One sentence for each of `conditions`, in the same order. */
  readonly warnings: readonly string[];
  /**
   * The last measurement of the data disk. It counts as full when free space is below the reserve.
   */
  readonly disk?: DiskSpace;
  /** @internal How long ago the last finished check of the data files began. */
  readonly fileCheckAgeMs?: number | undefined;
  /** @internal Grows while the thorough check before a stop makes progress. */
  readonly rereadSegmentCount?: number | undefined;
  /** @internal Set while the node reads a data file that another program has changed. */
  readonly isVerifyingChange?: true | undefined;
  /** The resident memory of the process. */
  readonly memoryBytes: number;
  /** The memory that the data takes and may take, of the heap or in all, whichever is fuller (R12). */
  readonly memory?: { readonly usedBytes: number; readonly budgetBytes: number } | undefined;
  /** The fault that is injected into this node's disk. */
  readonly diskFault?: DiskFault | undefined;
  /** The event loop delay during the last minute (R8). */
  readonly loopDelay?: { readonly p99Ms: number; readonly maxMs: number };
  /** What is wrong with the node's disk or CPU. */
  readonly symptoms: readonly Symptom[];
  /**
   * A hash of the state at `appliedIdx`, reported only for small states, and not always by a busy
   * node. It is equal on all nodes with the same applied index, whatever their version.
   */
  readonly digest?: string;
  /** The digests of recent snapshots. Absent for a credential with a prefix. */
  readonly snapshotDigests?: SnapshotDigestsStatus;
  /** The snapshot covers all entries below this index; 0 if there is none. */
  readonly snapshotIdx: number;
}

/** Why a peer with a higher priority does not lead yet. */
export interface PreferredLeader {
  readonly pid: number;
  /**
   * `behind` means that the peer is not in step, `declined` that it ignored the last hand-over, and
   * `overridden` that `leader move` chose the current leader.
   */
  readonly state: 'waiting' | 'behind' | 'declined' | 'overridden';
  /** How long the peer must be in step. It grows if the peer keeps losing the leadership. */
  readonly waitMs: number;
  /** The rest of that time. Null unless the state is `waiting`. */
  readonly leftMs: number | null;
}

export interface WithoutQuorum {
  readonly forMs: number;
  /** True if the node has had none since it started, so that its state may be older still. */
  readonly isSinceStart: boolean;
}

export interface Symptom {
  readonly kind: 'slowDisk' | 'stalledDisk' | 'starved';
  /** The time of a slow or stalled sync, or the longest recent wait for the CPU. */
  readonly durationMs: number;
  /** Set for a slow disk if `durationMs` belongs to a sync that has not ended. */
  readonly isUnfinished?: boolean;
}

/** The event that a node logs when a symptom begins. Its end has the suffix `-ended`. */
export const SYMPTOM_EVENTS = {
  slowDisk: 'disk-slow',
  stalledDisk: 'disk-stalled',
  starved: 'cpu-starved',
} as const satisfies Record<Symptom['kind'], string>;

export interface SnapshotDigest {
  readonly snapshotIdx: number;
  readonly digest: number;
}

/** Digests of the same index and format are equal on all nodes (D38). */
export interface SnapshotDigestsStatus {
  readonly format: number;
  readonly made: readonly SnapshotDigest[];
  /** The index of a requested digest that is not finished yet, or null if there is none. */
  readonly comingIdx: number | null;
}

export interface DiskSpace {
  readonly freeBytes: number;
  readonly reserveBytes: number;
}

export interface LinkStatus {
  readonly state: 'connected' | 'down';
  /** The follower's accepted index, as known to the leader. */
  readonly acceptedIdx?: number;
  /** True if the peer answered the last complete heartbeat round, so both directions work. */
  readonly isHeard?: boolean;
  /** How long the peer has answered no heartbeat. Absent below a second. */
  readonly silentForMs?: number;
  /**
   * How long no omnikv node, trusted or not, has answered at the peer's address. It is at most the
   * node's uptime.
   */
  readonly absentForMs?: number;
  /** The peer's reply in the last complete heartbeat round. Absent if it sent none. */
  readonly heartbeat?: HeartbeatStatus;
  /** The fault that is injected into the frames that this node sends to the peer. */
  readonly fault?: LinkFault;
  /** Present while the node dials the peer over TCP without success. */
  readonly dial?: DialStatus;
  /** Absent unless the peer is heard. Over a Unix socket it is rounded down to whole ticks. */
  readonly roundTripMs?: number | undefined;
  /** The zone that the peer last reported, even if it is down now. */
  readonly zone?: string | undefined;
}

export interface DialStatus {
  /** The `HOST:PORT` that was dialled. */
  readonly address: string;
  /** The IP address of the last attempt, if the host is a name and could be resolved. */
  readonly resolved?: string | undefined;
  /** What happened, such as "connect ECONNREFUSED 10.0.0.2:16664". */
  readonly problem: string;
  /** Set if the other end presented an omnikv certificate, trusted or not. */
  readonly isAnswered?: true | undefined;
}

/** One node's leader election state (E3). */
export interface HeartbeatStatus {
  /**
   * The node's own ballot, such as `c1.n4.p0@2`. n is 0 if it has not tried to lead since startup.
   */
  readonly ballot: string;
  /** The ballot that the node follows. */
  readonly leader: string;
  readonly isHappy: boolean;
}

export interface RecoveredStatus {
  readonly decidedIdx: number;
  readonly acceptedIdx: number;
  /** The bytes of a torn last record that recovery truncated and saved in a `.torn` file. */
  readonly tornBytes: number;
}

export interface StoreStatus {
  readonly level: number;
  readonly keyCount: number;
  readonly expiringKeyCount: number;
  /** The number of holders and waiters of all locks. */
  readonly ticketCount: number;
  /** The number of watches and lock waiters that are pending on this node. */
  readonly longPollCount: number;
  readonly usedBytes: number;
  readonly quotaBytes: number | null;
  /** The policy of each database that evicts, by its number. */
  readonly eviction?: Readonly<Record<string, string>> | undefined;
  /** The part of `usedBytes` that these policies may evict. */
  readonly evictableBytes?: number | undefined;
  readonly evictedKeyCount?: number | undefined;
  /** Absent unless an `import --replace` is in progress, or has left replaced keys. */
  readonly replacement?: ReplacementStatus | undefined;
}

/** A flush that `omnikv undo` can take back from a node's own files. */
export interface UndoableFlush {
  /** The position of the flush in the log. */
  readonly index: number;
  readonly timeMs: number;
  /** The node removes the files at this time, or earlier if its disk runs short. */
  readonly untilMs: number;
  /** How many keys the flush has removed. */
  readonly keyCount: number;
}

/** What a running Redis gateway reports about itself. The counters begin at its start. */
export interface GatewayReport {
  /** `waiting` means that the listen address does not exist yet. */
  readonly state: 'ready' | 'noQuorum' | 'waiting';
  readonly version?: string | undefined;
  readonly osPid: number;
  readonly atEpochMs: number;
  /** The URL of the network port or of the loopback port. Absent if there is only a Unix socket. */
  readonly url?: string | undefined;
  readonly clientCount: number;
  readonly maxClientCount: number;
  readonly blockedCount: number;
  readonly commandCount: number;
  /** The rate since the previous report. */
  readonly commandsPerSecond?: number | undefined;
  readonly errorCount: number;
  /** Over the network it travels in an `AssertionNotice`. */
  readonly assertionFailureCount?: number | undefined;
  readonly failedLoginCount: number;
  readonly rejectedConnectionCount: number;
  readonly failedHandshakeCount: number;
  readonly memoryBytes: number;
  /** Absent unless the operator has supplied the certificate. */
  readonly certificateExpiresAtEpochMs?: number | undefined;
  /** The cluster's authority that issued the certificate, if one did. Only a report in a file has it. */
  readonly issuer?: string | undefined;
}

/** Whether the gateway's port presents a certificate of the cluster's own authority. */
export function isIssuedByCluster({ url, certificateExpiresAtEpochMs }: GatewayReport): boolean {
  return url?.startsWith('rediss:') === true && certificateExpiresAtEpochMs === undefined;
}

export interface AuthorityStatus {
  /** The former nodes that had the key of the current authority. */
  readonly formerKeyHolders: readonly number[];
  /** Set if a restore has kept the authority, whose key the hosts of the old cluster had. */
  readonly isInherited?: true | undefined;
  /** The open rotation, with the former nodes that may have its new key. */
  readonly rotation?:
    | { readonly startedAtMs: number; readonly formerKeyHolders: readonly number[] }
    | undefined;
  /** Why this node has not reached the current phase of the rotation. */
  readonly problem?: string | undefined;
}

/** The Redis gateway of a node's directory. */
export interface GatewayStatus {
  /** Equal for nodes that share a directory, and so a gateway. */
  readonly id: string;
  /** Absent unless `omnikv run` supervises the gateway. */
  readonly restartCount?: number | undefined;
  /** Absent if the gateway is down or does not respond. */
  readonly report?: GatewayReport | undefined;
}

/** What a gateway outside the nodes' directories sends to every member. */
export interface GatewayNotice {
  readonly host: string;
  /** Distinguishes the gateways of one host, and stays the same across restarts. */
  readonly place: string;
  /** Undefined if the gateway is stopping. */
  readonly report: GatewayReport | undefined;
}

/** Completes the `GatewayNotice` of the same host and place. */
export interface AssertionNotice extends Pick<GatewayNotice, 'host' | 'place'> {
  readonly failureCount: number;
}

/** The last `GatewayNotice` that a node has received from a gateway. Its id is equal on all nodes. */
export interface ReportedGateway extends GatewayStatus {
  readonly credential: string;
  readonly host: string;
  readonly ageMs: number;
  readonly isStopped: boolean;
}

/** The last `ArchiveReport` of one archive, as of now. What the node was never told is null. */
export interface ReportedArchive {
  /** `unnamed` for a report that 0.5.0 or an earlier release stored, which has no location. */
  readonly id: string;
  readonly ageMs: number | null;
  readonly reportAgeMs: number;
  readonly windowStartMs: number | null;
  readonly gapCount: number | null;
  readonly error: string | null;
  readonly isArchiverOlder: boolean;
  /** Absent for a credential with a prefix. */
  readonly location?: ArchiveLocation | undefined;
  /** The archives of earlier clusters that end before `--keep` begins. Absent like `location`, or if there are none. */
  readonly outdatedPlaces?: readonly string[] | undefined;
  /** Whether it is on the same file system as a node. Absent for a bucket, and if the archiver cannot tell. */
  readonly sharesDisk?: boolean | undefined;
  /** The archive has the entry at this index. */
  readonly keepFromIdx?: number | undefined;
  /** The ids of its latest histories, which identify a copy. */
  readonly histories?: readonly string[] | undefined;
}

/** The state of the worst archive, with the gaps of all (Y38). What the node was never told is null. */
export interface ArchiveStatus {
  /** The cluster was restored from one with an archive, and no archiver has read its own log yet. */
  readonly isInherited: boolean;
  readonly ageMs: number | null;
  readonly reportAgeMs: number | null;
  readonly windowStartMs: number | null;
  readonly gapCount: number | null;
  readonly error: string | null;
  /** Whether an archiver of a release before the node's own reports. */
  readonly isArchiverOlder?: boolean | undefined;
  /** The archivers that have stopped at a failed assertion since the node started. */
  readonly assertionFailureCount?: number;
  /** The compacted log that the node keeps for the archive. */
  readonly keptBytes: number;
  /** Set by a command, if the reports come only from nodes without a quorum and may be old (Y18). */
  readonly isStale?: true;
  /** Absent until an archiver has reported it, and for a credential with a prefix. */
  readonly location?: ArchiveLocation | undefined;
  /** Every archive, the worst one first. */
  readonly archives?: readonly ReportedArchive[] | undefined;
}

/** Where an archiver writes. It contains no secret. */
export interface ArchiveLocation {
  /** An s3:// URL, or an absolute path on `host`. */
  readonly path: string;
  /** The name of the archiver's host. */
  readonly host: string;
  readonly isEncrypted: boolean;
}
