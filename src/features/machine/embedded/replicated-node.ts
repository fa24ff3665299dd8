/** The public types of `replicate`. */

import type { CallOptions } from '../../../core/client/options.ts';
import type { OmnikvError } from '../../../core/base/errors.ts';
import type { NodeLogger } from '../../../core/log/library/server-log.ts';
import type { CommandOf, ResultOf } from '../state/command-machine.ts';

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
  /**
   * Starts a new cluster with the state of a file from `backup`, or of a stopped node's `dir`. Each
   * initial node needs an empty `dir`, and its own or a shared copy of this source.
   */
  readonly restoreFrom?: string | undefined;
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

/** The values of a type that are not falsy. */
export type Truthy<Value> = Exclude<Value, false | 0 | 0n | '' | null | undefined>;

/** The result of `backup`. */
export interface BackupReport {
  /** The backup reflects all log entries below this index. */
  readonly appliedIdx: number;
  readonly sizeBytes: number;
}

/** One member in a `NodeStatus`. */
export interface MemberStatus {
  readonly id: number;
  /** The number of log entries that the member has applied, or undefined if it has not answered. */
  readonly appliedIdx: number | undefined;
  /** How many entries fewer that is than on the most advanced node that has answered. */
  readonly lag: number | undefined;
}

/** The options of `statusOf`. It also accepts the `ReplicateOptions` of any node. */
export interface StatusOptions extends Partial<ReplicateOptions> {
  /** The addresses of the nodes to ask, by id. */
  readonly peers: ReplicateOptions['peers'];
  /** The path of any node's file from `issueCredentials`, if the nodes talk over TLS. */
  readonly credentials?: string | undefined;
  /** A node counts as silent after this time. Default: 1,000. */
  readonly deadlineMs?: number | undefined;
}

/** The result of `statusOf`. The nodes answer one after another, so a small lag under load is normal. */
export interface ClusterStatus {
  /** The member that has answered as a leader with a quorum, if one has. */
  readonly leader: number | undefined;
  /** The id of an answering node that has the most recent log. A recovery starts from its `dir`. */
  readonly newest: number | undefined;
  /** For `status`, the voting members as far as that node knows. For `statusOf`, the nodes in `peers`. */
  readonly members: readonly MemberStatus[];
}

/** The result of `status`. */
export interface NodeStatus extends MemberStatus, ClusterStatus {
  readonly appliedIdx: number;
  readonly lag: number;
}

/** What a query may know besides the state. */
export interface QueryContext {
  /** The index of the last command that has succeeded. `applied` can continue after it. */
  readonly index: number;
  /** The present time on the clock of `ApplyContext.nowMs`. */
  readonly nowMs: number;
  /** The leader's Unix time. */
  readonly wallMs: number;
}

/** An item of `applied`. */
export interface AppliedCommand<Command, Result> {
  /** The `context.index` of the command. */
  readonly index: number;
  readonly command: Command;
  readonly result: Result;
}

/** The options of `applied`. */
export interface AppliedOptions {
  /** The `index` of the last command that was handled, or of a query. 0 starts with the first command. */
  readonly after: number;
  /** Ends the feed. */
  readonly signal?: AbortSignal | undefined;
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
   * Runs a command, and resolves to a copy of its result. The command takes effect at
   * most once. After an `UnknownOutcomeError` it may have taken effect; after any other error it
   * has not. If `apply` throws, the error's `cause` is a copy of what it threw.
   */
  submit(command: Command, options?: CallOptions): Promise<Result>;

  /**
   * Calls `query` with a state that includes every command that finished before this call, on any
   * node. Resolves to a copy of what `query` returns. `query` must be synchronous, and must not
   * change the state.
   */
  read<Value>(
    query: (state: State, context: QueryContext) => Value,
    options?: CallOptions,
  ): Promise<Value>;

  /**
   * Like `read`, but calls `query` again whenever the state may have changed, and resolves to its
   * first truthy value. Waiting adds nothing to the log. A state that lasts only between two
   * commands can be missed. A query that reads the time is also called every 100 ms. There is no deadline
   * unless you pass one.
   */
  waitFor<Value>(
    query: (state: State, context: QueryContext) => Value,
    options?: CallOptions,
  ): Promise<Truthy<Value>>;

  /**
   * Yields each successful command after an index, in the order of the log, and then waits for more. It ends
   * when the node is closed or `signal` aborts. It throws `OMNIKV_HISTORY_GONE` instead of skipping a command.
   */
  applied(options: AppliedOptions): AsyncGenerator<AppliedCommand<Command, Result>, void>;

  /**
   * Writes a new file for the option `restoreFrom`, with every command that finished before this
   * call. The deadline limits the wait for the cluster, and not the writing.
   */
  backup(file: string, options?: CallOptions): Promise<BackupReport>;

  /**
   * Asks the members for their progress. It needs no quorum, and reports a member as silent after
   * the deadline, which is one second by default.
   */
  status(options?: CallOptions): Promise<NodeStatus>;

  /** Makes this member the leader, and resolves when it serves. A later election may choose another. */
  handOver(to: number, options?: CallOptions): Promise<void>;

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

/** A running node of a machine from `defineCommandMachine`. */
export interface CommandNode<State, Commands> extends ReplicatedNode<
  State,
  CommandOf<Commands>,
  ResultOf<Commands>
> {
  /** Runs a command, and resolves to the result of the function that its `type` names. */
  submit<Type extends keyof Commands>(
    command: { readonly type: Type } & CommandOf<Commands, Type>,
    options?: CallOptions,
  ): Promise<ResultOf<Commands, Type>>;
  submit(command: CommandOf<Commands>, options?: CallOptions): Promise<ResultOf<Commands>>;
}
