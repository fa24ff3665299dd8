/**
 * The leader of one ballot: prepare, adopt, replicate, decide.
 *
 * Lives from the takeover to a higher promise or a restart. Nothing else ends it (H11). In Prepare
 * it gathers promises until a prepare quorum holds, adopts the best log in one batch (P4), and from
 * then on (Accept) only appends. It counts its own promise and its own accepts last, when they are
 * on its own disk (P2, P5), and hands entries to the followers before that.
 */

import { assert } from '../../assert.js';
import {
  ZERO_BALLOT,
  ballotsEqual,
  type Ballot,
  type LogIndex,
  type Pid,
} from '../model/ballot.js';
import { offerSnapshot, requestDecided, sendChunk } from './decided-transfer.js';
import {
  bestPromise,
  planAdoption,
  syncIdx,
  type Candidate,
  type PromisedLog,
} from '../log/log-sync.js';
import type { LeaderProgress, PromiseMessage } from '../model/messages.js';
import type { ProtocolContext } from './protocol-context.js';
import type { MeasuredEntries } from '../log/replicated-log.js';
import { Replication } from './replication.js';
import { MAX_SYNC_BYTES, MAX_UNDECIDED_BYTES } from '../../limits.js';

interface Fetch {
  readonly from: Pid;
  readonly upToIdx: LogIndex;
  /** Ticks since the last chunk. */
  silentTicks: number;
}

export class Leader<T> {
  readonly ballot: Ballot;
  readonly #context: ProtocolContext<T>;
  readonly #replication: Replication<T>;
  #phase: 'prepare' | 'accept' = 'prepare';
  /** The latest of each peer; the own one counts once it is durable, and is not in here (P2). */
  readonly #promises = new Map<Pid, Candidate<T>>();
  /** Peers that have promised a higher ballot, so that asking them again is useless. */
  readonly #lost = new Set<Pid>();
  /** How much of this ballot's log each server has on its disk, this one included. Lengths only grow. */
  readonly #acceptedIdxs = new Map<Pid, LogIndex>();
  /** The log as Prepare left it, set once: what stands behind `length` was proposed in this ballot. */
  #adopted: { readonly acceptedRound: Ballot; readonly length: LogIndex } = {
    acceptedRound: ZERO_BALLOT,
    length: 0,
  };
  /** Only in Prepare. */
  #fetch: Fetch | undefined;
  /** Ticks spent fetching in this Prepare phase, from whomever. */
  #fetchAgeTicks = 0;
  /** Only in Accept, and never taken back. */
  #isReady = false;
  /** The end of the log with the stop sign that this leader has proposed. */
  #stopSignEndIdx: LogIndex | undefined;
  /** To be told to lead as soon as it has been sent the whole log (E8). */
  #successor: { readonly pid: Pid; ticks: number } | undefined;

  constructor(context: ProtocolContext<T>, ballot: Ballot) {
    this.#context = context;
    this.ballot = ballot;
    const { log, members, electionTickTimeout } = context;
    const { peers } = members;
    this.#replication = new Replication({ ballot, log, peers, electionTickTimeout });
    context.log.setPromise(ballot);
    for (const pid of peers) this.prepare(pid);
  }

  get phase(): 'prepare' | 'accept' {
    return this.#phase;
  }
  /** True once an accept quorum holds everything that was adopted (Q4). */
  get isReady(): boolean {
    return this.#isReady;
  }
  /** A peer has not promised, and is asked again. */
  get isWaiting(): boolean {
    return this.#promises.size + this.#lost.size < this.#context.members.peers.length;
  }
  /** It counts ticks until it gives something up. */
  get isCounting(): boolean {
    return this.#fetch !== undefined || this.#successor !== undefined;
  }
  get fetchAgeTicks(): number {
    return this.#fetchAgeTicks;
  }
  /** Shown in heartbeats, but only by a leader in Accept (H5). */
  get progress(): LeaderProgress | undefined {
    if (this.#phase !== 'accept') return undefined;
    const { acceptedIdx, decidedIdx } = this.#context.log;
    return { ballot: this.ballot, acceptedIdx, decidedIdx };
  }

  /** How long the log was with which it began: all of it is decided before this leader serves. */
  get adoptedIdx(): LogIndex {
    return this.#adopted.length;
  }

  acceptedIdxOf(pid: Pid): LogIndex | undefined {
    return this.#acceptedIdxs.get(pid);
  }

  /** Asks a peer for its promise; again after a reconnection (H19). Forgets nothing (L6). */
  prepare(pid: Pid): void {
    const { acceptedRound, decidedIdx, acceptedIdx } = this.#context.log;
    const { ballot } = this;
    const log = { acceptedRound, decidedIdx, acceptedIdx };
    this.#context.outbox.send(pid, { kind: 'prepare', ballot, ...log });
  }

  handlePromise(from: Pid, message: PromiseMessage<T>): void {
    if (!ballotsEqual(message.ballot, this.ballot)) return;
    this.#lost.delete(from);
    const { acceptedRound, decidedIdx, acceptedIdx, suffix } = message;
    this.#promises.set(from, { pid: from, acceptedRound, decidedIdx, acceptedIdx, suffix });
    if (this.#phase === 'prepare') this.tryFinishPrepare();
    else this.#syncFollower(from, message);
  }

  handleNotAccepted(from: Pid, promise: Ballot): void {
    this.#context.election.noteBallot(promise);
    this.#promises.delete(from);
    this.#replication.stop(from);
    this.#lost.add(from);
  }

  /** A late Accepted never takes anything back (H10). */
  handleAccepted(from: Pid, ballot: Ballot, acceptedIdx: LogIndex): void {
    if (this.#phase !== 'accept' || !ballotsEqual(ballot, this.ballot)) return;
    assert(acceptedIdx <= this.#context.log.acceptedIdx, 'a follower has only what it was sent');
    // Even if it says nothing new, something that was sent again has arrived (R3).
    this.#replication.accepted(from, acceptedIdx);
    if (acceptedIdx <= (this.#acceptedIdxs.get(from) ?? -1)) return;
    this.#acceptedIdxs.set(from, acceptedIdx);
    // A quorum has already decided this, so one more vote changes nothing.
    if (this.#isReady && acceptedIdx <= this.#context.log.decidedIdx) return;
    this.#decideChosen();
  }

  /** The disk has caught up: own promise and own accepts count from now on (P2, P5). */
  handleDurable(): void {
    if (this.#phase === 'prepare') {
      this.tryFinishPrepare();
      return;
    }
    const { acceptedRound, acceptedIdx } = this.#context.log.durableAccept;
    if (ballotsEqual(acceptedRound, this.ballot)) {
      this.handleAccepted(this.#context.pid, acceptedRound, acceptedIdx);
    }
  }

  /** False while its log ends in a stop sign: nothing follows one in its configuration (M9). */
  get takesEntries(): boolean {
    return this.#phase === 'accept' && this.#context.log.stopSign === undefined;
  }

  /** True once an accept quorum of this ballot holds the stop sign that this leader itself has proposed. */
  get hasChosenStopSign(): boolean {
    const chosenIdx = this.#context.members.chosenIdx(this.#acceptedIdxs.values());
    return this.#stopSignEndIdx !== undefined && chosenIdx >= this.#stopSignEndIdx;
  }

  appendStopSign(entry: MeasuredEntries<T>): void {
    this.append(entry);
    this.#stopSignEndIdx = this.#context.log.acceptedIdx;
  }

  /**
   * With the first ballot, instead of waiting for promises: nothing can have been accepted below it (M13). Each peer has the
   * same log, or does not take part yet. The AcceptSync follows the Prepare on its way.
   */
  adoptOwnLog(): void {
    const { log, members } = this.#context;
    const { acceptedRound, decidedIdx, acceptedIdx } = log;
    this.#adopt(log, { cutIdx: acceptedIdx, entries: [] });
    for (const pid of members.peers) {
      this.#syncFollower(pid, { acceptedRound, decidedIdx, acceptedIdx });
    }
  }

  /** One batch, one AcceptDecide per follower. */
  append(entries: MeasuredEntries<T>): void {
    assert(this.takesEntries, 'a leader appends after its Prepare phase, and behind no stop sign');
    this.#context.log.append(entries, this.#context.log.decidedIdx);
  }

  /** How much may still be proposed (R2). */
  get roomBytes(): number {
    return Math.max(0, MAX_UNDECIDED_BYTES - this.#context.log.undecidedBytes);
  }

  /** How much may be appended now. The rest waits, so that the next leader inherits less (R10). */
  get paceBytes(): number {
    const { log, members } = this.#context;
    const paceBytes = this.#replication.paceBytes(members.acceptSize - 1);
    return Math.max(0, paceBytes - log.undecidedBytes);
  }

  /**
   * If a quorum has promised, and the own promise is durable: adopts the best log, or fetches what
   * is missing.
   */
  tryFinishPrepare(): void {
    const { log, members } = this.#context;
    const isOwnPromiseDurable = log.durablePosition >= log.ownBallotPosition;
    const promiseCount = this.#promises.size + (isOwnPromiseDurable ? 1 : 0);
    if (this.#phase !== 'prepare' || !isOwnPromiseDurable) return;
    if (!members.isPrepareQuorum(promiseCount)) return;
    const best = bestPromise(log, this.#promises.values());
    if (best === undefined) {
      this.#adopt(log, { cutIdx: log.acceptedIdx, entries: [] });
      return;
    }
    const plan = planAdoption(log, best);
    if (plan.kind === 'adopt') this.#adopt(best, plan);
    else if (plan.kind === 'fetch') this.#startFetch(best.pid, plan.upToIdx);
    else {
      this.#promises.delete(best.pid);
      this.prepare(best.pid);
    }
  }

  /** A chunk of decided entries from `from` was installed. */
  handleTransfer(from: Pid): void {
    if (this.#phase !== 'prepare' || this.#fetch?.from !== from) return;
    this.#fetch.silentTicks = 0;
    if (this.#context.log.decidedIdx >= this.#fetch.upToIdx) this.#fetch = undefined;
    else requestDecided(this.#context, from);
    if (this.#fetch === undefined) this.tryFinishPrepare();
  }

  /** What was to be fetched may be in the snapshot. If a promise was forgotten meanwhile, it is asked for again. */
  handleSnapshot(): void {
    if (this.#fetch === undefined) this.tryFinishPrepare();
    else this.handleTransfer(this.#fetch.from);
  }

  handleDisconnected(pid: Pid): void {
    if (this.#fetch?.from === pid) this.#forgetFetch();
  }

  /**
   * Begins a hand-over, for one election timeout at most (E8). This server goes on leading until a
   * Prepare ends its ballot. False if the peer is not in step.
   */
  handOver(pid: Pid): boolean {
    if (!this.#isReady || this.#lost.has(pid) || !this.#acceptedIdxs.has(pid)) return false;
    this.#successor = { pid, ticks: 0 };
    return true;
  }

  tick(): void {
    this.#replication.tick();
    if (this.#successor !== undefined) {
      this.#successor.ticks += 1;
      if (this.#successor.ticks >= this.#context.electionTickTimeout) this.#successor = undefined;
    }
    if (this.#fetch === undefined) return;
    this.#fetchAgeTicks += 1;
    this.#fetch.silentTicks += 1;
    if (this.#fetch.silentTicks >= this.#context.electionTickTimeout) this.#forgetFetch();
  }

  /** Sends Prepare again to peers that have not promised, and asks again for a lost chunk. */
  resend(): void {
    for (const pid of this.#context.members.peers) {
      if (!this.#promises.has(pid) && !this.#lost.has(pid)) this.prepare(pid);
    }
    if (this.#fetch !== undefined) requestDecided(this.#context, this.#fetch.from);
  }

  /** AcceptDecide and Decide to the followers, made when the owner takes messages. */
  replicate(): void {
    if (this.#phase !== 'accept') return;
    this.#replication.sendAll((to, body) => this.#context.outbox.send(to, body));
    this.#tellSuccessor();
  }

  /** After the entries, so that the new leader has them (E8). */
  #tellSuccessor(): void {
    const pid = this.#successor?.pid;
    if (pid === undefined || !this.#replication.isAllSent(pid)) return;
    this.#successor = undefined;
    const { acceptedIdx } = this.#context.log;
    this.#context.outbox.send(pid, { kind: 'handOver', ballot: this.ballot, acceptedIdx });
  }

  #adopt(best: PromisedLog, plan: { cutIdx: LogIndex; entries: readonly T[] }): void {
    const { log, pid } = this.#context;
    const { acceptedRound } = best;
    const decidedIdxs = [...this.#promises.values()].map((promise) => promise.decidedIdx);
    log.acceptRound(this.ballot, {
      cutIdx: plan.cutIdx,
      entries: plan.entries,
      decidedIdx: Math.max(log.decidedIdx, ...decidedIdxs),
    });
    this.#phase = 'accept';
    this.#fetch = undefined;
    this.#fetchAgeTicks = 0;
    this.#adopted = { acceptedRound, length: log.acceptedIdx };
    for (const [from, promise] of this.#promises) this.#syncFollower(from, promise);
    assert(ballotsEqual(log.promise, this.ballot), `server ${pid} leads what it has promised`);
    this.#context.emit({ kind: 'leaderKnown', ballot: this.ballot });
  }

  #syncFollower(pid: Pid, follower: PromisedLog): void {
    const { log } = this.#context;
    const isInRound = ballotsEqual(follower.acceptedRound, this.ballot);
    const firstIdx = isInRound ? follower.acceptedIdx : syncIdx(follower, this.#adopted);
    // By what would be sent: whoever only missed a Decide needs no snapshot (P9).
    if (firstIdx < log.compactedIdx) {
      this.#replication.stop(pid);
      offerSnapshot(this.#context, pid);
      return;
    }
    if (isInRound) {
      // A Promise is stamped like an Accepted, so it counts as one.
      this.#replication.start(pid, follower.acceptedIdx, follower.decidedIdx);
      this.handleAccepted(pid, this.ballot, follower.acceptedIdx);
      return;
    }
    // The follower's log must hold everything adopted before its accepted round becomes this ballot
    // (P4).
    const endIdx = Math.max(firstIdx, this.#adopted.length);
    const sizedEntries = log.entries(firstIdx, endIdx, MAX_SYNC_BYTES);
    const isWhole = firstIdx + sizedEntries.length === endIdx;
    if (!isWhole && follower.decidedIdx < log.decidedIdx) {
      // The decided part goes first, in chunks. Then the follower promises again (L4).
      this.#replication.stop(pid);
      sendChunk(this.#context, pid, follower.decidedIdx);
      return;
    }
    const entries = isWhole ? sizedEntries : log.entries(firstIdx, endIdx);
    const { decidedIdx } = log;
    this.#context.outbox.send(pid, {
      kind: 'acceptSync',
      ballot: this.ballot,
      firstIdx,
      entries,
      decidedIdx,
    });
    this.#replication.start(pid, endIdx, Math.min(decidedIdx, endIdx));
  }

  #decideChosen(): void {
    const { log, members } = this.#context;
    const chosenIdx = members.chosenIdx(this.#acceptedIdxs.values());
    log.decide(Math.max(log.decidedIdx, chosenIdx));
    if (this.#isReady || chosenIdx < this.#adopted.length) return;
    if (!members.isAcceptQuorum(this.#acceptedIdxs.size)) return;
    this.#isReady = true;
    this.#context.emit({ kind: 'ready', ballot: this.ballot });
  }

  #startFetch(from: Pid, upToIdx: LogIndex): void {
    if (this.#fetch?.from === from && this.#fetch.upToIdx === upToIdx) return;
    this.#fetch = { from, upToIdx, silentTicks: 0 };
    requestDecided(this.#context, from);
  }

  /** Any prepare quorum will do, so judge the remaining promises again (L2). */
  #forgetFetch(): void {
    if (this.#fetch !== undefined) this.#promises.delete(this.#fetch.from);
    this.#fetch = undefined;
    this.tryFinishPrepare();
  }
}
