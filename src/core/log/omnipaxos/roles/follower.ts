/**
 * The acceptor role, which every member has: it promises ballots, accepts entries, and requests the
 * entries that it lacks.
 *
 * AcceptSync is accepted only if its ballot equals the promise. AcceptDecide and Decide also
 * require it to equal the accepted round. A lower ballot is answered with NotAccepted (L5). Within
 * one ballot, the log only grows (H3). Missing entries are requested immediately, and then once per
 * resend timeout (L6).
 */

import {
  ZERO_BALLOT,
  ballotsEqual,
  compareBallots,
  type Ballot,
  type LogIndex,
  type Pid,
} from '../model/ballot.ts';
import { requestDecided } from './decided-transfer.ts';
import { promiseSuffix } from '../log/log-sync.ts';
import type {
  AcceptDecide,
  AcceptSync,
  Decide,
  LeaderProgress,
  Prepare,
} from '../model/messages.ts';
import type { ProtocolContext } from './protocol-context.ts';

type Question = 'whereToStart' | 'whoLeads' | 'whatIsDecided';

export class Follower<T> {
  readonly #context: ProtocolContext<T>;
  /**
   * The last Prepare that was answered. It is stale if the promise has since been raised by the
   * ballot that came with fetched decided entries.
   */
  #prepare: Prepare | undefined;
  /** True after a restart with a stored promise, until this server hears from a leader. */
  #isRecovering: boolean;
  /** True if entries are known to be missing. They are requested until some arrive. */
  #hasGap = false;
  #tick = 0;
  /** When each kind of request was last sent. Each kind is rate-limited independently. */
  readonly #askedAtTick = new Map<Question, number>();
  /** The accepted index at the time of the last request for synchronisation (`ask`). */
  #askedAtIdx: LogIndex | undefined;
  /** The heartbeat round in which the last Promise was sent. */
  #promisedInRound = 0;
  /** The heartbeat round and accepted index when the leader's log was first seen to be longer. */
  #shortSince: { readonly round: number; readonly acceptedIdx: LogIndex } | undefined;
  /** The tick and decided index when another server was first seen to have decided more. */
  #behindSince: { readonly tick: number; readonly decidedIdx: LogIndex } | undefined;
  /** The ballot of the last `leaderKnown` event, so that each ballot is announced only once. */
  #knownLeader: Ballot = ZERO_BALLOT;
  /** The highest decided index that a leader has reported. No decision of the protocol uses it. */
  #reportedIdx: LogIndex = 0;

  constructor(context: ProtocolContext<T>) {
    this.#context = context;
    this.#isRecovering = !ballotsEqual(context.log.promise, ZERO_BALLOT);
  }

  get phase(): 'none' | 'prepare' | 'accept' | 'recover' {
    const { log } = this.#context;
    if (this.#isRecovering) return 'recover';
    if (ballotsEqual(log.promise, ZERO_BALLOT)) return 'none';
    return log.isSynced ? 'accept' : 'prepare';
  }

  /**
   * The leader to forward proposals to, or undefined unless this server is synchronised with it.
   */
  get leaderPid(): Pid | undefined {
    const { promise } = this.#context.log;
    return this.phase === 'accept' && promise.pid !== this.#context.pid ? promise.pid : undefined;
  }

  /** Whether a leader has reported decided entries that this server has not decided yet. */
  get isBehind(): boolean {
    return this.#reportedIdx > this.#context.log.decidedIdx;
  }

  /**
   * Enters the Recover phase, after a restart or after stepping down with no known leader (X2). A
   * server that has never promised has nothing to recover.
   */
  startRecovery(): void {
    this.#isRecovering = !ballotsEqual(this.#context.log.promise, ZERO_BALLOT);
    this.#prepare = undefined;
    if (this.#isRecovering) this.ask();
  }

  /** Cancels all pending requests because this server has become the leader. */
  stopAsking(): void {
    this.#isRecovering = false;
    this.#hasGap = false;
    this.#prepare = undefined;
  }

  /** Returns true if the promise was raised, in which case this server must stop leading. */
  handlePrepare(from: Pid, prepare: Prepare): boolean {
    const { log } = this.#context;
    const order = compareBallots(prepare.ballot, log.promise);
    if (order < 0) {
      // Tell a stale candidate immediately that its ballot has been superseded (H22).
      this.#context.outbox.send(from, { kind: 'notAccepted', promise: log.promise });
      return false;
    }
    this.#noteDecided(prepare.decidedIdx);
    this.#prepare = prepare;
    this.#isRecovering = false;
    if (order > 0) {
      log.setPromise(prepare.ballot);
      this.#hasGap = false;
    }
    // A repeated Prepare for the promised ballot gets another Promise, because the first may be
    // lost. It changes no state, so that a duplicate cannot stall this follower (L6).
    this.#sendPromise();
    return order > 0;
  }

  handleAcceptSync(from: Pid, message: AcceptSync<T>): void {
    const { log } = this.#context;
    if (!this.#isPromised(from, message.ballot, message.decidedIdx)) return;
    if (ballotsEqual(log.acceptedRound, message.ballot)) {
      // A duplicate or late AcceptSync must not truncate entries accepted in this ballot, because
      // the leader may have counted them towards a quorum (H2).
      this.#appendNew(message);
      return;
    }
    if (message.firstIdx > log.acceptedIdx) {
      this.#askAboutGap();
      return;
    }
    // The leader's log holds every chosen entry, so this server's undecided suffix can be replaced.
    // Decided entries are equal on all servers and may have been applied, so they are never cut
    // (H3).
    const cutIdx = Math.max(message.firstIdx, log.decidedIdx);
    const entries = message.entries.slice(cutIdx - message.firstIdx);
    log.acceptRound(message.ballot, { cutIdx, entries, decidedIdx: message.decidedIdx });
    this.#hasGap = false;
    this.#heardLeader(message.ballot);
    this.#sendAccepted();
  }

  handleAcceptDecide(from: Pid, message: AcceptDecide<T>): void {
    if (this.#isAcceptedRound(from, message.ballot, message.decidedIdx)) this.#appendNew(message);
  }

  handleDecide(from: Pid, message: Decide): void {
    if (!this.#isAcceptedRound(from, message.ballot, message.decidedIdx)) return;
    // The library passes a Decide without a copy, so the equal promise is kept instead of its ballot.
    this.#heardLeader(this.#context.log.promise);
    this.#decide(message.decidedIdx);
  }

  /**
   * Compares this log with the leader's progress from a heartbeat. This detects a lost message even
   * if no further entries are replicated (H5).
   */
  handleProgress(from: Pid, progress: LeaderProgress): void {
    this.#noteDecided(progress.decidedIdx);
    const { log, election } = this.#context;
    const order = compareBallots(progress.ballot, log.promise);
    if (order > 0) this.#askSoon('whoLeads', () => this.#requestPrepare(from));
    // The leader's indices apply to this log only if both promise and accepted round are its
    // ballot. Any other log may have different entries at those indices, which must not be decided
    // (H5).
    if (order !== 0 || !log.isSynced) return;
    this.#heardLeader(progress.ballot);
    this.#decide(progress.decidedIdx);
    if (progress.acceptedIdx <= log.acceptedIdx) {
      this.#shortSince = undefined;
      this.#hasGap = false;
    } else if (this.#shortSince?.acceptedIdx !== log.acceptedIdx) {
      this.#shortSince = { round: election.round, acceptedIdx: log.acceptedIdx };
    } else if (election.hasAnsweredSince(from, this.#shortSince.round)) this.#askAboutGap();
  }

  /**
   * Handles a peer's decided index. Without a ballot it proves nothing about this log, so this
   * server only requests the missing decided entries from that peer, and only after an election
   * timeout without progress. A large message of the leader that is still arriving is progress, and
   * the peer may be behind the same narrow link (R14).
   */
  handleDecidedHint(from: Pid, decidedIdx: LogIndex): void {
    const { log, election, electionTickTimeout } = this.#context;
    if (decidedIdx <= log.decidedIdx) return;
    if (election.backlogs.has(log.promise.pid)) this.#behindSince = undefined;
    if (this.#behindSince?.decidedIdx !== log.decidedIdx) {
      this.#behindSince = { tick: this.#tick, decidedIdx: log.decidedIdx };
    } else if (this.#tick - this.#behindSince.tick >= electionTickTimeout) {
      this.#behindSince = undefined;
      requestDecided(this.#context, from);
    }
  }

  /** The election forgets a backlog after each round in which the leader replied, so this covers the gap. */
  noteSlowFrame(from: Pid): void {
    if (from === this.#context.log.promise.pid) this.#behindSince = undefined;
  }

  /**
   * Called when the missing decided entries have all been fetched from a peer. A server that awaits
   * AcceptSync promises again (L4).
   */
  handleTransferEnd(): void {
    if (this.#context.log.isSynced) this.#hasGap = false;
    else this.ask();
  }

  reconnected(pid: Pid): void {
    const { promise } = this.#context.log;
    if (ballotsEqual(promise, ZERO_BALLOT)) return;
    if (pid === promise.pid && this.#canPromiseAgain()) this.#sendPromise();
    else if (this.phase !== 'accept' || pid === promise.pid) this.#requestPrepare(pid);
  }

  tick(): void {
    this.#tick += 1;
  }

  resend(): void {
    if (this.isWaiting && !this.#isAnswerUnderWay()) this.ask();
  }

  /** Whether this server is waiting for a leader or for missing entries. */
  get isWaiting(): boolean {
    const phase = this.phase;
    return phase === 'prepare' || phase === 'recover' || this.#hasGap;
  }

  /**
   * Requests synchronisation. It sends the leader a Promise with the current log length or, if the
   * leader is unknown or this server is recovering, sends every peer a PrepareRequest.
   */
  ask(): void {
    this.#askedAtTick.set('whereToStart', this.#tick);
    this.#askedAtIdx = this.#context.log.acceptedIdx;
    if (this.#asksLeader()) this.#sendPromise();
    else for (const pid of this.#context.members.peers) this.#requestPrepare(pid);
  }

  #asksLeader(): boolean {
    return this.#canPromiseAgain() && !this.#isRecovering;
  }

  /**
   * Whether the leader's reply may still be in transit. The reply carries entries and can outlast
   * any timeout, so it counts as lost only once a later heartbeat has been answered (L8).
   */
  #isAnswerUnderWay(): boolean {
    const { asked, election, log } = this.#context;
    const { pid } = log.promise;
    const round = Math.max(this.#promisedInRound, asked.get(pid)?.round ?? 0);
    return this.#asksLeader() && !election.hasAnsweredSince(pid, round);
  }

  #canPromiseAgain(): boolean {
    const { log, pid } = this.#context;
    if (log.promise.pid === pid) return false;
    return (
      log.isSynced ||
      (this.#prepare !== undefined && ballotsEqual(this.#prepare.ballot, log.promise))
    );
  }

  #appendNew(message: AcceptSync<T> | AcceptDecide<T>): void {
    const { log } = this.#context;
    this.#heardLeader(message.ballot);
    if (message.firstIdx > log.acceptedIdx) {
      this.#decide(message.decidedIdx);
      this.#askAboutGap();
      return;
    }
    const knownCount = log.acceptedIdx - message.firstIdx;
    const entries = knownCount > 0 ? message.entries.slice(knownCount) : message.entries;
    if (entries.length > 0) {
      log.append(log.measure(entries), message.decidedIdx);
      this.#hasGap = false;
    } else this.#decide(message.decidedIdx);
    this.#sendAccepted();
  }

  #decide(decidedIdx: LogIndex): void {
    const { log } = this.#context;
    log.decide(Math.min(decidedIdx, log.acceptedIdx));
  }

  /**
   * Whether this log is a prefix of the log of `ballot`, which it is only after that ballot's
   * AcceptSync. Before it, appending or deciding could confirm stale entries of an earlier leader
   * (L5).
   */
  #isAcceptedRound(from: Pid, ballot: Ballot, decidedIdx: LogIndex): boolean {
    if (!this.#isPromised(from, ballot, decidedIdx)) return false;
    if (this.#context.log.isSynced) return true;
    this.#askSoon('whereToStart', () => this.ask());
    return false;
  }

  /**
   * Whether `ballot` is the promised ballot. A lower one is answered with NotAccepted, because the
   * promised leader relies on this log accepting nothing from earlier leaders. A higher one is
   * answered with a PrepareRequest, because its leader has not seen this log yet (L5, L6).
   */
  #isPromised(from: Pid, ballot: Ballot, decidedIdx: LogIndex): boolean {
    this.#noteDecided(decidedIdx);
    const { log } = this.#context;
    const order = compareBallots(ballot, log.promise);
    if (order < 0) {
      this.#context.outbox.send(from, { kind: 'notAccepted', promise: log.promise });
      if (decidedIdx > log.decidedIdx) {
        this.#askSoon('whatIsDecided', () => requestDecided(this.#context, from));
      }
    }
    if (order > 0) this.#askSoon('whoLeads', () => this.#requestPrepare(from));
    return order === 0;
  }

  #noteDecided(decidedIdx: LogIndex): void {
    this.#reportedIdx = Math.max(this.#reportedIdx, decidedIdx);
  }

  #heardLeader(ballot: Ballot): void {
    this.#isRecovering = false;
    if (ballotsEqual(this.#knownLeader, ballot)) return;
    this.#knownLeader = ballot;
    this.#context.emit({ kind: 'leaderKnown', ballot });
  }

  #askAboutGap(): void {
    this.#hasGap = true;
    // If the log has grown since the last request, this is a new gap: ask immediately (L6).
    if (this.#context.log.acceptedIdx !== this.#askedAtIdx) this.ask();
    else this.#askSoon('whereToStart', () => this.ask());
  }

  /**
   * Sends a request at most once per resend timeout, so that a burst of messages triggers only one.
   */
  #askSoon(question: Question, send: () => void): void {
    const lastTick = this.#askedAtTick.get(question) ?? Number.NEGATIVE_INFINITY;
    if (this.#tick - lastTick < this.#context.resendTimeoutTicks()) return;
    this.#askedAtTick.set(question, this.#tick);
    send();
  }

  #requestPrepare(to: Pid): void {
    this.#context.outbox.send(to, { kind: 'prepareRequest', ballot: this.#context.log.promise });
  }

  #sendPromise(): void {
    const { log, election } = this.#context;
    this.#promisedInRound = election.round;
    const { acceptedRound, decidedIdx, acceptedIdx, promise } = log;
    const suffix =
      log.isSynced || this.#prepare === undefined
        ? { firstIdx: acceptedIdx, entries: [] }
        : promiseSuffix(log, this.#prepare);
    this.#context.outbox.send(promise.pid, {
      kind: 'promise',
      ballot: promise,
      acceptedRound,
      decidedIdx,
      acceptedIdx,
      suffix,
    });
  }

  /**
   * Sends Accepted once all writes so far are durable, because the leader counts it as a copy on
   * disk. A duplicate message causes no write, but its entries may still be in the write queue, so
   * its Accepted waits too (P3).
   */
  #sendAccepted(): void {
    const { acceptedRound, acceptedIdx } = this.#context.log;
    this.#context.outbox.send(acceptedRound.pid, {
      kind: 'accepted',
      ballot: acceptedRound,
      acceptedIdx,
    });
  }
}
