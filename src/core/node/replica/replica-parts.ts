/**
 * Creates the components of a replica and connects them to each other. It also answers the questions
 * about the node that several components share. `Replica` and `Turn` decide when each one runs.
 */

import {
  DEFAULT_COMMAND_TIMEOUT_MS,
  DEFAULT_REDIS_WORK_LIMIT,
  MAX_ROUND_TRIP_MS,
  REDIS_PART_BYTES,
  REDIS_SLICE_EFFECTS,
  TICK_MS,
} from '../../base/limits.ts';
import type { DiskRoom } from '../../log/storage/directory/disk-reserve.ts';
import type { ReplicaRequest } from '../../store/wire/client-request-codec.ts';
import type { ClockMessage } from '../../store/wire/clock-codec.ts';
import { Authorizer } from './access/authorizer.ts';
import { Applier } from './applier.ts';
import { BlockedFlush } from './blocked-flush.ts';
import { DecideDelay } from './decide-delay.ts';
import { MessageGate } from './message-gate.ts';
import { OutcomeRecorder } from '../../../features/machine/replica/outcome-recorder.ts';
import { RecordedOutcomes } from './outcomes/recorded-outcomes.ts';
import { UnfitLeader } from '../../../features/machine/replica/unfit-leader.ts';
import type { Consensus } from './ports/consensus.ts';
import { ProtocolLog } from '../../log/omnipaxos/protocol-log.ts';
import { FlushRecorder } from '../../../features/redis/replica/flush-recorder.ts';
import { RedisService } from '../../../features/redis/replica/redis-service.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { FeatureLevels } from './requests/feature-levels.ts';
import { HandOver } from './requests/hand-over.ts';
import { LeaderPreference } from './requests/leader-preference.ts';
import { LogClock } from './time/log-clock.ts';
import { LogReads } from './requests/log-reads.ts';
import { MemoryGuard } from './requests/memory-guard.ts';
import { DEFAULT_TABLE_LIMITS, DISK_FULL, Proposer } from './requests/proposer.ts';
import { Reader } from './requests/reader.ts';
import { Relay } from './requests/relay.ts';
import { refuse, type Read, type ReplySink } from './requests/request.ts';
import { SlowDisks } from './requests/slow-disks.ts';
import { Snapshots, type SnapshotSettings } from './snapshot/snapshots.ts';
import { BusyPeriods } from './time/busy-periods.ts';
import { Downtime } from './time/downtime.ts';
import { Stamps } from './time/stamps.ts';
import { Transfers } from './transfers.ts';
import { LongPolls } from './watch/long-polls.ts';
import { NativePolls } from './watch/native-polls.ts';
import { undoFilesOf } from '../../store/undo/undo-files.ts';

/** The calls from the components back into the replica that owns them. */
export interface PartsOwner {
  readonly submit: (sink: ReplySink, request: ReplicaRequest) => void;
  /** Handles an event unless the replica has stopped, and schedules a turn. */
  readonly input: (handle: () => void) => void;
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
  readonly redis: RedisService;
  readonly applier: Applier;
  /** Undefined for the store. */
  readonly outcomeRecorder: OutcomeRecorder | undefined;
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
  readonly #owner: PartsOwner;
  readonly flushes: FlushRecorder | undefined;

  constructor(options: ReplicaOptions, owner: PartsOwner) {
    const { pid, consensus, stateMachine } = options;
    this.options = options;
    this.consensus = consensus;
    this.#owner = owner;
    this.protocolLog = new ProtocolLog(options.ports);
    this.slowDisks = new SlowDisks(options);
    this.blockedFlush = new BlockedFlush({
      consensus,
      connected: this.connected,
      nowMs: () => options.ports.clock.nowMs(),
    });
    this.transfers = this.#buildTransfers();
    this.diskRoom = options.diskRoom ?? ((): DiskRoom => 'enough');
    this.memoryGuard = this.#buildMemoryGuard();
    const { versionOf, historySizes, wallMs = () => 0 } = options;
    this.levels = new FeatureLevels({
      pid,
      consensus,
      stateMachine,
      connected: this.connected,
      versionOf,
      logger: options.ports.logger,
      audience: options.audience,
    });
    this.logClock = this.#buildLogClock();
    this.stamps = new Stamps({ consensus, stateMachine, wallMs });
    this.nativePolls = new NativePolls({ stateMachine, historySizes });
    this.authorizer = new Authorizer(stateMachine, consensus.getDecidedIdx());
    this.busyPeriods = this.#buildBusyPeriods();
    this.redis = this.#buildRedis();
    this.flushes =
      options.keptLog && new FlushRecorder(undoFilesOf(options.keptLog), stateMachine, wallMs);
    this.#observeState();
    this.longPolls = this.#buildLongPolls();
    this.proposer = this.#buildProposer();
    this.reader = this.#buildReader(wallMs);
    this.snapshots = options.snapshots && this.#buildSnapshots(options.snapshots);
    this.handOver = this.#buildHandOver();
    const isStore = stateMachine.machineName === undefined;
    const outcomes = isStore ? undefined : new RecordedOutcomes({ consensus, stateMachine });
    this.outcomeRecorder = outcomes && this.#buildOutcomeRecorder(outcomes);
    this.applier = this.#buildApplier(outcomes);
    this.preference = this.#buildPreference();
    this.relay = this.#buildRelay();
    this.messageGate = this.#buildMessageGate();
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

  /** Reports each change of the state to the Redis service, the native watches and the record of flushes. */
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
      onEffect: (index, effect) => {
        redis.onEffect?.(index, effect);
        this.flushes?.onEffect(effect);
      },
      onClearing: (db, keyCount, sizeBytes) => this.flushes?.onClearing(db, keyCount, sizeBytes),
      onTableReplaced: (difference) => nativePolls.onTableReplaced(difference),
      onTicket: (ticket) => nativePolls.onTicket(ticket),
      onLoaded: (appliedIdx) => {
        this.flushes?.onLoaded(appliedIdx);
        redis.onLoaded(appliedIdx);
        nativePolls.onLoaded(appliedIdx);
      },
    });
  }

  #buildApplier(outcomes: RecordedOutcomes | undefined): Applier {
    const { consensus, stateMachine, ports, redisSliceEffects } = this.options;
    return new Applier({
      outcomes,
      consensus,
      stateMachine,
      clock: ports.clock,
      listener: this.proposer,
      onEffects: (command, reply) => {
        this.flushes?.onApplied();
        this.redis.rounds.onApplied(command, reply);
      },
      sliceEffects: redisSliceEffects ?? REDIS_SLICE_EFFECTS,
      snapshots: this.snapshots,
    });
  }

  #buildBusyPeriods(): BusyPeriods {
    const { pid, consensus, ports, handlers } = this.options;
    return new BusyPeriods({
      pid,
      consensus,
      clock: ports.clock,
      connected: this.connected,
      send: (to, notice) => handlers.onRelay(to, notice),
      tellClients: handlers.onBusy,
    });
  }

  #buildOutcomeRecorder(outcomes: RecordedOutcomes): OutcomeRecorder {
    const { pid, consensus, storage, stateMachine, ports } = this.options;
    return new OutcomeRecorder({
      unfitLeader: new UnfitLeader({
        pid,
        consensus,
        handOver: this.handOver,
        nowMs: () => this.nowMs(),
        logger: ports.logger,
      }),
      consensus,
      storage,
      stateMachine,
      outcomes,
      clock: ports.clock,
      busyPeriods: this.busyPeriods,
      snapshots: this.snapshots,
    });
  }

  #buildMessageGate(): MessageGate {
    return new MessageGate({
      consensus: this.consensus,
      proposer: this.proposer,
      diskRoom: this.diskRoom,
      snapshotLeavesSpace: () => this.snapshots?.leavesSpaceForLog !== false,
      mayLead: (ballot) => this.#owner.mayLead() && !this.preference.isTooEarlyToLead(ballot),
    });
  }

  #buildTransfers(): Transfers {
    const { consensus, ports, handlers } = this.options;
    return new Transfers({
      consensus,
      clock: ports.clock,
      send: (to, notice) => handlers.onRelay(to, notice),
      input: this.#owner.input,
    });
  }

  #buildLogClock(): LogClock {
    const { options, connected } = this;
    const { pid, consensus, storage, stateMachine, wallMs = () => 0, tickMs } = options;
    const { clock, logger } = options.ports;
    const send = (to: number, message: ClockMessage): void => options.handlers.onRelay(to, message);
    const acceptsRenewals = (): boolean => this.diskRoom() !== 'none' && !this.isLoading;
    const shared = { pid, consensus, stateMachine, clock, wallMs, send };
    const downtime =
      options.downtime &&
      new Downtime({ ...shared, ...options.downtime, storage, connected, logger });
    return new LogClock({ ...shared, tickMs, acceptsRenewals, downtime });
  }

  #buildLongPolls(): LongPolls {
    return new LongPolls({
      pid: this.options.pid,
      consensus: this.consensus,
      native: this.nativePolls,
      redis: this.redis.events,
      slowDisks: this.slowDisks,
      node: this,
      diskRoom: this.diskRoom,
    });
  }

  #buildProposer(): Proposer {
    const { consensus, stateMachine, storage, tableLimits } = this.options;
    return new Proposer({
      levels: this.levels,
      consensus,
      stateMachine,
      sizeOf: (entry) => storage.sizeOf(entry),
      diskRoom: this.diskRoom,
      memoryGuard: this.memoryGuard,
      eviction: this.redis.eviction,
      tableLimits: tableLimits ?? DEFAULT_TABLE_LIMITS,
    });
  }

  #buildReader(wallMs: () => number): Reader {
    const { consensus, stateMachine, ports } = this.options;
    const logReads = new LogReads({
      consensus,
      stateMachine,
      wallMs,
      levels: this.levels,
      stamps: this.stamps,
      diskRoom: this.diskRoom,
      keptLog: this.options.keptLog,
      input: this.#owner.input,
    });
    return new Reader({
      consensus,
      stateMachine,
      clock: ports.clock,
      logClock: this.logClock,
      sweeper: this.redis.sweeper,
      isLoading: () => this.isLoading,
      makeSnapshot: (read) => this.#makeSnapshot(read),
      readRedis: (read) => this.redis.read(read),
      readLog: (read, request) => logReads.answer(read, request),
      finishUpgrade: (level) => this.levels.finishUpgrade(level),
    });
  }

  #buildMemoryGuard(): MemoryGuard | undefined {
    const { consensus, stateMachine, ports, memoryBudget: budget } = this.options;
    const snapshotBytes = (): number => this.snapshots?.keptBytes ?? 0;
    return (
      budget &&
      new MemoryGuard({ consensus, stateMachine, budget, clock: ports.clock, snapshotBytes })
    );
  }

  #buildRedis(): RedisService {
    const { pid, consensus, stateMachine, ports } = this.options;
    const { wallMs = () => 0, redisWorkLimit = DEFAULT_REDIS_WORK_LIMIT } = this.options;
    return new RedisService({
      pid,
      consensus,
      stateMachine,
      wallMs,
      workLimit: redisWorkLimit,
      scrypt: this.options.scrypt,
      clock: ports.clock,
      logger: ports.logger,
      firstId: this.options.firstRelayId,
      busyPeriods: this.busyPeriods,
      movedAtMs: () => this.transfers.movedAtMs,
      levels: this.levels,
      logClock: this.logClock,
      stamps: this.stamps,
      authorizer: this.authorizer,
      memoryGuard: this.memoryGuard,
      diskRoom: this.diskRoom,
      freeLogBytes: this.options.freeLogBytes,
      spareDisk: this.options.spareDisk,
      isQuorumStalled: () => this.slowDisks.isQuorumStalled,
      partBytes: this.options.redisPartBytes ?? REDIS_PART_BYTES,
      overlapMarginBytes: this.options.redisOverlapMarginBytes,
      waitingWrites: () => this.proposer.arrived,
      isReadable: () => this.isReadable(),
      submitOwn: (sink, command) => {
        const body = { kind: 'execute', command } as const;
        this.#owner.submit(sink, {
          id: 0,
          deadlineMs: DEFAULT_COMMAND_TIMEOUT_MS,
          body,
          commandBytes: undefined,
        });
      },
    });
  }

  #buildHandOver(): HandOver {
    return new HandOver({
      pid: this.options.pid,
      consensus: this.consensus,
      connected: this.connected,
      roundTripMs: () => this.roundTripMs,
      rankOf: (peer) => this.preference.rankOf(peer),
    });
  }

  #buildPreference(): LeaderPreference {
    const { pid, leaderReturn, stateMachine, ports } = this.options;
    return new LeaderPreference({
      pid,
      timing: leaderReturn,
      consensus: this.consensus,
      handOver: this.handOver,
      appliedIdx: () => (this.isLoading ? 0 : stateMachine.appliedIdx),
      roundTripMs: () => this.roundTripMs,
      nowMs: () => this.nowMs(),
      logger: ports.logger,
    });
  }

  #buildRelay(): Relay {
    const { pid, consensus, firstRelayId, canRelayTo, handlers } = this.options;
    return new Relay({
      pid,
      consensus,
      firstId: firstRelayId,
      roundTripMs: () => this.roundTripMs,
      canSendTo: (to) => this.connected.has(to) && (canRelayTo?.(to) ?? true),
      send: (to, message) => handlers.onRelay(to, message),
      isOccupied: (peer) => this.transfers.isOccupied(peer),
      serve: this.#owner.submit,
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

  #buildSnapshots(settings: SnapshotSettings): Snapshots {
    const { pid, consensus, stateMachine, ports, handlers, canSendChunkTo } = this.options;
    return new Snapshots({
      pid,
      settings,
      consensus,
      stateMachine,
      ports,
      connected: this.connected,
      roundTripMs: () => this.roundTripMs,
      canSendTo: (to) => this.connected.has(to) && (canSendChunkTo?.(to) ?? true),
      send: (to, message) => handlers.onRelay(to, message),
      isOccupied: (peer) => this.transfers.isOccupied(peer),
      receivedBytes: () => this.transfers.receivedBytes,
      isShortOfMemory: () => this.memoryGuard?.isSqueezed === true,
      requestCount: () => this.requestCount,
      onFailure: this.#owner.fail,
      input: this.#owner.input,
      onSkipped: () => {
        this.proposer.settleSkipped();
        this.redis.rounds.endPending('a snapshot replaced the entry');
      },
    });
  }
}
