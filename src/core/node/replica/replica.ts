/**
 * One node without its sockets: drives the protocol, the storage and the state machine (P1–P9).
 *
 * This class receives the node's inputs (requests, messages, ticks and changes of links), passes each
 * to a component (`replica-parts.ts`), and schedules a turn (`turn.ts`), which handles them together.
 *
 * The first failed flush stops the replica, and so does a failed assertion outside a Redis command. It
 * calls `onFatal` once, and from then on accepts no input and sends nothing (D17).
 */

import type { NodeCondition } from '../../store/wire/node-conditions.ts';
import { AssertionCounter } from '../../base/assert.ts';
import { OmnikvError } from '../../base/errors.ts';
import { encodeCommand } from '../../store/kv/operations/command-codec.ts';
import {
  DEADLINE_CHECK_TICKS,
  HAND_OVER_ROUND_TRIPS,
  SHUTDOWN_HAND_OVER_MS,
} from '../../base/limits.ts';
import type { Configuration } from '../../base/membership.ts';
import type { Message } from '../../log/omnipaxos/model/messages.ts';
import { systemError } from '../../base/system-error.ts';
import type { ClientRequest, Reconfiguration } from '../../store/wire/client-messages.ts';
import type { ReplicaRequest } from '../../store/wire/client-request-codec.ts';
import { isClockMessage } from '../../store/wire/clock-codec.ts';
import type { PreferredLeader } from '../../store/wire/node-status.ts';
import type { ReceivedSideMessage } from '../../store/wire/relay-codec.ts';
import { isForLeader, isHandledBy, isRedisRequest } from '../../store/wire/requests.ts';
import type { Authorizer } from './access/authorizer.ts';
import { stampWrites } from './admission.ts';
import type { CommandListener, RedisPort } from './feature-ports.ts';
import { Idleness } from './idleness.ts';
import type { MessageGate } from './message-gate.ts';
import { PeerProgress } from './peer-progress.ts';
import type { Consensus, DecidedLog, OmniPaxosStatus } from './ports/consensus.ts';
import { repeatPending } from './protocol-events.ts';
import type { ReplicaOptions } from './replica-options.ts';
import { ReplicaParts, type PartsOwner } from './replica-parts.ts';
import type { HandOverRequest, OnHandOver } from './requests/hand-over.ts';
import { refusesWrites, type Proposer } from './requests/proposer.ts';
import { followedBallotOf } from './requests/read-ballots.ts';
import type { Reader } from './requests/reader.ts';
import { proposeMembers } from './requests/reconfiguration.ts';
import type { Relay } from './requests/relay.ts';
import {
  refuse,
  SHUTTING_DOWN,
  type Refusal,
  type ReplySink,
  type Waiter,
} from './requests/request.ts';
import type { SlowDisks } from './requests/slow-disks.ts';
import { isResponse } from './snapshot/peer-responses.ts';
import type { Snapshots } from './snapshot/snapshots.ts';
import { Turn } from './turn.ts';

export class Replica {
  /** A replica that still runs has contained each of these failures to a Redis command (G13). */
  readonly assertions = new AssertionCounter();
  readonly #options: ReplicaOptions;
  readonly #parts: ReplicaParts;
  readonly #turn: Turn;
  readonly #idleness: Idleness;
  readonly #peerProgress = new PeerProgress();

  // Every request or message needs some of these parts, so they are not looked up in `#parts`.
  readonly #consensus: Consensus;
  readonly #proposer: Proposer;
  readonly #reader: Reader;
  readonly #redis: RedisPort;
  readonly #relay: Relay;
  readonly #authorizer: Authorizer;
  readonly #slowDisks: SlowDisks;
  readonly #messageGate: MessageGate;
  readonly #snapshots: Snapshots | undefined;

  #isTurnScheduled = false;
  /**
   * Whether the node is handing over its leadership before it stops. It must not become leader
   * again (S1).
   */
  #isLeaving = false;
  #state: 'running' | 'stopping' | 'stopped' = 'running';
  #hasFailed = false;
  #ticksSinceCheck = 0;
  /** The arrival time of this turn's first request, which all requests of the turn share. */
  #arrivedAtMs: number | undefined;

  constructor(options: ReplicaOptions) {
    const owner: PartsOwner = {
      submit: (sink, request) => this.submit(sink, request),
      input: (handle) => this.#input(handle),
      fail: (error) => this.#fail(error),
      hasStopped: () => this.#state === 'stopped',
      mayLead: () => this.#state === 'running' && !this.#isLeaving,
    };
    this.#options = options;
    const parts = (this.#parts = new ReplicaParts(options, owner));
    this.#turn = new Turn(parts, owner);
    this.#idleness = new Idleness(parts);
    this.#consensus = parts.consensus;
    this.#proposer = parts.proposer;
    this.#reader = parts.reader;
    this.#redis = parts.redis;
    this.#relay = parts.relay;
    this.#authorizer = parts.authorizer;
    this.#slowDisks = parts.slowDisks;
    this.#messageGate = parts.messageGate;
    this.#snapshots = parts.snapshots;
  }

  /**
   * The applied index that is reported to clients (K7). While a snapshot is loading, this is the
   * index of that snapshot.
   */
  get appliedIdx(): number {
    return this.#parts.appliedIdx;
  }

  /** The pid of the leader that clients should contact, or 0 if it is unknown. */
  get leaderHint(): number {
    return this.#hasFailed ? 0 : (this.#consensus.getCurrentLeader()?.pid ?? 0);
  }

  /** The ballot that this node confirms to a reading client (Q8). */
  get followedBallot(): string | undefined {
    if (this.#state !== 'running') return undefined;
    return followedBallotOf(this.#consensus, this.#parts.connected);
  }

  /** The Unix time of each database's last flush, unless an admin has undone or forgotten it. */
  get flushTimes(): ReadonlyMap<number, number> {
    return this.#redis.flushTimes;
  }

  /** Sets or removes the listener for the commands that this node executes as the leader. */
  watchCommands(listener: CommandListener | undefined): void {
    this.#redis.watchCommands(listener);
  }

  /** What an operator should know about. */
  get conditions(): readonly NodeCondition[] {
    const { count, last } = this.assertions;
    const { forkedPids: peers } = this.#consensus;
    const conditions = [
      peers.length > 0 ? ({ kind: 'logsDiffer', peers } as const) : undefined,
      this.#parts.memoryGuard?.condition,
      this.#snapshots?.condition,
      last && ({ kind: 'assertionFailed', count, rule: last.rule } as const),
    ];
    return conditions.filter((condition) => condition !== undefined);
  }

  get isRejectingForMemory(): boolean {
    return this.#parts.memoryGuard?.isRejecting === true;
  }

  /** The long polls that this node has not answered yet. */
  get longPollCount(): number {
    return this.#parts.longPolls.count;
  }

  /** The size of the flushed keys that the watches still need. It soon becomes garbage (W10). */
  get flushedBytes(): number {
    return this.#parts.nativePolls.heldBytes;
  }

  get isDiskFull(): boolean {
    return refusesWrites(this.#parts.diskRoom(), this.leaderHint === this.#options.pid);
  }

  /** The neighbour through which this node reaches the leader, if one is needed and known (X7). */
  get relaysThrough(): number | undefined {
    return this.#relay.neighbourAt(this.#parts.nowMs());
  }

  /** Set if this node leads although a peer has a higher priority. */
  get preferredLeader(): PreferredLeader | undefined {
    return this.#parts.preference.preferred;
  }

  get decidedLog(): DecidedLog {
    return this.#consensus;
  }

  /** See `FeatureLevels.mayFinishUpgrade`. */
  get mayFinishUpgrade(): boolean {
    return this.#parts.levels.mayFinishUpgrade;
  }

  /** The current members. Undefined for a joining node that has not seen a stop sign yet. */
  get configuration(): Configuration | undefined {
    return this.#consensus.getConfiguration();
  }

  get isMember(): boolean {
    return this.#parts.isMember;
  }

  /** Whether a snapshot is being loaded into the state machine. */
  get isLoading(): boolean {
    return this.#parts.isLoading;
  }

  /** The round trip to the other members, which timeouts must allow for. 0 on a local network. */
  get roundTripMs(): number {
    return this.#parts.roundTripMs;
  }

  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  get isStopping(): boolean {
    return this.#isLeaving || this.#state !== 'running';
  }

  /** Whether this node has applied what its peers had decided two heartbeat rounds ago. */
  get hasCaughtUp(): boolean {
    return this.#peerProgress.isReachedBy(this.#options.stateMachine.appliedIdx);
  }

  get snapshots():
    | Pick<
        Snapshots,
        | 'verify'
        | 'request'
        | 'compactVerified'
        | 'fetched'
        | 'noRoomForBytes'
        | 'digests'
        | 'fromMemory'
      >
    | undefined {
    return this.#snapshots;
  }

  /** The number of writes that are proposed but not yet applied. */
  get pendingCount(): number {
    return this.#parts.pendingCount;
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
    return this.#idleness.isIdle;
  }

  /**
   * Whether the node has been idle for a while. Work that would delay clients waits for this and
   * not for `isIdle`, because short idle moments also occur under load (R8).
   */
  get isAtRest(): boolean {
    return this.#idleness.isAtRest;
  }

  /**
   * How many of the next ticks have nothing to do. The host may sleep through them, but must
   * deliver the ones that have passed when `onInput` is called.
   */
  get quietTicks(): number {
    const isWaiting =
      !this.isIdle ||
      !this.#idleness.isSorted ||
      this.#turn.isFlushing ||
      this.underWayCount > 0 ||
      this.#parts.decideDelay.isHolding ||
      this.#parts.handOver.isUnderWay ||
      this.#parts.hasRequests ||
      this.#reader.isWaiting ||
      this.#redis.isWaiting ||
      this.#parts.busyPeriods.isActive ||
      this.#snapshots?.isWaiting === true;
    if (isWaiting) return 0;
    const untilCheck =
      this.longPollCount > 0 ? DEADLINE_CHECK_TICKS - 1 - this.#ticksSinceCheck : Infinity;
    return Math.min(this.#consensus.quietTicks, this.#parts.logClock.quietTicks, untilCheck);
  }

  status(): OmniPaxosStatus {
    const status = this.#consensus.status();
    return this.#hasFailed ? withoutRole(status) : status;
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
    this.#parts.requestCount += 1;
    const arrivedAtMs = (this.#arrivedAtMs ??= this.#parts.nowMs());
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
        this.#parts.longPolls.submit(waiter, body, serial);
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
   * (X9), a busy or transfer notice (G13, E15) or a reading of the leader's clock (V12).
   */
  handleSideMessage(from: number, message: ReceivedSideMessage): void {
    this.#input(() => {
      if (message.kind === 'request' || message.kind === 'reply') {
        this.#relay.handle(from, message, this.#parts.nowMs());
      } else if (message.kind === 'busy') this.#parts.busyPeriods.onNotice(from, message.forMs);
      else if (message.kind === 'transfer') this.#parts.transfers.onNotice(from, message);
      else if (isClockMessage(message)) this.#parts.logClock.handle(from, message);
      else this.#snapshots?.handle(from, message);
    });
  }

  /** Reports each read from a peer's connection. `openBytes` is what has arrived of the next frame. */
  bytesArrived(from: number, sizeBytes: number, openBytes: number): void {
    this.#parts.transfers.onBytes(from, sizeBytes, openBytes);
  }

  handleIncoming(message: Message<Uint8Array>): void {
    this.#input(() => {
      if (isResponse(message.body)) this.#snapshots?.peerResponded(message.from);
      if (message.body.kind === 'decidedRequest') this.#snapshots?.logAsked(message.body.fromIdx);
      if (message.body.kind === 'heartbeatRequest') {
        this.#peerProgress.heard(message.from, message.body.decidedIdx);
        this.#parts.blockedFlush.heartbeatFrom(message.from);
        this.#parts.transfers.heartbeatFrom(message.from);
        const { progress } = message.body;
        if (progress !== undefined) this.#slowDisks.leaderAnnounced(progress.decidedIdx);
        if (progress !== undefined) this.#parts.preference.leaderAnnounced(progress.decidedIdx);
      }
      if (message.body.kind === 'heartbeatReply' && !this.isStopping) {
        this.#parts.preference.onReply(message.from, message.body);
      }
      // A forwarded write must wait until the time of an outage is in the log, or it would see keys
      // that have expired meanwhile. Dropping it is safe, because its sender repeats it (V12, H12).
      if (message.body.kind === 'proposalForward' && this.#parts.logClock.isSettling) return;
      if (message.body.kind === 'proposalForward') stampWrites(this.#parts);
      if (this.#messageGate.mayTake(message)) this.#consensus.handleIncoming(message);
    });
  }

  /**
   * Advances protocol time by one tick, regardless of how much real time has passed. A jump after a
   * pause would end a heartbeat round before its replies are read (P12).
   */
  tick(): void {
    this.#input(() => {
      this.#parts.busyPeriods.onTick();
      if (this.#parts.blockedFlush.onTick()) this.#consensus.tick();
      this.#slowDisks.onTick();
      const held = this.#parts.decideDelay.takeHeld();
      if (held.length > 0) this.#options.handlers.onMessages(held);
      this.#idleness.onTick();
      this.#snapshots?.onTick(this.#parts.diskRoom() === 'enough');
      this.#ticksSinceCheck += 1;
      if (this.#ticksSinceCheck < DEADLINE_CHECK_TICKS) return;
      this.#ticksSinceCheck = 0;
      const nowMs = this.#parts.nowMs();
      // The client's retry finds the outcome at a node that applies the entries sooner (E13).
      if (this.#slowDisks.isLeftBehind) this.#parts.endPending('the disk of this node is too slow');
      this.#proposer.expire(nowMs, this.#parts.transfers.movedAtMs);
      this.#reader.expire(nowMs);
      this.#redis.expire(nowMs);
      this.#relay.onTick(nowMs);
      this.#parts.longPolls.check(nowMs);
    });
  }

  linkUp(pid: number): void {
    this.#input(() => {
      this.#parts.connected.add(pid);
      this.#parts.levels.linkUp(pid);
      this.#snapshots?.peerResponded(pid);
      this.#consensus.reconnected(pid);
      // Proposals that were forwarded over the broken link may have been lost (H12).
      if (this.leaderHint === pid) repeatPending(this.#parts);
    });
  }

  linkDown(pid: number): void {
    this.#input(() => {
      this.#parts.connected.delete(pid);
      this.#consensus.disconnected(pid);
      this.#parts.transfers.linkDown(pid);
      this.#parts.busyPeriods.linkDown(pid);
      this.#parts.preference.forgetProgress(pid);
      this.#snapshots?.linkDown(pid);
      this.#relay.linkDown(pid, this.#parts.nowMs());
    });
  }

  /**
   * Transfers the leadership, and keeps leading until then (E8). Calls `done` once, in this turn or
   * later. A leader that is asked to hand over to itself stays, whatever the priorities (E19).
   */
  handOver(request: HandOverRequest, done: OnHandOver): void {
    this.#scheduleTurn();
    if (this.#state !== 'running' || this.#isLeaving) {
      done({ kind: 'refused', refusal: { ...SHUTTING_DOWN, leader: this.leaderHint } });
      return;
    }
    this.#beginHandOver(request, (outcome) => {
      const isStaying = outcome.kind === 'handedOver' && request.to === this.#options.pid;
      if (isStaying) this.#parts.preference.pin();
      done(outcome);
    });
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

  /** Returns why this node must not go on with only these members, or undefined if it may. */
  narrowingObstacle(survivors: readonly number[]): string | undefined {
    return this.isStopping ? 'it is stopping' : this.#consensus.narrowingObstacle(survivors);
  }

  /**
   * Lets the survivors elect a leader that can only remove the other members (M18, M20). The caller
   * must have checked `narrowingObstacle`.
   */
  narrow(survivors: readonly number[], forTicks: number): void {
    this.#input(() => {
      this.#consensus.narrow(survivors, forTicks);
      this.#parts.endPending('members were being abandoned before the request was decided');
    });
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
    this.#parts.handOver.end({ ...SHUTTING_DOWN, leader: this.leaderHint });
    this.#beginHandOver({ to: 0, timeoutMs: SHUTDOWN_HAND_OVER_MS }, () => done());
  }

  /** Rejects all new requests, and those that have not been proposed yet (S1). */
  refuseNew(): void {
    if (this.#state !== 'running') return;
    this.#state = 'stopping';
    this.#guard(() => {
      const refusal = { ...SHUTTING_DOWN, leader: this.leaderHint };
      this.#parts.handOver.end(refusal);
      this.#proposer.refuseWaiting(refusal);
      this.#reader.refuseAll(refusal);
      if (!this.isLoading) this.#parts.nativePolls.reportProgress();
      this.#parts.nativePolls.rejectAll(refusal);
      this.#redis.refuseWaiting(refusal);
    });
    this.#options.handlers.onTurnEnd();
  }

  /**
   * Answers the pending writes with "unknown", because the other nodes may still decide them, and
   * stops. Later calls have no effect (S1).
   */
  stop(): void {
    this.refuseNew();
    if (this.#state === 'stopped') {
      // A replica that has failed may still have snapshot files open.
      this.#guard(() => this.#snapshots?.end());
      return;
    }
    this.#guard(() => {
      this.#parts.endPending('the node stopped before the request was decided');
      this.#relay.endAll();
      this.#snapshots?.end();
    });
    this.#options.handlers.onTurnEnd();
    this.#state = 'stopped';
  }

  /** Stops the replica as an error would, so that to its peers this is a crash. */
  abort(error: Error): void {
    this.#fail(error);
  }

  #beginHandOver({ to, timeoutMs }: HandOverRequest, done: OnHandOver): void {
    const request = { to, timeoutMs: timeoutMs + HAND_OVER_ROUND_TRIPS * this.roundTripMs };
    this.#input(() => this.#parts.handOver.begin(request, this.#parts.nowMs(), done));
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
      this.#guard(() => {
        this.#arrivedAtMs = undefined;
        if (this.#turn.run()) this.#scheduleTurn();
      });
    });
  }

  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * Stops the replica after a fatal error, and reports only the first one. Nothing is retried,
   * because after a failed sync the page cache may show bytes that are not on the disk (D17).
   */
  #fail(error: unknown): void {
    if (this.#state === 'stopped') return;
    this.#state = 'stopped';
    this.#hasFailed = true;
    this.#options.handlers.onFatal(rootCause(error, this.#options.storage.failure));
  }
}

/** A failed protocol instance keeps its last role and peers, which would be a false claim. */
function withoutRole(status: OmniPaxosStatus): OmniPaxosStatus {
  return {
    ...status,
    role: 'follower',
    phase: 'none',
    leaderPid: undefined,
    isServing: false,
    election: { ...status.election, isHappy: false, hasQuorum: false },
    peers: status.peers.map(({ pid }) => {
      return { pid, isConnected: false, acceptedIdx: undefined, lastReply: undefined };
    }),
  };
}

/** Prefers the disk error, if there is one, to the failure that it caused. */
function rootCause(error: unknown, storageFailure: Error | undefined): unknown {
  if (storageFailure === undefined) return error;
  return storageFailure instanceof OmnikvError ? storageFailure : systemError(storageFailure);
}
