/**
 * The acceptor in every server: what it promises, what it accepts, and how it asks for what it lacks.
 *
 * Entries of a ballot are taken only if it is the promise (AcceptSync), or promise and accepted round
 * (AcceptDecide, Decide); a higher promise answers NotAccepted (L5). In one ballot the log only
 * grows (H3). Whatever is missing is asked for: at once, then every resend timeout (L6).
 */

import {
  ZERO_BALLOT,
  ballotsEqual,
  compareBallots,
  type Ballot,
  type LogIndex,
  type Pid,
} from '../model/ballot.js';
import { requestDecided } from './decided-transfer.js';
import { promiseSuffix } from '../log/log-sync.js';
import type {
  AcceptDecide,
  AcceptSync,
  Decide,
  LeaderProgress,
  Prepare,
} from '../model/messages.js';
import type { ProtocolContext } from './protocol-context.js';

type Question = 'whereToStart' | 'whoLeads' | 'whatIsDecided';

export class Follower<T> {
  readonly #context: ProtocolContext<T>;
  /** What the log of the promise's leader looked like. Outdated if a transfer has raised the promise since. */
  #prepare: Prepare | undefined;
  /** After a restart: until the leader of the promise is heard, or another. Only with a promise. */
  #isRecovering: boolean;
  /** Entries are known to be missing: asked for every resend timeout until some come. */
  #hasGap = false;
  #tick = 0;
  /** When each kind of question was last asked: a burst asks one, and none silences another. */
  readonly #askedAtTick = new Map<Question, number>();
  /** The accepted length at the last question where to start. */
  #askedAtIdx: LogIndex | undefined;
  /** The heartbeat round of the last Promise. */
  #promisedInRound = 0;
  /** Since when heartbeats have shown a longer leader's log, and the accepted length then. */
  #shortSince: { readonly round: number; readonly acceptedIdx: LogIndex } | undefined;
  /** Since when some server has been known to have decided more, and our decided length then. */
  #behindSince: { readonly tick: number; readonly decidedIdx: LogIndex } | undefined;
  /** The last one that an event has named: each ballot is announced once. */
  #knownLeader: Ballot = ZERO_BALLOT;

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

  /** The leader to forward to: only while in step with it. */
  get leaderPid(): Pid | undefined {
    const { promise } = this.#context.log;
    return this.phase === 'accept' && promise.pid !== this.#context.pid ? promise.pid : undefined;
  }

  /** A restart, or the loss of leadership without a new leader (X2). */
  startRecovery(): void {
    this.#isRecovering = !ballotsEqual(this.#context.log.promise, ZERO_BALLOT);
    this.#prepare = undefined;
    if (this.#isRecovering) this.ask();
  }

  /** This server leads: it follows nobody. */
  stopAsking(): void {
    this.#isRecovering = false;
    this.#hasGap = false;
    this.#prepare = undefined;
  }

  /** True if the promise is new: an earlier leader leads no more. */
  handlePrepare(from: Pid, prepare: Prepare): boolean {
    const { log } = this.#context;
    const order = compareBallots(prepare.ballot, log.promise);
    if (order < 0) {
      // A stale candidate learns at once that it is too late (H22).
      this.#context.outbox.send(from, { kind: 'notAccepted', promise: log.promise });
      return false;
    }
    this.#prepare = prepare;
    this.#isRecovering = false;
    if (order > 0) {
      log.setPromise(prepare.ballot);
      this.#hasGap = false;
    }
    // A Prepare of the promised ballot is answered again, and changes nothing (L6).
    this.#sendPromise();
    return order > 0;
  }

  handleAcceptSync(from: Pid, message: AcceptSync<T>): void {
    const { log } = this.#context;
    if (!this.#isPromised(from, message.ballot, message.decidedIdx)) return;
    if (ballotsEqual(log.acceptedRound, message.ballot)) {
      // A duplicate or a late one must never cut what this ballot has appended (H2).
      this.#appendNew(message);
      return;
    }
    if (message.firstIdx > log.acceptedIdx) {
      this.#askAboutGap();
      return;
    }
    log.assertDecidedAgree(message);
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
    this.#heardLeader(message.ballot);
    this.#decide(message.decidedIdx);
  }

  /** Repairs a lost last message without new traffic (H5). */
  handleProgress(from: Pid, progress: LeaderProgress): void {
    const { log, election } = this.#context;
    const order = compareBallots(progress.ballot, log.promise);
    if (order > 0) this.#askSoon('whoLeads', () => this.#requestPrepare(from));
    // Only if promise and accepted round are its ballot do the leader's indices speak of our log.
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

  /** A bare decided length moves no index; it may start a transfer after an idle timeout. */
  handleDecidedHint(from: Pid, decidedIdx: LogIndex): void {
    const { log, electionTickTimeout } = this.#context;
    if (decidedIdx <= log.decidedIdx) return;
    if (this.#behindSince?.decidedIdx !== log.decidedIdx) {
      this.#behindSince = { tick: this.#tick, decidedIdx: log.decidedIdx };
    } else if (this.#tick - this.#behindSince.tick >= electionTickTimeout) {
      this.#behindSince = undefined;
      requestDecided(this.#context, from);
    }
  }

  /** A transfer has ended: a server that waits for its AcceptSync promises afresh (L4). */
  handleTransferEnd(): void {
    if (this.#context.log.isSynced) this.#hasGap = false;
    else this.ask();
  }

  reconnected(pid: Pid): void {
    const { promise } = this.#context.log;
    if (ballotsEqual(promise, ZERO_BALLOT)) return;
    if (pid === promise.pid && this.#canPromiseAgain) this.#sendPromise();
    else if (this.phase !== 'accept' || pid === promise.pid) this.#requestPrepare(pid);
  }

  tick(): void {
    this.#tick += 1;
  }

  resend(): void {
    if (this.isWaiting && !this.#isAnswerUnderWay) this.ask();
  }

  /** For the leader, or for entries. */
  get isWaiting(): boolean {
    const phase = this.phase;
    return phase === 'prepare' || phase === 'recover' || this.#hasGap;
  }

  /** Shows the leader how long this log is, or asks every server if the leader is not known. */
  ask(): void {
    this.#askedAtTick.set('whereToStart', this.#tick);
    this.#askedAtIdx = this.#context.log.acceptedIdx;
    if (this.#asksLeader) this.#sendPromise();
    else for (const pid of this.#context.members.peers) this.#requestPrepare(pid);
  }

  get #asksLeader(): boolean {
    return this.#canPromiseAgain && !this.#isRecovering;
  }

  /** A Promise is answered with entries, which may take longer than any timeout (L8). */
  get #isAnswerUnderWay(): boolean {
    const { asked, election, log } = this.#context;
    const { pid } = log.promise;
    const round = Math.max(this.#promisedInRound, asked.get(pid)?.round ?? 0);
    return this.#asksLeader && !election.hasAnsweredSince(pid, round);
  }

  get #canPromiseAgain(): boolean {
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
    const entries = message.entries.slice(log.acceptedIdx - message.firstIdx);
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

  #isAcceptedRound(from: Pid, ballot: Ballot, decidedIdx: LogIndex): boolean {
    if (!this.#isPromised(from, ballot, decidedIdx)) return false;
    if (this.#context.log.isSynced) return true;
    this.#askSoon('whereToStart', () => this.ask());
    return false;
  }

  /** True if it is the promise; otherwise answers, or asks (L5, L6). */
  #isPromised(from: Pid, ballot: Ballot, decidedIdx: LogIndex): boolean {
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

  #heardLeader(ballot: Ballot): void {
    this.#isRecovering = false;
    if (ballotsEqual(this.#knownLeader, ballot)) return;
    this.#knownLeader = ballot;
    this.#context.emit({ kind: 'leaderKnown', ballot });
  }

  #askAboutGap(): void {
    this.#hasGap = true;
    // At least part of the answer has come since, so this is another gap (L6).
    if (this.#context.log.acceptedIdx !== this.#askedAtIdx) this.ask();
    else this.#askSoon('whereToStart', () => this.ask());
  }

  /**
   * Asks at once, and then at most once a resend timeout, so that a burst of messages asks only
   * once.
   */
  #askSoon(question: Question, send: () => void): void {
    const lastTick = this.#askedAtTick.get(question) ?? Number.NEGATIVE_INFINITY;
    if (this.#tick - lastTick < this.#context.resendMessageTickTimeout) return;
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

  /** Waits for everything written so far, even if this call wrote nothing (P3). */
  #sendAccepted(): void {
    const { acceptedRound, acceptedIdx } = this.#context.log;
    this.#context.outbox.send(acceptedRound.pid, {
      kind: 'accepted',
      ballot: acceptedRound,
      acceptedIdx,
    });
  }
}
