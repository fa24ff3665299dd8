/**
 * One node of the simulated cluster: the real storage, consensus, replica and state machine, with a
 * simulated clock, disk and network. There is no TLS, and no check of a client's role.
 *
 * The disk outlives the process. Each run of the process (a "life") begins with the real recovery
 * on whatever the previous one left, and ends with a kill, a power cut or a fail-stop (D17). No
 * code of an earlier life runs afterwards.
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { Command, CommandReply, KvStateMachine } from '../../../core/store/kv/index.ts';
import { REDIS_TRIAL_WORK } from '../../../core/base/limits.ts';
import {
  membershipOf,
  type FlexibleQuorum,
  type Membership,
} from '../../../core/base/membership.ts';
import type { Message } from '../../../core/log/omnipaxos/model/messages.ts';
import type { Storage, StorageBatch } from '../../../core/log/omnipaxos/model/storage-port.ts';
import { OmniPaxos } from '../../../core/log/omnipaxos/omnipaxos.ts';
import type {
  FileSystem,
  Logger,
  Random,
  SyncPace,
} from '../../../core/base/platform/ports/index.ts';
import { Replica } from '../../../core/node/replica/replica.ts';
import type { ReplicaOptions } from '../../../core/node/replica/replica-options.ts';
import { TickDriver } from '../../../core/node/replica/tick-driver.ts';
import {
  bytesCodec,
  createDataDirectory,
  createJoiningDirectory,
  PersistentStorage,
} from '../../../core/log/storage/index.ts';
import type { FileRepair } from '../../../core/log/storage/repair/file-repair.ts';
import { ClockFile } from '../../../core/node/replica/time/clock-file.ts';
import { commandStopSigns, type SideMessage } from '../../../core/store/wire/index.ts';
import { ENTRY_COMPARISON } from '../../../core/log/wire/peer-codec.ts';
import type { CrashSummary } from '../disk/crash.ts';
import { SimulatedDisk } from '../disk/simulated-disk.ts';
import type { DiskEvent } from '../disk/faults.ts';
import type { EventQueue } from '../base/event-queue.ts';
import { openForAudit, type OpenCopy } from '../invariants/disk-audit.ts';
import { NodeShadow } from '../invariants/node-shadow.ts';
import { observeApplies } from '../invariants/observe-applies.ts';
import type { ObservedNode } from '../invariants/observed-node.ts';
import { ObservedStorage, type NamedSnapshot } from '../invariants/observed-storage.ts';
import { Life } from '../base/life.ts';
import type { ClusterPlan, RunPlan } from '../base/plan.ts';
import { seededRandom, type Prng } from '../base/prng.ts';
import { newStore, type NewStateMachine } from '../base/workload.ts';
import { FIRST_WALL_MS, HostClocks } from './host-clocks.ts';
import { keepForUndo } from '../../../core/store/undo/undo-files.ts';
import { OutcomeRecorder } from '../../../features/machine/replica/outcome-recorder.ts';
import {
  RedisService,
  type RedisServiceOptions,
} from '../../../features/redis/replica/redis-service.ts';

const DATA_PATH = '/data';
const CLUSTER_ID = '0123456789abcdef0123456789abcdef';

/**
 * Returns a function that opens the log on a copy of a node's disk, to check what is really durable
 * (disk-audit.ts).
 */
export function copiesOf({ segmentBytes }: ClusterPlan): OpenCopy {
  return ({ pid }, fileSystem) => {
    const identity = { clusterId: CLUSTER_ID, pid };
    return openForAudit({ fileSystem, path: DATA_PATH, identity, logOptions: { segmentBytes } });
  };
}

/** A `refused` node rejected its damaged data at start. A `lost` node is gone, with its disk. */
export type NodeState = 'running' | 'stopped' | 'down' | 'refused' | 'lost';

export interface NodeHandlers {
  readonly onMessages: (node: SimulatedNode, messages: readonly Message<Uint8Array>[]) => void;
  readonly onRelay: (node: SimulatedNode, to: number, message: SideMessage) => void;
  /** Called after every event that the node has handled. */
  readonly afterEvent: (node: SimulatedNode) => void;
  readonly onApplied: (
    node: SimulatedNode,
    index: number,
    command: Command,
    reply: CommandReply,
  ) => void;
  /** The process has loaded a snapshot. */
  readonly onLoaded: (node: SimulatedNode, snapshotIdx: number) => void;
  readonly onNamed: (node: SimulatedNode, snapshot: NamedSnapshot) => void;
  readonly onStopSignCut: () => void;
  readonly onRenamed: (path: string) => void;
  /** Called when the removal of a file has become durable. */
  readonly onRemoved: (node: SimulatedNode, path: string) => void;
  readonly onStarted: (node: SimulatedNode) => void;
  /** Called when the node enters a new configuration. */
  readonly onMembers: (node: SimulatedNode) => void;
  /** Called when the process exits by itself, at start or later. */
  readonly onExit: (node: SimulatedNode, error: unknown) => void;
  readonly onLog: (node: SimulatedNode, event: string, fields: unknown) => void;
  readonly onDiskEvent: (node: SimulatedNode, event: DiskEvent) => void;
}

export interface SimulatedNodeOptions {
  readonly pid: number;
  /** The other initial members. For a joining node, these are the nodes that it contacts first. */
  readonly peers: readonly number[];
  /** Whether the node is added to a cluster that is already running. */
  readonly isJoining: boolean;
  /** The global decided log, as far as it is known. */
  readonly decided: readonly Uint8Array[];
  /** Default: the key-value store. */
  readonly newStateMachine?: NewStateMachine | undefined;
  readonly plan: RunPlan;
  readonly prng: Prng;
  readonly queue: EventQueue;
  readonly handlers: NodeHandlers;
}

/** The components of a running process. */
interface Running {
  readonly life: Life;
  readonly consensus: OmniPaxos<Uint8Array>;
  readonly replica: Replica;
  readonly stateMachine: KvStateMachine;
  readonly membership: Membership | undefined;
  readonly opened: PersistentStorage<Uint8Array>;
  readonly fileSystem: FileSystem;
}

export class SimulatedNode implements ObservedNode {
  readonly pid: number;
  readonly disk: SimulatedDisk;
  readonly shadow: NodeShadow;
  readonly clocks: HostClocks;
  /** How many times the process has been started. */
  life = 0;
  /**
   * True if a disk fault was injected since the last start, so that an I/O error exit is expected.
   */
  hasMetDiskFault = false;
  /**
   * True if the disk was corrupted or destroyed on purpose, so that a failure to start is expected.
   */
  isDamaged = false;
  /** True once the memory limit of a run with a cache no longer applies. */
  hasAmpleMemory = false;
  /**
   * From this index on, the node must serve every entry that it has decided since the first stamp
   * (Y2). An archiver's report, another node's snapshot and a faulty or small disk raise the index.
   */
  keepsFromIdx: number;
  /** The quorum sizes in the node's configuration, which take effect at its next start. */
  flexibleQuorum: FlexibleQuorum | undefined;
  readonly #options: SimulatedNodeOptions;
  readonly #random: Random;
  readonly #syncPace: SyncPace;
  #running: Running | undefined;
  #hasRefused = false;
  #isLost = false;

  constructor(options: SimulatedNodeOptions) {
    const { pid, prng, queue, plan } = options;
    this.#options = options;
    this.pid = pid;
    this.keepsFromIdx = plan.disk.capacityBytes === Infinity ? 0 : Infinity;
    this.flexibleQuorum = options.isJoining ? undefined : plan.cluster.flexibleQuorum;
    this.disk = new SimulatedDisk({
      prng: prng.split('disk'),
      queue,
      plan: plan.disk,
      onEvent: (event) => {
        if (event.kind !== 'spike' && event.kind !== 'crash') this.hasMetDiskFault = true;
        if (this.hasMetDiskFault) this.keepsFromIdx = Infinity;
        options.handlers.onDiskEvent(this, event);
      },
    });
    this.shadow = new NodeShadow(pid, options.decided);
    const rate = plan.cluster.clockRates[pid - 1] ?? 1;
    this.clocks = new HostClocks(queue, rate, prng.split('boot ids').chance(0.8));
    this.#random = seededRandom(prng.split('random'));
    this.#syncPace = drawnSyncPace(prng.split('pace'), plan.disk.quickSyncProbability);
    this.#initialise();
  }

  get state(): NodeState {
    if (this.#isLost) return 'lost';
    if (this.#hasRefused) return 'refused';
    if (this.#running === undefined) return 'down';
    return this.#running.life.isStopped ? 'stopped' : 'running';
  }

  /**
   * Whether the node joined a running cluster, in which case its configuration has no quorum sizes.
   */
  get hasJoined(): boolean {
    return this.#options.isJoining;
  }

  get isAlive(): boolean {
    return this.#running !== undefined;
  }

  get consensus(): OmniPaxos<Uint8Array> {
    return this.#alive().consensus;
  }

  get replica(): Replica {
    return this.#alive().replica;
  }

  /**
   * The membership that the node presents in handshakes. Undefined for a node that joined later.
   */
  get membership(): Membership | undefined {
    return this.#alive().membership;
  }

  /** The peers that this node stays connected to, chosen as in the real server. */
  get keptPeers(): readonly number[] {
    const members = this.replica.configuration?.members ?? [];
    return members.includes(this.pid) ? members : [...members, ...this.#options.peers];
  }

  get stateMachine(): KvStateMachine {
    return this.#alive().stateMachine;
  }

  /** Delivers an event to the process. Does nothing if there is no process. */
  handle(task: (replica: Replica) => void): void {
    const running = this.#running;
    running?.life.run(() => task(running.replica));
  }

  /** Starts a new process on the current contents of the disk. */
  start(): void {
    this.life += 1;
    this.hasMetDiskFault = false;
    const { queue, plan, handlers, pid } = this.#options;
    const life = new Life({
      queue,
      clockRate: plan.cluster.clockRates[pid - 1] ?? 1,
      handle: (event) => {
        event();
        // The event may have ended the process.
        if (!life.isDead) handlers.afterEvent(this);
      },
    });
    try {
      this.#running = this.#run(life);
    } catch (error) {
      life.end();
      this.disk.processDied();
      if (isRefusal(error)) this.#hasRefused = true;
      handlers.onExit(this, error);
      return;
    }
    handlers.onStarted(this);
    life.run(() => this.#alive().replica.start());
    this.#startTicks(life);
  }

  /** Stores a batch before the first start, as the process of an older release would have. */
  prefill(batch: StorageBatch<Uint8Array>): void {
    const { queue, pid, peers } = this.#options;
    const { flexibleQuorum } = this;
    const life = new Life({ queue, clockRate: 1, handle: (event) => event() });
    this.disk.withoutFaults(() => {
      const opened = this.#openStorage(life, this.disk.openLife(), this.#logger());
      const storage = new ObservedStorage(opened, this.shadow);
      storage.holdToMembership(
        pid,
        membershipOf({ configurationId: 1, pid, peers, flexibleQuorum }),
      );
      const position = storage.submit(batch);
      storage.startFlush(() => undefined);
      while (storage.durablePosition < position && queue.step(Infinity));
    });
    life.end();
    this.disk.processDied();
  }

  /** Simulates SIGKILL. Unsynced writes survive in the page cache. */
  kill(): void {
    this.#end();
    this.disk.processDied();
  }

  /** Kills the process and puts all unsynced data at risk. */
  powerCut(): CrashSummary {
    this.#end();
    this.clocks.reboot();
    return this.disk.powerCut();
  }

  /** Kills the process and destroys its disk permanently. */
  lose(): void {
    this.kill();
    this.#isLost = true;
    this.isDamaged = true;
  }

  stop(): void {
    this.#running?.life.stop();
  }

  /** A host without boot ids behaves like macOS, where Node's monotonic clock includes the sleep. */
  suspend(): void {
    if (this.clocks.read().bootId === undefined) this.stop();
    else this.#running?.life.suspend();
  }

  resume(): void {
    this.#running?.life.resume();
  }

  #end(): void {
    this.#running?.life.end();
    this.#running = undefined;
  }

  /**
   * Deletes the chosen files of log/ and snap/, and lets the running node notice that (D50). If
   * `replacementOf` returns bytes, a new and unsynced file with them takes the name.
   */
  deleteFiles(
    isChosen: (path: string) => boolean,
    replacementOf?: (path: string, bytes: Uint8Array) => Uint8Array | undefined,
  ): FileRepair {
    const { opened, fileSystem } = this.#alive();
    const { repair } = opened;
    repair.watch(Infinity);
    for (const directory of repair.directories) {
      const paths = fileSystem.list(directory).map((name) => `${directory}/${name}`);
      for (const path of paths.filter(isChosen)) {
        const bytes = replacementOf?.(path, fileSystem.readFile(path));
        fileSystem.remove(path);
        if (bytes === undefined) continue;
        const copy = fileSystem.open(path, 'create');
        copy.writeSync(bytes, 0);
        copy.close();
      }
      fileSystem.syncDirectory(directory);
    }
    repair.check();
    return repair;
  }

  #alive(): Running {
    if (this.#running === undefined) throw new Error(`node ${this.pid} does not run`);
    return this.#running;
  }

  #run(life: Life): Running {
    const { pid, peers, plan, handlers, isJoining } = this.#options;
    const { cluster } = plan;
    const configuration = { configurationId: 1, pid, peers, flexibleQuorum: this.flexibleQuorum };
    const membership = isJoining ? undefined : membershipOf(configuration);
    const logger = this.#logger();
    const fileSystem = this.#openFiles(life);
    const opened = this.#openStorage(life, fileSystem, logger);
    const { compactedIdx, acceptedIdx } = opened.state();
    this.shadow.newLife(opened.state(), opened.entries(compactedIdx, acceptedIdx));
    const storage = new ObservedStorage(opened, this.shadow, {
      onNamed: (snapshot) => this.#named(snapshot),
      onStopSignCut: handlers.onStopSignCut,
    });
    const consensus = this.#buildConsensus(storage);
    const stateMachine = (this.#options.newStateMachine ?? newStore)(`node ${pid}`);
    observeApplies(stateMachine, {
      onApplied: (index, command, reply) => handlers.onApplied(this, index, command, reply),
      onLoaded: (snapshotIdx) => handlers.onLoaded(this, snapshotIdx),
    });
    const replica = new Replica({
      pid,
      consensus,
      storage,
      stateMachine,
      ports: { clock: life, scheduler: life, logger },
      redis: (context) => new RedisService(context, redisOptionsOf(plan)),
      machine: (context) => new OutcomeRecorder(context),
      diskRoom: () => opened.diskRoom(),
      keptLog: opened.keptLog,
      tickMs: cluster.tickMs,
      leaderReturn: plan.preference?.timing,
      ...(stateMachine.machineName !== undefined && { wallMs: () => FIRST_WALL_MS + life.nowMs() }),
      ...(plan.countsDowntime && this.#downtimeOptions(fileSystem, logger)),
      versionOf: () => Infinity,
      ...optionsForClients(plan, this),
      firstRelayId: this.life * 2 ** 32,
      snapshots: { store: opened.snapshots, clusterId: CLUSTER_ID, distances: cluster.snapshots },
      tableLimits: { sessionLimit: cluster.sessionLimit, oneShotLimit: cluster.oneShotLimit },
      handlers: {
        onMessages: (messages) => handlers.onMessages(this, messages),
        onRelay: (to, message) => handlers.onRelay(this, to, message),
        onTurnEnd: () => undefined,
        onEvent: ({ kind }) => {
          if (kind === 'configurationEntered') handlers.onMembers(this);
        },
        onFatal: (error) => this.#failed(life, error),
      },
    });
    return { life, consensus, replica, stateMachine, membership, opened, fileSystem };
  }

  #buildConsensus(storage: Storage<Uint8Array>): OmniPaxos<Uint8Array> {
    const { pid, peers, plan, isJoining } = this.#options;
    const consensus = new OmniPaxos<Uint8Array>(
      {
        configurationId: 1,
        pid,
        peers,
        flexibleQuorum: this.flexibleQuorum,
        leaderPriority: plan.cluster.leaderPriorities[pid - 1],
        electionTickTimeout: plan.cluster.electionTickTimeout,
        // As on a real node, the codec in wire/ has already validated the messages.
        areMessagesChecked: true,
        isJoining,
        stopSigns: commandStopSigns,
        comparison: ENTRY_COMPARISON,
      },
      storage,
    );
    consensus.failRecovery();
    return consensus;
  }

  #named(snapshot: NamedSnapshot): void {
    if (snapshot.isInstalled) this.keepsFromIdx = Math.max(this.keepsFromIdx, snapshot.snapshotIdx);
    this.#options.handlers.onNamed(this, snapshot);
  }

  #downtimeOptions(fileSystem: FileSystem, logger: Logger): Partial<ReplicaOptions> {
    const store = new ClockFile(fileSystem, DATA_PATH, logger);
    return {
      wallMs: () => this.clocks.read().wallMs,
      downtime: { store, hostTime: () => this.clocks.read() },
    };
  }

  #openFiles(life: Life): FileSystem {
    const { onRenamed, onRemoved } = this.#options.handlers;
    return this.disk.openLife({
      tell: (news) => life.run(news),
      onRenamed,
      onRemoved: (path) => {
        // A removal may have been in flight during `deleteFiles`, and is not to blame for the gap.
        if (this.#running?.opened.repair.isRepairing !== true) onRemoved(this, path);
      },
    });
  }

  #openStorage(life: Life, fileSystem: FileSystem, logger: Logger): PersistentStorage<Uint8Array> {
    const { segmentBytes, tailCacheBytes } = this.#options.plan.cluster;
    const guard = { release: () => neverCalled() };
    return PersistentStorage.openHeld<Uint8Array>(
      {
        path: DATA_PATH,
        logOptions: { segmentBytes },
        codec: bytesCodec,
        identity: { clusterId: CLUSTER_ID, pid: this.pid },
        tailCacheBytes,
        retention: keepForUndo(),
        // No directory lock (D29) is needed, because a node runs only one process at a time.
        ports: {
          fileSystem,
          guard: { acquire: () => neverCalled() },
          random: this.#random,
          scheduler: life,
          logger,
          syncPace: this.#syncPace,
        },
      },
      { guard, directoryIdentity: fileSystem.status(DATA_PATH)?.identity ?? '' },
    );
  }

  #startTicks(life: Life): void {
    const { tickMs } = this.#options.plan.cluster;
    const ticks = new TickDriver({
      tickMs,
      clock: life,
      scheduler: life,
      onTicks: (count) => {
        for (let i = 0; i < count; i++) this.#running?.replica.tick();
      },
    });
    ticks.start();
  }

  /** Ends the process at once after a fatal error. Its writes stay in the page cache (D17). */
  #failed(life: Life, error: unknown): void {
    if (life.isDead) return;
    this.kill();
    this.#options.handlers.onExit(this, error);
  }

  /** Creates the data directory, as `omnikv init` or `omnikv member add` would. */
  #initialise(): void {
    const { pid, peers, isJoining } = this.#options;
    this.disk.withoutFaults(() => {
      const options = {
        fileSystem: this.disk.openLife(),
        random: this.#random,
        path: DATA_PATH,
        identity: { clusterId: CLUSTER_ID, pid },
      };
      if (!isJoining) createDataDirectory(options);
      else createJoiningDirectory(options, membershipOf({ configurationId: 1, pid, peers }));
    });
    this.disk.processDied();
  }

  #logger(): Logger {
    const log = (event: string, fields?: unknown): void => {
      this.#options.handlers.onLog(this, event, fields);
    };
    return { info: log, warn: log, error: log };
  }
}

/** The settings of a replica that depend on the features that the run's clients use. */
function optionsForClients(plan: RunPlan, node: SimulatedNode): Partial<ReplicaOptions> {
  const { coordination, parts, gateways } = plan;
  const cache = gateways?.cache;
  return {
    ...(coordination && { historySizes: coordination.historySizes }),
    ...(parts && { redisSliceEffects: parts.redisSliceEffects }),
    ...(cache?.limit === 'memory' && {
      memoryBudget: () => ({
        heapBytes: Infinity,
        totalBytes: node.hasAmpleMemory ? Infinity : cache.limitBytes,
      }),
    }),
  };
}

function redisOptionsOf({ redis, parts, gateways }: RunPlan): RedisServiceOptions {
  return {
    partBytes: parts?.redisPartBytes,
    ...((redis?.hasFullCaches === true || gateways) && { overlapMarginBytes: 256 }),
    // A small limit keeps a clock hold shorter than the time that liveness.ts allows (G13).
    ...(redis && { workLimit: REDIS_TRIAL_WORK }),
  };
}

/** Whether a start failed permanently, because the node does not trust its data. */
function isRefusal(error: unknown): boolean {
  if (!(error instanceof OmnikvError)) return false;
  return !['OMNIKV_IO', 'OMNIKV_DISK_FULL', 'OMNIKV_CONFIG_CHANGED'].includes(error.code);
}

function neverCalled(): never {
  throw new Error('the simulator closes no storage and takes no guard');
}

/** Makes some syncs synchronous at random, as they are on a fast disk (R8). */
function drawnSyncPace(prng: Prng, quickSyncProbability: number): SyncPace {
  return {
    get isQuick() {
      return prng.chance(quickSyncProbability);
    },
    syncBegan: () => undefined,
    syncEnded: () => undefined,
  };
}
