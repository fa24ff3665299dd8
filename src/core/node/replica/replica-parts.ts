/**
 * Creates the components of a replica and connects them to each other. It also answers the questions
 * about the node that several components share. `Replica` and `Turn` decide when each one runs.
 */

import { assert } from '../../base/assert.ts';
import { MAX_ROUND_TRIP_MS, REDIS_SLICE_EFFECTS, TICK_MS } from '../../base/limits.ts';
import type { DiskRoom } from '../../log/storage/directory/disk-reserve.ts';
import { Authorizer } from './access/authorizer.ts';
import { Applier } from './applier.ts';
import { BlockedFlush } from './blocked-flush.ts';
import { DecideDelay } from './decide-delay.ts';
import {
  withoutRedis,
  type MachinePort,
  type RedisPort,
  type ReplicaContext,
} from './feature-ports.ts';
import { MessageGate } from './message-gate.ts';
import { RecordedOutcomes } from './outcomes/recorded-outcomes.ts';
import type { Consensus } from './ports/consensus.ts';
import { ProtocolLog } from '../../log/omnipaxos/protocol-log.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { FeatureLevels } from './requests/feature-levels.ts';
import { HandOver } from './requests/hand-over.ts';
import { LeaderPreference } from './requests/leader-preference.ts';
import { LogClock } from './time/log-clock.ts';
import { LogReads } from './requests/log-reads.ts';
import { MemoryGuard } from './requests/memory-guard.ts';
import { OverdueReads } from './requests/overdue-reads.ts';
import { DEFAULT_TABLE_LIMITS, DISK_FULL, Proposer } from './requests/proposer.ts';
import { Reader } from './requests/reader.ts';
import { Relay } from './requests/relay.ts';
import { refuse, type Read } from './requests/request.ts';
import { SlowDisks } from './requests/slow-disks.ts';
import { Snapshots } from './snapshot/snapshots.ts';
import { BusyPeriods } from './time/busy-periods.ts';
import { Downtime } from './time/downtime.ts';
import { Stamps } from './time/stamps.ts';
import { Transfers } from './transfers.ts';
import { LongPolls } from './watch/long-polls.ts';
import { NativePolls } from './watch/native-polls.ts';

/** The calls from the components back into the replica that owns them. */
export interface PartsOwner extends Pick<ReplicaContext, 'submit' | 'input'> {
  /** Stops the replica after a fatal error (D17). */
  readonly fail: (error: unknown) => void;
  readonly hasStopped: () => boolean;
  /** Returns false once the node has begun to stop (S1). */
  readonly mayLead: () => boolean;
}

export class ReplicaParts {
  /** The requests that clients have submitted. */
  requestCount = 0;
  readonly options: ReplicaOptions;
  readonly consensus: Consensus;
  readonly proposer: Proposer;
  readonly memoryGuard: MemoryGuard | undefined;
  readonly reader: Reader;
  readonly levels: FeatureLevels;
  readonly logClock: LogClock;
  readonly stamps: Stamps;
  readonly busyPeriods: BusyPeriods;
  readonly nativePolls: NativePolls;
  readonly longPolls: LongPolls;
  readonly redis: RedisPort;
  readonly applier: Applier;
  /** Undefined for the store. */
  readonly machine: MachinePort | undefined;
  readonly snapshots: Snapshots | undefined;
  readonly handOver: HandOver;
  readonly preference: LeaderPreference;
  readonly relay: Relay;
  readonly authorizer: Authorizer;
  readonly messageGate: MessageGate;
  readonly protocolLog: ProtocolLog;
  readonly slowDisks: SlowDisks;
  readonly blockedFlush: BlockedFlush;
  readonly transfers: Transfers;
  readonly decideDelay = new DecideDelay();
  readonly diskRoom: () => DiskRoom;
  /** The peers to which this node has a link. */
  readonly connected = new Set<number>();

  constructor(options: ReplicaOptions, owner: PartsOwner) {
    const { consensus, storage, stateMachine, ports, handlers } = options;
    const { connected } = this;
    this.options = options;
    this.consensus = consensus;
    this.diskRoom = options.diskRoom ?? ((): DiskRoom => 'enough');
    const context: ReplicaContext = {
      pid: options.pid,
      consensus,
      storage,
      keptLog: options.keptLog,
      stateMachine,
      clock: ports.clock,
      logger: ports.logger,
      tickMs: options.tickMs,
      firstId: options.firstRelayId,
      connected,
      diskRoom: this.diskRoom,
      wallMs: options.wallMs ?? (() => 0),
      nowMs: () => this.nowMs(),
      roundTripMs: () => this.roundTripMs,
      isLoading: () => this.isLoading,
      isOccupied: (peer) => this.transfers.isOccupied(peer),
      send: (to, message) => handlers.onRelay(to, message),
      submit: owner.submit,
      input: owner.input,
    };

    this.protocolLog = new ProtocolLog(ports);
    const slowDisks = (this.slowDisks = new SlowDisks(context));
    this.blockedFlush = new BlockedFlush(context);
    this.transfers = new Transfers(context);
    const memoryGuard = (this.memoryGuard =
      options.memoryBudget &&
      new MemoryGuard({
        ...context,
        budget: options.memoryBudget,
        snapshotBytes: () => this.snapshots?.keptBytes ?? 0,
      }));
    const { versionOf, audience } = options;
    const levels = (this.levels = new FeatureLevels({ ...context, versionOf, audience }));
    const logClock = (this.logClock = new LogClock({
      ...context,
      acceptsRenewals: () => this.diskRoom() !== 'none' && !this.isLoading,
      downtime: options.downtime && new Downtime({ ...context, ...options.downtime }),
    }));
    const stamps = (this.stamps = new Stamps(context));
    this.nativePolls = new NativePolls(options);
    this.authorizer = new Authorizer(stateMachine, consensus.getDecidedIdx());
    const busyPeriods = (this.busyPeriods = new BusyPeriods({
      ...context,
      tellClients: handlers.onBusy,
    }));
    const overdueReads = new OverdueReads({
      ...context,
      logClock,
      slowDisks,
      sweep: (hold) => this.redis.sweep(hold),
    });

    const isStore = stateMachine.machineName === undefined;
    const redis = (this.redis =
      isStore && options.redis !== undefined
        ? options.redis({
            ...context,
            authorizer: this.authorizer,
            busyPeriods,
            levels,
            logClock,
            stamps,
            overdueReads,
            memoryGuard,
            spareDisk: options.spareDisk,
            freeLogBytes: options.freeLogBytes,
            isReadable: () => this.isReadable(),
            movedAtMs: () => this.transfers.movedAtMs,
            waitingWrites: () => this.proposer.arrived,
          })
        : withoutRedis(stateMachine));
    this.#observeState();

    this.longPolls = new LongPolls({
      ...context,
      native: this.nativePolls,
      redis: redis.events,
      slowDisks,
      node: this,
    });
    const proposer = (this.proposer = new Proposer({
      ...context,
      levels,
      memoryGuard,
      sizeOf: (entry) => storage.sizeOf(entry),
      eviction: redis.eviction,
      tableLimits: options.tableLimits ?? DEFAULT_TABLE_LIMITS,
    }));
    const logReads = new LogReads({ ...context, levels, stamps });
    this.reader = new Reader({
      ...context,
      logClock,
      overdueReads,
      makeSnapshot: (read) => this.#makeSnapshot(read),
      readRedis: (read) => redis.read(read),
      readLog: (read, request) => logReads.answer(read, request),
      finishUpgrade: (level) => levels.finishUpgrade(level),
    });
    const snapshots = (this.snapshots =
      options.snapshots &&
      new Snapshots({
        ...context,
        ports,
        settings: options.snapshots,
        canSendTo: (to) => connected.has(to) && (options.canSendChunkTo?.(to) ?? true),
        receivedBytes: () => this.transfers.receivedBytes,
        isShortOfMemory: () => memoryGuard?.isSqueezed === true,
        requestCount: () => this.requestCount,
        onFailure: owner.fail,
        onSkipped: () => {
          proposer.settleSkipped();
          redis.rounds.endPending('a snapshot replaced the entry');
        },
      }));
    const handOver = (this.handOver = new HandOver({
      ...context,
      rankOf: (peer) => this.preference.rankOf(peer),
    }));

    const outcomes = isStore ? undefined : new RecordedOutcomes(context);
    this.machine =
      outcomes && options.machine?.({ ...context, outcomes, busyPeriods, handOver, snapshots });
    assert(isStore || this.machine !== undefined, "the replica of a user's machine has its port");
    this.applier = new Applier({
      ...context,
      outcomes,
      snapshots,
      listener: proposer,
      onEffects: (command, reply) => redis.onApplied(command, reply),
      sliceEffects: options.redisSliceEffects ?? REDIS_SLICE_EFFECTS,
    });
    this.preference = new LeaderPreference({
      ...context,
      handOver,
      timing: options.leaderReturn,
      appliedIdx: () => (this.isLoading ? 0 : stateMachine.appliedIdx),
    });
    this.relay = new Relay({
      ...context,
      canSendTo: (to) => connected.has(to) && (options.canRelayTo?.(to) ?? true),
    });
    this.messageGate = new MessageGate({
      ...context,
      proposer,
      snapshotLeavesSpace: () => snapshots?.leavesSpaceForLog !== false,
      mayLead: (ballot) => owner.mayLead() && !this.preference.isTooEarlyToLead(ballot),
    });
  }

  /** The applied index, or the index of the snapshot that is loading (K7). */
  get appliedIdx(): number {
    return Math.max(this.options.stateMachine.appliedIdx, this.snapshots?.loadingIdx ?? 0);
  }

  get isMember(): boolean {
    return this.consensus.getConfiguration()?.members.includes(this.options.pid) === true;
  }

  get isLoading(): boolean {
    return this.snapshots?.isLoading === true;
  }

  get roundTripMs(): number {
    const { tickMs = TICK_MS } = this.options;
    return Math.min(this.consensus.roundTripTicks * tickMs, MAX_ROUND_TRIP_MS);
  }

  /** The number of writes that are proposed but not yet applied. */
  get pendingCount(): number {
    return this.proposer.pendingCount + this.redis.rounds.pendingCount;
  }

  /** Whether writes are waiting to be proposed, or reads to start their confirmation round. */
  get hasRequests(): boolean {
    return this.proposer.waitingCount + this.reader.waitingCount > 0;
  }

  /**
   * False while a snapshot is loading, or a large entry is partly applied. A read would then see a
   * state that belongs to no index of the log (G21).
   */
  isReadable(): boolean {
    return !this.isLoading && this.options.stateMachine.isReadable;
  }

  /** The time of arrivals and deadlines, in which long Redis commands do not count (G28). */
  nowMs(): number {
    return this.busyPeriods.requestTimeMs();
  }

  /** Answers all pending writes with "unknown". */
  endPending(message: string): void {
    this.proposer.endPending(message);
    this.redis.rounds.endPending(message);
  }

  /** Reports each change of the state to the Redis port and the native watches. */
  #observeState(): void {
    const { nativePolls } = this;
    const redis = this.redis.observer();
    this.options.stateMachine.store.observe({
      ...redis,
      onPut: (index, key, value, isNew, setsTtl) => {
        redis.onPut(index, key, value, isNew, setsTtl);
        nativePolls.onPut(index, key, value);
      },
      onDelete: (index, key, isExpired) => {
        redis.onDelete(index, key, isExpired);
        nativePolls.onDelete(index, key, isExpired);
      },
      onTableReplaced: (difference) => nativePolls.onTableReplaced(difference),
      onTicket: (ticket) => nativePolls.onTicket(ticket),
      onLoaded: (appliedIdx) => {
        redis.onLoaded(appliedIdx);
        nativePolls.onLoaded(appliedIdx);
      },
    });
  }

  #makeSnapshot(read: Read): void {
    const { pid: node, stateMachine, handlers } = this.options;
    this.snapshots?.request(stateMachine.appliedIdx, (snapshotIdx) => {
      if (snapshotIdx === undefined) refuse(read, DISK_FULL);
      else read.sink.reply(read.requestId, { kind: 'snapshotMade', node, snapshotIdx });
      handlers.onTurnEnd();
    });
  }
}
