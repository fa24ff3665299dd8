/**
 * What the admin module needs from a cluster. `cluster/` implements it for nodes that run on this
 * machine. Nothing in it assumes local files or processes.
 */

import type { Client, NodeStatus } from '../../client/index.js';
import type { LinksFile } from '../../config/links-file.js';
import type { ErrorId } from '../../errors.js';
import type { Membership } from '../../membership.js';

/** Receives the progress of a long command, as one line without a final period. */
export type OnStep = (step: string) => void;

/**
 * `starting` means that the node was spawned and has not opened its data yet. `stale` means that a
 * conflicting process exists which may not be the node, and is therefore never signalled (S5).
 */
export type NodeState = 'running' | 'starting' | 'paused' | 'down' | 'stale';

/** The result of asking one node for its status. */
export interface NodeAnswer {
  readonly pid: number;
  /** The state of the node's process. Only a `running` node is asked for its status. */
  readonly process: { readonly kind: NodeState };
  readonly status: NodeStatus | undefined;
  /** Why a running node gave no status. */
  readonly problem: string | undefined;
}

/** Why a node exited without a command to stop it, and the remedy. */
export interface NodeFailure {
  readonly code: ErrorId;
  readonly message: string;
  readonly suggestions: readonly string[];
}

/** What the host of a node knows about it. */
export interface NodeDetails {
  readonly osPid: number | undefined;
  /** ISO 8601. */
  readonly startedAt: string | undefined;
  readonly version: string | undefined;
  /** One sentence: why there is no status, or why the configuration file is invalid. */
  readonly problem: string | undefined;
  /** Set if the node is down because it died. */
  readonly failure?: NodeFailure | undefined;
  /** The configuration file has changed since the node started. */
  readonly isConfigChanged: boolean;
  /** False if the node's disk is lost or not mounted. */
  readonly hasData: boolean;
  /** Other users can write the data, because its file system has no permissions. */
  readonly isDataOpenToAll: boolean;
}

export interface ManagedCluster {
  readonly clusterId: string;
  /** All known nodes, ascending. The list changes when nodes are added or removed. */
  readonly pids: readonly number[];
  /** The caller closes the client. */
  readonly connect: () => Promise<Client>;
  readonly stateOf: (pid: number) => Promise<NodeState>;
  /** False if a connection attempt is certain to fail. */
  readonly isListening: (pid: number) => boolean;
  readonly detailsOf: (answer: NodeAnswer) => Promise<NodeDetails>;
  /** The members to assume when no node responds. */
  readonly storedMembership: () => Promise<Membership>;
  /** The injected link faults, including expired ones. */
  readonly readLinks: () => LinksFile;
  /** Changes the stored link faults atomically. The nodes still have to be told to reload them. */
  readonly updateLinks: (change: (file: LinksFile) => LinksFile, onStep?: OnStep) => Promise<void>;
}
