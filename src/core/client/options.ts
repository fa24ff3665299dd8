/**
 * What the calls of a client take and give: the shapes of the public interface, no behaviour.
 */

import type { Endpoints } from '../endpoint.js';
import type { VersionedValue } from '../kv/model/value.js';
import type { Consistency, ScanItem } from '../wire/client-messages.js';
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

/** Under which condition a value is stored. */
export interface PutOptions extends CallOptions {
  /** Only if the key has no value. */
  readonly ifAbsent?: boolean;
  /** Only if the key has this version. */
  readonly ifVersion?: number;
}

export interface ReadOptions extends CallOptions {
  /** `local` reads the state of one node, however old it is (Q6). Default: `linearizable`. */
  readonly consistency?: Consistency;
  /** The node to ask; with `linearizable` the one to ask first. */
  readonly node?: number;
}

export interface ScanOptions extends ReadOptions {
  readonly prefix?: string;
  /** First key, inclusive. */
  readonly from?: string;
  /** Last key, exclusive. */
  readonly to?: string;
  /** Items altogether. Default: unlimited. */
  readonly limit?: number;
  /** From the last key down. */
  readonly isReverse?: boolean;
  /** Leaves the values empty. */
  readonly isKeysOnly?: boolean;
}

export interface ExecuteOptions extends CallOptions {
  /** Repeats an earlier request whose outcome was unknown, as its error named it. */
  readonly requestId?: string;
  /** The node to ask first. OMNIKV_UNKNOWN_NODE. */
  readonly node?: number;
}

export interface MoveLeaderOptions extends CallOptions {
  /** The node that should lead. Default: the one that can take over soonest. */
  readonly to?: number;
}

/** The answer to a change. */
export interface Written {
  /** The version that the key has now; it grows with each change. */
  readonly version: number;
}

export interface Found extends VersionedValue {
  /** How many log entries the state had applied that the answer was read from. */
  readonly appliedIdx: number;
}

export interface ScanPage {
  readonly items: readonly ScanItem[];
  readonly appliedIdx: number;
}
