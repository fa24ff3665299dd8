/** The types of the options and results of client calls. */

import type { Endpoints } from '../base/endpoint.ts';
import type { CallSignal } from './dispatch/cancellation.ts';
import type { ClientPorts, Connector } from './dispatch/connector.ts';

declare global {
  /** Declared here so that programs compile without the type libraries of Node and the DOM. */
  interface AbortSignal {
    readonly aborted: boolean;
  }
}

/** The options of `openHandle`. `deadlineMs` and `signal` are the defaults for its calls. */
export interface HandleOptions extends CallOptions {
  /** The cluster id from cluster.toml. Connections to nodes of another cluster are rejected. */
  readonly clusterId: string;
  /** With an `AddressBook`, the client can reach other hosts and follows the members. */
  readonly nodes: Endpoints;
  /** The default of `SendOptions.isPersistent`. */
  readonly isPersistent?: boolean | undefined;
  /** Restricts the client to this one of the nodes. */
  readonly onlyNode?: number | undefined;
  /** Replaces the real clock, scheduler and randomness, for tests. */
  readonly ports?: ClientPorts;
  /** Replaces the socket transport, for tests. */
  readonly connector?: Connector;
  /** Called after the handshake of each new connection. */
  readonly onConnected?: () => void;
  /**
   * The maximum number of sessions, and therefore of ordinary writes in flight. Renewals and
   * releases of locks have their own sessions, and `isOneShot` writes need none.
   */
  readonly maxSessions?: number;
}

/** The deadline and the abort signal of a call. */
export interface CallOptions {
  /** How long the call may take, in milliseconds. Default: the handle's `deadlineMs`, or 5,000. */
  readonly deadlineMs?: number;
  /**
   * Aborts the call. A write that was already sent is not undone: the call then rejects with
   * `UnknownOutcomeError`.
   */
  readonly signal?: AbortSignal;
}

/** The condition and the TTL of a put. */
export interface PutOptions extends CallOptions {
  /** Writes only if the key has no value. */
  readonly ifAbsent?: boolean;
  /** Writes only if the key has this version. */
  readonly ifVersion?: number;
  /**
   * The key expires after this many milliseconds. `'keep'` leaves its expiry as it is. Without this
   * option, the put makes the key permanent.
   */
  readonly ttlMs?: number | 'keep';
}

/** The condition of a delete. */
export interface DeleteOptions extends CallOptions {
  /** Deletes only if the key has this version. The call must then name exactly one key. */
  readonly ifVersion?: number;
}

/** How recent a response must be. */
export interface ReadOptions extends CallOptions {
  /**
   * A `linearizable` read (the default) sees every write that was acknowledged before the call. A
   * `local` read sees the state of one node, however old it is.
   */
  readonly consistency?: 'linearizable' | 'local';
  /**
   * The node to ask, or with `linearizable` the first node to ask. `Kv` does not accept this
   * option.
   */
  readonly node?: number;
}

/** Which keys a scan returns, and in which order. */
export interface ScanOptions extends ReadOptions {
  /** Returns only keys that begin with this string. */
  readonly prefix?: string;
  /** The lower bound of the keys, inclusive. */
  readonly from?: string;
  /** The upper bound of the keys, exclusive. */
  readonly to?: string;
  /** The maximum number of entries. Default: unlimited. */
  readonly limit?: number;
  /** Returns the keys in descending order. */
  readonly isReverse?: boolean;
  /** Leaves the values empty. `Kv` does not accept this option. */
  readonly isKeysOnly?: boolean;
}

export interface SendOptions extends Omit<CallOptions, 'signal'> {
  readonly signal?: CallSignal;
  /**
   * The node to ask, or the first node to ask if only the leader can respond. A write under a
   * session is not routed by this option.
   */
  readonly node?: number;
  /**
   * Sends an operation with an idempotency key instead of a session, which saves a round trip on a
   * new handle. An `UnknownOutcomeError` then has a `requestId`.
   */
  readonly isOneShot?: boolean;
  /** With `isOneShot`, retries that request, from any process. It takes effect at most once. */
  readonly requestId?: string;
  /**
   * With `isOneShot` and an operation without keys, a key within the credential's prefix. The client
   * reads it if it needs a newer floor (K7).
   */
  readonly readableKey?: string | undefined;
  /** How long one node may take before the next is asked. Default: until the deadline. */
  readonly attemptMs?: number;
  /** The request may block the node's event loop for this long, so its silence is no failure. */
  readonly busyMs?: number;
  /**
   * Keeps retrying while the cluster is down, instead of failing before the deadline. A rejected
   * certificate, or another cluster in the directory, still ends the call.
   */
  readonly isPersistent?: boolean;
  /**
   * A write that may have taken effect is retried beyond its deadline, until its outcome is known
   * or can never be known.
   */
  readonly awaitsOutcome?: boolean;
  /**
   * The deadline counts from the last moment at which a large request or response made progress on the
   * call's connection (R14). This is for omnikv's own transfers, never for a deadline that a user has set.
   */
  readonly isTransfer?: boolean;
  /**
   * Delays a write under a session until the gate opens. Its deadline runs meanwhile. Renewals and
   * releases of locks are not delayed.
   */
  readonly gate?: Gate;
  /**
   * Called with true when a write must first register a session, and with false when that is over.
   * Meanwhile, a later write that finds a registered session overtakes it.
   */
  readonly onRegistering?: (isRegistering: boolean) => void;
}

/** Calls `open` once, now or later, unless the returned function is called first. */
export type Gate = (open: () => void) => () => void;

/** The result of a write. */
export interface Written {
  /** The new version of the key. Versions increase with each write. */
  readonly version: number;
}

/**
 * A change of one key. `version` is the index of the log entry that made it. A watch with
 * `since: next` continues after this change; if that is not the last change of its entry, the watch
 * repeats the entry.
 */
export type Change<V> =
  | {
      readonly type: 'put';
      readonly key: string;
      readonly value: V;
      readonly version: number;
      readonly next: number;
    }
  | {
      readonly type: 'delete';
      readonly key: string;
      readonly isExpired: boolean;
      readonly version: number;
      readonly next: number;
    };

/**
 * An event of a watch with `isFromState`. After `reset`, discard what you know: the current entries
 * follow as puts, whose `next` is 0. At `synced`, the events add up to one consistent state.
 */
export type StateChange<V> =
  | Change<V>
  | { readonly type: 'reset' }
  | { readonly type: 'synced'; readonly next: number };
