/**
 * The requests and responses that a client and a server exchange after the handshake.
 *
 * Every request has an id, which its response repeats. Responses may arrive in any order. A
 * deadline is relative: it is the number of milliseconds that remain when the client sends the
 * request.
 */

import type { TrafficNotice } from './client-traffic.ts';
import type { ArchiveLocation, AssertionNotice, GatewayNotice } from './node-status.ts';
import type { KeptFlushes } from './kept-flushes.ts';
import type { ErrorId } from '../../base/errors.ts';
import type { ClientCommand, CommandReply } from '../kv/operations/command.ts';
import type { VersionedValue } from '../kv/model/value.ts';
import type { FlexibleQuorum } from '../../base/membership.ts';
import type { CertificateAccess, Offer, User } from '../kv/model/access.ts';
import type { AuthorityState } from '../kv/model/authority.ts';
import type { KeySelector } from '../kv/model/change.ts';
import type { RowPage, RowRange, ScanRange } from '../kv/model/scan.ts';
import type { Ticket, TicketState } from '../kv/model/ticket.ts';

export type Consistency = 'linearizable' | 'local';

export const BACKUP_KINDS = ['file'] as const;
export type BackupKind = (typeof BACKUP_KINDS)[number];

export type { ClientCommand, ScanRange };

/** The table in requests.ts defines how each kind is encoded and routed. */
export type ClientRequestBody =
  | { readonly kind: 'execute'; readonly command: ClientCommand }
  | { readonly kind: 'get'; readonly key: string; readonly consistency: Consistency }
  | { readonly kind: 'scan'; readonly range: ScanRange; readonly consistency: Consistency }
  /**
   * Reads several keys and their TTLs from one state. With no keys it reports only the applied
   * index, which is above the index of every write that was acknowledged before the request.
   */
  | {
      readonly kind: 'getMany';
      readonly keys: readonly string[];
      readonly consistency: Consistency;
      /** Replaces every value by empty bytes. */
      readonly omitsValues: boolean;
    }
  /** Like `getMany` without keys, but also reads the leader's clocks for a query of a user's machine. */
  | { readonly kind: 'logTime' }
  /** Lists keys without sorting them. The read is linearizable. */
  | ({ readonly kind: 'rows' } & RowRange)
  /** Lists the holders and waiters of the locks whose names start with `prefix`. */
  | { readonly kind: 'locks'; readonly prefix: string; readonly consistency: Consistency }
  /** Waits up to `waitMs` for changes of the selected keys in the entries from index `since` on. */
  | {
      readonly kind: 'watch';
      readonly selector: KeySelector;
      readonly since: number;
      readonly waitMs: number;
    }
  /**
   * Waits up to `waitMs` until the ticket (a place in a lock's queue) holds its lock or is gone.
   */
  | { readonly kind: 'ticket'; readonly ticket: number; readonly waitMs: number }
  /**
   * Transfers leadership (E8). If `to` is 0, the leader picks the node that can take over soonest.
   */
  | { readonly kind: 'handOver'; readonly to: number }
  | { readonly kind: 'status' }
  | { readonly kind: 'metrics' }
  | { readonly kind: 'ping' }
  /** Makes the node reload its injected faults from `run/links.json`. */
  | { readonly kind: 'reloadFaults' }
  /** Requests a snapshot that includes every write acknowledged so far. */
  | { readonly kind: 'snapshot' }
  /**
   * Makes the node compute a digest of its state once it has applied `atIdx` entries. `status`
   * reports it.
   */
  | { readonly kind: 'digest'; readonly atIdx: number }
  /** Reads a piece of a snapshot file that this node has stored, for a backup on another host. */
  | { readonly kind: 'snapshotBytes'; readonly snapshotIdx: number; readonly position: number }
  /**
   * Reads a page of the decided log for an archive. The read is linearizable. The first such request
   * makes the cluster stamp its writes from then on (Y1).
   */
  | { readonly kind: 'decidedLog'; readonly fromIdx: number }
  /**
   * Reads decided entries from any node, up to `toIdx` or the size of a page. The node may be behind,
   * so its response says nothing about the end of the log, and has a `wallMs` of 0.
   */
  | { readonly kind: 'logPage'; readonly fromIdx: number; readonly toIdx: number }
  /** Tells the node what the archive can restore, and which entries it still needs (Y2). */
  | {
      readonly kind: 'namedArchiveReport';
      readonly name: ArchiveName;
      readonly report: ArchiveReport;
    }
  /** Names the archives of earlier clusters, beside the archive `id`, that end before `--keep` begins. */
  | { readonly kind: 'outdatedPlaces'; readonly id: string; readonly places: readonly string[] }
  /** Says whether the archive `id` is on the same file system as a node of its archiver's host. */
  | { readonly kind: 'archiveDisk'; readonly id: string; readonly isShared: boolean }
  /** Makes the node forget the reports of one archive, or of all if there is no id. */
  | { readonly kind: 'dropArchive'; readonly id: string | undefined }
  /** Tells the node about a Redis gateway, for its status and metrics. */
  | { readonly kind: 'gatewayReport'; readonly notice: GatewayNotice }
  /** Follows a `gatewayReport`, with the number of assertions that have failed in that gateway. */
  | { readonly kind: 'gatewayAssertions'; readonly notice: AssertionNotice }
  /** A gateway's busiest clients. */
  | { readonly kind: 'gatewayConnections'; readonly notice: TrafficNotice }
  /** Tells the node that an archiver is stopping because an assertion has failed (Y15). */
  | { readonly kind: 'archiveAssertion' }
  /** Records that the cluster has no archive, until an archiver reads the log again (Y11). */
  | { readonly kind: 'forgetArchive' }
  /** Asks one node which flushes it can replay, with `snapshotBytes` and `logPage` (Y50). */
  | { readonly kind: 'keptFlushes' }
  /** Makes all nodes remove the files of at least the flushes below this applied index (Y53). */
  | { readonly kind: 'forgetFlushes'; readonly beforeIdx: number }
  /** Raises the cluster to a feature level, which ends the chance of a rollback (O8). */
  | { readonly kind: 'finishUpgrade'; readonly level: number }
  /** Reads the access state together with the rotation of the authority. The read is linearizable. */
  | { readonly kind: 'authorityState' }
  /** Creates the next authority and begins a rotation, unless the phase at `phaseIdx` is over. */
  | { readonly kind: 'rotateAuthority'; readonly phaseIdx: number }
  /** Asks whether the caller's credentials may need a renewal. */
  | { readonly kind: 'renewalStatus' }
  /** Tells the node that a backup has just been stored, for the metric of its age. */
  | { readonly kind: 'backupStored'; readonly backup: BackupKind }
  /** Reads the node's recent log lines about elections, links and members. */
  | { readonly kind: 'events' }
  /** Asks any node which nodes it knows of, and where they are. */
  | { readonly kind: 'members' }
  /** Reads the credentials, the invitations and the nodes. */
  | { readonly kind: 'accessState' }
  /** Lists the Redis users, without the hashes of their passwords. */
  | { readonly kind: 'users' }
  /** Creates an invitation. A repeated request with the same id returns the same invitation. */
  | ({ readonly kind: 'invite' } & NewInvitation)
  /**
   * Executes a batch of Redis commands that only read. The read is linearizable. With `isShort`, the
   * leader does not start a command that would keep it silent for long, and responds with `busyMs`.
   */
  | {
      readonly kind: 'redisRead';
      readonly batch: Uint8Array;
      readonly isShort?: true;
      /** The client offers to confirm this ballot, so its leader may answer with `isUnconfirmed` (Q8). */
      readonly ballot?: string;
    }
  /** Has the leader run a confirmation round, as for a read. */
  | { readonly kind: 'confirmLeader' }
  /** Asks a follower for its promise. */
  | { readonly kind: 'followedBallot' }
  /** Fetches the next part of a large answer to `redisRead`. Each id can be used once. */
  | { readonly kind: 'redisMore'; readonly id: number }
  /**
   * Waits up to `waitMs` for published messages, or for changes that may wake blocked Redis clients,
   * in the entries from index `since` on.
   */
  | {
      readonly kind: 'redisEvents';
      readonly since: number;
      readonly waitMs: number;
      readonly wantsKeys: boolean;
      readonly wantsMessages: boolean;
      /** The keys include every change, and the messages include notifications. */
      readonly isExtended?: true;
    }
  /**
   * Fetches more of the messages that the entry at `index` has published, from byte `offset` of
   * message `number` on. A response to `redisEvents` says if that is necessary.
   */
  | {
      readonly kind: 'redisMessages';
      readonly index: number;
      readonly number: number;
      readonly offset: number;
    }
  /**
   * Carries a piece of a batch that does not fit one frame, to which a later request refers by `id`.
   * A `totalBytes` of 0 releases the batch.
   */
  | {
      readonly kind: 'redisUpload';
      readonly id: number;
      readonly totalBytes: number;
      readonly offset: number;
      readonly bytes: Uint8Array;
    }
  /**
   * Narrows the configuration `ends` to the survivors, which can then elect a leader and remove the
   * other members (M18). With `isCheck`, the node only says whether it would.
   */
  | {
      readonly kind: 'abandon';
      readonly ends: number;
      readonly survivors: readonly number[];
      readonly isCheck: boolean;
    }
  /**
   * Has the node promise that it agrees to no rescue but the one on the host of node `by`. `takesOver`
   * replaces an earlier promise. With `isCheck`, the node only says whether it would.
   */
  | {
      readonly kind: 'agreeToRescue';
      readonly by: number;
      readonly takesOver: boolean;
      readonly isCheck: boolean;
    }
  /** Proposes a membership change (M6). */
  | ({ readonly kind: 'reconfigure' } & Reconfiguration);

/**
 * A membership change that replaces the configuration whose id is `ends`. If that configuration has
 * already ended, nothing is proposed.
 */
export interface Reconfiguration {
  readonly ends: number;
  readonly members: readonly number[];
  /** The quorum sizes, or undefined for majority quorums. */
  readonly flexibleQuorum: FlexibleQuorum | undefined;
}

/** Tells one archive from another (Y39). */
export interface ArchiveName {
  /** A digest of the path, and of the directory's host or the bucket's provider. */
  readonly id: string;
  readonly location: ArchiveLocation;
  /** The random ids of the latest histories in the store. Empty until the archiver has listed it. */
  readonly histories: readonly string[];
}

/** The health of an archive, as its archiver finds it in the store. */
export interface ArchiveReport {
  /** The index of the last stored entry with a time. Undefined leaves the previous one in force. */
  readonly keepFromIdx: number | undefined;
  /** How long ago the store last had every write. Undefined if it can restore nothing. */
  readonly ageMs: number | undefined;
  /** The Unix time at which the newest unbroken range of restorable moments begins. */
  readonly windowStartMs: number | undefined;
  readonly gapCount: number;
  /** The last error, until it is resolved. */
  readonly error: string | undefined;
}

export interface NewInvitation {
  /** 16 random hex digits. */
  readonly id: string;
  readonly offer: Offer;
  readonly validForMs: number;
}

export interface MemberAddress {
  readonly pid: number;
  /** The `HOST:PORT` that other hosts dial; undefined if the node has none, or it is not known. */
  readonly address: string | undefined;
  /** True if the node is not a member yet. */
  readonly isJoining: boolean;
}

export interface Leadership {
  /** The leader's ballot, which a client only compares for equality. */
  readonly ballot: string;
  /** The other members of the ballot's configuration. */
  readonly followers: readonly number[];
  /** How many followers form an accept quorum together with the leader. */
  readonly neededCount: number;
}

export interface ClientRequest {
  readonly id: number;
  readonly deadlineMs: number;
  readonly body: ClientRequestBody;
  /**
   * Set if the client cannot reach the leader, to let this node forward the request (X7). Requires
   * protocol version 4.
   */
  readonly isRelayable?: boolean;
  /**
   * The serial number of the client's certificate, which determines its rights. Undefined for full
   * rights. Clients do not send it: the node that holds their connection sets it (N19).
   */
  readonly serial?: number | undefined;
}

export interface ScanItem extends VersionedValue {
  readonly key: string;
}

export interface ValueWithTtl extends VersionedValue {
  /** The remaining time, at least 1 ms; undefined if the key does not expire. */
  readonly ttlMs: number | undefined;
}

/** `timeLeftMs` is the time until the ticket expires unless it is renewed. */
export interface ListedTicket extends Omit<Ticket, 'expiry'> {
  readonly timeLeftMs: number;
}

export type ServerReplyBody =
  | { readonly kind: 'executed'; readonly reply: CommandReply }
  /** `appliedIdx` identifies the state that the value was read from. */
  | {
      readonly kind: 'value';
      readonly found: VersionedValue | undefined;
      readonly appliedIdx: number;
    }
  | {
      readonly kind: 'items';
      readonly items: readonly ScanItem[];
      readonly appliedIdx: number;
      /** True if a limit truncated the result. The client continues from the last key. */
      readonly hasMore: boolean;
    }
  | ({ readonly kind: 'rows' } & RowPage)
  /** `found` has one element for each key of the request. */
  | {
      readonly kind: 'values';
      readonly found: readonly (ValueWithTtl | undefined)[];
      readonly appliedIdx: number;
    }
  | {
      readonly kind: 'tickets';
      readonly tickets: readonly ListedTicket[];
      readonly hasMore: boolean;
    }
  /**
   * All selected changes from the request's `since` up to, but not including, `next`. See
   * `decodeChanges`, or `decodeEvents` for the response to `redisEvents`.
   */
  | { readonly kind: 'changes'; readonly changes: Uint8Array; readonly next: number }
  /** A part of the answer to `redisRead`. `nextId` fetches the next one, and is 0 for the last. */
  | {
      readonly kind: 'redisPart';
      readonly bytes: Uint8Array;
      readonly nextId: number;
      /** Nothing was executed, because the first command may keep the leader silent for this long. */
      readonly busyMs?: number;
      /** The leader ran no round, so the answer counts only if the request's ballot is confirmed (Q8). */
      readonly isUnconfirmed?: true;
    }
  /** `leadership` is undefined if the node has stopped serving since the round. */
  | {
      readonly kind: 'logTime';
      readonly appliedIdx: number;
      readonly nowMs: number;
      readonly wallMs: number;
    }
  | { readonly kind: 'confirmedLeader'; readonly leadership: Leadership | undefined }
  /** `ballot` is undefined unless the node is a member that follows a leader. */
  | { readonly kind: 'followedBallot'; readonly ballot: string | undefined }
  | { readonly kind: 'ticket'; readonly state: TicketState }
  /**
   * `json` is a serialised `NodeStatus`, or a `MachineStatus` if the node is embedded. JSON is
   * acceptable because this is not a hot path.
   */
  | { readonly kind: 'status'; readonly json: string }
  /** `text` is in the Prometheus text format. */
  | { readonly kind: 'metrics'; readonly text: string }
  | { readonly kind: 'pong' }
  /** `leader` has taken over, and this node is synchronised with it. */
  | { readonly kind: 'handedOver'; readonly leader: number }
  | { readonly kind: 'faultsReloaded' }
  /** The snapshot is complete and stored on the disk of `node`. */
  | { readonly kind: 'snapshotMade'; readonly node: number; readonly snapshotIdx: number }
  /**
   * `SNAPSHOT_PIECE_BYTES` of the file, or fewer at its end. `sizeBytes` is the size of the file,
   * or 0 if the node no longer has it.
   */
  | { readonly kind: 'snapshotBytes'; readonly sizeBytes: number; readonly bytes: Uint8Array }
  | { readonly kind: 'keptFlushes'; readonly record: KeptFlushes }
  /**
   * `entries` begin at the request's index, and are empty unless the node has that entry. See
   * `unpackEntries`. If the entry is gone, `compactedIdx` is a later index from which the node may have
   * entries again. Every write that was acknowledged before `wallMs` is below `decidedIdx`.
   */
  | {
      readonly kind: 'decidedLog';
      readonly compactedIdx: number;
      readonly decidedIdx: number;
      readonly wallMs: number;
      readonly entries: Uint8Array;
    }
  /** `json` is an array of log lines, oldest first. Each has its age as `ageMs`, and no time. */
  | { readonly kind: 'events'; readonly json: string }
  /**
   * The change was proposed. The client polls the configuration to learn whether it was decided.
   */
  | { readonly kind: 'reconfiguring' }
  /**
   * The members and the joining nodes, in order of id. Of two responses, the one with the higher
   * `idx` is more recent. `leader` is 0 if the node knows of none.
   */
  | {
      readonly kind: 'members';
      readonly idx: number;
      readonly leader: number;
      readonly members: readonly MemberAddress[];
    }
  | { readonly kind: 'accessState'; readonly state: CertificateAccess }
  | {
      readonly kind: 'authorityState';
      readonly state: CertificateAccess;
      readonly authority: AuthorityState | undefined;
    }
  /**
   * `phaseIdx` identifies the phase of the rotation, and is 0 while there is nothing to renew.
   * `isAwaited` says that the caller's credential does not count as renewed.
   */
  | { readonly kind: 'renewalStatus'; readonly phaseIdx: number; readonly isAwaited: boolean }
  | { readonly kind: 'users'; readonly users: readonly User[] }
  /** `invitation` is the argument of `omnikv join`, and is secret. `expiresAtMs` is a Unix time. */
  | { readonly kind: 'invited'; readonly invitation: string; readonly expiresAtMs: number }
  /**
   * The request was rejected and definitely had no effect. `leader` is the node to try next, or 0
   * if no leader is known.
   */
  | {
      readonly kind: 'refused';
      readonly code: ErrorId;
      readonly message: string;
      readonly leader: number;
    }
  /** The request was proposed, but the server does not know whether it will be applied. */
  | { readonly kind: 'unknown'; readonly message: string };

/** A successful response. `refused` and `unknown` can follow any request. */
export type AnswerBody = Exclude<ServerReplyBody, { kind: 'refused' | 'unknown' }>;

export interface ServerReply {
  readonly id: number;
  readonly body: ServerReplyBody;
}
