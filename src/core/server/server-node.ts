/**
 * The composition root, which builds one node from its parts and shuts it down.
 *
 * The order matters. Startup goes from the data directory and its lock to membership, protocol,
 * socket and run file (through which CLI commands find the process), so nothing is sent before the
 * data is validated. Shutdown closes the sockets, removes the run file, closes the storage and
 * releases the lock last (D20), so that a stopping node never overlaps with its replacement (N3).
 */

import type { ClusterLayout } from '../config/cluster-layout.js';
import type { NodeConfig } from '../config/node-config.js';
import { OmnikvError } from '../errors.js';
import { MAX_INIT_NODES, SHUTDOWN_DRAIN_MS } from '../limits.js';
import type { Membership } from '../membership.js';
import { KvStateMachine } from '../kv/index.js';
import { machine } from '../platform/machine.js';
import { nodeClock } from '../platform/node/node-clock.js';
import { nodeFileSystem } from '../platform/node/node-file-system.js';
import { nodeRandom } from '../platform/node/node-random.js';
import { nodeScheduler } from '../platform/node/node-scheduler.js';
import { nodeSocketFiles } from '../platform/node/socket-file.js';
import { LoopDelay } from '../replica/loop-delay.js';
import { Replica } from '../replica/replica.js';
import { TickDriver } from '../replica/tick-driver.js';
import { readMembershipFile, type PersistentStorage } from '../storage/index.js';
import { connectionLimits, tlsHandshakeLimit } from '../transport/connection-limits.js';
import { PeerLinks } from '../transport/peer-links.js';
import { SocketServer } from '../transport/socket-server.js';
import type { PskService } from '../transport/port/psk-service.js';
import type { Refusal } from '../replica/requests/request.js';
import type { Reconfiguration } from '../wire/client-messages.js';
import { commandStopSigns, MEMBERS_VERSION, PROTOCOL_VERSIONS } from '../wire/index.js';
import type { NodeStatus, RecoveredStatus, StoreStatus } from '../wire/node-status.js';
import { NodeAccess } from './access/node-access.js';
import { admitByAddress } from './access/founding-admission.js';
import { FoundingService, type FoundingSettings } from './access/founding-service.js';
import { ClientGateway } from './client-gateway.js';
import { CurrentDigest } from './current-digest.js';
import { FaultLoader } from './fault-loader.js';
import { LowPriorityStart } from './low-priority-start.js';
import { trackMemoryBudget } from './memory-budget.js';
import { Histogram } from './monitor/exposition.js';
import { NodeMonitor } from './monitor/node-monitor.js';
import { RequestMeter } from './monitor/request-meter.js';
import { NodeNetwork } from './node-network.js';
import { openNodeStorage } from './node-storage.js';
import {
  canRelayTo,
  canSendChunkTo,
  receiveFromPeer,
  receiveRelay,
  sendRelay,
  sendToPeers,
} from './peer-gateway.js';
import type { RecentEvents } from './recent-events.js';
import { RunFileWatchdog } from './run-file-watchdog.js';
import type { RunDirectory } from './run-directory.js';
import { SnapshotDownload } from './snapshot-download.js';
import { describeProtocol } from './status.js';
import { versionOfLevel } from '../wire/handshake-codec.js';

export interface ServerNodeOptions {
  readonly layout: ClusterLayout;
  /** The cluster id, as 32 hexadecimal digits. */
  readonly clusterId: string;
  readonly config: NodeConfig;
  readonly runDirectory: RunDirectory;
  readonly version: string;
  readonly logger: RecentEvents;
  readonly onFatal: (error: unknown) => never;
  /** Set if the node was started with `omnikv run --members`. */
  readonly founding: FoundingSettings | undefined;
}

export class ServerNode {
  readonly monitor: NodeMonitor;
  readonly access: NodeAccess;
  readonly #options: ServerNodeOptions;
  readonly #storage: PersistentStorage<Uint8Array>;
  readonly #stateMachine = new KvStateMachine((nodeRandom.fraction() * 2 ** 32) | 0);
  readonly #digest = new CurrentDigest(this.#stateMachine, nodeClock);
  readonly #replica: Replica;
  readonly #links: PeerLinks;
  readonly #faults: FaultLoader;
  readonly #gateway: ClientGateway;
  readonly #socketServer: SocketServer;
  /** Undefined if the node opens no port. */
  readonly #network: NodeNetwork | undefined;
  /** The services that the port offers to callers without a certificate. */
  readonly #pskServices: PskService[] = [];
  readonly #founding: FoundingService | undefined;
  readonly #watchdog: RunFileWatchdog;
  readonly #ticks: TickDriver;
  readonly #lowPriorityStart = new LowPriorityStart({ machine, scheduler: nodeScheduler });
  readonly #requests = new RequestMeter(nodeClock);
  readonly #loopDelay = new LoopDelay();
  readonly #startedAtMs = nodeClock.nowMs();
  /** Whether this node was added to a running cluster, as opposed to being an initial member. */
  readonly #hasJoined: boolean;
  readonly #recovered: RecoveredStatus | null;
  /** The feature level (the version of the log's format) for which the links were last checked. */
  #level = this.#stateMachine.level;
  #isStopping = false;
  #isContinued = false;

  /** Opens and locks the data. The node neither sends nor listens until `start` is called. */
  static async open(options: ServerNodeOptions): Promise<ServerNode> {
    const { layout, config, logger, clusterId } = options;
    const syncDurations = new Histogram();
    const onSync = (durationMs: number): void => syncDurations.record(durationMs);
    const storage = await openNodeStorage({ layout, config, clusterId, logger, onSync });
    const node = new ServerNode(options, storage, syncDurations);
    const members = node.#replica.configuration?.members ?? [];
    await node.#network?.loadCredentials([
      ...members,
      ...(node.#replica.isMember ? [] : config.omniPaxos.peers),
    ]);
    return node;
  }

  private constructor(
    options: ServerNodeOptions,
    storage: PersistentStorage<Uint8Array>,
    syncDurations: Histogram,
  ) {
    const { config, logger } = options;
    this.#options = options;
    this.#storage = storage;
    this.#recovered = describeRecovery(storage);
    const dataPath = options.layout.nodeDataDirectory(config.omniPaxos.pid);
    this.#hasJoined = readMembershipFile(nodeFileSystem, dataPath)?.isJoining === true;
    this.#replica = this.#buildReplica();
    // A node that is alone in its directory has no serving node to yield to.
    if (!this.#replica.isMember && options.layout.pids().length > 1) this.#lowPriorityStart.begin();
    this.#links = this.#buildLinks();
    this.access = this.#buildAccess();
    this.#pskServices.push(this.access.invitations);
    this.#founding = options.founding && this.#buildFounding(options.founding);
    this.#faults = new FaultLoader({
      pid: config.omniPaxos.pid,
      path: options.layout.linksFile,
      logger,
      fileSystem: nodeFileSystem,
      links: this.#links,
      epochMs: () => Date.now(),
    });
    this.#gateway = new ClientGateway({
      replica: this.#replica,
      meter: this.#requests,
      metrics: () => this.monitor.metrics(),
      founding: this.#founding,
      members: () => this.access.members(),
      invite: (invitation) => this.access.invitations.create(invitation),
      exceedsQuota: (operation) =>
        this.#stateMachine.store.exceedsQuota(operation, this.#stateMachine.appliedIdx) &&
        this.#replica.status().isServing,
      describeStatus: () => this.#describeStatus(),
      describeEvents: () => logger.describe(),
      newDownload: () => new SnapshotDownload(dataPath, nodeScheduler),
      reloadFaults: () => this.#faults.reload(),
      requestDigest: (atIdx) => this.#replica.snapshots?.digests.request(atIdx),
      reconfigure: (change) => this.#reconfigure(change),
    });
    this.#socketServer = this.#buildSocketServer();
    this.#network = this.#buildNetwork();
    this.#watchdog = new RunFileWatchdog({
      layout: options.layout,
      pid: config.omniPaxos.pid,
      logger,
      fileSystem: nodeFileSystem,
      scheduler: nodeScheduler,
      runDirectory: options.runDirectory,
      socketServer: this.#socketServer,
      onDataGone: options.onFatal,
    });
    this.#ticks = new TickDriver({
      tickMs: config.tickMs,
      clock: nodeClock,
      scheduler: nodeScheduler,
      quietTicks: () => this.#replica.quietTicks,
      onTicks: (count, lateMs) => {
        if (lateMs !== undefined) {
          this.#loopDelay.record(lateMs);
          this.monitor.loopDelays.record(lateMs);
          this.#logPause(lateMs);
        }
        for (let i = 0; i < count; i++) this.#replica.tick();
      },
    });
    this.monitor = this.#buildMonitor(syncDurations);
    logger.info('data-opened', { ...this.#recovered });
  }

  async start(): Promise<void> {
    this.#replica.start();
    // Load the faults before listening, so that a restart does not bypass an injected fault (N11).
    this.#faults.reload();
    // Open the port first, because commands take an answer on the socket for a successful start.
    await this.#network?.listen();
    await this.#socketServer.listen();
    if (this.#isStopping) return;
    this.#updateLinks();
    this.#links.start();
    this.#ticks.start();
    this.#writeRunFile();
    this.#watchdog.start();
  }

  /** Reads the certificate files again, for new connections. */
  reloadCertificates(): void {
    this.#network?.reload();
  }

  /** Notes that the process received SIGCONT, which ends a pause. */
  continued(): void {
    this.#isContinued = true;
  }

  /** Logs a pause, which closes no connection and would leave no other trace of an outage. */
  #logPause(lateMs: number): void {
    // Require SIGCONT, because an overloaded machine also makes ticks late.
    const wasPaused = this.#isContinued && lateMs >= this.#options.config.tickMs;
    this.#isContinued = false;
    if (wasPaused) this.#options.logger.info('resumed', { pausedForMs: Math.round(lateMs) });
  }

  /** Stops gracefully (S1, D20). Rejects if the last write to the disk fails. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#watchdog.stop();
    // Hand over before rejecting requests, so that clients can continue with the new leader (E8).
    await new Promise<void>((resolve) => this.#replica.leave(resolve));
    this.#socketServer.stopAccepting();
    this.#replica.refuseNew();
    await this.#drained();
    this.#replica.stop();
    this.#ticks.stop();
    this.#network?.close();
    await this.#socketServer.close();
    this.#options.runDirectory.removeRunFile();
    await this.#storage.close();
  }

  /** Waits briefly for pending requests to be decided. The rest will be answered as unknown. */
  #drained(): Promise<void> {
    const untilMs = nodeClock.nowMs() + SHUTDOWN_DRAIN_MS + this.#replica.roundTripMs;
    return new Promise((resolve) => {
      const poll = (): void => {
        if (this.#replica.underWayCount === 0 || nodeClock.nowMs() >= untilMs) resolve();
        else nodeScheduler.after(5, poll);
      };
      poll();
    });
  }

  #buildReplica(): Replica {
    const { config, logger, onFatal } = this.#options;
    const { pid } = config.omniPaxos;
    const storage = this.#storage;
    const consensus = config.omniPaxos.build<Uint8Array>(storage, {
      areMessagesChecked: true,
      isJoining: this.#hasJoined,
      stopSigns: commandStopSigns,
    });
    consensus.failRecovery();
    const memoryBudget = trackMemoryBudget((member) => {
      return nodeFileSystem.status(this.#options.layout.nodeDataDirectory(member)) !== undefined;
    });
    return new Replica({
      pid,
      consensus,
      storage,
      stateMachine: this.#stateMachine,
      ports: { clock: nodeClock, scheduler: nodeScheduler, logger },
      diskRoom: () => this.#storage.diskRoom(),
      memoryBudget: () => memoryBudget(this.#replica.configuration?.members),
      snapshots: { store: this.#storage.snapshots, clusterId: this.#options.clusterId },
      firstRelayId: Math.floor(nodeRandom.fraction() * 2 ** 48),
      versionOf: (peer) => this.#links.versionOf(peer),
      wallMs: () => Date.now(),
      tickMs: config.tickMs,
      canRelayTo: (to) => canRelayTo(this.#links, to),
      canSendChunkTo: (to) => canSendChunkTo(this.#links, to),
      handlers: {
        onMessages: (messages) => {
          sendToPeers(this.#links, messages);
        },
        onRelay: (to, message) => {
          sendRelay(this.#links, to, message);
        },
        onInput: () => {
          this.#ticks.catchUp();
        },
        onTurnEnd: () => {
          this.#gateway.flush();
          this.#ticks.review();
          this.access.onTurnEnd();
          if (this.#level !== this.#stateMachine.level) this.#closeOlderLinks();
        },
        onEvent: (event) => {
          if (event.kind === 'configurationEntered') this.#updateLinks();
          if (event.kind === 'leaderKnown') this.monitor.leaderKnown(event.ballot);
          const hasLearned = event.kind === 'decidedTransfer' && event.isLast;
          if (hasLearned || this.#replica.isMember) this.#lowPriorityStart.end();
        },
        onFatal,
      },
    });
  }

  #buildAccess(): NodeAccess {
    const { layout, clusterId, config, founding, logger } = this.#options;
    return new NodeAccess({
      layout,
      clusterId,
      config,
      replica: this.#replica,
      stateMachine: this.#stateMachine,
      links: this.#links,
      admission: founding && admitByAddress(founding.members),
      onChange: () => this.#socketServer.recheck(),
      logger,
    });
  }

  #buildFounding(settings: FoundingSettings): FoundingService {
    const service = new FoundingService({
      ...settings,
      pid: this.#options.config.omniPaxos.pid,
      replica: this.#replica,
      stateMachine: this.#stateMachine,
      access: this.access,
      isConnected: (peer) => this.#links.isUp(peer),
      wallMs: () => Date.now(),
      logger: this.#options.logger,
    });
    this.#pskServices.push(service);
    return service;
  }

  #buildMonitor(syncDurations: Histogram): NodeMonitor {
    const { config, clusterId, version } = this.#options;
    return new NodeMonitor({
      pid: config.omniPaxos.pid,
      clusterId,
      version,
      tickMs: config.tickMs,
      replica: this.#replica,
      stateMachine: this.#stateMachine,
      storage: this.#storage,
      links: this.#links,
      socketServer: this.#socketServer,
      network: this.#network,
      founding: this.#founding,
      requests: this.#requests,
      syncDurations,
    });
  }

  #buildLinks(): PeerLinks {
    const { config, clusterId, logger } = this.#options;
    return new PeerLinks({
      pid: config.omniPaxos.pid,
      clusterId: Buffer.from(clusterId, 'hex'),
      membership: this.#firstMembership,
      lowestVersion: () => this.#lowestPeerVersion,
      endpointOf: (peer) => this.access.endpointOf(peer) ?? this.#watchdog.endpointOf(peer),
      credentials: () => this.#network?.credentials,
      probeIntervalMs: config.omniPaxos.electionTickTimeout * config.tickMs,
      clock: nodeClock,
      scheduler: nodeScheduler,
      random: nodeRandom,
      logger,
      handlers: {
        onFrame: (from, body) => {
          receiveFromPeer({ links: this.#links, replica: this.#replica }, from, body);
        },
        onRelay: (from, kind, body) => {
          receiveRelay({ links: this.#links, replica: this.#replica }, from, { kind, body });
        },
        onAnnouncement: (from, body) => {
          this.access.receiveAnnouncement(from, body);
        },
        onRejected: (_peer, reason, message) => {
          if (reason !== 'removed') return;
          this.#options.onFatal(new OmnikvError('OMNIKV_NODE_REMOVED', message));
        },
        onUp: (peer) => {
          this.access.linkUp(peer);
          this.#replica.linkUp(peer);
        },
        onDown: (peer) => {
          this.#replica.linkDown(peer);
        },
      },
    });
  }

  #buildSocketServer(): SocketServer {
    const { config, layout, clusterId, logger } = this.#options;
    const { pid, peers } = config.omniPaxos;
    // Allow for more peers than are configured, because members may be added at run time.
    const peerCount = Math.max(peers.length, MAX_INIT_NODES);
    const fileLimit = machine.openFileLimit();
    const forPort = config.network === undefined ? 0 : tlsHandshakeLimit(fileLimit);
    return new SocketServer({
      path: layout.socketPath(pid),
      pid,
      membership: this.#firstMembership,
      clusterId: Buffer.from(clusterId, 'hex'),
      socketFiles: nodeSocketFiles,
      clock: nodeClock,
      scheduler: nodeScheduler,
      logger,
      links: this.#links,
      limits: connectionLimits(fileLimit - forPort, peerCount),
      gate: (caller) => this.access.gate(caller),
      describe: () => ({
        appliedIdx: this.#replica.appliedIdx,
        leader: this.#replica.leaderHint,
      }),
      onClient: (connection) => {
        this.#gateway.accept(connection);
      },
    });
  }

  #buildNetwork(): NodeNetwork | undefined {
    const { config, layout, clusterId, logger } = this.#options;
    if (config.network === undefined) return undefined;
    return new NodeNetwork({
      layout,
      clusterId,
      pid: config.omniPaxos.pid,
      config: config.network,
      pskServices: this.#pskServices,
      handshakeLimit: tlsHandshakeLimit(machine.openFileLimit()),
      socketServer: this.#socketServer,
      logger,
    });
  }

  /** Rejects the change if a connected peer is too old, as it could never pass a stop sign (M6). */
  #reconfigure(change: Reconfiguration): Refusal | undefined {
    const { pid } = this.#options.config.omniPaxos;
    const peers = [...change.members, ...(this.#replica.configuration?.members ?? [])];
    const older = peers.find((peer) => {
      return (
        peer !== pid && this.#links.isUp(peer) && this.#links.versionOf(peer) < MEMBERS_VERSION
      );
    });
    if (older === undefined) {
      return this.access.checkNextMembers(change.members) ?? this.#replica.reconfigure(change);
    }
    const message = `node ${older} runs an earlier version, which does not support membership changes`;
    return { code: 'OMNIKV_UNSUPPORTED_FORMAT', message, leader: pid };
  }

  /**
   * The lowest protocol version that a peer must have to decode this log: its stop signs (M6) and
   * the entries of its feature level (O6).
   */
  get #lowestPeerVersion(): number {
    const { sinceIdx = 0 } = this.#replica.configuration ?? {};
    const forMembers = sinceIdx > 0 ? MEMBERS_VERSION : PROTOCOL_VERSIONS.lowest;
    return Math.max(forMembers, versionOfLevel(this.#stateMachine.level));
  }

  #closeOlderLinks(): void {
    this.#level = this.#stateMachine.level;
    this.#links.resetBelow(this.#lowestPeerVersion);
  }

  /**
   * The configured membership, which the initial members compare in their handshake. Undefined for
   * a node that joined later, because it learned the membership from the log (M12).
   */
  get #firstMembership(): Membership | undefined {
    return this.#hasJoined ? undefined : this.#options.config.omniPaxos.membership;
  }

  /**
   * Connects to all members. A learner (a node that is not a member yet) may know only old ones, so
   * it also dials its configured peers.
   */
  #updateLinks(): void {
    const { pid, peers } = this.#options.config.omniPaxos;
    const members = this.#replica.configuration?.members ?? [];
    this.#links.keepWith(members.includes(pid) ? members : [...members, ...peers]);
  }

  #writeRunFile(): void {
    const { layout, config, runDirectory, version } = this.#options;
    const { pid } = config.omniPaxos;
    const dataPath = layout.nodeDataDirectory(pid);
    runDirectory.writeRunFile({
      pid,
      ...machine.processes.current(),
      dirId: this.#storage.identity.dirId,
      dataIdentity: nodeFileSystem.status(dataPath)?.identity ?? '',
      startedAt: new Date().toISOString(),
      version,
      configDigest: config.digest,
    });
  }

  #describeStore(): StoreStatus {
    const { level, store } = this.#stateMachine;
    const { keyCount, expiringKeyCount, ticketCount, usedBytes, quotaBytes } = store;
    const { longPollCount } = this.#replica;
    return {
      level,
      keyCount,
      expiringKeyCount,
      ticketCount,
      longPollCount,
      usedBytes,
      quotaBytes: quotaBytes ?? null,
    };
  }

  #describeStatus(): string {
    const { config, version } = this.#options;
    const isLoading = this.#stateMachine.appliedIdx < this.#replica.appliedIdx;
    const status: NodeStatus = {
      ...describeProtocol(this.#replica.status(), this.#links),
      osPid: process.pid,
      state: 'running',
      appliedIdx: this.#replica.appliedIdx,
      uptimeMs: Math.round(nodeClock.nowMs() - this.#startedAtMs),
      version,
      configDigest: config.digest,
      relaysThrough: this.#replica.relaysThrough ?? null,
      configuration: this.#replica.configuration ?? null,
      fetched: this.#replica.snapshots?.fetched ?? null,
      noRoomForBytes: this.#replica.snapshots?.noRoomForBytes,
      snapshotIdx: this.#storage.state().snapshotIdx,
      snapshotDigests: this.#replica.snapshots?.digests.status,
      isLoading,
      recovered: this.#recovered,
      store: isLoading ? undefined : this.#describeStore(),
      isDiskFull: this.#replica.isDiskFull,
      warnings: this.#replica.warnings,
      loopDelay: this.#loopDelay.summary(),
      disk: this.#storage.diskSpace,
      digest: isLoading ? undefined : this.#digest.read(this.#replica.isAtRest),
    };
    return JSON.stringify(status);
  }
}

function describeRecovery(storage: PersistentStorage<Uint8Array>): RecoveredStatus | null {
  if (!storage.isUsed) return null;
  const { decidedIdx, acceptedIdx } = storage.state();
  return { decidedIdx, acceptedIdx, tornBytes: storage.tornBytes };
}
