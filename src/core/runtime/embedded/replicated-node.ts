/** The public types of `replicate`. */

import type { CallOptions } from '../client/options.js';
import type { OmnikvError } from '../../base/errors.js';

/** Receives a node's events, such as elections and lost connections. `console` is one. */
export interface NodeLogger {
  /** Receives ordinary events. */
  info(event: string, fields?: Readonly<Record<string, unknown>>): void;
  /** Receives events that may need attention. */
  warn(event: string, fields?: Readonly<Record<string, unknown>>): void;
  /** Receives failures. */
  error(event: string, fields?: Readonly<Record<string, unknown>>): void;
}

/** The options of `replicate`. */
export interface ReplicateOptions {
  /** The directory for this node's log and snapshots. It is created if necessary. */
  readonly dir: string;
  /** This node's id, an integer from 1. An id belongs to one directory for good. */
  readonly node: number;
  /**
   * The addresses of the members and of this node, by id. They are all paths of Unix sockets, or
   * with `credentials` all `HOST:PORT`.
   */
  readonly peers: Readonly<Record<number, string>>;
  /** The path of this node's file from `issueCredentials`. The nodes then talk over TLS. */
  readonly credentials?: string | undefined;
  /** The `HOST:PORT` to listen on, if it differs from this node's address in `peers`. */
  readonly listen?: string | undefined;
  /** How long a leader may be silent before it is replaced. Default: 300. */
  readonly electionTimeoutMs?: number | undefined;
  /** Whether `nowMs` includes the time in which no node served. Default: true. */
  readonly countDowntime?: boolean | undefined;
  /** The default deadline of `submit` and `read`. Default: 5,000. */
  readonly deadlineMs?: number | undefined;
  /** Aborts the wait for the other nodes. It has no effect once `replicate` has resolved. */
  readonly signal?: AbortSignal | undefined;
  /** Without a logger, the few problems that need attention become process warnings. */
  readonly logger?: NodeLogger | undefined;
}

/** A running node of a replicated state machine. It keeps the process alive until it is closed. */
export interface ReplicatedNode<State, Command, Result> extends AsyncDisposable {
  readonly id: number;
  /** The ids of the voting members, as far as this node knows. */
  readonly members: readonly number[];
  /** A hint, and not a lock: for a moment, two nodes may both believe that they lead. */
  readonly isLeader: boolean;
  /** Resolves when the node has stopped: to undefined after a clean `close`, or to the failure. */
  readonly stopped: Promise<OmnikvError | undefined>;

  /**
   * Runs a command on all nodes, and resolves to a copy of its result. The command takes effect at
   * most once. After an `UnknownOutcomeError` it may have taken effect; after any other error it
   * has not.
   */
  submit(command: Command, options?: CallOptions): Promise<Result>;

  /**
   * Calls `query` with a state that includes every command that finished before this call, on any
   * node. Resolves to a copy of what `query` returns. `query` must be synchronous, and must not
   * change the state.
   */
  read<Value>(query: (state: State) => Value, options?: CallOptions): Promise<Value>;

  /**
   * Makes these nodes the members. New ones must be running. When the promise resolves, the removed
   * nodes are no longer needed. The default deadline is 60 seconds.
   */
  reconfigure(members: readonly number[], options?: CallOptions): Promise<void>;

  /**
   * Gives a cluster that an earlier omnikv created the features of this one. Every member must run
   * this omnikv, and none can return to a release without those features afterwards. It does nothing
   * if the upgrade is finished, as it is in a new cluster.
   */
  finishUpgrade(options?: CallOptions): Promise<void>;

  /**
   * Yields the current value of `isLeader`, and then a new one whenever it differs from the last,
   * until the node stops or `signal` aborts. A change that is undone while the caller is busy is
   * not reported.
   */
  leadership(options?: {
    readonly signal?: AbortSignal | undefined;
  }): AsyncGenerator<{ readonly isLeader: boolean }, void>;

  /** Hands over the leadership, and releases the sockets and the directory. */
  close(): Promise<void>;
}
