/**
 * A node of the key-value store: the host (node-host.ts) with the store's files, access control,
 * metrics and status.
 *
 * The order matters. Startup goes from the data directory and its lock to membership, protocol,
 * socket and run file (through which CLI commands find the process), so nothing is sent before the
 * data is validated. Shutdown closes the sockets, removes the run file, closes the storage and
 * releases the lock last (D20), so that a stopping node never overlaps with its replacement (N3).
 */

import { existsSync } from 'node:fs';

import type { Audience } from '../../base/advice/index.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';
import { residentBytes } from '../../base/platform/node/resident-bytes.ts';
import type { NodeConfig } from '../../config/node-config.ts';
import { formatEndpoint, type TcpEndpoint } from '../../base/endpoint.ts';
import { OmnikvError } from '../../base/errors.ts';
import { ORDINARY_ELECTION_MS, ORDINARY_ELECTION_ROUNDS } from '../../base/limits.ts';
import { HIGHEST_LEVEL } from '../../store/kv/model/format-constants.ts';
import { KvStateMachine } from '../../store/kv/index.ts';
import { archivePredecessorsOf, predecessorsOf } from '../../store/kv/predecessors.ts';
import { evictedKeyCountOf, policiesOf } from '../../store/kv/redis/eviction.ts';
import { warningOf, type NodeCondition } from '../../store/wire/node-conditions.ts';
import { replacementStatusOf } from '../../store/kv/redis/replacement.ts';
import { findIssuer } from '../../../features/hosts/certificates/index.ts';
import { machine } from '../../base/platform/machine.ts';
import { nodeAsyncFiles } from '../../base/platform/node/node-async-files.ts';
import { nodeClock } from '../../base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../base/platform/node/node-random.ts';
import { nodeScheduler } from '../../base/platform/node/node-scheduler.ts';
import { LoopDelay } from '../replica/loop-delay.ts';
import type { Replica } from '../replica/replica.ts';
import { readMembershipFile, type PersistentStorage } from '../../log/storage/index.ts';
import { tlsHandshakeLimit } from '../../transport/connection-limits.ts';
import {
  offerByKey,
  PORT_SERVICES,
  withToken,
} from '../../../features/hosts/port-services/index.ts';
import type { PskService } from '../../../features/hosts/port/psk-service.ts';
import type { NodeStatus, RecoveredStatus, StoreStatus } from '../../store/wire/node-status.ts';
import { NodeAccess } from '../../../features/hosts/access/node-access.ts';
import { DamageService } from '../../../features/hosts/access/damage-service.ts';
import { admitByAddress } from '../../../features/hosts/access/founding-admission.ts';
import {
  FoundingService,
  type FoundingSettings,
} from '../../../features/hosts/access/founding-service.ts';
import { PeerSearch } from '../../../features/hosts/access/peer-search.ts';
import { NodeAuthority } from '../../../features/hosts/authority/node-authority.ts';
import { CurrentDigest } from './current-digest.ts';
import { DamagedNode } from '../../../features/hosts/node/damaged-node.ts';
import { FaultLoader } from './fault-loader.ts';
import { FaultyDisk } from './faulty-disk.ts';
import { LowPriorityStart } from './low-priority-start.ts';
import { NodeMemory } from './memory-budget.ts';
import { ArchiverWatch } from '../../../features/backup/node/archiver-watch.ts';
import { BackupWatch } from '../../../features/backup/node/backup-watch.ts';
import { StatusFileCheck } from './status-file-check.ts';
import { causeOfLockout, conditionsOf } from '../../../features/monitor/node/own-conditions.ts';
import { DiskWatch } from '../../../features/monitor/node/disk-watch.ts';
import { Histogram } from './exposition.ts';
import { watchFirstUse } from '../../../features/monitor/node/first-use.ts';
import { GatewayWatch } from '../../../features/redis/node/gateway-watch.ts';
import { InstallationWatch } from '../../../features/hosts/node/installation-watch.ts';
import { Lockouts } from '../../../features/hosts/node/lockouts.ts';
import { NodeMonitor } from '../../../features/monitor/node/monitor-part.ts';
import { QuorumWatch } from './quorum-watch.ts';
import { ReportedGateways } from '../../../features/redis/node/reported-gateways.ts';
import { TrafficReports } from '../../../features/redis/node/traffic-reports.ts';
import { RequestMeter } from './request-meter.ts';
import { SymptomWatch } from '../../../features/monitor/node/symptom-watch.ts';
import { ZoneWatch } from '../../../features/monitor/node/zone-watch.ts';
import { NodeHost, type NodeHostHandlers } from './node-host.ts';
import { NodeNetwork } from '../../../features/hosts/node/node-network.ts';
import { openNodeStorage } from './node-storage.ts';
import type { RecentEvents } from './recent-events.ts';
import { RescueAgreement } from '../../../features/backup/node/rescue-agreement.ts';
import { RunFileWatchdog } from './run-file-watchdog.ts';
import type { RunDirectory } from './run-directory.ts';
import { SnapshotDownload } from './snapshot-download.ts';
import { describeProtocol } from './status.ts';
import { OtherClusters } from '../../../features/backup/succession/other-clusters.ts';
import { Retirement } from '../../../features/backup/succession/retirement.ts';
import { expectationOf, expectsGateway } from '../../store/kv/expectations.ts';
import { OwnRequests } from '../../../features/hosts/access/own-requests.ts';
import { ExpectationWriter } from '../../../features/redis/node/expectation-writer.ts';
import { QueueWatch } from '../../../features/queues/node/queue-watch.ts';
import { undoFilesOf } from '../../store/undo/undo-files.ts';
import { scrypt } from '../../base/platform/node/scrypt.ts';
import { RedisService } from '../../../features/redis/replica/redis-service.ts';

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
  /** The Unix time at which this node replaced a damaged one in its directory. */
  readonly replacedAtMs?: number | undefined;
  /** Whether the process can start its program again. */
  readonly restartsInPlace?: (() => boolean) | undefined;
  /** Set if the node was started with `omnikv run`. */
  readonly audience: Audience;
  /** Where to look for peers that do not answer at their known addresses. */
  readonly seeds: readonly TcpEndpoint[];
}

interface OpenedData {
  readonly storage: PersistentStorage<Uint8Array>;
  readonly disk: FaultyDisk;
  readonly retirement: Retirement;
}

export class ServerNode {
  readonly monitor: NodeMonitor;
  readonly gateway: GatewayWatch;
  readonly access: NodeAccess;
  readonly #authority: NodeAuthority;
  readonly #reportedGateways = new ReportedGateways(nodeClock, {
    current: () => expectationOf(this.#stateMachine, 'gateways'),
    // Without a port, this is a further gateway in the nodes' own directory.
    onReady: () => this.#network && this.#expectations.expectGateway(),
  });
  readonly #expectations: ExpectationWriter;
  readonly #queues: QueueWatch;
  readonly #traffic = new TrafficReports(nodeClock);
  readonly #lockouts = new Lockouts(nodeClock);
  readonly #options: ServerNodeOptions;
  readonly #storage: PersistentStorage<Uint8Array>;
  readonly #stateMachine = new KvStateMachine((nodeRandom.fraction() * 2 ** 32) | 0);
  readonly #digest = new CurrentDigest(this.#stateMachine, nodeClock);
  readonly #host: NodeHost;
  readonly #replica: Replica;
  readonly #faults: FaultLoader;
  readonly #disk: FaultyDisk;
  /** Undefined if the node opens no port. */
  readonly #network: NodeNetwork | undefined;
  readonly #search: PeerSearch | undefined;
  readonly #succession: OtherClusters | undefined;
  readonly #quorum: QuorumWatch;
  readonly #agreement: RescueAgreement;
  readonly #founding: FoundingService | undefined;
  readonly #damage: DamageService | undefined;
  readonly #watchdog: RunFileWatchdog;
  readonly #installation: InstallationWatch;
  readonly #lowPriorityStart = new LowPriorityStart({ machine, scheduler: nodeScheduler });
  readonly #requests = new RequestMeter(nodeClock);
  readonly #memory: NodeMemory;
  readonly #fileCheck = new StatusFileCheck(
    () => this.#options.layout.verifyRequestFile(this.#options.config.omniPaxos.pid),
    (isThorough) => this.#host.dataFiles.checkNow(isThorough),
  );
  readonly damaged: DamagedNode;
  readonly #backups: BackupWatch;
  readonly #loopDelay = new LoopDelay();
  readonly #watch: SymptomWatch;
  readonly #zones: ZoneWatch;
  readonly #startedAtMs = nodeClock.nowMs();
  readonly #recovered: RecoveredStatus | null;
  #isStopping = false;
  #isContinued = false;

  /** Opens and locks the data. The node neither sends nor listens until `start` is called. */
  static async open(options: ServerNodeOptions): Promise<ServerNode> {
    const { layout, config, logger, clusterId } = options;
    // A retired node must not even recover its log, which rewrites the last segment (D48).
    const retirement = new Retirement({
      fileSystem: nodeFileSystem,
      layout,
      pid: config.omniPaxos.pid,
      logger,
    });
    const syncDurations = new Histogram();
    const observer = new DiskWatch();
    const onSync = (durationMs: number): void => syncDurations.record(durationMs);
    const disk = new FaultyDisk({ clock: nodeClock, scheduler: nodeScheduler });
    const storage = await openNodeStorage({
      layout,
      config,
      clusterId,
      logger,
      disk,
      onSync,
      observer,
    });
    const node = new ServerNode(
      options,
      { storage, disk, retirement },
      { syncDurations, observer },
    );
    const members = node.#replica.configuration?.members ?? [];
    await node.#network?.loadCredentials([
      ...members,
      ...(node.#replica.isMember ? [] : config.omniPaxos.peers),
    ]);
    return node;
  }

  private constructor(
    options: ServerNodeOptions,
    { storage, disk, retirement }: OpenedData,
    { syncDurations, observer }: { syncDurations: Histogram; observer: DiskWatch },
  ) {
    const { config, logger } = options;
    this.#options = options;
    this.#memory = this.#buildMemory();
    this.#storage = storage;
    this.#disk = disk;
    this.#recovered = describeRecovery(storage);
    this.#backups = new BackupWatch({
      path: options.layout.backupTimesFile(config.omniPaxos.pid),
      stateMachine: this.#stateMachine,
      kept: storage.keptLog.segments,
      wallMs: () => Date.now(),
    });
    this.#installation = new InstallationWatch({
      find: findIssuer,
      scheduler: nodeScheduler,
      logger,
    });
    this.#agreement = this.#buildAgreement();
    this.#host = this.#buildHost();
    this.#replica = this.#host.replica;
    // A node that is alone in its directory has no serving node to yield to.
    if (!this.#replica.isMember && options.layout.pids().length > 1) this.#lowPriorityStart.begin();
    this.#expectations = this.#buildExpectations();
    this.#queues = this.#buildQueueWatch();
    this.#authority = this.#buildAuthority();
    this.access = this.#buildAccess();
    this.damaged = this.#buildDamaged();
    this.#founding = options.founding && this.#buildFounding(options.founding);
    this.#damage = options.founding && this.#buildDamageService();
    this.#faults = this.#buildFaults();
    this.#quorum = this.#buildQuorumWatch();
    this.#succession = this.#buildSuccession(retirement);
    this.#network = this.#buildNetwork();
    this.#search = this.#network && this.#buildSearch();
    this.#watchdog = new RunFileWatchdog({
      layout: options.layout,
      pid: config.omniPaxos.pid,
      logger,
      fileSystem: nodeFileSystem,
      scheduler: nodeScheduler,
      runDirectory: options.runDirectory,
      socketServer: this.#host.socketServer,
      onDataGone: (error) => this.#handleDataGone(error),
    });
    this.gateway = new GatewayWatch(this.#options.layout);
    this.#watch = this.#buildWatch(observer);
    this.#zones = this.#buildZones();
    this.monitor = this.#buildMonitor(syncDurations);
    logger.info('data-opened', { ...this.#recovered });
  }

  /** If an older copy has taken the directory's place, the check makes a start reject it (D50). */
  #handleDataGone(error: Error): void {
    this.#storage.repair.check();
    this.#options.onFatal(error);
  }

  /** Resolves to false if the node is already stopping or retiring. */
  async start(): Promise<boolean> {
    this.#memory.held.start();
    this.#replica.start();
    // Load the faults before listening, so that a restart does not bypass an injected fault (N11).
    this.#faults.reload();
    if ((await this.#succession?.start()) === false) return false;
    // Open the port first, because commands treat an answer on the socket as a successful start.
    await this.#network?.listen();
    await this.#host.socketServer.listen();
    if (this.#isStopping) return false;
    this.#host.connect();
    this.#search?.start();
    this.damaged.start();
    this.#writeRunFile();
    this.#watchdog.start();
    this.#authority.keeper.start();
    if (this.#network !== undefined || this.gateway.isChild) this.#installation.start();
    return true;
  }

  get hasQuorum(): boolean {
    return this.#quorum.withoutQuorum === undefined;
  }

  /** Reads the certificate files again, for new connections. */
  reloadCertificates(): void {
    this.#network?.reload();
  }

  /** Notes that the process received SIGCONT, which ends a pause. */
  continued(): void {
    this.#isContinued = true;
  }

  #onTickDelay(lateMs: number): void {
    this.#loopDelay.record(lateMs);
    this.monitor.loopDelays.record(lateMs);
    // Require SIGCONT, because an overloaded machine also makes ticks late.
    const wasPaused = this.#isContinued && lateMs >= this.#options.config.tickMs;
    this.#isContinued = false;
    this.#watch.onTick(lateMs, wasPaused);
    this.#quorum.onTick();
    // A pause closes no connection, and would leave no other trace of an outage. The pauses of a
    // throttled process would flood the log, which already says that the node is starved.
    if (!wasPaused || this.#watch.find('starved') !== undefined) return;
    this.#options.logger.info('resumed', { pausedForMs: Math.round(lateMs) });
  }

  /** Stops gracefully (S1, D20). Rejects if the last write to the disk fails. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#disk.close();
    this.#watchdog.stop();
    this.#queues.stop();
    this.#memory.held.stop();
    this.#installation.stop();
    this.#search?.stop();
    this.damaged.stop();
    this.#authority.keeper.stop();
    this.#succession?.stop();
    await this.#host.stop();
    this.#network?.close();
    await this.#host.socketServer.close();
    this.#options.runDirectory.removeRunFile();
    await this.access.saved;
    await this.#zones.saved;
    await this.#storage.close();
  }

  #buildMemory(): NodeMemory {
    const { layout } = this.#options;
    return new NodeMemory({
      audience: this.#options.audience,
      members: () => this.#replica.configuration?.members,
      // This check must not throw, or the failed disk of another node would stop this one.
      isHere: (member) => existsSync(layout.nodeDataDirectory(member)),
      hasGateway: () => this.gateway.isExpected,
      dataBytes: () => this.#stateMachine.memoryUse.totalBytes + this.#replica.flushedBytes,
    });
  }

  #buildAgreement(): RescueAgreement {
    const { layout, config } = this.#options;
    const { pid } = config.omniPaxos;
    return new RescueAgreement({
      pid,
      fileSystem: nodeFileSystem,
      path: layout.rescuerFile(pid),
      members: () => this.#replica.configuration?.members ?? [],
      hasQuorum: () => this.hasQuorum,
    });
  }

  #buildHost(): NodeHost {
    const { config, layout, clusterId, logger } = this.#options;
    const { pid } = config.omniPaxos;
    const dataPath = layout.nodeDataDirectory(pid);
    return new NodeHost({
      clusterId,
      protocol: config.omniPaxos,
      tickMs: config.tickMs,
      redis: (context) => new RedisService(context, { workLimit: config.redisWorkLimit, scrypt }),
      machine: undefined,
      hasJoined: readMembershipFile(nodeFileSystem, dataPath)?.isJoining === true,
      storage: this.#storage,
      dataPath,
      servesMemory: true,
      countsDowntime: config.countsDowntime !== false,
      stateMachine: this.#stateMachine,
      memoryBudget: this.#memory.budget,
      audience: this.#options.audience,
      socketPath: layout.socketPath(pid),
      hasPort: config.network !== undefined,
      endpointOf: (peer) => this.access.endpointOf(peer) ?? this.#watchdog.endpointOf(peer),
      credentials: () => this.#network?.credentials,
      gate: (caller) => {
        const decision = this.access.gate(caller);
        this.#lockouts.noteDecision(caller, decision);
        return decision;
      },
      onOutdatedClient: (...rejected) => this.#lockouts.noteOutdated(...rejected),
      services: {
        onRequest: watchFirstUse(this.#options.layout.unusedFile),
        meter: this.#requests,
        metrics: (showsOthers) => this.monitor.metrics(showsOthers),
        gateways: this.#reportedGateways,
        traffic: this.#traffic,
        whyWaiting: () => this.#founding?.whyWaiting,
        members: () => this.access.members(),
        invite: (invitation) => this.access.invitations.create(invitation),
        authority: {
          rotate: (phaseIdx) => this.#authority.rotate(phaseIdx),
          renewalStatus: (serial) => this.#authority.renewalStatus(serial),
        },
        exceedsQuota: (operation) =>
          this.#stateMachine.store.exceedsQuota(operation, this.#stateMachine.appliedIdx) &&
          this.#replica.status().isServing,
        describeStatus: (seesAll, credential) => this.#describeStatus(seesAll, credential),
        describeEvents: () => logger.describe(),
        newDownload: () =>
          new SnapshotDownload(dataPath, nodeScheduler, () =>
            this.#replica.snapshots?.fromMemory(),
          ),
        reloadFaults: () => this.#faults.reload(),
        backups: this.#backups,
        agreeToRescue: (request) => this.#agreement.agree(request),
      },
      checkNextMembers: (members) => this.access.checkNextMembers(members),
      handlers: this.#hostHandlers(),
      logger,
    });
  }

  #hostHandlers(): NodeHostHandlers {
    const { onFatal } = this.#options;
    return {
      onEvent: (event) => {
        if (event.kind === 'leaderKnown') this.monitor.leaderKnown(event.ballot);
        const hasLearned = event.kind === 'decidedTransfer' && event.isLast;
        if (hasLearned || this.#replica.isMember) this.#lowPriorityStart.end();
      },
      onTurnEnd: () => this.access.onTurnEnd(),
      onPeerUp: (peer) => {
        this.access.linkUp(peer);
        this.#zones.linkUp(peer);
        this.#agreement.onPeerUp(peer);
      },
      onNarrowed: (survivors) => this.#succession?.onNarrowed(survivors),
      onZoneNotice: (from, body) => this.#zones.receive(from, body),
      onAnnouncement: (from, body) => this.access.receiveAnnouncement(from, body),
      onRejected: (_peer, reason, message) => {
        if (reason === 'removed') onFatal(new OmnikvError('OMNIKV_NODE_REMOVED', message));
      },
      onTickDelay: (lateMs) => this.#onTickDelay(lateMs),
      onFatal,
    };
  }

  #buildAccess(): NodeAccess {
    const { layout, clusterId, config, founding, logger } = this.#options;
    return new NodeAccess({
      layout,
      clusterId,
      config,
      replica: this.#replica,
      stateMachine: this.#stateMachine,
      links: this.#host.links,
      admission: founding && admitByAddress(founding.members),
      issuerGate: (caller) => this.#authority.gate(caller),
      lacksKey: () => this.#authority.keeper.lacksKey,
      onChange: () => {
        this.#host.socketServer.recheck();
        nodeScheduler.defer(() => this.#authority.keeper.poll());
      },
      logger,
    });
  }

  #buildAuthority(): NodeAuthority {
    const { layout, clusterId, config, logger } = this.#options;
    return new NodeAuthority({
      audit: this.#host.audit,
      layout,
      clusterId,
      pid: config.omniPaxos.pid,
      replica: this.#replica,
      stateMachine: this.#stateMachine,
      network: () => this.#network,
      addressOf: (peer) => {
        const endpoint = this.access.endpointOf(peer);
        return endpoint && formatEndpoint(endpoint);
      },
      gatewayReport: () => this.gateway.status()?.report,
      beforeReissue: () => this.#succession?.keepCertificate(),
      onFilesChanged: (hasLostTrust) => {
        this.access.invitations.forgetAuthority();
        if (!hasLostTrust) return;
        this.#host.socketServer.recheck();
        // The gate sees only inbound connections, and the old authority admitted outbound ones too.
        for (const { pid } of this.access.loggedMembers())
          if (this.access.endpointOf(pid) !== undefined) this.#host.links.reset(pid);
      },
      logger,
    });
  }

  #buildFounding({ members }: FoundingSettings): FoundingService {
    const { pid } = this.#options.config.omniPaxos;
    return new FoundingService({
      members,
      pid,
      isFounder: nodeFileSystem.status(this.#options.layout.founderFile(pid)) !== undefined,
      replica: this.#replica,
      stateMachine: this.#stateMachine,
      access: this.access,
      isConnected: (peer) => this.#host.links.isUp(peer),
      wallMs: () => Date.now(),
      logger: this.#options.logger,
    });
  }

  #buildFaults(): FaultLoader {
    const { config, layout, logger } = this.#options;
    return new FaultLoader({
      pid: config.omniPaxos.pid,
      path: layout.linksFile,
      logger,
      fileSystem: nodeFileSystem,
      links: this.#host.links,
      disk: this.#disk,
      epochMs: () => Date.now(),
    });
  }

  #buildDamaged(): DamagedNode {
    return new DamagedNode({
      clusterId: this.#options.clusterId,
      pid: this.#options.config.omniPaxos.pid,
      host: this.#host,
      access: this.access,
      endpointOf: (peer) => this.access.endpointOf(peer) ?? this.#watchdog.endpointOf(peer),
      credentials: () => this.#network?.credentials,
      scheduler: nodeScheduler,
    });
  }

  #buildDamageService(): DamageService {
    const { clusterId, config, logger } = this.#options;
    return new DamageService({
      clusterId,
      pid: config.omniPaxos.pid,
      replica: this.#replica,
      readRoster: () => this.access.readState(),
      invite: (purpose, replaces) => this.#founding!.invite(purpose, replaces),
      isConnected: (peer) => this.#host.links.isUp(peer),
      clock: nodeClock,
      logger,
    });
  }

  #buildWatch(disk: DiskWatch): SymptomWatch {
    const { runDirectory, logger } = this.#options;
    return new SymptomWatch({
      disk,
      replica: this.#replica,
      clock: nodeClock,
      cpuMs: () => {
        const { user, system } = process.cpuUsage();
        return (user + system) / 1_000;
      },
      cpuQuota: () => machine.cpuQuota(),
      onStarved: (isStarved) => runDirectory.markStarved(isStarved),
      logger,
    });
  }

  #buildZones(): ZoneWatch {
    const { config, layout, logger } = this.#options;
    const { pid } = config.omniPaxos;
    return new ZoneWatch({
      pid,
      zone: config.zone,
      path: layout.zonesFile(pid),
      fileSystem: nodeFileSystem,
      files: nodeAsyncFiles,
      replica: this.#replica,
      links: this.#host.links,
      logger,
    });
  }

  #buildExpectations(): ExpectationWriter {
    return new ExpectationWriter({
      stateMachine: this.#stateMachine,
      requests: new OwnRequests(this.#replica, nodeRandom),
      clock: nodeClock,
      wallMs: () => Date.now(),
    });
  }

  #buildQueueWatch(): QueueWatch {
    return new QueueWatch({
      stateMachine: this.#stateMachine,
      isServing: () => this.#replica.status().isServing && !this.#replica.isLoading,
      watchCommands: (listener) => this.#replica.watchCommands(listener),
      expectations: this.#expectations,
      showsNames: this.#options.config.showsQueueNames === true,
      clock: nodeClock,
      wallMs: () => Date.now(),
      scheduler: nodeScheduler,
      logger: this.#options.logger,
    });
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
      links: this.#host.links,
      socketServer: this.#host.socketServer,
      network: this.#network,
      founding: this.#founding,
      damaged: this.damaged,
      replacedAtMs: this.#options.replacedAtMs,
      gateway: this.gateway,
      reportedGateways: this.#reportedGateways,
      expectations: this.#expectations,
      queues: this.#queues,
      authority: () => this.#authority.status(),
      lockouts: this.#lockouts,
      backups: this.#backups,
      archiver: new ArchiverWatch(this.#options.layout),
      requests: this.#requests,
      memoryBudget: this.#memory.budget,
      syncDurations,
      watch: this.#watch,
      zones: this.#zones,
      quorum: this.#quorum,
      succession: this.#succession,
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
      pskServices: this.#offerByKey(),
      handshakeLimit: tlsHandshakeLimit(machine.openFileLimit()),
      socketServer: this.#host.socketServer,
      routeTo: (pid, caller) => this.access.routeTo(pid, caller),
      callServices: [...this.#authority.services, ...this.#succession!.services],
      onLockedOut: (caller, { detail, claimed }) =>
        this.#lockouts.record(caller, detail, causeOfLockout(claimed, this.#stateMachine), claimed),
      onAccepted: (identity) => this.#lockouts.noteAccepted(identity),
      logger,
    });
  }

  #offerByKey(): PskService[] {
    const { founding } = this.#options;
    const { audit } = this.#host;
    const redemption = offerByKey(PORT_SERVICES.redemption, this.access.invitations, audit);
    if (founding === undefined) return [redemption];
    const offer = withToken(founding.key, audit);
    return [
      redemption,
      offer(PORT_SERVICES.founding, this.#founding!),
      offer(PORT_SERVICES.enrolment, this.access.enrolmentService()),
      offer(PORT_SERVICES.damage, this.#damage!),
    ];
  }

  #buildQuorumWatch(): QuorumWatch {
    const { omniPaxos, tickMs } = this.#options.config;
    const roundMs = omniPaxos.electionTickTimeout * tickMs;
    return new QuorumWatch({
      status: () => this.#replica.status(),
      clock: nodeClock,
      wallMs: () => Date.now(),
      electionMs: Math.max(ORDINARY_ELECTION_MS, ORDINARY_ELECTION_ROUNDS * roundMs),
    });
  }

  #buildSuccession(retirement: Retirement): OtherClusters | undefined {
    const { config, layout, clusterId, onFatal, logger } = this.#options;
    if (config.network === undefined) return undefined;
    const { links, socketServer } = this.#host;
    return new OtherClusters({
      layout,
      clusterId,
      pid: config.omniPaxos.pid,
      address: formatEndpoint(config.network.advertise),
      configuration: () => this.#replica.configuration,
      members: () => this.access.loggedMembers(),
      isCut: (peer) => links.faultTo(peer)?.isCut === true,
      isRemote: (peer) => this.access.endpointOf(peer) !== undefined,
      isTaken: (peer) => links.failedDial(peer)?.isUntrusted === true,
      stateMachine: this.#stateMachine,
      retirement,
      gatewayCount: () =>
        this.#reportedGateways.list().filter((each) => !each.isStopped).length +
        Number(this.gateway.isExpected),
      steadyForMs: () => this.#quorum.steadyForMs,
      network: () => this.#network!,
      onRetiring: (successor) => {
        retirement.store(successor);
        // The memory may have writes that the successor lacks, and a backup must still connect.
        if (this.damaged.withdraw()) return;
        links.close();
        socketServer.stopAccepting();
        this.#replica.refuseNew();
      },
      onRetired: (successor) => {
        const error = retirement.errorFor(successor);
        if (this.damaged.isWithdrawn) logger.error('retired', { reason: error.message });
        else onFatal(error);
      },
      audit: this.#host.audit,
      logger,
    });
  }

  #buildSearch(): PeerSearch {
    return new PeerSearch({
      clusterId: this.#options.clusterId,
      seeds: this.#options.seeds,
      links: this.#host.links,
      knownAddresses: () => this.access.knownAddresses(),
      credentials: () => this.#network?.credentials,
      onFound: (peer, address) => this.access.found(peer, address),
      scheduler: nodeScheduler,
    });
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
      ports: [config.network?.listen.port, config.http?.port].filter((port) => port !== undefined),
      stopsForRescue: true,
      restartsInPlace: this.#options.restartsInPlace?.(),
    });
  }

  #describeStore(): StoreStatus {
    const { level, store } = this.#stateMachine;
    const { keyCount, expiringKeyCount, ticketCount, usedBytes, quotaBytes, redis } = store;
    const { longPollCount } = this.#replica;
    return {
      level,
      keyCount: keyCount + redis.keyCount,
      expiringKeyCount: expiringKeyCount + redis.expiringCount,
      ticketCount,
      longPollCount,
      usedBytes,
      quotaBytes: quotaBytes ?? null,
      eviction: Object.fromEntries(policiesOf(redis)),
      evictableBytes: store.evictable.sizeBytes,
      evictedKeyCount: evictedKeyCountOf(redis),
      replacement: replacementStatusOf(redis),
    };
  }

  #describeMemory(): NodeStatus['memory'] {
    const use = this.#stateMachine.memoryUse;
    const { heapBytes, totalBytes, excessBytes = 0 } = this.#memory.budget();
    const budgetBytes = Math.max(totalBytes - excessBytes, 1);
    return use.heapBytes / heapBytes > use.totalBytes / budgetBytes
      ? { usedBytes: use.heapBytes, budgetBytes: heapBytes }
      : { usedBytes: use.totalBytes, budgetBytes };
  }

  #describeArchive(seesAll: boolean): NodeStatus['archive'] {
    const { archive } = this.#backups;
    if (seesAll || archive === null) return archive;
    const archives = archive.archives?.map((each) => ({
      ...each,
      location: undefined,
      outdatedPlaces: undefined,
    }));
    return { ...archive, location: undefined, archives };
  }

  #describeConditions(seesAll: boolean): NodeCondition[] {
    const { clusterId, replacedAtMs } = this.#options;
    const own = conditionsOf({
      clusterId,
      whyNotListening: this.#network?.whyWaiting,
      whyNotInstalled: this.#installation.problem,
      rivals: this.#succession?.rivals ?? [],
      replacedAtMs,
      damagedPeers: this.#damage?.damagedPeers ?? [],
      lockouts: seesAll ? this.#lockouts.list() : [],
      nowMs: Date.now(),
    });
    return [...own, ...this.#host.dataFiles.conditions, ...this.#replica.conditions];
  }

  #describePredecessors(): Pick<NodeStatus, 'predecessors' | 'archivePredecessors' | 'retires'> {
    const { redis } = this.#stateMachine.store;
    const [replaced, archived] = [predecessorsOf(redis), archivePredecessorsOf(redis)];
    return {
      predecessors: replaced.length === 0 ? undefined : replaced.map(({ clusterId }) => clusterId),
      archivePredecessors: archived.length === 0 ? undefined : archived,
      retires: replaced.length === 0 ? undefined : (this.#succession?.retires ?? []),
    };
  }

  #describeStatus(seesAll: boolean, credential: string): string {
    const { config, version } = this.#options;
    const isLoading = this.#stateMachine.appliedIdx < this.#replica.appliedIdx;
    const conditions = this.#describeConditions(seesAll);
    const status: NodeStatus = {
      fileCheckAgeMs: this.#fileCheck.poll(),
      ...this.#host.dataFiles.progress,
      backupFileAgeMs: this.#backups.fileAgeMs,
      memoryBytes: residentBytes(),
      memory: isLoading ? undefined : this.#describeMemory(),
      ...describeProtocol(this.#replica.status(), {
        links: this.#host.links,
        watch: this.#watch.peers,
        zones: this.#zones,
        tickMs: config.tickMs,
      }),
      osPid: process.pid,
      state: 'running',
      appliedIdx: this.#replica.appliedIdx,
      uptimeMs: Math.round(nodeClock.nowMs() - this.#startedAtMs),
      version,
      highestLevel: HIGHEST_LEVEL,
      configDigest: config.digest,
      zone: config.zone,
      leaderPriority: config.omniPaxos.leaderPriority,
      leaderZone: config.leaderZone,
      preferredLeader: this.#replica.preferredLeader,
      relaysThrough: this.#replica.relaysThrough ?? null,
      configuration: this.#replica.configuration ?? null,
      fetched: this.#replica.snapshots?.fetched ?? null,
      noRoomForBytes: this.#replica.snapshots?.noRoomForBytes,
      snapshotIdx: this.#storage.state().snapshotIdx,
      snapshotDigests: seesAll ? this.#replica.snapshots?.digests.status : undefined,
      isLoading,
      recovered: this.#recovered,
      store: isLoading ? undefined : this.#describeStore(),
      archive: isLoading ? undefined : this.#describeArchive(seesAll),
      undoableFlush: isLoading ? undefined : undoFilesOf(this.#storage.keptLog).undoable(),
      withoutQuorum: this.#quorum.withoutQuorum,
      isDiskFull: this.#replica.isDiskFull,
      whyNotListening: this.#network?.whyWaiting,
      damagedPeers: this.#damage?.damagedPeers,
      redis: this.gateway.status(),
      reportedGateways: seesAll ? this.#reportedGateways.list() : undefined,
      expectsGateway: (!isLoading && expectsGateway(this.#stateMachine)) || undefined,
      stuckQueueCount: seesAll ? this.#queues.stuckCount : undefined,
      clientTraffic: this.#traffic.list(seesAll ? undefined : credential),
      assertionFailureCount: this.#replica.assertions.count,
      authority: this.#authority.status(),
      ...(isLoading ? undefined : this.#describePredecessors()),
      conditions,
      warnings: conditions.map(warningOf),
      loopDelay: this.#loopDelay.summary(),
      symptoms: this.#watch.symptoms,
      disk: this.#storage.diskSpace,
      diskFault: this.#disk.fault,
      digest: isLoading || !seesAll ? undefined : this.#digest.read(this.#replica.isAtRest),
    };
    return JSON.stringify(status);
  }
}

function describeRecovery(storage: PersistentStorage<Uint8Array>): RecoveredStatus | null {
  if (!storage.isUsed) return null;
  const { decidedIdx, acceptedIdx } = storage.state();
  return { decidedIdx, acceptedIdx, tornBytes: storage.tornBytes };
}
