/**
 * What a running node says about itself: the JSON of a `status` answer, for people and for the
 * commands. Off the hot path. Fields are only ever added; ballots are text, as people read them.
 */

import type { Configuration } from '../membership.js';
import type { LinkFault } from './link-fault.js';

export interface NodeStatus {
  readonly pid: number;
  /** The process id of the operating system. */
  readonly osPid: number;
  readonly state: 'running';
  readonly role: 'leader' | 'follower';
  readonly phase: 'none' | 'prepare' | 'accept' | 'recover';
  /** The server that this node follows; null if it knows none. */
  readonly leader: number | null;
  /** A leader that is ready and has its accept quorum. */
  readonly isServing: boolean;
  /** The highest ballot that the node has promised to follow. */
  readonly ballot: string;
  readonly promise: string;
  readonly acceptedRound: string;
  readonly decidedIdx: number;
  readonly acceptedIdx: number;
  readonly compactedIdx: number;
  readonly appliedIdx: number;
  readonly uptimeMs: number;
  /** Of the program. */
  readonly version: string;
  readonly links: Readonly<Record<string, LinkStatus>>;
  /**
   * Digest of the configuration file that the node started with. Another one now means that the
   * file was edited.
   */
  readonly configDigest: string;
  /** This node's own part in the election. */
  readonly election?: HeartbeatStatus & {
    /** As a leader: an accept quorum followed it in the last round. */
    readonly hasQuorum: boolean;
  };
  /** The neighbour through which it serves its clients; null if it needs none or has none (X7). */
  readonly relaysThrough?: number | null;
  /** Who takes part, as far as this node knows; null if it joins and does not know yet (M7). */
  readonly configuration?: Configuration | null;
  /** While it fetches a snapshot: how much of the log that has brought, from 0 to 1; else null. */
  readonly fetched?: number | null;
  /** It needs a snapshot of this size, and waits for room on its disk (X13). */
  readonly noRoomForBytes?: number;
  /** It loads a snapshot, which ends at `appliedIdx`. Absent in earlier versions. */
  readonly isLoading?: boolean;
  /** What the node found on the disk when it started; null if the storage was new. */
  readonly recovered: RecoveredStatus | null;
  /** It is absent while a snapshot loads, and on nodes before protocol version 8. */
  readonly store?: StoreStatus | undefined;
  /** The disk is nearly full, and new writes are refused (D19). */
  readonly isDiskFull: boolean;
  /** Conditions that an operator should know about, as sentences. Absent in earlier versions. */
  readonly warnings?: readonly string[];
  /** Of the disk that holds the data, as last seen; below the reserve it counts as full. */
  readonly disk?: DiskSpace;
  /** How late the event loop was in the last minute (R8). */
  readonly loopDelay?: { readonly p99Ms: number; readonly maxMs: number };
  /** Fingerprint of a small state at `appliedIdx`. Equal on all nodes that have applied as much, in any version. */
  readonly digest?: string;
  /** Absent in earlier versions. */
  readonly snapshotDigests?: SnapshotDigestsStatus;
  /** The entries below are in its snapshot; 0: it has none. Absent in earlier versions. */
  readonly snapshotIdx?: number;
}

export interface SnapshotDigest {
  readonly snapshotIdx: number;
  readonly digest: number;
}

/** Digests of the same index and format are equal on all nodes (D38). */
export interface SnapshotDigestsStatus {
  readonly format: number;
  readonly made: readonly SnapshotDigest[];
  /** Of the one that was requested, and is being made or lies ahead. */
  readonly comingIdx: number | null;
}

export interface DiskSpace {
  readonly freeBytes: number;
  readonly reserveBytes: number;
}

export interface LinkStatus {
  readonly state: 'connected' | 'down';
  /** What the leader knows of this follower. */
  readonly acceptedIdx?: number;
  /** It answered this node's last full heartbeat round: both directions of the link work. */
  readonly isHeard?: boolean;
  /** What it last answered, with ballots as text; absent if it has not answered yet. */
  readonly heartbeat?: HeartbeatStatus;
  /** What this node does to what it sends there. */
  readonly fault?: LinkFault;
}

/** The election as one node sees it (E3). */
export interface HeartbeatStatus {
  /** Its own ballot, as `c1.n4.p0@2`; n is 0 if it has not tried to lead since its start. */
  readonly ballot: string;
  /** The ballot that it follows. */
  readonly leader: string;
  readonly isHappy: boolean;
}

export interface RecoveredStatus {
  readonly decidedIdx: number;
  readonly acceptedIdx: number;
  /** Bytes of a torn last record that were cut (kept in a `.torn` file). */
  readonly tornBytes: number;
}

export interface StoreStatus {
  readonly level: number;
  readonly keyCount: number;
  readonly expiringKeyCount: number;
  /** The holders and waiters of all locks. */
  readonly ticketCount: number;
  /** The watches and lock waiters that are waiting on this node. */
  readonly longPollCount: number;
  readonly usedBytes: number;
  readonly quotaBytes: number | null;
}
