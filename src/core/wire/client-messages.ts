/**
 * What a client and a server say to each other, after the handshake.
 *
 * Every request carries an id that the answer repeats; answers come in any order. Deadlines are
 * relative: milliseconds that the client still waits when it sends.
 */

import type { ErrorId } from '../errors.js';
import type { ClientCommand, CommandReply } from '../kv/operations/command.js';
import type { VersionedValue } from '../kv/model/value.js';
import type { FlexibleQuorum } from '../membership.js';
import type { KeySelector } from '../kv/model/change.js';
import type { Ticket, TicketState } from '../kv/model/ticket.js';

export type Consistency = 'linearizable' | 'local';

export interface ScanRange {
  readonly prefix: string;
  /** First key, inclusive; undefined: from the start. */
  readonly from: string | undefined;
  /** Last key, exclusive; undefined: to the end. */
  readonly to: string | undefined;
  readonly limit: number;
  readonly isReverse: boolean;
  readonly isKeysOnly: boolean;
}

export type { ClientCommand };

/** Each kind has a row in requests.ts. */
export type ClientRequestBody =
  | { readonly kind: 'execute'; readonly command: ClientCommand }
  | { readonly kind: 'get'; readonly key: string; readonly consistency: Consistency }
  | { readonly kind: 'scan'; readonly range: ScanRange; readonly consistency: Consistency }
  /**
   * Reads several keys from one state, with their TTLs. Without keys it only reports the applied index,
   * which is then above that of every write that was acknowledged before.
   */
  | {
      readonly kind: 'getMany';
      readonly keys: readonly string[];
      readonly consistency: Consistency;
      /** Replaces every value by empty bytes. */
      readonly omitsValues: boolean;
    }
  /** Lists the holders and waiters of the locks whose names start with `prefix`. */
  | { readonly kind: 'locks'; readonly prefix: string; readonly consistency: Consistency }
  /** Waits up to `waitMs` for changes of the selected keys in the entries from index `since` on. */
  | {
      readonly kind: 'watch';
      readonly selector: KeySelector;
      readonly since: number;
      readonly waitMs: number;
    }
  /** Waits up to `waitMs` until the ticket holds its lock or is gone. */
  | { readonly kind: 'ticket'; readonly ticket: number; readonly waitMs: number }
  /** Hand over the lead (E8). `to` 0: to the node that can take it soonest. */
  | { readonly kind: 'handOver'; readonly to: number }
  | { readonly kind: 'status' }
  | { readonly kind: 'ping' }
  /** Read `run/links.json` again. */
  | { readonly kind: 'reloadFaults' }
  /** Have a snapshot of everything that was acknowledged before. */
  | { readonly kind: 'snapshot' }
  /** Make a digest when so many entries are applied; `status` will show it. */
  | { readonly kind: 'digest'; readonly atIdx: number }
  /** Propose other members (M6). */
  | ({ readonly kind: 'reconfigure' } & Reconfiguration);

/** Other members, in place of those of one configuration: if that has ended meanwhile, nothing is proposed. */
export interface Reconfiguration {
  readonly ends: number;
  readonly members: readonly number[];
  /** Default: majorities. */
  readonly flexibleQuorum: FlexibleQuorum | undefined;
}

export interface ClientRequest {
  readonly id: number;
  readonly deadlineMs: number;
  readonly body: ClientRequestBody;
  /**
   * The client cannot reach the leader, so this node may pass the request on (X7). Since version 4.
   */
  readonly isRelayable?: boolean;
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
  /** `appliedIdx`: the state the answer was read from. */
  | {
      readonly kind: 'value';
      readonly found: VersionedValue | undefined;
      readonly appliedIdx: number;
    }
  | {
      readonly kind: 'items';
      readonly items: readonly ScanItem[];
      readonly appliedIdx: number;
      /** True if the answer ended at a limit: continue from the last key. */
      readonly hasMore: boolean;
    }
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
  /** All selected changes from the request's `since` up to, but not including, `next`. See `decodeChanges`. */
  | { readonly kind: 'changes'; readonly changes: Uint8Array; readonly next: number }
  | { readonly kind: 'ticket'; readonly state: TicketState }
  /** UTF-8 JSON of `NodeStatus` (node-status.ts): for people, off the hot path. */
  | { readonly kind: 'status'; readonly json: string }
  | { readonly kind: 'pong' }
  /** Another node leads, this one is in step with it. */
  | { readonly kind: 'handedOver'; readonly leader: number }
  | { readonly kind: 'faultsReloaded' }
  /** It is whole, on the disk of this node. */
  | { readonly kind: 'snapshotMade'; readonly node: number; readonly snapshotIdx: number }
  /** It was proposed: the configuration in force tells whether it was decided. */
  | { readonly kind: 'reconfiguring' }
  /** Certainly not applied by this request. `leader`: where to go (0: not known). */
  | {
      readonly kind: 'refused';
      readonly code: ErrorId;
      readonly message: string;
      readonly leader: number;
    }
  /** Proposed, and the server cannot say what became of it. */
  | { readonly kind: 'unknown'; readonly message: string };

/** A successful response. `refused` and `unknown` can follow any request. */
export type AnswerBody = Exclude<ServerReplyBody, { kind: 'refused' | 'unknown' }>;

export interface ServerReply {
  readonly id: number;
  readonly body: ServerReplyBody;
}
