/**
 * One node without its sockets: drives the protocol, the storage and the state machine (P1–P9).
 *
 * Everything that arrives in one turn of the event loop is handled together at its end, with one
 * append, one batch of messages, one flush unless one is in flight, and then the responses. A write
 * gets its result only after its entry is decided and applied (P8).
 *
 * The first failed assertion or flush stops the replica. It calls `onFatal` once, and from then on
 * accepts no input and sends nothing (D17).
 */

import { errorIdOf, OmnikvError, reasonOf, type ErrorId } from '../errors.js';
import {
  DEADLINE_CHECK_TICKS,
  DEFAULT_COMMAND_TIMEOUT_MS,
  DEFAULT_REDIS_WORK_LIMIT,
  HAND_OVER_ROUND_TRIPS,
  MAX_ROUND_TRIP_MS,
  IDLE_AFTER_TICKS,
  REDIS_PART_BYTES,
  REDIS_SLICE_EFFECTS,
  SHUTDOWN_HAND_OVER_MS,
  TICK_MS,
} from '../limits.js';
import type { Configuration } from '../membership.js';
import type { StoragePosition } from '../omnipaxos/model/ballot.js';
import type { Message } from '../omnipaxos/model/messages.js';
import type { ProtocolEvent } from '../omnipaxos/omnipaxos.js';
import type { DiskRoom } from '../storage/directory/disk-reserve.js';
import { systemError } from '../system-error.js';
import type { ReplicaRequest } from '../wire/client-request-codec.js';
import type { ReceivedSideMessage } from '../wire/relay-codec.js';
import { encodeCommand } from '../kv/operations/command-codec.js';
import { Applier } from './applier.js';
import { BlockedFlush } from './blocked-flush.js';
import type { Consensus, OmniPaxosStatus } from './ports/consensus.js';
import { DecideDelay } from './decide-delay.js';
import { HandOver, type HandOverRequest, type OnHandOver } from './requests/hand-over.js';
import {
  dispositionOf,
  isAdopted,
  notReady,
  SERVE,
  type Disposition,
} from './requests/leadership.js';
import { DEFAULT_TABLE_LIMITS, DISK_FULL, Proposer, refusesWrites } from './requests/proposer.js';
import { MemoryGuard } from './requests/memory-guard.js';
import { MessageGate } from './message-gate.js';
import { PeerProgress } from './peer-progress.js';
import { ProtocolLog } from './protocol-log.js';
import { Reader } from './requests/reader.js';
import { Relay } from './requests/relay.js';
import type { ReplicaOptions } from './replica-options.js';
import { isResponse } from './snapshot/peer-responses.js';
import { Snapshots, type SnapshotSettings } from './snapshot/snapshots.js';
import {
  refuse,
  SHUTTING_DOWN,
  type Read,
  type Refusal,
  type ReplySink,
  type Waiter,
} from './requests/request.js';
import type { ClientRequest, Reconfiguration } from '../wire/client-messages.js';
import { Authorizer } from './access/authorizer.js';
import { isForLeader, isHandledBy, isRedisRequest } from '../wire/requests.js';
import { FeatureLevels } from './requests/feature-levels.js';
import { RedisService } from './redis/redis-service.js';
import { isClockMessage } from '../wire/clock-codec.js';
import { buildLogClock } from './build-log-clock.js';
import type { LogClock } from './requests/log-clock.js';
import { readLog } from './requests/log-reads.js';
import { Stamps } from './time/stamps.js';
import { SlowDisks } from './requests/slow-disks.js';
import { LongPolls } from './watch/long-polls.js';
import { NativePolls } from './watch/native-polls.js';

export class Replica {
  readonly #options: ReplicaOptions;
  readonly #consensus: Consensus;
  readonly #proposer: Proposer;
  readonly #memoryGuard: MemoryGuard | undefined;
  readonly #reader: Reader;
  readonly #levels: FeatureLevels;
  readonly #logClock: LogClock;
  readonly #stamps: Stamps;
  readonly #nativePolls: NativePolls;
  readonly #longPolls: LongPolls;
  readonly #redis: RedisService;
  readonly #applier: Applier;
  readonly #snapshots: Snapshots | undefined;
  readonly #handOver: HandOver;
  readonly #relay: Relay;
  readonly #authorizer: Authorizer;
  readonly #messageGate: MessageGate;
  readonly #protocolLog: ProtocolLog;
  readonly #slowDisks: SlowDisks;
  readonly #blockedFlush: BlockedFlush;
  readonly #decideDelay = new DecideDelay();
  readonly #peerProgress = new PeerProgress();
  readonly #diskRoom: () => DiskRoom;
  readonly #connected = new Set<number>();
  #isTurnScheduled = false;
  #isFlushing = false;
  /** Whether the node has been idle for a while (`isAtRest`) and all keys are sorted for scans. */
  #isSorted = false;
  /**
   * Whether the node is handing over its leadership before it stops. It must not become leader
   * again (S1).
   */
  #isLeaving = false;
  #state: 'running' | 'stopping' | 'stopped' = 'running';
  #ticksSinceCheck = 0;
  /** The applied index at the last tick, and the number of ticks since it last changed. */
  #idleAtIdx = 0;
  #idleTicks = 0;
  /** The arrival time of this turn's first request, which all requests of the turn share. */
  #arrivedAtMs: number | undefined;

  constructor(options: ReplicaOptions) {
    const { pid, consensus, stateMachine } = options;
    this.#options = options;
    this.#consensus = consensus;
    const roundTripMs = (): number => this.roundTripMs;
    this.#protocolLog = new ProtocolLog(options.ports);
    this.#slowDisks = new SlowDisks(options);
    this.#blockedFlush = new BlockedFlush({
      consensus,
      connected: this.#connected,
      nowMs: () => options.ports.clock.nowMs(),
    });
    this.#diskRoom = options.diskRoom ?? ((): DiskRoom => 'enough');
    const budget = options.memoryBudget;
    this.#memoryGuard = budget && new MemoryGuard({ consensus, stateMachine, budget });
    const { versionOf, historySizes, wallMs = () => 0 } = options;
    this.#levels = new FeatureLevels({
      pid,
      consensus,
      stateMachine,
      connected: this.#connected,
      versionOf,
    });
    const acceptsRenewals = (): boolean => this.#diskRoom() !== 'none' && !this.isLoading;
    this.#logClock = buildLogClock(options, this.#connected, acceptsRenewals);
    this.#stamps = new Stamps({ consensus, stateMachine, wallMs });
    this.#nativePolls = new NativePolls({ stateMachine, historySizes });
    this.#authorizer = new Authorizer(stateMachine, consensus.getDecidedIdx());
    this.#redis = this.#buildRedis();
    stateMachine.store.observe(this.#redis.observerBefore(this.#nativePolls));
    this.#longPolls = new LongPolls({
      pid,
      consensus,
      native: this.#nativePolls,
      redis: this.#redis.events,
      slowDisks: this.#slowDisks,
      node: this,
      diskRoom: this.#diskRoom,
    });
    this.#proposer = this.#buildProposer();
    this.#reader = this.#buildReader(wallMs);
    this.#snapshots = options.snapshots && this.#buildSnapshots(options.snapshots);
    this.#applier = new Applier({
      consensus,
      stateMachine,
      clock: options.ports.clock,
      listener: this.#proposer,
      onEffects: (command, reply) => this.#redis.rounds.onApplied(command, reply),
      sliceEffects: options.redisSliceEffects ?? REDIS_SLICE_EFFECTS,
      snapshots: this.#snapshots,
    });
    this.#handOver = new HandOver({ pid, consensus, connected: this.#connected, roundTripMs });
    this.#relay = this.#buildRelay();
    this.#messageGate = new MessageGate({
      consensus,
      proposer: this.#proposer,
      diskRoom: this.#diskRoom,
      snapshotLeavesSpace: () => this.#snapshots?.leavesSpaceForLog !== false,
      mayLead: () => this.#state === 'running' && !this.#isLeaving,
    });
  }

  /**
   * The applied index that is reported to clients (K7). While a snapshot is loading, this is the
   * index of that snapshot.
   */
  get appliedIdx(): number {
    return Math.max(this.#options.stateMachine.appliedIdx, this.#snapshots?.loadingIdx ?? 0);
  }

  /** The pid of the leader that clients should contact, or 0 if it is unknown. */
  get leaderHint(): number {
    return this.#consensus.getCurrentLeader()?.pid ?? 0;
  }

  /** Conditions that an operator should know about, each with its remedy. */
  get warnings(): readonly string[] {
    const warnings = [this.#memoryGuard?.warning, this.#snapshots?.warning];
    return warnings.filter((warning) => warning !== undefined);
  }

  /** The long polls that this node has not answered yet. */
  get longPollCount(): number {
    return this.#longPolls.count;
  }

  get isDiskFull(): boolean {
    return refusesWrites(this.#diskRoom(), this.leaderHint === this.#options.pid);
  }

  /** The neighbour through which this node reaches the leader, if one is needed and known (X7). */
  get relaysThrough(): number | undefined {
    return this.#relay.neighbourAt(this.#nowMs());
  }

  /** The current members. Undefined for a joining node that has not seen a stop sign yet. */
  get configuration(): Configuration | undefined {
    return this.#consensus.getConfiguration();
  }

  get isMember(): boolean {
    return this.configuration?.members.includes(this.#options.pid) === true;
  }

  /** Whether a snapshot is being loaded into the state machine. */
  get isLoading(): boolean {
    return this.#snapshots?.isLoading === true;
  }

  /** The round trip to the other members, which timeouts must allow for. 0 on a local network. */
  get roundTripMs(): number {
    const { tickMs = TICK_MS } = this.#options;
    return Math.min(this.#consensus.roundTripTicks * tickMs, MAX_ROUND_TRIP_MS);
  }

  get isStopping(): boolean {
    return this.#isLeaving || this.#state !== 'running';
  }

  /** Whether this node has applied what its peers had decided two heartbeat rounds ago. */
  get hasCaughtUp(): boolean {
    return this.#peerProgress.isReachedBy(this.#options.stateMachine.appliedIdx);
  }

  get snapshots(): Pick<Snapshots, 'fetched' | 'noRoomForBytes' | 'digests'> | undefined {
    return this.#snapshots;
  }

  /** The number of writes that are proposed but not yet applied. */
  get pendingCount(): number {
    return this.#proposer.pendingCount + this.#redis.rounds.pendingCount;
  }

  /** The number of pending writes and relayed requests, which a stopping node waits for (S1). */
  get underWayCount(): number {
    return this.pendingCount + this.#relay.count;
  }

  /**
   * Whether no write is pending, no decided entry is unapplied, and nothing has been applied since
   * the last tick.
   */
  get isIdle(): boolean {
    if (this.pendingCount > 0 || this.appliedIdx !== this.#idleAtIdx) return false;
    return this.appliedIdx >= this.#consensus.getDecidedIdx();
  }

  /**
   * Whether the node has been idle for a while. Work that would delay clients waits for this and
   * not for `isIdle`, because short idle moments also occur under load (R8).
   */
  get isAtRest(): boolean {
    return this.#idleTicks >= IDLE_AFTER_TICKS && this.isIdle;
  }

  /**
   * How many of the next ticks have nothing to do. The host may sleep through them, but must
   * deliver the ones that have passed when `onInput` is called.
   */
  get quietTicks(): number {
    const isWaiting =
      !this.isIdle ||
      !this.#isSorted ||
      this.#isFlushing ||
      this.underWayCount > 0 ||
      this.#decideDelay.isHolding ||
      this.#handOver.isUnderWay ||
      this.#hasRequests() ||
      this.#reader.isWaiting ||
      this.#redis.isWaiting ||
      this.#snapshots?.isWaiting === true;
    if (isWaiting) return 0;
    const untilCheck =
      this.longPollCount > 0 ? DEADLINE_CHECK_TICKS - 1 - this.#ticksSinceCheck : Infinity;
    return Math.min(this.#consensus.quietTicks, this.#logClock.quietTicks, untilCheck);
  }

  status(): OmniPaxosStatus {
    return this.#consensus.status();
  }

  /** Flushes what was written at start-up, and applies what is already decided. */
  start(): void {
    this.#guard(() => this.#snapshots?.start(this.#options.storage.state()));
    this.#scheduleTurn();
  }

  /**
   * Answers a client's request once, in this turn or later. A replica that has stopped or failed
   * does not answer.
   */
  submit(sink: ReplySink, request: ReplicaRequest): void {
    if (this.#state === 'stopped') return;
    const arrivedAtMs = (this.#arrivedAtMs ??= this.#nowMs());
    const { body, serial } = request;
    const graceMs = body.kind === 'execute' ? this.#slowDisks.graceMsOf(body.command) : 0;
    const deadlineAtMs = arrivedAtMs + request.deadlineMs + graceMs;
    const waiter: Waiter = { sink, requestId: request.id, arrivedAtMs, deadlineAtMs };
    this.#scheduleTurn();
    if (this.#state === 'stopping') {
      refuse(waiter, { ...SHUTTING_DOWN, leader: this.leaderHint });
      return;
    }
    try {
      const denial = this.checkRights(request);
      if (denial !== undefined) {
        refuse(waiter, denial);
        return;
      }
      if (this.#relay.relay(waiter, request)) return;
      if (body.kind === 'execute' && isRedisRequest(body)) {
        this.#redis.rounds.submit(waiter, body.command, serial);
      } else if (body.kind === 'execute') {
        const command = this.#authorizer.confine(serial, body.command);
        const given = command === body.command ? request.commandBytes : undefined;
        this.#proposer.submit(waiter, command, given ?? encodeCommand(command));
      } else if (isHandledBy(body, 'longPolls')) {
        this.#longPolls.submit(waiter, body, serial);
      } else {
        this.#redis.eviction.noteRead(body);
        this.#reader.submit({
          sink,
          requestId: request.id,
          arrivedAtMs,
          deadlineAtMs,
          body,
          serial,
        });
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * Returns why the request's credential does not allow it, or why this node cannot tell yet.
   * Returns undefined if the request is allowed (N19, N23).
   */
  checkRights({ serial, body }: ClientRequest): Refusal | undefined {
    if (serial === undefined) return undefined;
    const permission = this.#authorizer.check(serial, body);
    if (permission.kind === 'allowed') return undefined;
    if (permission.kind === 'denied') {
      return { code: 'OMNIKV_NOT_ALLOWED', message: permission.message, leader: 0 };
    }
    const { pid } = this.#options;
    const leader = this.leaderHint;
    const message = `node ${pid} has not applied the entries that this request refers to`;
    return isForLeader(body) && leader !== pid
      ? { code: 'OMNIKV_NOT_LEADER', message, leader }
      : { code: 'OMNIKV_OVERLOADED', message, leader: 0 };
  }

  /** The rights of the certificate with this serial number, as far as this node knows. */
  grantOf(serial: number): ReturnType<Authorizer['grantOf']> {
    return this.#authorizer.grantOf(serial);
  }

  /**
   * Handles a peer's message that is not part of the protocol: a relay (X7), a snapshot transfer
   * (X9), a busy notice (G13) or a reading of the leader's clock (V12).
   */
  handleSideMessage(from: number, message: ReceivedSideMessage): void {
    this.#input(() => {
      if (message.kind === 'request' || message.kind === 'reply') {
        this.#relay.handle(from, message, this.#nowMs());
      } else if (message.kind === 'busy') this.#redis.clockHold.onNotice(from, message.forMs);
      else if (isClockMessage(message)) this.#logClock.handle(from, message);
      else this.#snapshots?.handle(from, message);
    });
  }

  handleIncoming(message: Message<Uint8Array>): void {
    this.#input(() => {
      if (isResponse(message.body)) this.#snapshots?.peerResponded(message.from);
      if (message.body.kind === 'decidedRequest') this.#snapshots?.logAsked(message.body.fromIdx);
      if (message.body.kind === 'heartbeatRequest') {
        this.#peerProgress.heard(message.from, message.body.decidedIdx);
        this.#blockedFlush.heartbeatFrom(message.from);
        const { progress } = message.body;
        if (progress !== undefined) this.#slowDisks.leaderAnnounced(progress.decidedIdx);
      }
      // A forwarded write must not precede the time of an outage. Its sender repeats it (H12).
      if (message.body.kind === 'proposalForward' && this.#logClock.isSettling) return;
      if (message.body.kind === 'proposalForward') this.#stampWrites();
      if (this.#messageGate.mayTake(message)) this.#consensus.handleIncoming(message);
    });
  }

  /** Advances protocol time by one tick, regardless of how much real time has passed (P12). */
  tick(): void {
    this.#input(() => {
      this.#redis.clockHold.onTick();
      if (this.#blockedFlush.onTick()) this.#consensus.tick();
      this.#slowDisks.onTick();
      const held = this.#decideDelay.takeHeld();
      if (held.length > 0) this.#options.handlers.onMessages(held);
      this.#idleTicks = this.appliedIdx === this.#idleAtIdx ? this.#idleTicks + 1 : 0;
      this.#idleAtIdx = this.appliedIdx;
      // Sort the keys at rest, so that the first scan of a large store need not wait. A learner (a
      // node that is not a member yet) is excluded, because it only looks idle between the batches
      // of entries that it fetches.
      const maySort = this.isAtRest && this.isMember;
      this.#isSorted = maySort && !this.#reader.sortSlice();
      this.#snapshots?.onTick(this.#diskRoom() === 'enough');
      this.#ticksSinceCheck += 1;
      if (this.#ticksSinceCheck < DEADLINE_CHECK_TICKS) return;
      this.#ticksSinceCheck = 0;
      const nowMs = this.#nowMs();
      // The client's retry finds the outcome at a node that applies the entries sooner (E13).
      if (this.#slowDisks.isLeftBehind) this.#endPending('the disk of this node is too slow');
      this.#proposer.expire(nowMs);
      this.#reader.expire(nowMs);
      this.#redis.expire(nowMs);
      this.#relay.onTick(nowMs);
      this.#longPolls.check(nowMs);
    });
  }

  linkUp(pid: number): void {
    this.#input(() => {
      this.#connected.add(pid);
      this.#levels.linkUp(pid);
      this.#snapshots?.peerResponded(pid);
      this.#consensus.reconnected(pid);
      // Proposals that were forwarded over the broken link may have been lost (H12).
      if (this.leaderHint === pid) this.#repeatPending();
    });
  }

  linkDown(pid: number): void {
    this.#input(() => {
      this.#connected.delete(pid);
      this.#consensus.disconnected(pid);
      this.#redis.clockHold.linkDown(pid);
      this.#snapshots?.linkDown(pid);
      this.#relay.linkDown(pid, this.#nowMs());
    });
  }

  /**
   * Transfers the leadership, and keeps leading until then (E8). Calls `done` once, in this turn or
   * later.
   */
  handOver(request: HandOverRequest, done: OnHandOver): void {
    this.#scheduleTurn();
    if (this.#state !== 'running' || this.#isLeaving) {
      done({ kind: 'refused', refusal: { ...SHUTTING_DOWN, leader: this.leaderHint } });
      return;
    }
    this.#beginHandOver(request, done);
  }

  /**
   * Proposes new members (M6), or returns why not. The current configuration shows whether they
   * were decided.
   */
  reconfigure(change: Reconfiguration): Refusal | undefined {
    let refusal: Refusal | undefined = { ...SHUTTING_DOWN, leader: this.leaderHint };
    if (this.#state !== 'running' || this.#isLeaving) return refusal;
    this.#input(() => (refusal = proposeMembers(this.#consensus, change)));
    return refusal;
  }

  /**
   * Starts a shutdown: a leader tries to hand over while it still serves, then calls `done` (S1).
   */
  leave(done: () => void): void {
    if (this.#state === 'stopped') {
      done();
      return;
    }
    this.#isLeaving = true;
    this.#handOver.end({ ...SHUTTING_DOWN, leader: this.leaderHint });
    this.#beginHandOver({ to: 0, timeoutMs: SHUTDOWN_HAND_OVER_MS }, () => done());
  }

  /** Rejects all new requests, and those that have not been proposed yet (S1). */
  refuseNew(): void {
    if (this.#state !== 'running') return;
    this.#state = 'stopping';
    this.#guard(() => {
      const refusal = { ...SHUTTING_DOWN, leader: this.leaderHint };
      this.#handOver.end(refusal);
      this.#proposer.refuseWaiting(refusal);
      this.#reader.refuseAll(refusal);
      if (!this.isLoading) this.#nativePolls.reportProgress();
      this.#nativePolls.rejectAll(refusal);
      this.#redis.refuseWaiting(refusal);
    });
    this.#options.handlers.onTurnEnd();
  }

  /** Answers the pending writes with "unknown" and stops. Later calls have no effect (S1). */
  stop(): void {
    this.refuseNew();
    if (this.#state === 'stopped') {
      // A replica that has failed may still have snapshot files open.
      this.#guard(() => this.#snapshots?.end());
      return;
    }
    this.#guard(() => {
      this.#endPending('the node stopped before the request was decided');
      this.#relay.endAll();
      this.#snapshots?.end();
    });
    this.#options.handlers.onTurnEnd();
    this.#state = 'stopped';
  }

  /** False while a snapshot is loading, or a large entry is partly applied (G21). */
  #isReadable(): boolean {
    return !this.isLoading && this.#options.stateMachine.isReadable;
  }

  #endPending(message: string): void {
    this.#proposer.endPending(message);
    this.#redis.rounds.endPending(message);
  }

  #buildProposer(): Proposer {
    const { consensus, stateMachine, storage, tableLimits } = this.#options;
    return new Proposer({
      levels: this.#levels,
      consensus,
      stateMachine,
      sizeOf: (entry) => storage.sizeOf(entry),
      diskRoom: this.#diskRoom,
      memoryGuard: this.#memoryGuard,
      eviction: this.#redis.eviction,
      tableLimits: tableLimits ?? DEFAULT_TABLE_LIMITS,
    });
  }

  #buildReader(wallMs: () => number): Reader {
    const { consensus, stateMachine, ports } = this.#options;
    const [levels, stamps, diskRoom] = [this.#levels, this.#stamps, this.#diskRoom];
    return new Reader({
      consensus,
      stateMachine,
      clock: ports.clock,
      logClock: this.#logClock,
      roundTripMs: () => this.roundTripMs,
      isLoading: () => this.isLoading,
      makeSnapshot: (read) => this.#makeSnapshot(read),
      readRedis: (read) => this.#redis.read(read),
      readLog: (fromIdx) =>
        readLog({ consensus, stateMachine, levels, stamps, diskRoom, wallMs }, fromIdx),
    });
  }

  #buildRedis(): RedisService {
    const { pid, consensus, stateMachine, ports, handlers, memoryBudget } = this.#options;
    const { wallMs = () => 0, redisWorkLimit = DEFAULT_REDIS_WORK_LIMIT } = this.#options;
    return new RedisService({
      pid,
      consensus,
      stateMachine,
      memoryBudget,
      wallMs,
      workLimit: redisWorkLimit,
      scrypt: this.#options.scrypt,
      versionOf: this.#options.versionOf,
      clock: ports.clock,
      logger: ports.logger,
      firstId: this.#options.firstRelayId,
      send: (to, notice) => handlers.onRelay(to, notice),
      tellClients: handlers.onBusy,
      connected: this.#connected,
      levels: this.#levels,
      logClock: this.#logClock,
      stamps: this.#stamps,
      authorizer: this.#authorizer,
      memoryGuard: this.#memoryGuard,
      diskRoom: this.#diskRoom,
      freeLogBytes: this.#options.freeLogBytes,
      spareDisk: this.#options.spareDisk,
      partBytes: this.#options.redisPartBytes ?? REDIS_PART_BYTES,
      waitingWrites: () => this.#proposer.arrived,
      isReadable: () => this.#isReadable(),
      submitOwn: (sink, command) => {
        const body = { kind: 'execute', command } as const;
        this.submit(sink, {
          id: 0,
          deadlineMs: DEFAULT_COMMAND_TIMEOUT_MS,
          body,
          commandBytes: undefined,
        });
      },
    });
  }

  #buildRelay(): Relay {
    const { pid, consensus, firstRelayId, canRelayTo, handlers } = this.#options;
    return new Relay({
      pid,
      consensus,
      firstId: firstRelayId,
      roundTripMs: () => this.roundTripMs,
      canSendTo: (to) => this.#connected.has(to) && (canRelayTo?.(to) ?? true),
      send: (to, message) => handlers.onRelay(to, message),
      serve: (sink, request) => this.submit(sink, request),
    });
  }

  #makeSnapshot(read: Read): void {
    const { pid: node, stateMachine, handlers } = this.#options;
    this.#snapshots?.request(stateMachine.appliedIdx, (snapshotIdx) => {
      if (snapshotIdx === undefined) refuse(read, DISK_FULL);
      else read.sink.reply(read.requestId, { kind: 'snapshotMade', node, snapshotIdx });
      handlers.onTurnEnd();
    });
  }

  #buildSnapshots(settings: SnapshotSettings): Snapshots {
    const { pid, consensus, stateMachine, ports, handlers, canSendChunkTo } = this.#options;
    return new Snapshots({
      pid,
      settings,
      consensus,
      stateMachine,
      ports,
      connected: this.#connected,
      roundTripMs: () => this.roundTripMs,
      canSendTo: (to) => this.#connected.has(to) && (canSendChunkTo?.(to) ?? true),
      send: (to, message) => handlers.onRelay(to, message),
      onFailure: (error) => this.#fail(error),
      input: (run) => this.#input(run),
      onSkipped: () => {
        this.#proposer.settleSkipped();
        this.#redis.rounds.endPending('a snapshot replaced the entry');
      },
    });
  }

  #beginHandOver({ to, timeoutMs }: HandOverRequest, done: OnHandOver): void {
    const request = { to, timeoutMs: timeoutMs + HAND_OVER_ROUND_TRIPS * this.roundTripMs };
    this.#input(() => this.#handOver.begin(request, this.#nowMs(), done));
  }

  /** The time of arrivals and deadlines, in which long Redis commands do not count (G28). */
  #nowMs(): number {
    return this.#redis.clockHold.requestTimeMs();
  }

  #input(handle: () => void): void {
    if (this.#state === 'stopped') return;
    this.#options.handlers.onInput?.();
    this.#guard(handle);
    this.#scheduleTurn();
  }

  #scheduleTurn(): void {
    if (this.#isTurnScheduled || this.#state === 'stopped') return;
    this.#isTurnScheduled = true;
    this.#options.ports.scheduler.defer(() => {
      this.#isTurnScheduled = false;
      if (this.#state === 'stopped') return;
      this.#options.handlers.onInput?.();
      this.#guard(() => this.#turn());
    });
  }

  #turn(): void {
    const consensus = this.#consensus;
    this.#arrivedAtMs = undefined;
    this.#handleEvents();
    this.#logClock.beginTurn();
    const isDraining = this.#admit();
    const nowMs = this.#nowMs();
    this.#handOver.poll(nowMs);
    // Send AcceptDecide before the local flush, so that all disks write in parallel (P5).
    this.#sendMessages();
    const durable = this.#startFlush();
    // The flush may have failed synchronously (D17).
    if (this.#state === 'stopped') return;
    if (durable !== undefined) {
      consensus.durable(durable);
      // Send Accepted now. It must wait for the disk, but not for entries to be applied (P3).
      this.#sendMessages();
    }
    const hasMore = this.#applier.applySlice();
    for (const outcome of consensus.takeReadyReads()) this.#reader.handleOutcome(outcome);
    this.#reader.answerScans();
    this.#reader.answerConfirmed(nowMs);
    if (this.#isReadable()) this.#nativePolls.answer(nowMs, this.#snapshots?.startedIdx);
    this.#redis.answer(nowMs, this.#snapshots?.startedIdx ?? 0);
    const hasAppended = this.#levels.afterApply() || this.#redis.rounds.afterApply();
    const hasNews = this.#handleEvents();
    this.#options.handlers.onTurnEnd();
    const hasNext = hasMore || hasNews || (durable !== undefined && this.#isWaiting());
    // Reads must wait while a snapshot is loading. The end of the load schedules a turn.
    const hasReads = (this.#nativePolls.hasDue || this.#reader.hasScans) && !this.isLoading;
    const hasWork = this.#redis.hasWork || (!isDraining && this.#logClock.hasWork);
    if (hasNext || hasAppended || hasReads || hasWork) this.#scheduleTurn();
  }

  /**
   * Starts a group commit of everything submitted so far. Later batches wait for the next one.
   * Returns the durable position if the flush completed synchronously.
   */
  #startFlush(): StoragePosition | undefined {
    if (this.#isFlushing || !this.#consensus.hasUnflushed) return undefined;
    this.#isFlushing = true;
    const startedAtMs = this.#options.ports.clock.nowMs();
    let isStarting = true;
    let durable: StoragePosition | undefined;
    this.#options.storage.startFlush((outcome) => {
      this.#isFlushing = false;
      if (outcome.kind === 'failed') this.#fail(outcome.error);
      else if (isStarting) durable = outcome.position;
      else this.#input(() => this.#consensus.durable(outcome.position));
    });
    isStarting = false;
    if (durable !== undefined) this.#blockedFlush.completed(startedAtMs);
    return durable;
  }

  /** Whether there is work that needs another turn, and that a flush may have unblocked. */
  #isWaiting(): boolean {
    if (this.#consensus.hasUnflushed || this.#handOver.isUnderWay) return true;
    return this.#hasRequests();
  }

  /** Whether writes are waiting to be proposed, or reads to start their confirmation round. */
  #hasRequests(): boolean {
    return this.#proposer.waitingCount + this.#reader.waitingCount > 0;
  }

  #sendMessages(): void {
    const messages = this.#decideDelay.pass(this.#consensus.takeOutgoingMessages());
    if (messages.length > 0) this.#options.handlers.onMessages(messages);
  }

  /**
   * Appends the writes that are waiting, and starts the confirmation of the reads. Returns true if
   * nothing may be appended, because a round of Redis commands waits for the log to be applied (G9).
   */
  #admit(): boolean {
    const { rounds } = this.#redis;
    const hasRequests = this.#hasRequests() || rounds.isWaiting;
    const disposition = hasRequests ? this.#disposition() : undefined;
    const nowMs = hasRequests ? this.#nowMs() : 0;
    const isDraining = disposition !== undefined && rounds.admit(disposition, nowMs);
    if (!isDraining) {
      this.#logClock.beforeWrites(this.#proposer.waitingCount > 0, this.#proposer.readsClock);
      if (disposition !== undefined) this.#admitWrites(disposition, nowMs);
      this.#logClock.afterWrites(this.#proposer.takeTtlCount() + rounds.takeTtlCount());
    }
    if (disposition !== undefined) this.#reader.admit(disposition, nowMs);
    return isDraining;
  }

  #disposition(): Disposition {
    if (this.#logClock.isSettling) return notReady(this.roundTripMs);
    return dispositionOf({
      pid: this.#options.pid,
      members: this.#consensus.getConfiguration()?.members,
      connected: this.#connected,
      leader: this.#consensus.getCurrentLeader() ?? this.#slowDisks.promisedLeader,
      isLeftBehind: this.#slowDisks.isLeftBehind,
      roundTripMs: this.roundTripMs,
    });
  }

  #admitWrites(disposition: Disposition, nowMs: number): void {
    const { pid } = this.#options;
    const leader = this.#consensus.getCurrentLeader();
    if (leader !== undefined && leader.pid !== pid) {
      this.#proposer.forwardAgain(nowMs, this.roundTripMs);
    }
    const mayPropose = isAdopted(this.#consensus, pid) && !this.#logClock.isSettling;
    const isServed = mayPropose || disposition.kind === 'serve';
    if (isServed && this.#proposer.waitingCount > 0) this.#stampWrites();
    this.#proposer.admit(mayPropose ? SERVE : disposition, nowMs);
  }

  #stampWrites(): void {
    const isStamped = this.#options.stateMachine.stampMs > 0;
    if (isStamped && this.#diskRoom() !== 'none') this.#stamps.beforeWrites();
  }

  #handleEvents(): boolean {
    const events = this.#consensus.takeEvents();
    for (const event of events) this.#handleEvent(event);
    return events.length > 0;
  }

  #handleEvent(event: ProtocolEvent): void {
    this.#protocolLog.write(event);
    this.#snapshots?.handleEvent(event);
    switch (event.kind) {
      case 'leaderKnown':
        // The entry that sets the capacities of the deduplication tables must be the first of a new
        // log (C3).
        if (event.ballot.pid === this.#options.pid) this.#proposer.proposeLimits();
        this.#repeatPending();
        break;
      case 'quorumLost':
        // The pending entries may still be decided later, so their outcome is unknown (H11).
        this.#endPending('the leader lost its quorum before the request was decided');
        break;
      case 'configurationEntered':
        if (event.configuration.members.includes(this.#options.pid)) break;
        // A removed node can no longer propose, but a member may still decide its entries (H11).
        this.#endPending('this node was removed before the request was decided');
        break;
      case 'becameLeader':
      case 'ready':
      case 'tookOver':
      case 'lostLeadership':
      case 'quorumBack':
      case 'decidedTransfer':
      case 'snapshotOffered':
        break;
    }
    this.#options.handlers.onEvent?.(event);
  }

  #repeatPending(): void {
    this.#proposer.repeatPending();
    const { pid } = this.#options;
    if (this.leaderHint !== pid) this.#proposer.forwardAgain(this.#nowMs(), this.roundTripMs);
  }

  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Stops the replica after a fatal error, and reports only the first one (D17). */
  #fail(error: unknown): void {
    if (this.#state === 'stopped') return;
    this.#state = 'stopped';
    this.#options.handlers.onFatal(rootCause(error, this.#options.storage.failure));
  }
}

/** Prefers the disk error, if there is one, to the failure that it caused. */
function rootCause(error: unknown, storageFailure: Error | undefined): unknown {
  if (storageFailure === undefined) return error;
  return storageFailure instanceof OmnikvError ? storageFailure : systemError(storageFailure);
}

/** The protocol throws these errors before it proposes anything. Any other error is fatal. */
const MEMBER_REFUSALS: ReadonlySet<ErrorId> = new Set([
  'OMNIKV_NOT_LEADER',
  'OMNIKV_RECONFIGURING',
  'OMNIKV_MEMBER_ID_USED',
  'OMNIKV_MEMBERS_BEHIND',
  'OMNIKV_INVALID_INPUT',
]);

function proposeMembers(
  consensus: Consensus,
  { ends, ...next }: Reconfiguration,
): Refusal | undefined {
  const leader = consensus.getCurrentLeader()?.pid ?? 0;
  const inForce = consensus.getConfiguration();
  const known = inForce?.configurationId ?? 0;
  // This node is joining or has missed the last change, so the caller should try another node.
  if (inForce === undefined || known < ends) {
    return {
      code: 'OMNIKV_NOT_LEADER',
      message: 'this node does not know the members yet',
      leader,
    };
  }
  if (known > ends) {
    const message = `the members have changed meanwhile: ${inForce.members.join(', ')}`;
    return { code: 'OMNIKV_RECONFIGURING', message, leader };
  }
  try {
    consensus.reconfigure(next);
    return undefined;
  } catch (error) {
    const code = errorIdOf(error);
    if (code === undefined || !MEMBER_REFUSALS.has(code)) throw error;
    return { code, message: reasonOf(error), leader };
  }
}
