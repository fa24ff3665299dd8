/**
 * A member of one configuration. It routes each input to the server's roles and switches between
 * them.
 *
 * Every member is always an acceptor (`Follower`), and also has a `Leader` while it leads a ballot.
 * Within a configuration, the role changes only on a takeover, a higher promise or a restart.
 */

import { unreachable } from '../../../base/assert.ts';
import { ballotsEqual, compareBallots, type Ballot, type Pid } from '../model/ballot.ts';
import { CatchUp } from './catch-up.ts';
import { Follower } from './follower.ts';
import { Leader } from './leader.ts';
import { LeaderReads } from './leader-reads.ts';
import type {
  HandOver,
  HeartbeatReply,
  HeartbeatRequest,
  Message,
  MessageBody,
  ReadRequest,
} from '../model/messages.ts';
import { sendHeartbeatReply, sendHeartbeatRequests } from './heartbeats.ts';
import { statusOf, type ParticipantStatus } from './participant-status.ts';
import { Proposals, type BatchOptions } from './proposals.ts';
import type { ProtocolContext } from './protocol-context.ts';
import type { ReadOutcome } from './reads.ts';
import { StepTime } from './step-time.ts';
import type { MeasuredEntries } from '../log/replicated-log.ts';

/**
 * A server's role in a configuration that has ended. `ended` means that it led, proposed the stop
 * sign itself, and saw it chosen in its own ballot. `led` is any other leader.
 */
export type EndedPart = 'followed' | 'led' | 'ended';

/** A leader that is not ready after this many heartbeat rounds fails its waiting reads (Z24). */
const MAX_UNREADY_ROUNDS = 2;

export class Participant<T> {
  readonly #context: ProtocolContext<T>;
  readonly #follower: Follower<T>;
  #leadership: Leader<T> | undefined;
  readonly #reads: LeaderReads<T>;
  readonly proposals: Proposals<T>;
  readonly catchUp: CatchUp<T>;
  readonly #flushTime = new StepTime();
  #resendTicks = 0;
  #hadQuorum = true;
  #unreadyRounds = 0;

  constructor(context: ProtocolContext<T>, batchOptions: BatchOptions) {
    this.#context = context;
    this.#follower = new Follower(context);
    this.proposals = new Proposals(context, {
      ...batchOptions,
      destination: () => ({
        leadership: this.#leadership,
        forwardTo: this.#leadership === undefined ? this.#forwardTarget : undefined,
      }),
    });
    this.#reads = new LeaderReads(context, () => this.#leadership);
    this.catchUp = new CatchUp(context, {
      leadership: () => this.#leadership,
      giveUpLead: () => this.#giveUpLead(),
      handleTransferEnd: () => this.#follower.handleTransferEnd(),
      askWhereToGoOn: () => this.#follower.ask(),
      isLedBy: (pid) => pid === context.log.promise.pid,
    });
  }

  start(): void {
    this.#openRound();
    this.#follower.startRecovery();
  }

  /**
   * Starts leading a new configuration without an election, which is how the previous leader or its
   * successor continues (M11). With `isFirst`, it uses the configuration's lowest ballot, below
   * which nothing can have been accepted, and so does not wait for promises (M13).
   */
  lead({ isFirst }: { readonly isFirst: boolean }): void {
    const { election, log } = this.#context;
    this.#becomeLeader(isFirst ? election.takeFirst() : election.takeOver(log.promise));
    if (isFirst) this.#leadership?.adoptOwnLog();
    this.#openRound();
  }

  /**
   * Starts a ballot at the application's request (E20). A leader keeps its ballot unless that is
   * superseded, so that repeated calls cannot keep it in the Prepare phase.
   */
  tryBecomeLeader(): boolean {
    const { election, log } = this.#context;
    if (!election.canTakeOver(log.promise)) return false;
    if (this.#leadership === undefined || election.isSuperseded) this.lead({ isFirst: false });
    return true;
  }

  get isSynchronised(): boolean {
    if (this.#leadership === undefined) return this.#isLeaderHeard && !this.#follower.isBehind;
    return this.#leadership.isReady && this.#context.election.hasAcceptQuorum;
  }

  /** An entry that left without a number could be decided twice if the network repeats it (Z21). */
  get #forwardTarget(): Pid | undefined {
    const pid = this.currentLeader?.pid;
    return pid === undefined || this.#context.library?.forwarder?.knows(pid) === false
      ? undefined
      : pid;
  }

  get #isLeaderHeard(): boolean {
    const { election } = this.#context;
    const leader = this.#follower.leaderPid;
    return leader !== undefined && (election.isHappy || election.hasAnsweredLately(leader));
  }

  /**
   * Ends this role once the stop sign is decided. A leader first sends its followers the Decide.
   */
  end(): EndedPart {
    const leadership = this.#leadership;
    if (leadership === undefined) return 'followed';
    const { hasChosenStopSign } = leadership;
    leadership.replicate();
    this.#stepDown();
    return hasChosenStopSign ? 'ended' : 'led';
  }

  /** The length of the log that this leader adopted, or 0 if this server does not lead. */
  get adoptedIdx(): number {
    return this.#leadership?.adoptedIdx ?? 0;
  }

  acceptedIdxOf(pid: Pid): number | undefined {
    return this.#leadership?.acceptedIdxOf(pid);
  }

  /** Whether this server is a ready leader with a quorum, whose log has no stop sign yet. */
  get mayEndConfiguration(): boolean {
    const leadership = this.#leadership;
    const isReady = leadership?.isReady === true && leadership.isLogOpen;
    return isReady && this.#context.election.hasAcceptQuorum;
  }

  /** Proposes the end of this configuration. The caller must have validated the next members. */
  appendStopSign(entry: MeasuredEntries<T>): void {
    this.#leadership?.appendStopSign(entry);
  }

  failRecovery(): void {
    if (this.#leadership === undefined) this.#follower.startRecovery();
  }

  /** A narrowed configuration serves no request, so the application sees no leader in it (M20). */
  get currentLeader(): { pid: Pid; ballot: Ballot; isReady: boolean } | undefined {
    if (this.#context.members.isNarrowed) return undefined;
    const ballot = this.#context.log.promise;
    if (this.#leadership !== undefined) {
      // After a stop sign, report "not ready" so that requests wait for the next configuration
      // (M9).
      const isReady = this.#leadership.isReady && this.#leadership.takesEntries;
      return { pid: this.#context.pid, ballot, isReady };
    }
    const pid = this.#follower.leaderPid;
    return pid === undefined ? undefined : { pid, ballot, isReady: false };
  }

  get status(): ParticipantStatus {
    return statusOf(this.#context, {
      leadership: this.#leadership,
      follower: this.#follower,
      leaderPid: this.currentLeader?.pid,
    });
  }

  /**
   * Starts transferring leadership to a follower (E8). Returns false if this server does not lead
   * with a quorum, or if the follower is not synchronised and responsive.
   */
  handOver(pid: Pid): boolean {
    const { election } = this.#context;
    const canBegin = election.hasAcceptQuorum && election.hasAnsweredLately(pid);
    return canBegin && this.#leadership?.handOver(pid) === true;
  }

  /**
   * The peers that can forward a request to the leader (X7). Undefined if this server leads with a
   * quorum, or knows of no other leader.
   */
  get routesToLeader(): { readonly leader: Pid; readonly via: readonly Pid[] } | undefined {
    const { election, log, members } = this.#context;
    if (members.isNarrowed) return undefined;
    // A leader without a quorum still looks for a route, because it may have been superseded.
    if (this.#leadership !== undefined && election.hasAcceptQuorum) return undefined;
    return election.routesToLeader(this.#isLeaderHeard ? log.promise : undefined);
  }

  requestRead(id: number): void {
    this.#reads.request(id);
  }

  takeReadOutcomes(): ReadOutcome[] {
    return this.#reads.takeOutcomes();
  }

  /** Turns new entries and reads into messages, just before the application collects them. */
  prepareMessages(): void {
    const leadership = this.#leadership;
    if (leadership === undefined) return;
    leadership.replicate();
    if (leadership.isReady) this.#reads.startRound();
  }

  handleDurable(): void {
    this.#leadership?.handleDurable();
    this.#afterProgress();
  }

  reconnected(pid: Pid): void {
    // Any reply in transit was lost with the old connection.
    this.#context.asked.delete(pid);
    if (this.#context.election.reconnected(pid)) this.#openRound();
    // A fresh Promise tells the leader which messages were lost (H19).
    if (this.#leadership !== undefined) this.#leadership.prepare(pid);
    else this.#follower.reconnected(pid);
  }

  noteTransfer(pid: Pid, isCertain: boolean): void {
    if (isCertain) this.#follower.noteSlowFrame(pid);
  }

  disconnected(pid: Pid): void {
    this.#leadership?.handleDisconnected(pid);
    this.#reads.widen();
    if (this.#context.election.disconnected(pid)) this.#openRound();
    this.#endHurriedRound();
  }

  tick(): void {
    const { election, log } = this.#context;
    const resendTimeoutTicks = this.#context.resendTimeoutTicks();
    this.#flushTime.tick(log.durablePosition, log.lastPosition);
    this.#follower.tick();
    this.#leadership?.tick();
    this.#reads.widen();
    const step = election.tick();
    if (step === 'endRound') this.#endRound();
    if (step === 'startRound') this.#openRound();
    this.#endHurriedRound();
    this.#resendTicks += 1;
    if (this.#resendTicks >= resendTimeoutTicks) this.#resend();
    this.proposals.tick();
  }

  /** The number of upcoming ticks that produce no message or event unless another input arrives. */
  get quietTicks(): number {
    const { election, log } = this.#context;
    const isFlushing = log.lastPosition > log.durablePosition;
    if (isFlushing || this.proposals.isWaiting || this.#leadership?.isCounting === true) return 0;
    if (this.#reads.hasUnaskedPeers) return 0;
    const isAsking = (this.#leadership ?? this.#follower).isWaiting || this.#reads.isWaiting;
    if (!isAsking) return election.quietTicks;
    const untilResend = Math.max(0, this.#context.resendTimeoutTicks() - this.#resendTicks - 1);
    return Math.min(election.quietTicks, untilResend);
  }

  handle(message: Message<T>): void {
    const hasLearned = this.#context.founding.learnFrom(message);
    this.#dispatch(message.from, message.body);
    if (hasLearned) this.#leadership?.handleFounded();
    this.#afterProgress();
  }

  #dispatch(from: Pid, body: MessageBody<T>): void {
    switch (body.kind) {
      case 'prepare':
        if (body.ballot.pid === from && this.#follower.handlePrepare(from, body)) this.#stepDown();
        break;
      case 'promise':
        this.#leadership?.handlePromise(from, body);
        break;
      case 'prepareRequest':
        this.#handlePrepareRequest(from, body.ballot);
        break;
      case 'acceptSync':
        this.#follower.handleAcceptSync(from, body);
        break;
      case 'acceptDecide':
        this.#follower.handleAcceptDecide(from, body);
        break;
      case 'decide':
        this.#follower.handleDecide(from, body);
        break;
      case 'accepted':
        this.#leadership?.handleAccepted(from, body.ballot, body.acceptedIdx);
        break;
      case 'notAccepted':
        this.#handleNotAccepted(from, body.promise);
        break;
      case 'proposalForward':
        this.proposals.proposeForwarded(body.entries);
        break;
      case 'decidedRequest':
      case 'decidedEntries':
      case 'snapshotOffer':
        this.catchUp.handle(from, body);
        break;
      case 'readRequest':
        this.#handleReadRequest(from, body);
        break;
      case 'readConfirmation':
        this.#reads.handleConfirmation(from, body);
        break;
      case 'handOver':
        this.#handleHandOver(from, body);
        break;
      case 'heartbeatRequest':
        this.#handleHeartbeat(from, body);
        break;
      case 'heartbeatReply':
        this.#handleHeartbeatReply(from, body);
        break;
      default:
        unreachable(body);
    }
  }

  #handlePrepareRequest(from: Pid, ballot: Ballot): void {
    if (this.#leadership === undefined) return;
    if (compareBallots(ballot, this.#leadership.ballot) <= 0) this.#leadership.prepare(from);
    else this.#context.election.noteBallot(ballot);
  }

  #handleNotAccepted(from: Pid, promise: Ballot): void {
    if (this.#leadership === undefined) return;
    if (compareBallots(promise, this.#leadership.ballot) <= 0) return;
    this.#leadership.handleNotAccepted(from, promise);
  }

  /**
   * Steps down on learning of a higher round. That round may have decided other entries than this
   * leader's suffix, which must therefore not be replicated (X2).
   */
  #giveUpLead(): void {
    if (this.#leadership === undefined) return;
    this.#stepDown();
    this.#follower.startRecovery();
  }

  /**
   * Confirms a read if the ballot is still the promise, which proves that this server has helped no
   * later leader to decide anything. The election's choice of leader proves no such thing, because
   * it can lag behind the promise (Q2).
   */
  #handleReadRequest(from: Pid, { ballot, readRound }: ReadRequest): void {
    const { promise } = this.#context.log;
    const order = compareBallots(ballot, promise);
    const { outbox } = this.#context;
    if (order === 0) outbox.send(from, { kind: 'readConfirmation', ballot, readRound });
    if (order < 0) outbox.send(from, { kind: 'notAccepted', promise });
  }

  /**
   * Takes over at the leader's request, provided that this server is synchronised with its ballot,
   * has its whole log, and is connected to a quorum. These conditions only keep the pause short.
   * The takeover has an ordinary Prepare phase, so a late request loses no entry (E8).
   */
  #handleHandOver(from: Pid, { ballot: told, acceptedIdx }: HandOver): void {
    const { log, election } = this.#context;
    const isInStep = this.#follower.leaderPid === from && ballotsEqual(told, log.promise);
    if (!isInStep || log.acceptedIdx < acceptedIdx) return;
    const { promise } = log;
    const flushAgeTicks = this.#flushTime.ageTicks;
    const ballot = election.takeOverFromLeader({ promise, flushAgeTicks });
    if (ballot === undefined) return;
    this.#becomeLeader(ballot);
    this.#context.emit({ kind: 'tookOver', ballot });
  }

  #handleHeartbeatReply(from: Pid, reply: HeartbeatReply): void {
    this.#context.election.handleReply(from, reply);
    if (reply.accepted !== undefined) {
      this.#leadership?.handleAccepted(from, reply.accepted.ballot, reply.accepted.acceptedIdx);
    }
    this.#endHurriedRound();
  }

  #handleHeartbeat(from: Pid, { heartbeatRound, decidedIdx, progress }: HeartbeatRequest): void {
    this.#context.election.backlogs.noteHeartbeat(from);
    sendHeartbeatReply(this.#context, from, heartbeatRound);
    if (progress !== undefined) this.#follower.handleProgress(from, progress);
    this.#follower.handleDecidedHint(from, decidedIdx);
  }

  #openRound(): void {
    this.#context.election.startRound();
    sendHeartbeatRequests(this.#context, this.#leadership?.progress);
  }

  #endHurriedRound(): void {
    if (this.#context.election.isHurriedRoundComplete) this.#endRound();
  }

  #endRound(): void {
    const { election, log } = this.#context;
    const result = election.endRound({
      promise: log.promise,
      isAccepting: this.#leadership?.phase === 'accept',
      needsAll: this.#leadership !== undefined && !this.#context.founding.isOver,
      isBallotDurable: log.durablePosition >= log.ownBallotPosition,
      flushAgeTicks: this.#flushTime.ageTicks,
      flushTicksOf: (pid) => this.#leadership?.flushTicksOf(pid) ?? 0,
      fetchAgeTicks: this.#leadership?.fetchAgeTicks ?? 0,
    });
    if (result.kind === 'takeover') this.#becomeLeader(result.ballot);
    else this.#noteQuorum();
    if (this.#context.library !== undefined) this.#failStalledReads();
    if (result.opensNextNow) this.#openRound();
  }

  #becomeLeader(ballot: Ballot): void {
    this.#endLeadership();
    this.#follower.stopAsking();
    this.#reads.beginBallot();
    this.#hadQuorum = true;
    this.#unreadyRounds = 0;
    this.#leadership = new Leader(this.#context, ballot);
    this.#context.emit({ kind: 'becameLeader', ballot });
  }

  /**
   * Stops leading after a higher promise or a stop sign. Losing the quorum is no reason to: the
   * entries may have been chosen, and the same ballot can go on if the quorum returns (H11).
   */
  #stepDown(): void {
    this.#endLeadership();
    this.#leadership = undefined;
  }

  #endLeadership(): void {
    if (this.#leadership === undefined) return;
    this.#reads.failAll('OMNIKV_NOT_LEADER');
    this.#context.emit({ kind: 'lostLeadership', ballot: this.#leadership.ballot });
  }

  /**
   * Reports the loss or return of the accept quorum. Without it, the leader rejects requests but
   * keeps its ballot, role and log, because its entries may still be chosen (H11).
   */
  #noteQuorum(): void {
    const leadership = this.#leadership;
    if (leadership?.phase !== 'accept') return;
    const hasQuorum = this.#context.election.hasAcceptQuorum;
    if (hasQuorum === this.#hadQuorum) return;
    this.#hadQuorum = hasQuorum;
    const { ballot } = leadership;
    this.#context.emit({ kind: hasQuorum ? 'quorumBack' : 'quorumLost', ballot });
    if (!hasQuorum) this.#reads.failAll('OMNIKV_NO_QUORUM');
  }

  /** A candidate that is cut off stays in its Prepare phase, so its reads would wait for ever. */
  #failStalledReads(): void {
    if (this.#leadership?.isReady !== false) return;
    this.#unreadyRounds += 1;
    if (this.#unreadyRounds > MAX_UNREADY_ROUNDS) this.#reads.failAll('OMNIKV_NO_QUORUM');
  }

  #resend(): void {
    this.#resendTicks = 0;
    if (this.#leadership === undefined) {
      this.#follower.resend();
      return;
    }
    this.#leadership.resend();
    this.#reads.resend();
  }

  /**
   * Releases confirmed reads and waiting proposals after any input that may have advanced the log.
   */
  #afterProgress(): void {
    this.#reads.takeConfirmed();
    this.proposals.afterProgress();
  }
}
