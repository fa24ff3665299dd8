/**
 * What the admin module needs from a cluster, whose nodes may run on this host, on other hosts, or
 * both. `cluster/` implements it.
 */

import type { ArchiverState } from '../../base/companion.ts';
import type { Advice } from '../../base/advice/index.ts';
import type { Client, NodeStatus } from '../../client/index.ts';
import type { LinksFile } from '../../config/links-file.ts';
import { OmnikvError, type ErrorId } from '../../base/errors.ts';
import type { Membership } from '../../base/membership.ts';

/** Receives the progress of a long command, as one line without a final period. */
export type OnStep = (step: string) => void;

/**
 * `starting` means that the node was spawned and has not opened its data yet. `stale` means that a
 * conflicting process exists which may not be the node, and is therefore never signalled (S5).
 * A node on another host is either `running` or `unreachable`: from here, a dead node cannot be told
 * from a dead network.
 */
export type NodeState = 'running' | 'starting' | 'paused' | 'down' | 'stale' | 'unreachable';

/** The result of asking one node for its status. */
export interface NodeAnswer {
  readonly pid: number;
  /** The state of the node's process. A node on this host is asked only if it is `running`. */
  readonly process: { readonly kind: NodeState };
  readonly status: NodeStatus | undefined;
  /** Why a running or unreachable node gave no status. */
  readonly problem: string | undefined;
  /** Set if a running node on this host let the request time out. */
  readonly unresponsive?: Unresponsiveness | undefined;
  /** Set if the node has rejected this release's protocol versions, which proves that it runs. */
  readonly isUnsupported?: true | undefined;
}

export interface Unresponsiveness {
  readonly forMs: number;
  /** Whether the process runs or waits for a CPU. Undefined if the system does not tell. */
  readonly isRunnable: boolean | undefined;
  /** Whether the node has recorded that it is starved of CPU. */
  readonly isStarved?: boolean | undefined;
}

/** Why a node exited without a command to stop it, and the remedy. */
export interface NodeFailure {
  readonly code: ErrorId;
  readonly message: string;
  readonly suggestions: readonly Advice[];
}

/**
 * What this host knows about a node. The files of a node on another host are assumed to be fine.
 */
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
  /** The node could not start with its configuration file, and `problem` says why. */
  readonly isConfigInvalid?: boolean | undefined;
  /** The node that gets this node's ports when an unfinished `member replace` ends. */
  readonly replacedBy?: number | undefined;
  /** False if the node's disk is lost or not mounted. */
  readonly hasData: boolean;
  /** Other users can write the data, because its file system has no permissions. */
  readonly isDataOpenToAll: boolean;
}

/** What the cluster's clients have learned about other hosts. It changes as they learn more. */
export interface ClusterNetwork {
  /** False if the cluster has no network, and so no nodes on other hosts. */
  readonly isEnabled: boolean;
  /** The members and the joining nodes on other hosts, ascending. */
  readonly remotePids: readonly number[];
  /** The `HOST:PORT` of any node, if it has one. */
  addressOf(pid: number): string | undefined;
}

/** The archiver that `--backup` keeps in this host's cluster directory. */
export interface LocalArchiver {
  /** Null if its configuration is invalid. */
  readonly location: string | null;
  readonly state: ArchiverState | 'down';
  readonly osPid: number | null;
  readonly problem: string | null;
  /** What resolves the problem. */
  readonly remedies?: readonly Advice[];
  /** Set if `omnikv run` has the node, but has not been able to take this archiver over. */
  readonly lacksSupervisor?: true;
}

export interface ManagedCluster {
  readonly clusterId: string;
  /** The nodes on this host, ascending. The list changes when nodes are added or removed. */
  readonly pids: readonly number[];
  readonly network: ClusterNetwork;
  /** The caller closes the client. */
  readonly connect: () => Promise<Client>;
  /** This and the next two functions are only for nodes on this host. */
  readonly stateOf: (pid: number) => Promise<NodeState>;
  /** False if a connection attempt is certain to fail. */
  readonly isListening: (pid: number) => boolean;
  /**
   * Whether a process that this one cannot see, as in another container, accepts connections at the
   * node's socket. Call it after `stateOf`.
   */
  readonly isServedUnseen?: (pid: number) => Promise<boolean>;
  /** Whether a node on this host has recorded that it is starved of CPU. */
  readonly isStarved?: (pid: number) => boolean;
  /** Whether the process of a node on this host runs or waits for a CPU, if that is known. */
  readonly isRunnable?: (pid: number) => boolean | undefined;
  /** The zone in the file of a node on this host. Undefined if it has none, or is invalid. */
  readonly configuredZoneOf?: (pid: number) => Promise<string | undefined>;
  /** The advertised address in the file of a node on this host, under the same conditions. */
  readonly configuredAddressOf?: (pid: number) => Promise<string | undefined>;
  readonly detailsOf: (answer: NodeAnswer) => Promise<NodeDetails>;
  /** Resolves to undefined unless this host's directory has a backup. */
  readonly localArchiver?: () => Promise<LocalArchiver | undefined>;
  /** Whether a directory without nodes configures a Redis gateway that does not run. Nodes report their own. */
  readonly isOwnGatewayDown?: () => Promise<boolean>;
  /** The members to assume when no node reports a configuration. */
  readonly storedMembership: () => Promise<Membership>;
  /** The link faults that were injected on this host, including expired ones. */
  readonly readLinks: () => LinksFile;
  /** Changes the stored link faults atomically. The nodes still have to be told to reload them. */
  readonly updateLinks: (change: (file: LinksFile) => LinksFile, onStep?: OnStep) => Promise<void>;
}

/** The known nodes on all hosts, ascending. */
export function allPids({ pids, network }: ManagedCluster): readonly number[] {
  return [...new Set([...pids, ...network.remotePids])].sort((a, b) => a - b);
}

/** The error for a command that needs the process or the files of a node on another host. */
export function notHere({ network }: ManagedCluster, pid: number): OmnikvError {
  const address = network.addressOf(pid);
  const place = address === undefined ? 'on another host' : `at ${address}`;
  return new OmnikvError('OMNIKV_NOT_HERE', `node ${pid} runs ${place}`, {
    suggestions: ['Run this command in the cluster directory on that host.'],
  });
}
