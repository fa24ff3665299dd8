/**
 * The composition root, which connects a replica to its peers, its clients and the real clock. The
 * store's server and `replicate` both run their node through it.
 *
 * It touches nothing that belongs to the process as a whole, such as signals or priorities. The
 * owner opens the storage before building a host, and closes it last, so that a stopping node never
 * overlaps with its replacement (D20, N3). The owner also decides where `socketServer` listens.
 */

import { recoverNodes, type Audience } from '../../base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../base/errors.ts';
import type { OmniPaxosConfig } from '../../log/config/omnipaxos-config.ts';
import { formatEndpoint, type Endpoint } from '../../base/endpoint.ts';
import type { Credentials } from '../../transport/credentials.ts';
import type { KvStateMachine } from '../../store/kv/index.ts';
import { MAX_INIT_NODES, SHUTDOWN_DRAIN_MS } from '../../base/limits.ts';
import type { Membership } from '../../base/membership.ts';
import type { ProtocolEvent } from '../../log/omnipaxos/omnipaxos.ts';
import { hostTimeReader } from '../../base/platform/host-time.ts';
import { machine } from '../../base/platform/machine.ts';
import { AuditLog } from '../../base/platform/audit-log.ts';
import { nodeClock } from '../../base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../base/platform/node/node-random.ts';
import { nodeScheduler } from '../../base/platform/node/node-scheduler.ts';
import { nodeSocketFiles } from '../../base/platform/node/socket-file.ts';
import type { Logger } from '../../base/platform/ports/index.ts';
import type { ReplicaOptions } from '../replica/replica-options.ts';
import { Replica } from '../replica/replica.ts';
import type { Refusal } from '../replica/requests/request.ts';
import { DEFAULT_RETURN_TIMING } from '../replica/requests/return-wait.ts';
import { TickDriver } from '../replica/tick-driver.ts';
import { ClockFile } from '../replica/time/clock-file.ts';
import type { PersistentStorage } from '../../log/storage/index.ts';
import type { AccessGate } from '../../transport/access-gate.ts';
import { connectionLimits, tlsHandshakeLimit } from '../../transport/connection-limits.ts';
import { PeerLinks, type PeerLinksHandlers } from '../../transport/peer-links.ts';
import { SocketServer, type Guests, type OnOutdatedClient } from '../../transport/socket-server.ts';
import type { Reconfiguration } from '../../store/wire/client-messages.ts';
import { versionOfLevel } from '../../store/wire/handshake-codec.ts';
import { commandStopSigns } from '../../store/wire/index.ts';
import { ENTRY_COMPARISON } from '../../log/wire/peer-codec.ts';
import { abandon } from './abandonment.ts';
import { MemberAudit } from './member-audit.ts';
import { ClientService, type ClientServiceOptions } from './client-service.ts';
import { DataFileWatch } from './data-file-watch.ts';
import { ForkMark } from './fork-mark.ts';
import {
  canRelayTo,
  canSendChunkTo,
  receiveFromPeer,
  receiveRelay,
  sendRelay,
  sendToPeers,
} from './peer-messages.ts';

/** How the host informs its owner. No handler is called during the constructor. */
export interface NodeHostHandlers extends Pick<
  PeerLinksHandlers,
  'onAnnouncement' | 'onZoneNotice' | 'onRejected'
> {
  readonly onEvent: (event: ProtocolEvent) => void;
  /** Called after the last response of each turn, in which the replica handles a batch of input. */
  readonly onTurnEnd: () => void;
  readonly onPeerUp?: (peer: number) => void;
  /** Called when the node has begun to abandon all members but these. */
  readonly onNarrowed?: (survivors: readonly number[]) => void;
  /** Called with the delay of each tick that a timer delivered. */
  readonly onTickDelay?: (lateMs: number) => void;
  /** Called once, when the replica has stopped because of an error (D17). */
  readonly onFatal: (error: unknown) => void;
}

export interface NodeHostOptions {
  /** The cluster id, as 32 hexadecimal digits. */
  readonly clusterId: string;
  /** The id in the handshakes, if it is not `clusterId` (F13). */
  readonly handshakeId?: string;
  readonly guests?: Guests | undefined;
  readonly protocol: OmniPaxosConfig;
  readonly tickMs: number;
  /** The reader of the advice in this node's rejections. */
  readonly audience: Audience;
  /** Whether the node was added to a running cluster, as opposed to being an initial member. */
  readonly hasJoined: boolean;
  /** Further nodes to dial while this one is not a member, because its first peers may all be gone. */
  readonly contacts?: readonly number[];
  readonly storage: PersistentStorage<Uint8Array>;
  /** The directory of `storage`. */
  readonly dataPath: string;
  /** Whether time in which no leader serves counts for TTLs (V12). */
  readonly countsDowntime: boolean;
  /** Whether a backup can read the state from memory, which is a reason to outlive the log (D50). */
  readonly servesMemory?: boolean;
  readonly stateMachine: KvStateMachine;
  readonly redis: ReplicaOptions['redis'];
  readonly machine: ReplicaOptions['machine'];
  readonly memoryBudget?: ReplicaOptions['memoryBudget'];
  /** Where `socketServer.listen` listens. Empty for an embedded node that has only a TLS port. */
  readonly socketPath: string;
  /** Whether the owner opens a TLS port, whose handshakes need file descriptors too. */
  readonly hasPort: boolean;
  readonly endpointOf: (peer: number) => Endpoint | undefined;
  readonly credentials: () => Credentials | undefined;
  readonly gate: AccessGate;
  readonly onOutdatedClient?: OnOutdatedClient;
  /** The answers to the requests that depend on the owner. */
  readonly services: Omit<
    ClientServiceOptions,
    'replica' | 'audit' | 'memberAudit' | 'requestDigest' | 'reconfigure' | 'abandon'
  >;
  /** May reject a membership change before it is proposed. */
  readonly checkNextMembers?: (members: readonly number[]) => Refusal | undefined;
  readonly handlers: NodeHostHandlers;
  readonly logger: Logger;
}

export class NodeHost {
  readonly replica: Replica;
  readonly links: PeerLinks;
  readonly socketServer: SocketServer;
  /** All services of the node share this log, so that `stop` writes their last counts. */
  readonly audit: AuditLog;
  readonly #memberAudit: MemberAudit;
  readonly #options: NodeHostOptions;
  readonly #clientService: ClientService;
  readonly dataFiles: DataFileWatch;
  readonly #ticks: TickDriver;
  readonly #forkMark: ForkMark;
  /** The feature level (the version of the log's format) for which the links were last checked. */
  #level: number;
  /** Ends the wait for the hand-over in `stop`, which a failed replica would never finish. */
  #endLeaving: (() => void) | undefined;
  /** The error with which `withdraw` has stopped the replica. */
  #withdrawal: Error | undefined;

  constructor(options: NodeHostOptions) {
    this.#options = options;
    this.#forkMark = new ForkMark({
      ...options,
      fileSystem: nodeFileSystem,
      pid: options.protocol.pid,
    });
    this.#level = options.stateMachine.level;
    this.replica = this.#buildReplica();
    this.links = this.#buildLinks();
    this.audit = new AuditLog(options.logger, nodeClock, nodeScheduler);
    this.#memberAudit = new MemberAudit({
      pid: options.protocol.pid,
      log: this.audit,
      scheduler: nodeScheduler,
      configuration: this.replica.configuration,
      addressOf: (pid) => this.#addressOf(pid),
    });
    this.#clientService = new ClientService({
      ...options.services,
      audit: this.audit,
      memberAudit: this.#memberAudit,
      replica: this.replica,
      requestDigest: (atIdx) => this.replica.snapshots?.digests.request(atIdx),
      reconfigure: (change) => this.#reconfigure(change),
      abandon: (request) => {
        const { replica, links } = this;
        const { protocol, tickMs } = options;
        const refusal = abandon({ pid: protocol.pid, tickMs, replica, links }, request);
        if (refusal !== undefined || request.isCheck) return refusal;
        options.logger.warn('configuration-narrowed', { survivors: request.survivors.join() });
        options.handlers.onNarrowed?.(request.survivors);
        return undefined;
      },
    });
    this.socketServer = this.#buildSocketServer();
    this.dataFiles = this.#buildDataFileWatch();
    this.#ticks = new TickDriver({
      tickMs: options.tickMs,
      clock: nodeClock,
      scheduler: nodeScheduler,
      quietTicks: () => this.replica.quietTicks,
      onTicks: (count, lateMs) => {
        if (lateMs !== undefined) options.handlers.onTickDelay?.(lateMs);
        for (let i = 0; i < count; i++) this.replica.tick();
      },
    });
  }

  /** Dials the peers and starts the clock. The replica must be started, and the owner listening. */
  connect(): void {
    this.#updateLinks();
    this.links.start();
    this.#ticks.start();
    this.dataFiles.start(machine.openFileLimit());
  }

  /** Stops the replica gracefully (S1). The owner then closes `socketServer`. */
  async stop(): Promise<void> {
    try {
      // Hand over before rejecting requests, so that clients can continue with the new leader (E8).
      await new Promise<void>((resolve) => {
        this.#endLeaving = resolve;
        this.replica.leave(resolve);
      });
      this.socketServer.stopAccepting();
      this.replica.refuseNew();
      await this.#drained();
    } finally {
      this.replica.stop();
      this.#ticks.stop();
      this.dataFiles.stop();
      this.#memberAudit.close();
      this.audit.close();
    }
  }

  /** Ends the node's part in the protocol for good. Returns false if that would cost its memory now. */
  withdraw(reason: string): boolean {
    if (this.replica.hasFailed) return true;
    if (!this.#canSave || this.replica.isStopping) return false;
    this.#withdrawal = new OmnikvError('OMNIKV_CORRUPT_DATA', reason);
    this.replica.abort(this.#withdrawal);
    return true;
  }

  get #canSave(): boolean {
    const { stateMachine, servesMemory = false } = this.#options;
    return servesMemory && stateMachine.isReadable && !this.replica.isLoading;
  }

  /** Waits briefly for pending requests to be decided. The rest will be answered as unknown. */
  #drained(): Promise<void> {
    const untilMs = nodeClock.nowMs() + SHUTDOWN_DRAIN_MS + this.replica.roundTripMs;
    return new Promise((resolve) => {
      const poll = (): void => {
        const isOver = this.replica.hasFailed || nodeClock.nowMs() >= untilMs;
        if (isOver || this.replica.underWayCount === 0) resolve();
        else nodeScheduler.after(5, poll);
      };
      poll();
    });
  }

  #downtimePorts(): ReplicaOptions['downtime'] {
    const { countsDowntime, dataPath, logger } = this.#options;
    if (!countsDowntime) return undefined;
    return { store: new ClockFile(nodeFileSystem, dataPath, logger), hostTime: hostTimeReader() };
  }

  #buildReplica(): Replica {
    const { protocol, storage, stateMachine, handlers, memoryBudget, logger } = this.#options;
    const consensus = protocol.build<Uint8Array>(storage, {
      areMessagesChecked: true,
      isJoining: this.#options.hasJoined,
      stopSigns: commandStopSigns,
      comparison: ENTRY_COMPARISON,
    });
    consensus.failRecovery();
    return new Replica({
      pid: protocol.pid,
      consensus,
      storage,
      stateMachine,
      ports: { clock: nodeClock, scheduler: nodeScheduler, logger },
      diskRoom: () => storage.diskRoom(),
      keptLog: storage.keptLog,
      spareDisk: () => storage.spareDisk,
      freeLogBytes: () => storage.freeLogBytes(),
      ...(memoryBudget && { memoryBudget }),
      snapshots: { store: storage.snapshots, clusterId: this.#options.clusterId },
      firstRelayId: Math.floor(nodeRandom.fraction() * 2 ** 48),
      versionOf: (peer) => this.links.versionOf(peer),
      audience: this.#options.audience,
      wallMs: () => Date.now(),
      downtime: this.#downtimePorts(),
      leaderReturn: DEFAULT_RETURN_TIMING,
      tickMs: this.#options.tickMs,
      redis: this.#options.redis,
      machine: this.#options.machine,
      canRelayTo: (to) => canRelayTo(this.links, to),
      canSendChunkTo: (to) => canSendChunkTo(this.links, to),
      handlers: {
        onMessages: (messages) => sendToPeers(this.links, messages),
        onRelay: (to, message) => sendRelay(this.links, to, message),
        onBusy: (leader, forMs) => this.#clientService.busyNotices.send(leader, forMs),
        onInput: () => this.#ticks.catchUp(),
        onTurnEnd: () => {
          this.#clientService.flush();
          this.#ticks.review();
          handlers.onTurnEnd();
          if (this.#level !== stateMachine.level) this.#closeOlderLinks();
        },
        onEvent: (event) => {
          if (event.kind === 'configurationEntered') {
            this.#memberAudit.entered(event.configuration);
            this.#updateLinks();
          }
          handlers.onEvent(event);
        },
        onFatal: (error) => this.#handleFailure(error),
      },
    });
  }

  #handleFailure(error: unknown): void {
    const { storage, handlers } = this.#options;
    const cause = this.#withdrawal ?? storage.repair.readError;
    const isStopping = this.#endLeaving !== undefined;
    this.#endLeaving?.();
    if (cause !== undefined && error === cause && this.#canSave && !isStopping)
      this.#withdraw(cause);
    else if (errorIdOf(error) === 'OMNIKV_LOGS_DIFFER')
      handlers.onFatal(this.#forkMark.store(error as OmnikvError));
    else handlers.onFatal(error);
  }

  /**
   * Keeps the process alive after a read of a damaged segment or a call of `withdraw`, because its
   * memory may hold the last copy of the data (D50). The replica may be amid a step, and never runs
   * again: to peers and to pending requests, this is a crash. The node exits once its files are intact.
   */
  #withdraw(cause: Error): void {
    const { storage, handlers, logger } = this.#options;
    logger.error('node-withdrawn', { reason: cause.message });
    nodeScheduler.defer(() => this.socketServer.withdraw());
    this.dataFiles.onChecked = () => {
      const isUnsaved =
        storage.repair.isRepairing ||
        this.replica.conditions.some(({ kind }) => kind === 'snapshotDamaged');
      if (isUnsaved && storage.failure === undefined) return;
      this.dataFiles.stop();
      const message = `the log is intact again, but the node has withdrawn, so it must restart: ${cause.message}`;
      const options = { cause, suggestions: [recoverNodes()] };
      handlers.onFatal(storage.failure ?? new OmnikvError('OMNIKV_IO', message, options));
    };
  }

  #buildDataFileWatch(): DataFileWatch {
    const { replica } = this;
    const { storage } = this.#options;
    return new DataFileWatch(storage.repair, {
      verify: (done) => (replica.snapshots === undefined ? done() : replica.snapshots.verify(done)),
      coversDamage: () =>
        storage.idxAfterDamage !== undefined &&
        !replica.hasFailed &&
        !replica.conditions.some(({ kind }) => kind === 'snapshotDamaged'),
      dropDamage: () =>
        replica.snapshots?.compactVerified(storage.idxAfterDamage!, () => storage.dropDamaged()),
    });
  }

  #buildLinks(): PeerLinks {
    const { protocol, tickMs, endpointOf, credentials, handlers } = this.#options;
    return new PeerLinks({
      pid: protocol.pid,
      clusterId: this.#handshakeId,
      membership: this.#firstMembership,
      lowestVersion: () => this.#lowestPeerVersion,
      endpointOf,
      credentials,
      probeIntervalMs: protocol.electionTickTimeout * tickMs,
      clock: nodeClock,
      scheduler: nodeScheduler,
      random: nodeRandom,
      logger: this.#options.logger,
      handlers: {
        onFrame: (from, body) => receiveFromPeer(this, from, body),
        onRelay: (from, kind, body) => receiveRelay(this, from, { kind, body }),
        onBytes: (from, sizeBytes, openBytes) =>
          this.replica.bytesArrived(from, sizeBytes, openBytes),
        onAnnouncement: (from, body) => handlers.onAnnouncement?.(from, body),
        onZoneNotice: (from, body) => handlers.onZoneNotice?.(from, body),
        onRejected: (peer, reason, message) => handlers.onRejected?.(peer, reason, message),
        onUp: (peer) => {
          handlers.onPeerUp?.(peer);
          this.replica.linkUp(peer);
        },
        onDown: (peer) => this.replica.linkDown(peer),
      },
    });
  }

  #buildSocketServer(): SocketServer {
    const { protocol, socketPath, guests, hasPort, gate, logger } = this.#options;
    // Allow for more peers than are configured, because members may be added at run time.
    const peerCount = Math.max(protocol.peers.length, MAX_INIT_NODES);
    const fileLimit = machine.openFileLimit();
    const forPort = hasPort ? tlsHandshakeLimit(fileLimit) : 0;
    return new SocketServer({
      path: socketPath,
      pid: protocol.pid,
      membership: this.#firstMembership,
      clusterId: this.#handshakeId,
      guests,
      socketFiles: nodeSocketFiles,
      clock: nodeClock,
      scheduler: nodeScheduler,
      logger,
      links: this.links,
      limits: connectionLimits(fileLimit - forPort, peerCount),
      gate,
      onOutdatedClient: this.#options.onOutdatedClient,
      describe: () => ({ appliedIdx: this.replica.appliedIdx, leader: this.replica.leaderHint }),
      onClient: (connection) => this.#clientService.accept(connection),
    });
  }

  #reconfigure(change: Reconfiguration): Refusal | undefined {
    return this.#options.checkNextMembers?.(change.members) ?? this.replica.reconfigure(change);
  }

  /** The lowest protocol version that a peer must have to decode this log (O6). */
  get #lowestPeerVersion(): number {
    return versionOfLevel(this.#options.stateMachine.level);
  }

  /** A node that has just left is no longer listed, but its endpoint is still known. */
  #addressOf(pid: number): string | undefined {
    const { services, endpointOf } = this.#options;
    const listed = services.members().members.find((member) => member.pid === pid);
    if (listed !== undefined) return listed.address;
    const endpoint = endpointOf(pid);
    return endpoint?.kind === 'tcp' ? formatEndpoint(endpoint) : undefined;
  }

  get #handshakeId(): Uint8Array {
    const { clusterId, handshakeId = clusterId } = this.#options;
    return Buffer.from(handshakeId, 'hex');
  }

  #closeOlderLinks(): void {
    this.#level = this.#options.stateMachine.level;
    this.links.resetBelow(this.#lowestPeerVersion);
  }

  /**
   * The configured membership, which the initial members compare in their handshake. Undefined for
   * a node that joined later, because it learned the membership from the log (M12).
   */
  get #firstMembership(): Membership | undefined {
    return this.#options.hasJoined ? undefined : this.#options.protocol.membership;
  }

  /**
   * Connects to all members. A learner (a node that is not a member yet) may know only old ones, so
   * it also dials its configured peers.
   */
  #updateLinks(): void {
    const { protocol, contacts = [] } = this.#options;
    const { pid, peers } = protocol;
    const members = this.replica.configuration?.members ?? [];
    this.links.keepWith(members.includes(pid) ? members : [...members, ...peers, ...contacts]);
  }
}
