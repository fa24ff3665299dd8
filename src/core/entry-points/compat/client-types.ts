/**
 * The types of the deprecated `Client` API, which `Kv` replaces. The unions are frozen, so that an
 * exhaustive `switch` keeps compiling.
 */

import type * as Dispatch from '../../runtime/client/dispatch/connector.js';
import type * as Ids from '../../runtime/client/exchanges/request-id.js';
import type {
  CallOptions,
  PutOptions,
  ReadOptions,
  ScanOptions,
  Written,
} from '../../runtime/client/options.js';
import type * as Scans from '../../runtime/client/scan-pages.js';
import type * as Model from '../../logic/kv/model/value.js';
import type * as Commands from '../../logic/kv/operations/command.js';
import type * as Operations from '../../logic/kv/operations/index.js';
import type { Clock } from '../../io/platform/ports/index.js';
import type * as Messages from '../../logic/wire/client-messages.js';
import type * as Status from '../../logic/wire/node-status.js';

/** @deprecated Use `Kv`, which `await connect({ dir })` returns. */
export interface Client {
  /** Stores a value. Throws `ConditionFailedError` if `ifAbsent` or `ifVersion` does not hold. */
  put(key: string, value: bigint | Value, options?: PutOptions): Promise<Written>;
  /** Reads a value, or undefined if the key has none. */
  get(key: string, options?: ReadOptions): Promise<Found | undefined>;
  /** Removes keys and returns how many of them had a value. */
  delete(keys: readonly string[], options?: CallOptions): Promise<number>;
  /** Adds to a number and returns the sum. */
  increment(key: string, by?: bigint, options?: CallOptions): Promise<bigint>;
  /** Replaces a value that equals `expected` in kind and content. */
  compareAndSet(
    key: string,
    expected: bigint | Value,
    replacement: bigint | Value,
    options?: CallOptions,
  ): Promise<Written>;
  /** Reads all items of a range. Each page is a separate read. */
  scan(options?: ScanOptions): Promise<ScanPage>;
  /** Reads a range one page at a time. */
  scanPages(options?: ScanOptions): AsyncGenerator<ScanPage, void>;
  /** Executes an operation under a session. A failed condition is a reply, not an error. */
  change(operation: Operation, options?: CallOptions): Promise<OperationReply>;
  /**
   * Executes an operation without a session. An `UnknownOutcomeError` has the `requestId` for a
   * safe retry.
   */
  execute(operation: Operation, options?: ExecuteOptions): Promise<OperationReply>;
  /** Returns the status that one node reports. */
  status(pid: number, options?: CallOptions): Promise<NodeStatus>;
  /** Returns the round-trip time to one node in milliseconds. */
  ping(pid: number, options?: CallOptions): Promise<number>;
  /** Makes one node read `run/links.json` again. */
  reloadFaults(pid: number, options?: CallOptions): Promise<void>;
  /** Makes the leader hand over to another node, and returns the new leader. */
  moveLeader(options?: MoveLeaderOptions): Promise<number>;
  /** Closes all connections. */
  close(): void;
}

/** The options with which `connect` returns the deprecated `Client`. */
export interface SocketOptions {
  /** @deprecated Use `dir`. The cluster's id, as in cluster.toml. */
  readonly clusterId: string;
  /** @deprecated Use `dir`. The path of each node's socket, by pid. */
  readonly nodes: ReadonlyMap<number, string>;
  /** The default deadline of a call. */
  readonly deadlineMs?: number;
  /** @deprecated Replaces the clock, the scheduler and the source of randomness. */
  readonly ports?: ClientPorts;
  /** @deprecated Replaces the Unix sockets. */
  readonly connector?: Connector;
  /** @deprecated The number of writes that can be in flight at once. */
  readonly maxSessions?: number;
}

/** @deprecated Only `Client` uses this. */
export interface ExecuteOptions extends CallOptions {
  /** Retries an earlier request whose outcome was unknown. */
  readonly requestId?: string;
  /** The node to ask first. */
  readonly node?: number;
}

/** @deprecated Use `omnikv leader`, or `moveLeader` of `omnikv/testing`. */
export interface MoveLeaderOptions extends CallOptions {
  /** The next leader. Default: the node that can take over soonest. */
  readonly to?: number;
}

/** @deprecated Use `Entry`. */
export interface Found extends VersionedValue {
  /** The number of log entries that the node had applied when it answered. */
  readonly appliedIdx: number;
}

/** @deprecated Use `startCluster({ record: true })` of `omnikv/testing`. */
export interface RecordHistoryOptions {
  /** Receives each line of JSON without its line break, starting with the header. */
  readonly writeLine: (line: string) => void;
  /** A monotonic clock. Default: the machine's. */
  readonly clock?: Clock;
}

/** @deprecated Use `KvValue`. */
export type Value = Model.Value;
/** @deprecated Use `Entry`. */
export type VersionedValue = Model.VersionedValue;
/** @deprecated Use `Entry`. */
export type ScanItem = Messages.ScanItem;
/** @deprecated `Kv.scan` yields single entries. */
export type ScanPage = Scans.ScanPage;
/** @deprecated Use `ReadOptions['consistency']`. */
export type Consistency = Messages.Consistency;
/** @deprecated Use `PutOptions`. */
export type Condition = Extract<Operations.Condition, { kind: 'absent' | 'version' }>;
/** @deprecated Use the methods of `Kv`. */
export type Operation =
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly value: Model.Value;
      readonly condition: Condition | undefined;
    }
  | { readonly kind: 'delete'; readonly keys: readonly string[] }
  | Extract<Operations.Operation, { kind: 'increment' | 'compareAndSet' }>;
/** @deprecated Use the methods of `Kv`. */
export type OperationReply = Extract<
  Commands.OperationReply,
  {
    kind:
      | 'stored'
      | 'deleted'
      | 'number'
      | 'swapped'
      | 'conditionFailed'
      | 'notANumber'
      | 'overflow';
  }
>;
/** @deprecated Use `omnikv status --json`. */
export type NodeStatus = Status.NodeStatus;
/** @deprecated Only `Client` uses this. */
export type RequestId = Ids.RequestId;
/** @deprecated Only `Client` uses this. */
export type ClientPorts = Dispatch.ClientPorts;
/** @deprecated Only `Client` uses this. */
export type Connector = Dispatch.Connector;
/** @deprecated Only `Client` uses this. */
export type ConnectionHandlers = Dispatch.ConnectionHandlers;
/** @deprecated Only `Client` uses this. */
export type NodeConnection = Dispatch.NodeConnection;
/** @deprecated Only `Client` uses this. */
export type NodeHello = Dispatch.NodeHello;
