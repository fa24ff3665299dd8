/**
 * What the calls of a client take and give: the shapes of the public interface, no behaviour.
 */

import type { Endpoints } from '../endpoint.js';
import type { ClientPorts, Connector } from './dispatch/connector.js';

declare global {
  /** A program may be compiled without the types of Node and of the DOM. */
  interface AbortSignal {
    readonly aborted: boolean;
  }
}

/** `deadlineMs` and `signal` are for the calls that name none of their own. */
export interface HandleOptions extends CallOptions {
  /** The cluster's id, as cluster.toml has it: nodes of another cluster are refused. */
  readonly clusterId: string;
  readonly nodes: Endpoints;
  /** Clock, scheduler and randomness; the machine's own unless a test brings others. */
  readonly ports?: ClientPorts;
  /** How to reach a node; Unix sockets unless a test brings something else. */
  readonly connector?: Connector;
  /** Sessions of this handle: as many changes are in flight at once. */
  readonly maxSessions?: number;
}

/** When a call ends, at the latest. */
export interface CallOptions {
  /** How long the call may take, in milliseconds. Default: what the handle was told, or 5,000. */
  readonly deadlineMs?: number;
  /**
   * Ends the call as its deadline would. A change that was already sent is then unknown
   * (`UnknownOutcomeError`), not undone.
   */
  readonly signal?: AbortSignal;
}

/** Under which condition a value is stored, and for how long. */
export interface PutOptions extends CallOptions {
  /** Only if the key has no value. */
  readonly ifAbsent?: boolean;
  /** Only if the key has this version. */
  readonly ifVersion?: number;
  /**
   * The key expires after this many milliseconds. `'keep'` leaves its expiry as it is. Without this
   * option, the put makes the key permanent.
   */
  readonly ttlMs?: number | 'keep';
}

/** Under which condition a key is deleted. */
export interface DeleteOptions extends CallOptions {
  /** Only if the key has this version. The call must then name exactly one key. */
  readonly ifVersion?: number;
}

/** How recent a response must be. */
export interface ReadOptions extends CallOptions {
  /**
   * A `linearizable` read (the default) sees every write that was acknowledged before the call. A
   * `local` read sees the state of one node, however old it is.
   */
  readonly consistency?: 'linearizable' | 'local';
  /** The node to ask; with `linearizable`, the one to ask first. `Kv` does not accept this option. */
  readonly node?: number;
}

/** Which keys a scan returns, and in which order. */
export interface ScanOptions extends ReadOptions {
  /** Only keys that begin with this string. */
  readonly prefix?: string;
  /** The first key, inclusive. */
  readonly from?: string;
  /** The last key, exclusive. */
  readonly to?: string;
  /** The maximum number of entries. Default: unlimited. */
  readonly limit?: number;
  /** Returns the keys in descending order. */
  readonly isReverse?: boolean;
  /** Leaves the values empty. `Kv` does not accept this option. */
  readonly isKeysOnly?: boolean;
}

export interface SendOptions extends CallOptions {
  /** The node to ask; the one to ask first if only the leader can answer. A write under a session ignores it. */
  readonly node?: number;
  /**
   * Sends an operation with an idempotency key instead of a session, which saves a round trip on a
   * new handle. An `UnknownOutcomeError` then has a `requestId`.
   */
  readonly isOneShot?: boolean;
  /** With `isOneShot`, retries that request, from any process. It takes effect at most once. */
  readonly requestId?: string;
  /** How long one node may take before the next is asked. Default: until the deadline. */
  readonly attemptMs?: number;
  /** Keeps retrying while the cluster is down, instead of failing before the deadline. */
  readonly isPersistent?: boolean;
  /** A write under a session is not sent until the gate calls `open`. Its deadline runs meanwhile. */
  readonly gate?: (open: () => void) => void;
}

/** The answer to a change. */
export interface Written {
  /** The version that the key has now; it grows with each change. */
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
  Change<V> | { readonly type: 'reset' } | { readonly type: 'synced'; readonly next: number };
