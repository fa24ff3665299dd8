/**
 * How a feature attaches to a node of the store. The node builds one `NodeContext`, and each feature
 * builds one `NodePart` from it. `src/features/node.ts` lists the features.
 */

import type { Audience, Supervision } from '../../base/advice/index.ts';
import type { Companion } from '../../base/companion.ts';
import type { Endpoint, TcpEndpoint } from '../../base/endpoint.ts';
import type { Replacer } from '../../base/live-node.ts';
import type { SyncObserver } from '../../base/platform/node/measured-sync-pace.ts';
import type { Logger } from '../../base/platform/ports/index.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';
import type { FeatureWithSettings } from '../../config/feature-setting.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import type { ProtocolEvent } from '../../log/omnipaxos/omnipaxos.ts';
import type { PersistentStorage } from '../../log/storage/index.ts';
import type { KvStateMachine } from '../../store/kv/index.ts';
import type { NodeCondition } from '../../store/wire/node-conditions.ts';
import type { LinkStatus, NodeStatus } from '../../store/wire/node-status.ts';
import type { AnswerTo } from '../../store/wire/requests.ts';
import type { PeerLinks } from '../../transport/peer-links.ts';
import type { Replica } from '../replica/replica.ts';
import type { MemoryBudget } from '../replica/requests/headroom.ts';
import type { ServerArguments } from './arguments.ts';
import type { ClientServiceOptions, RequestHandlers } from './client-service.ts';
import type { Exposition } from './exposition.ts';
import type { NodeHost, NodeHostHandlers, NodeHostOptions } from './node-host.ts';
import type { QuorumWatch } from './quorum-watch.ts';
import type { RecentEvents } from './recent-events.ts';
import type { RequestMeter } from './request-meter.ts';
import type { RunDirectory } from './run-directory.ts';

export interface NodeFeature<Part extends NodePart = NodePart> extends FeatureWithSettings {
  /** Called before the node opens its data. Throws if the node must not start. */
  beforeOpen?(setup: NodeSetup): void;
  /** At most one feature has this. The replica calls it to execute Redis commands. */
  redisPort?(setup: NodeSetup): NodeHostOptions['redis'];
  /** Called when the data is open. `partOf` returns the part of a feature that is earlier in the list. */
  createPart(
    node: NodeContext,
    partOf: <Other extends NodePart>(feature: NodeFeature<Other>) => Other,
  ): Part;
  /** Called before a node exits that was removed from its cluster. Must not throw. */
  onRemoved?(layout: ClusterLayout, pid: number, logger: Logger): void;
}

/** The node's process, which main.ts owns. Only `omnikv run` has companions, and can restart. */
export interface NodeProcess {
  readonly supervision: Supervision | undefined;
  readonly gateway: Companion | undefined;
  readonly archiver: Companion | undefined;
  /** Set if other nodes can replace this one after damage. */
  readonly replacer: Replacer | undefined;
  /** Starts the program again in this process. Returns only if that is not possible. */
  readonly restart: (() => void) | undefined;
  readonly isStopping: boolean;
  /** Like `restart`, for a node that has not stopped and whose companions still run. */
  restartAtOnce(reason?: string): void;
  /** Like `restartAtOnce`, but otherwise exits with a status after which a supervisor restarts it. */
  restartOrExit(reason: string): never;
  /** Stops the node gracefully, and then exits with the status that `afterStop` resolves to. */
  stop(reason: string, afterStop: () => Promise<number>): void;
  /** Reports the error and exits (D17). */
  readonly fail: (error: unknown) => never;
}

/** What a node knows before it opens its data. */
export interface NodeSetup {
  readonly pid: number;
  /** The cluster id, as 32 hexadecimal digits. */
  readonly clusterId: string;
  readonly layout: ClusterLayout;
  readonly config: NodeConfig;
  readonly args: ServerArguments;
  /** The secret that the nodes of `omnikv run --members` share. */
  readonly token: string | undefined;
  /** Where to look for peers that do not answer at their known addresses. */
  readonly seeds: readonly TcpEndpoint[];
  readonly version: string;
  /** The reader of the advice in this node's messages. */
  readonly audience: Audience;
  readonly runDirectory: RunDirectory;
  readonly process: NodeProcess;
  readonly logger: RecentEvents;
}

export interface NodeContext extends NodeSetup {
  readonly storage: PersistentStorage<Uint8Array>;
  readonly stateMachine: KvStateMachine;
  readonly host: NodeHost;
  readonly replica: Replica;
  readonly links: PeerLinks;
  readonly quorum: QuorumWatch;
  readonly meter: RequestMeter;
  readonly memoryBudget: () => MemoryBudget;
  /** Where the node dials this peer. */
  readonly endpointOf: (peer: number) => Endpoint;
  /** False while the node is cut off or loading, and so may have missed the command that ends an alert. */
  readonly isCurrent: () => boolean;
  /** Returns the metrics of all parts in the Prometheus text format. */
  readonly metrics: (seesAll: boolean) => Promise<string>;
}

/** The client that requests the status, and whether the state is complete. */
export interface StatusView {
  /** False for a credential with a prefix, which must learn nothing of other keys or clients. */
  readonly seesAll: boolean;
  /** The name of the client's credential. */
  readonly credential: string;
  /** Whether the state is incomplete, because a snapshot is loading. */
  readonly isLoading: boolean;
}

/** A feature's share of a running node. The node calls each method on all parts, in the list's order. */
export interface NodePart {
  /** The requests of clients that this part answers. */
  readonly handlers?: RequestHandlers;
  /** At most one part has this. Without it, the node knows only the nodes of its own directory. */
  readonly remote?: RemoteAccess;
  /** At most one part has this. It is told of each sync of the log. */
  readonly syncs?: SyncObserver & { readonly onSync: (durationMs: number) => void };
  /** Whether a gateway shares the machine's memory with the node. */
  readonly hasGateway?: boolean;

  /** Called before the node handles signals or starts. Rejects if it must not start. */
  open?(): Promise<void>;
  /** Called when the replica has started, but nothing listens. If it resolves to false, the start ends. */
  mayServe?(): Promise<boolean>;
  /** Called when the node listens, dials its peers and has written its run file. */
  start?(): void;
  /** Called when the node has logged `started`. */
  onStarted?(): void;
  /** Called on SIGHUP. */
  reload?(): void;
  /** Called first when the node stops, while it still serves. */
  stop?(): void;
  /** Resolves when the part writes no file. The node awaits this before it unlocks its data. */
  readonly saved?: Promise<void>;

  onEvent?(event: ProtocolEvent): void;
  /** `wasPaused` says that the process was suspended for at least a tick. */
  onTick?(lateMs: number, wasPaused: boolean): void;
  onPeerUp?(peer: number): void;
  onZoneNotice?(from: number, body: Uint8Array): void;
  /** Called when the node has begun to abandon all members but these. */
  onNarrowed?(survivors: readonly number[]): void;
  /** Called with every request of a client, so a part sets it only while it has a use for it. */
  readonly onRequest?: ClientServiceOptions['onRequest'];

  status?(view: StatusView): Partial<NodeStatus>;
  linkStatus?(peer: number): Partial<LinkStatus>;
  conditions?(view: StatusView): readonly NodeCondition[];
  /** Called before any part's `writeMetrics`, which must not wait. */
  refreshMetrics?(seesAll: boolean): Promise<void>;
  writeMetrics?(out: Exposition, seesAll: boolean): void;
}

/** Connects a node with the nodes and clients of other hosts. */
export interface RemoteAccess
  extends
    Required<
      Pick<
        NodeHostOptions,
        'endpointOf' | 'credentials' | 'gate' | 'onOutdatedClient' | 'checkNextMembers'
      >
    >,
    Required<Pick<NodeHostHandlers, 'onTurnEnd' | 'onAnnouncement'>> {
  members(): AnswerTo<'members'>;
  /** Returns why writes are rejected while the node is founding a cluster (M14). */
  whyWaiting(): string | undefined;
  /** Opens the node's port, if it has one. */
  listen(): Promise<void>;
  /** Frees the port, after the replica has stopped. */
  close(): void;
}
