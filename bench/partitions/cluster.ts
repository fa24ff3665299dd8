/**
 * What the partition benchmark needs from a system: a client for each node, each node's status, and
 * faults for the links between nodes. The scenarios use only these interfaces.
 */

import type { LinkTrouble } from './scenario.ts';

/** A client that knows one node only. Each call has its own deadline and rejects after it. */
export interface NodeClient {
  /** Resolves when the write is acknowledged. */
  put(key: string, value: bigint): Promise<unknown>;
  /** The read is linearizable. */
  get(key: string): Promise<unknown>;
  close(): void;
}

export interface NodeView {
  readonly node: number;
  /** Whether the node believes that it reaches a quorum and can serve. */
  readonly isLeading: boolean;
  /** The round that the node leads or follows. A larger round is a later one. */
  readonly round: readonly number[];
  readonly decidedIdx: number;
}

/** Sets the faults of all links at once. */
export interface Cutter {
  /**
   * Replaces all earlier faults, and resolves when every node applies the new ones. An empty list
   * heals all links.
   */
  set(troubles: readonly LinkTrouble[]): Promise<void>;
}

export interface Cluster extends Cutter {
  readonly nodes: readonly number[];
  connect(node: number): Promise<NodeClient>;
  /** Returns undefined if the node did not respond in time. */
  view(node: number): Promise<NodeView | undefined>;
  /** Checks the recorded history after the load. Returns undefined if the system records none. */
  judge(): Promise<string | undefined>;
  stop(): Promise<void>;
}

export interface ClusterOptions {
  /** An empty directory that belongs to the run. */
  readonly directory: string;
  readonly nodeCount: number;
  /** The path of the history file, which outlives the run's directory. */
  readonly historyPath: string;
}

export interface PartitionedSystem {
  readonly name: string;
  /** The system's default election timeout. */
  readonly electionTimeoutMs: number;
  /** Whether the links also support loss and delay, besides cuts. */
  readonly hasLossAndDelay: boolean;
  missing(): Promise<string | undefined>;
  /** Resolves when the first write would be served. */
  start(options: ClusterOptions): Promise<Cluster>;
}

/** The deadline of a client's call, which is longer than an election and shorter than a cut. */
export const CALL_DEADLINE_MS = 1_000;
/** The deadline of a status request. */
export const VIEW_DEADLINE_MS = 500;
