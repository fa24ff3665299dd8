/**
 * One node of the simulated cluster: what `server` composes for a real process, on simulated ports.
 *
 * The disk outlives the process. A life begins with the real recovery on whatever the last one left,
 * and ends by a kill, a power cut or the node's own fail-stop (D17). Between two lives nothing of the
 * first one runs.
 */

import { OmnikvError } from '../../errors.js';
import { KvStateMachine, type Command, type CommandReply } from '../../kv/index.js';
import { membershipOf, type FlexibleQuorum, type Membership } from '../../membership.js';
import type { Message } from '../../omnipaxos/model/messages.js';
import { OmniPaxos } from '../../omnipaxos/omnipaxos.js';
import type { Logger, Random, SyncPace } from '../../platform/ports/index.js';
import { Replica } from '../../replica/replica.js';
import { TickDriver } from '../../replica/tick-driver.js';
import {
  bytesCodec,
  createDataDirectory,
  createJoiningDirectory,
  PersistentStorage,
} from '../../storage/index.js';
import { commandStopSigns, type SideMessage } from '../../wire/index.js';
import type { CrashSummary } from '../disk/crash.js';
import { SimulatedDisk } from '../disk/simulated-disk.js';
import type { DiskEvent } from '../disk/faults.js';
import type { EventQueue } from '../base/event-queue.js';
import { openForAudit, type OpenCopy } from '../invariants/disk-audit.js';
import { NodeShadow } from '../invariants/node-shadow.js';
import { observeApplies } from '../invariants/observe-applies.js';
import type { ObservedNode } from '../invariants/observed-node.js';
import { ObservedStorage, type NamedSnapshot } from '../invariants/observed-storage.js';
import { Life } from '../base/life.js';
import type { ClusterPlan, RunPlan } from '../base/plan.js';
import { seededRandom, type Prng } from '../base/prng.js';

const DATA_PATH = '/data';
const CLUSTER_ID = '0123456789abcdef0123456789abcdef';

/** Opens what a power cut would leave of a node's disk. */
export function copiesOf({ segmentBytes }: ClusterPlan): OpenCopy {
  return ({ pid }, fileSystem) => {
    const identity = { clusterId: CLUSTER_ID, pid };
    return openForAudit({ fileSystem, path: DATA_PATH, identity, logOptions: { segmentBytes } });
  };
}

/** `lost`: with its disk, for good. */
export type NodeState = 'running' | 'stopped' | 'down' | 'refused' | 'lost';

export interface NodeHandlers {
  readonly onMessages: (node: SimulatedNode, messages: readonly Message<Uint8Array>[]) => void;
  readonly onRelay: (node: SimulatedNode, to: number, message: SideMessage) => void;
  /** After every event that the node handled. */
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
  /** A file is gone for good. */
  readonly onRemoved: (node: SimulatedNode, path: string) => void;
  readonly onStarted: (node: SimulatedNode) => void;
  /** Others take part than before. */
  readonly onMembers: (node: SimulatedNode) => void;
  /** The process ended by itself, at start or later. */
  readonly onExit: (node: SimulatedNode, error: unknown) => void;
  readonly onLog: (node: SimulatedNode, event: string, fields: unknown) => void;
  readonly onDiskEvent: (node: SimulatedNode, event: DiskEvent) => void;
}

export interface SimulatedNodeOptions {
  readonly pid: number;
  /** Of a joining node: the members, whom it asks first. */
  readonly peers: readonly number[];
  /** It is made for a cluster that runs already. */
  readonly isJoining: boolean;
  /** The one decided log, as far as it is known. */
  readonly decided: readonly Uint8Array[];
  readonly plan: RunPlan;
  readonly prng: Prng;
  readonly queue: EventQueue;
  readonly handlers: NodeHandlers;
}

/** What runs while the process lives. */
interface Running {
  readonly life: Life;
  readonly consensus: OmniPaxos<Uint8Array>;
  readonly replica: Replica;
  readonly stateMachine: KvStateMachine;
  readonly membership: Membership | undefined;
}

export class SimulatedNode implements ObservedNode {
  readonly pid: number;
  readonly disk: SimulatedDisk;
  readonly shadow: NodeShadow;
  /** Counts the starts of the process. */
  life = 0;
  /** A disk fault was met in this life: an exit with an I/O error is expected. */
  hasMetDiskFault = false;
  /** The nemesis damaged data at rest, or took it away: refusing to start is expected. */
  isDamaged = false;
  /** What its configuration says from the next start on. */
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
    this.flexibleQuorum = options.isJoining ? undefined : plan.cluster.flexibleQuorum;
    this.disk = new SimulatedDisk({
      prng: prng.split('disk'),
      queue,
      plan: plan.disk,
      onEvent: (event) => {
        if (event.kind !== 'spike' && event.kind !== 'crash') this.hasMetDiskFault = true;
        options.handlers.onDiskEvent(this, event);
      },
    });
    this.shadow = new NodeShadow(pid, options.decided);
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

  /** It was made for a cluster that ran already; its file says no quorum sizes. */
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

  /** What it runs with, and shows in the handshake; a node that has joined shows nothing. */
  get membership(): Membership | undefined {
    return this.#alive().membership;
  }

  /** With whom it keeps up links: as `server` does. */
  get keptPeers(): readonly number[] {
    const members = this.replica.configuration?.members ?? [];
    return members.includes(this.pid) ? members : [...members, ...this.#options.peers];
  }

  get stateMachine(): KvStateMachine {
    return this.#alive().stateMachine;
  }

  /** Hands an event of the world to the process; nothing if none runs. */
  handle(task: (replica: Replica) => void): void {
    const running = this.#running;
    running?.life.run(() => task(running.replica));
  }

  /** A new process on what the disk holds. */
  start(): void {
    this.life += 1;
    this.hasMetDiskFault = false;
    const { queue, plan, handlers, pid } = this.#options;
    const life = new Life({
      queue,
      clockRate: plan.cluster.clockRates[pid - 1] ?? 1,
      handle: (event) => {
        event();
        // It may have been the process's last.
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

  /** SIGKILL: what the process had written stays in the page cache. */
  kill(): void {
    this.#end();
    this.disk.processDied();
  }

  /** The process and everything that was not synced. */
  powerCut(): CrashSummary {
    this.#end();
    return this.disk.powerCut();
  }

  /** The process and its disk are gone for good. */
  lose(): void {
    this.kill();
    this.#isLost = true;
    this.isDamaged = true;
  }

  stop(): void {
    this.#running?.life.stop();
  }

  resume(): void {
    this.#running?.life.resume();
  }

  #end(): void {
    this.#running?.life.end();
    this.#running = undefined;
  }

  #alive(): Running {
    if (this.#running === undefined) throw new Error(`node ${this.pid} does not run`);
    return this.#running;
  }

  #run(life: Life): Running {
    const { pid, peers, plan, handlers, isJoining } = this.#options;
    const { leaderPriorities, ...cluster } = plan.cluster;
    const configuration = { configurationId: 1, pid, peers, flexibleQuorum: this.flexibleQuorum };
    const membership = isJoining ? undefined : membershipOf(configuration);
    const logger = this.#logger();
    const opened = this.#openStorage(life, logger);
    const { compactedIdx, acceptedIdx } = opened.state();
    this.shadow.newLife(opened.state(), opened.entries(compactedIdx, acceptedIdx));
    const storage = new ObservedStorage(opened, this.shadow, {
      onNamed: (snapshot) => handlers.onNamed(this, snapshot),
      onStopSignCut: handlers.onStopSignCut,
    });
    const consensus = new OmniPaxos<Uint8Array>(
      {
        ...configuration,
        leaderPriority: leaderPriorities[pid - 1],
        electionTickTimeout: cluster.electionTickTimeout,
        // As on a real node: the codec of wire/ has read them.
        areMessagesChecked: true,
        isJoining,
        stopSigns: commandStopSigns,
      },
      storage,
    );
    consensus.failRecovery();
    const stateMachine = new KvStateMachine();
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
      diskRoom: () => opened.diskRoom(),
      tickMs: cluster.tickMs,
      ...(plan.coordination && { historySizes: plan.coordination.historySizes }),
      ...(plan.coordination?.knowsVersions === true && { versionOf: () => Infinity }),
      firstRelayId: this.life * 2 ** 32,
      snapshots: {
        store: opened.snapshots,
        clusterId: CLUSTER_ID,
        distances: cluster.snapshots,
      },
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
    return { life, consensus, replica, stateMachine, membership };
  }

  #openStorage(life: Life, logger: Logger): PersistentStorage<Uint8Array> {
    const { segmentBytes, tailCacheBytes } = this.#options.plan.cluster;
    const { onRenamed, onRemoved } = this.#options.handlers;
    const fileSystem = this.disk.openLife({
      tell: (news) => life.run(news),
      onRenamed,
      onRemoved: (path) => onRemoved(this, path),
    });
    const guard = { release: () => neverCalled() };
    return PersistentStorage.openHeld<Uint8Array>(
      {
        path: DATA_PATH,
        logOptions: { segmentBytes },
        codec: bytesCodec,
        identity: { clusterId: CLUSTER_ID, pid: this.pid },
        tailCacheBytes,
        // One guard a directory is the kernel's promise (D29): the simulator starts one life at a time.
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

  /** The process ends at once; what it had written stays in the page cache (D17). */
  #failed(life: Life, error: unknown): void {
    if (life.isDead) return;
    this.kill();
    this.#options.handlers.onExit(this, error);
  }

  /** What `omnikv init` did long ago, or `omnikv member add` has just done. */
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

/** The answers of a start on data that cannot be trusted: another configuration helps nothing. */
function isRefusal(error: unknown): boolean {
  if (!(error instanceof OmnikvError)) return false;
  return !['OMNIKV_IO', 'OMNIKV_DISK_FULL', 'OMNIKV_CONFIG_CHANGED'].includes(error.code);
}

function neverCalled(): never {
  throw new Error('the simulator closes no storage and takes no guard');
}

/** Now and then a sync holds the process, as on a quick disk (R8). */
function drawnSyncPace(prng: Prng, quickSyncProbability: number): SyncPace {
  return {
    get isQuick() {
      return prng.chance(quickSyncProbability);
    },
    syncBegan: () => undefined,
    syncEnded: () => undefined,
  };
}
