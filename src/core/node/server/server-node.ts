/**
 * A node of the key-value store: the host (node-host.ts) with the store's files, and the parts that
 * the features add to it (node-feature.ts).
 *
 * The order matters. Startup goes from the data directory and its lock to membership, protocol,
 * socket and run file (through which CLI commands find the process), so nothing is sent before the
 * data is validated. Shutdown closes the sockets, removes the run file, closes the storage and
 * releases the lock last (D20), so that a stopping node never overlaps with its replacement (N3).
 */

import { existsSync } from 'node:fs';

import { assert } from '../../base/assert.ts';
import { OmnikvError } from '../../base/errors.ts';
import { ORDINARY_ELECTION_MS, ORDINARY_ELECTION_ROUNDS } from '../../base/limits.ts';
import { machine } from '../../base/platform/machine.ts';
import { setLateFlags } from '../../base/platform/memory/start-flags.ts';
import { nodeClock } from '../../base/platform/node/node-clock.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import { nodeRandom } from '../../base/platform/node/node-random.ts';
import { nodeScheduler } from '../../base/platform/node/node-scheduler.ts';
import { readMembershipFile, type PersistentStorage } from '../../log/storage/index.ts';
import { KvStateMachine } from '../../store/kv/index.ts';
import type { AnswerTo } from '../../store/wire/requests.ts';
import type { Replica } from '../replica/replica.ts';
import type { RequestHandlers } from './client-service.ts';
import { Exposition } from './exposition.ts';
import { FaultLoader } from './fault-loader.ts';
import { FaultyDisk } from './faulty-disk.ts';
import { FirstLoad } from './first-load.ts';
import { LowPriorityStart } from './low-priority-start.ts';
import { NodeMemory } from './memory-budget.ts';
import type {
  NodeContext,
  NodeFeature,
  NodePart,
  NodeSetup,
  RemoteAccess,
} from './node-feature.ts';
import { NodeHost } from './node-host.ts';
import { openNodeStorage } from './node-storage.ts';
import { QuorumWatch } from './quorum-watch.ts';
import { RequestMeter } from './request-meter.ts';
import { RunFileWatchdog } from './run-file-watchdog.ts';
import { SnapshotDownload } from './snapshot-download.ts';
import { StatusReport } from './status.ts';

export class ServerNode {
  readonly #node: NodeContext;
  readonly #parts: readonly NodePart[];
  readonly #remote: RemoteAccess | undefined;
  readonly #disk: FaultyDisk;
  readonly #memory: NodeMemory;
  readonly #faults: FaultLoader;
  readonly #watchdog: RunFileWatchdog;
  readonly #status: StatusReport;
  readonly #firstLoad = new FirstLoad(() => setLateFlags('node', 'busy'));
  #isStopping = false;
  #isContinued = false;

  /** Opens and locks the data. The node neither sends nor listens until `start` is called. */
  static async open(setup: NodeSetup, features: readonly NodeFeature[]): Promise<ServerNode> {
    for (const feature of features) feature.beforeOpen?.(setup);
    const disk = new FaultyDisk({ clock: nodeClock, scheduler: nodeScheduler });
    let syncs: NodePart['syncs'] = undefined;
    const storage = await openNodeStorage({
      ...setup,
      disk,
      onSync: (durationMs) => syncs?.onSync(durationMs),
      observer: {
        syncBegan: (atMs, sizeBytes, isOnLoop) => syncs?.syncBegan(atMs, sizeBytes, isOnLoop),
        syncEnded: (atMs) => syncs?.syncEnded(atMs),
      },
    });
    const node = new ServerNode(setup, features, storage, disk);
    syncs = node.#parts.find((part) => part.syncs !== undefined)?.syncs;
    for (const part of node.#parts) await part.open?.();
    return node;
  }

  private constructor(
    setup: NodeSetup,
    features: readonly NodeFeature[],
    storage: PersistentStorage<Uint8Array>,
    disk: FaultyDisk,
  ) {
    const { pid, clusterId, layout, config, audience, runDirectory, logger } = setup;
    const { fail } = setup.process;
    const dataPath = layout.nodeDataDirectory(pid);
    const { decidedIdx, acceptedIdx } = storage.state();
    const { isUsed, tornBytes } = storage;
    const recovered = isUsed ? { decidedIdx, acceptedIdx, tornBytes } : null;
    const stateMachine = new KvStateMachine((nodeRandom.fraction() * 2 ** 32) | 0);
    const meter = new RequestMeter(nodeClock);
    const lowPriorityStart = new LowPriorityStart({ machine, scheduler: nodeScheduler });
    const endpointOf = (peer: number) =>
      this.#remote?.endpointOf(peer) ?? this.#watchdog.endpointOf(peer);
    // The parts need the host, so these are filled in below. The host calls none of them before `start`.
    const parts: NodePart[] = [];
    const handlers: RequestHandlers = {};
    const requestListeners: NonNullable<NodePart['onRequest']>[] = [];

    this.#parts = parts;
    this.#disk = disk;
    this.#memory = new NodeMemory({
      audience,
      members: () => replica.configuration?.members,
      // This check must not throw, or the failed disk of another node would stop this one.
      isHere: (member) => existsSync(layout.nodeDataDirectory(member)),
      hasGateway: () => parts.some((part) => part.hasGateway === true),
      dataBytes: () => stateMachine.memoryUse.totalBytes + replica.flushedBytes,
    });
    const host = new NodeHost({
      clusterId,
      protocol: config.omniPaxos,
      tickMs: config.tickMs,
      redis: features.find((feature) => feature.redisPort !== undefined)?.redisPort?.(setup),
      machine: undefined,
      hasJoined: readMembershipFile(nodeFileSystem, dataPath)?.isJoining === true,
      storage,
      dataPath,
      servesMemory: true,
      countsDowntime: config.countsDowntime !== false,
      stateMachine,
      memoryBudget: this.#memory.budget,
      audience,
      socketPath: layout.socketPath(pid),
      hasPort: config.network !== undefined,
      endpointOf,
      credentials: () => this.#remote?.credentials(),
      // Without a port, every caller has passed the permissions of the socket's directory.
      gate: (caller) => this.#remote?.gate(caller) ?? 'accept',
      onOutdatedClient: (...rejected) => this.#remote?.onOutdatedClient(...rejected),
      checkNextMembers: (members) => this.#remote?.checkNextMembers(members),
      services: {
        meter,
        handlers,
        onRequest: (body) => {
          for (const listener of requestListeners) listener(body);
        },
        whyWaiting: () => this.#remote?.whyWaiting(),
        members: () => this.#remote?.members() ?? localMembers(replica),
        metrics: (seesAll) => this.#metrics(seesAll),
        describeStatus: (seesAll, credential) => this.#status.describe(seesAll, credential),
        describeEvents: () => logger.describe(),
        newDownload: () =>
          new SnapshotDownload(dataPath, nodeScheduler, () => replica.snapshots?.fromMemory()),
        reloadFaults: () => this.#faults.reload(),
      },
      handlers: {
        onEvent: (event) => {
          for (const part of parts) part.onEvent?.(event);
          const hasLearned = event.kind === 'decidedTransfer' && event.isLast;
          if (hasLearned || replica.isMember) lowPriorityStart.end();
        },
        onTurnEnd: () => this.#remote?.onTurnEnd(),
        onAnnouncement: (from, body) => this.#remote?.onAnnouncement(from, body),
        onPeerUp: (peer) => parts.forEach((part) => part.onPeerUp?.(peer)),
        onNarrowed: (survivors) => parts.forEach((part) => part.onNarrowed?.(survivors)),
        onZoneNotice: (from, body) => parts.forEach((part) => part.onZoneNotice?.(from, body)),
        onRejected: (_peer, reason, message) => {
          if (reason === 'removed') fail(new OmnikvError('OMNIKV_NODE_REMOVED', message));
        },
        onTickDelay: (lateMs) => this.#onTick(lateMs),
        onFatal: fail,
      },
      logger,
    });
    const replica: Replica = host.replica;
    // A node that is alone in its directory has no serving node to yield to.
    if (!replica.isMember && layout.pids().length > 1) lowPriorityStart.begin();
    this.#faults = new FaultLoader({
      pid,
      path: layout.linksFile,
      logger,
      fileSystem: nodeFileSystem,
      links: host.links,
      disk,
      epochMs: () => Date.now(),
    });
    this.#watchdog = new RunFileWatchdog({
      layout,
      pid,
      logger,
      fileSystem: nodeFileSystem,
      scheduler: nodeScheduler,
      runDirectory,
      socketServer: host.socketServer,
      onDataGone: (error) => {
        // If an older copy has taken the directory's place, the check makes a start reject it (D50).
        storage.repair.check();
        fail(error);
      },
    });
    const roundMs = config.omniPaxos.electionTickTimeout * config.tickMs;
    const quorum = new QuorumWatch({
      status: () => replica.status(),
      clock: nodeClock,
      wallMs: () => Date.now(),
      electionMs: Math.max(ORDINARY_ELECTION_MS, ORDINARY_ELECTION_ROUNDS * roundMs),
    });
    this.#node = {
      ...setup,
      storage,
      stateMachine,
      host,
      replica,
      links: host.links,
      quorum,
      meter,
      memoryBudget: this.#memory.budget,
      endpointOf,
      isCurrent: () => !replica.isLoading && quorum.withoutQuorum === undefined,
      metrics: (seesAll) => this.#metrics(seesAll),
    };
    this.#status = new StatusReport(this.#node, parts, disk, recovered);

    const partOf = <Part extends NodePart>(feature: NodeFeature<Part>): Part => {
      const part = parts[features.indexOf(feature)];
      assert(part !== undefined, 'a feature is listed after those that it needs');
      return part as Part;
    };
    for (const feature of features) {
      const part = feature.createPart(this.#node, partOf);
      parts.push(part);
      Object.assign(handlers, part.handlers);
      if (part.onRequest !== undefined) requestListeners.push(part.onRequest);
    }
    this.#remote = parts.find((part) => part.remote !== undefined)?.remote;
    logger.info('data-opened', { ...recovered });
  }

  /** Resolves to false if the node is already stopping or retiring. */
  async start(): Promise<boolean> {
    const { host, replica } = this.#node;
    this.#memory.held.start();
    replica.start();
    // Load the faults before listening, so that a restart does not bypass an injected fault (N11).
    this.#faults.reload();
    for (const part of this.#parts) if ((await part.mayServe?.()) === false) return false;
    // Open the port first, because commands treat an answer on the socket as a successful start.
    await this.#remote?.listen();
    await host.socketServer.listen();
    if (this.#isStopping) return false;
    host.connect();
    this.#writeRunFile();
    this.#watchdog.start();
    for (const part of this.#parts) part.start?.();
    return true;
  }

  /** Reports that the node serves, and that its companions have started. */
  announceStart(): void {
    const { layout, pid, logger } = this.#node;
    logger.info('started', { socket: layout.socketPath(pid) });
    for (const part of this.#parts) part.onStarted?.();
  }

  /** Notes that the process received SIGHUP. */
  reload(): void {
    for (const part of this.#parts) part.reload?.();
  }

  /** Notes that the process received SIGCONT, which ends a pause. */
  continued(): void {
    this.#isContinued = true;
  }

  /** Stops gracefully (S1, D20). Rejects if the last write to the disk fails. */
  async stop(): Promise<void> {
    const { host, runDirectory, storage } = this.#node;
    this.#isStopping = true;
    this.#disk.close();
    this.#watchdog.stop();
    this.#memory.held.stop();
    for (const part of this.#parts) part.stop?.();
    await host.stop();
    this.#remote?.close();
    await host.socketServer.close();
    runDirectory.removeRunFile();
    for (const part of this.#parts) await part.saved;
    await storage.close();
  }

  #onTick(lateMs: number): void {
    const { config, quorum, replica, meter } = this.#node;
    this.#status.loopDelay.record(lateMs);
    // Require SIGCONT, because an overloaded machine also makes ticks late.
    const wasPaused = this.#isContinued && lateMs >= config.tickMs;
    this.#isContinued = false;
    for (const part of this.#parts) part.onTick?.(lateMs, wasPaused);
    quorum.onTick();
    this.#firstLoad.check(nodeClock.nowMs(), replica.appliedIdx + meter.reads.count);
  }

  async #metrics(seesAll: boolean): Promise<string> {
    for (const part of this.#parts) await part.refreshMetrics?.(seesAll);
    const out = new Exposition();
    // The last part builds on all others, so its general metrics come first.
    for (const part of this.#parts.toReversed()) part.writeMetrics?.(out, seesAll);
    return out.toString();
  }

  #writeRunFile(): void {
    const { pid, layout, config, storage, runDirectory, version, process } = this.#node;
    runDirectory.writeRunFile({
      pid,
      ...machine.processes.current(),
      dirId: storage.identity.dirId,
      dataIdentity: nodeFileSystem.status(layout.nodeDataDirectory(pid))?.identity ?? '',
      startedAt: new Date().toISOString(),
      version,
      configDigest: config.digest,
      ports: [config.network?.listen.port, config.http?.port].filter((port) => port !== undefined),
      stopsForRescue: true,
      restartsInPlace: process.restart !== undefined,
    });
  }
}

/** The members of a cluster whose nodes share one directory, and so have no addresses. */
function localMembers({ configuration, appliedIdx, leaderHint }: Replica): AnswerTo<'members'> {
  const pids = (configuration?.members ?? []).toSorted((a, b) => a - b);
  const members = pids.map((pid) => ({ pid, address: undefined, isJoining: false }));
  return { kind: 'members', idx: appliedIdx, leader: leaderHint, members };
}
