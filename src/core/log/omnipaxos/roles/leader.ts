/**
 * The Sequence Paxos leader for one ballot.
 *
 * In the Prepare phase, the leader collects promises from a prepare quorum and adopts the most
 * up-to-date log in one atomic batch (P4). In the Accept phase, it only appends. It may send
 * entries before they are on its own disk, but counts its own promise and accepts only once they
 * are durable (P2, P5).
 *
 * Losing the quorum does not end the role (H11). Only a higher promise, the end of the
 * configuration or a restart does.
 */

import { assert } from '../../../base/assert.ts';
import {
  ZERO_BALLOT,
  ballotsEqual,
  type Ballot,
  type LogIndex,
  type Pid,
} from '../model/ballot.ts';
import { offerSnapshot, requestDecided, sendChunk } from './decided-transfer.ts';
import { sendHeartbeatRequests } from './heartbeats.ts';
import {
  bestPromise,
  planAdoption,
  syncIdx,
  type Candidate,
  type PromisedLog,
} from '../log/log-sync.ts';
import type { LeaderProgress, PromiseMessage } from '../model/messages.ts';
import type { ProtocolContext } from './protocol-context.ts';
import type { MeasuredEntries } from '../log/replicated-log.ts';
import { Replication } from './replication.ts';
import { StepTime } from './step-time.ts';
import { MAX_SYNC_BYTES, MAX_UNDECIDED_BYTES } from '../../../base/limits.ts';

/** A follower's past flush counts as at most this many election timeouts: 6 s by default. */
const MAX_REMEMBERED_FLUSH = 20;

interface Fetch {
  readonly from: Pid;
  readonly upToIdx: LogIndex;
  /** The ticks since the last chunk arrived. */
  silentTicks: number;
}

export class Leader<T> {
  readonly ballot: Ballot;
  readonly #context: ProtocolContext<T>;
  readonly #replication: Replication<T>;
  #phase: 'prepare' | 'accept' = 'prepare';
  /**
   * The latest promise from each peer. The leader's own is counted separately, once durable (P2).
   */
  readonly #promises = new Map<Pid, Candidate<T>>();
  /** Peers that have promised a higher ballot, so that asking them again is useless. */
  readonly #lost = new Set<Pid>();
  /**
   * How much of this ballot's log each server, including the leader, has on disk. Never decreases.
   */
  readonly #acceptedIdxs = new Map<Pid, LogIndex>();
  /** The time that each follower takes to acknowledge entries. */
  readonly #acceptTimes: ReadonlyMap<Pid, StepTime>;
  /**
   * The log that was adopted at the end of the Prepare phase. Entries from `length` on were
   * proposed in this ballot.
   */
  #adopted: { readonly acceptedRound: Ballot; readonly length: LogIndex } = {
    acceptedRound: ZERO_BALLOT,
    length: 0,
  };
  /** The fetch of missing decided entries from a peer, if the Prepare phase is waiting for one. */
  #fetch: Fetch | undefined;
  /** The ticks spent fetching in this Prepare phase, summed over all sources. */
  #fetchAgeTicks = 0;
  /** Becomes true once an accept quorum holds the adopted log, and then stays true. */
  #isReady = false;
  /** Whether this leader has told its peers of the founding, and waits until a quorum has stored it. */
  #isAnnouncing = false;
  /** The length of the log including the stop sign, if this leader has proposed one. */
  #stopSignEndIdx: LogIndex | undefined;
  /** The follower that will be asked to take over once it has been sent the whole log (E8). */
  #successor: { readonly pid: Pid; ticks: number } | undefined;

  constructor(context: ProtocolContext<T>, ballot: Ballot) {
    this.#context = context;
    this.ballot = ballot;
    const { log, members, electionTickTimeout, roundTrips } = context;
    const { peers } = members;
    this.#replication = new Replication({ ballot, log, peers, electionTickTimeout, roundTrips });
    const maxTicks = MAX_REMEMBERED_FLUSH * electionTickTimeout;
    this.#acceptTimes = new Map(peers.map((pid) => [pid, new StepTime(maxTicks)]));
    context.log.setPromise(ballot);
    for (const pid of peers) this.prepare(pid);
  }

  get phase(): 'prepare' | 'accept' {
    return this.#phase;
  }
  /**
   * True once an accept quorum holds everything that was adopted. Until then, the decided index may
   * be below what an earlier leader acknowledged, so no read may use it (Q4).
   */
  get isReady(): boolean {
    return this.#isReady;
  }
  /** Whether some peer has not answered the Prepare, which must therefore be resent. */
  get isWaiting(): boolean {
    if (this.#isFounding || this.#isAnnouncing) return true;
    return this.#promises.size + this.#lost.size < this.#context.members.peers.length;
  }
  /**
   * Whether this leader waits for all first members to accept its round. Afterwards an empty
   * storage proves that its server has lost data, and must not vote (Z17). A single server need not
   * wait, because its storage writes that round before any entry.
   */
  get #isFounding(): boolean {
    const { founding, members } = this.#context;
    return this.#phase === 'accept' && !founding.isOver && members.peers.length > 0;
  }
  /** Whether a fetch or a leadership transfer is in progress, whose timeout needs every tick. */
  get isCounting(): boolean {
    return this.#fetch !== undefined || this.#successor !== undefined;
  }
  get fetchAgeTicks(): number {
    return this.#fetchAgeTicks;
  }
  /**
   * The log positions to include in heartbeats, from which a follower notices a lost message.
   * Undefined before the Accept phase, in which the log may still be replaced (H5).
   */
  get progress(): LeaderProgress | undefined {
    if (this.#phase !== 'accept' || this.#isFounding) return undefined;
    const { acceptedIdx, decidedIdx } = this.#context.log;
    return { ballot: this.ballot, acceptedIdx, decidedIdx };
  }

  /** The length of the adopted log, all of which is decided before this leader serves reads. */
  get adoptedIdx(): LogIndex {
    return this.#adopted.length;
  }

  acceptedIdxOf(pid: Pid): LogIndex | undefined {
    return this.#acceptedIdxs.get(pid);
  }

  /**
   * Estimates a follower's flush time from its Accepted messages, which wait for its disk (E11).
   * Followers write the same entries as the leader at the same time, so the times are comparable.
   */
  flushTicksOf(pid: Pid): number {
    const acceptTicks = this.#acceptTimes.get(pid)?.recentTicks ?? 0;
    return Math.max(0, acceptTicks - (this.#context.roundTrips.ticksTo(pid) ?? 0));
  }

  /**
   * Sends Prepare to a peer, initially or after a reconnection (H19). The peer's earlier promise
   * and progress remain valid, because a repeated Prepare changes no state there (L6).
   */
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
    if (this.#isAnnouncing) this.#decideChosen();
  }

  handleNotAccepted(from: Pid, promise: Ballot): void {
    this.#context.election.noteBallot(promise);
    this.#promises.delete(from);
    this.#replication.stop(from);
    this.#lost.add(from);
  }

  /**
   * Records a server's accepted index. A log only grows within a ballot, so a lower index comes
   * from a delayed Accepted and is ignored (H10). An Accepted of another ballot describes another
   * leader's log, and is no vote for this one.
   */
  handleAccepted(from: Pid, ballot: Ballot, acceptedIdx: LogIndex): void {
    if (this.#phase !== 'accept' || !ballotsEqual(ballot, this.ballot)) return;
    assert(acceptedIdx <= this.#context.log.acceptedIdx, 'a follower has only what it was sent');
    // Update the flow control window even if the index is not new, as it may acknowledge resent
    // entries (R3).
    this.#replication.accepted(from, acceptedIdx);
    if (acceptedIdx <= (this.#acceptedIdxs.get(from) ?? -1)) return;
    this.#acceptedIdxs.set(from, acceptedIdx);
    // A quorum has already decided this, so one more vote changes nothing.
    if (this.#isReady && acceptedIdx <= this.#context.log.decidedIdx) return;
    this.#decideChosen();
  }

  /**
   * Counts the leader's own promise and accepts, now that they are durable. A vote that was counted
   * earlier could vanish in a crash, and leave a decided entry on less than a quorum of disks (P2,
   * P5).
   */
  handleDurable(): void {
    if (this.#phase === 'prepare') {
      this.tryFinishPrepare();
      return;
    }
    const { acceptedRound, acceptedIdx } = this.#context.log.durableAccept;
    if (ballotsEqual(acceptedRound, this.ballot)) {
      this.handleAccepted(this.#context.pid, acceptedRound, acceptedIdx);
    }
    if (this.#isAnnouncing) this.#decideChosen();
  }

  /**
   * Whether ordinary entries can be appended. The leader of a narrowed configuration appends only a
   * stop sign, so that the exceptional quorum serves only to end the configuration (M20).
   */
  get takesEntries(): boolean {
    return this.isLogOpen && !this.#context.members.isNarrowed;
  }

  /**
   * Whether the leader is in the Accept phase, and its log does not end in a stop sign. The
   * positions after a stop sign belong to the next configuration, so an entry there could give one
   * position two values (M9).
   */
  get isLogOpen(): boolean {
    const { log, members, founding } = this.#context;
    if (this.#phase !== 'accept' || this.#isFounding) return false;
    // Until a quorum knows of the founding, this server could return empty and lead this ballot again (Z26).
    if (!this.#isReady && log.acceptedIdx === 0 && !founding.isStoredByQuorum(members))
      return false;
    return log.stopSign === undefined;
  }

  /**
   * True once an accept quorum in this ballot has accepted a stop sign that this leader proposed.
   */
  get hasChosenStopSign(): boolean {
    const chosenIdx = this.#context.members.chosenIdx(this.#acceptedIdxs.values());
    return this.#stopSignEndIdx !== undefined && chosenIdx >= this.#stopSignEndIdx;
  }

  appendStopSign(entry: MeasuredEntries<T>): void {
    this.append(entry);
    this.#stopSignEndIdx = this.#context.log.acceptedIdx;
  }

  /**
   * Enters the Accept phase without waiting for promises. This is safe only for the first ballot of
   * a configuration, because nothing can have been accepted in a lower one (M13). Each peer either
   * has the same log or has not entered the configuration yet. The AcceptSync is sent directly
   * after the Prepare.
   */
  adoptOwnLog(): void {
    const { log, members } = this.#context;
    const { acceptedRound, decidedIdx, acceptedIdx } = log;
    this.#adopt(log, { cutIdx: acceptedIdx, entries: [] });
    for (const pid of members.peers) {
      this.#syncFollower(pid, { acceptedRound, decidedIdx, acceptedIdx });
    }
  }

  /** Appends the entries in one storage batch. `replicate()` later sends them to the followers. */
  append(entries: MeasuredEntries<T>): void {
    assert(this.isLogOpen, 'a leader appends only in the Accept phase, before any stop sign');
    this.#context.log.append(entries, this.#context.log.decidedIdx);
  }

  /** The bytes that may still be proposed before the limit on undecided entries is reached (R2). */
  get capacityBytes(): number {
    return Math.max(0, MAX_UNDECIDED_BYTES - this.#context.log.undecidedBytes);
  }

  /**
   * The bytes that may be appended now. Further proposals wait, so that the next leader does not
   * inherit more than its links can carry (R10).
   */
  get paceBytes(): number {
    const { log, members } = this.#context;
    const paceBytes = this.#replication.paceBytes(members.acceptSize - 1);
    return Math.max(0, paceBytes - log.undecidedBytes);
  }

  /**
   * Finishes the Prepare phase if a prepare quorum has promised and the leader's own promise is
   * durable. The leader adopts the best log, after fetching any decided entries that it lacks.
   */
  tryFinishPrepare(): void {
    const { log, members } = this.#context;
    const isOwnPromiseDurable = log.durablePosition >= log.ownBallotPosition;
    const promiseCount = this.#promises.size + (isOwnPromiseDurable ? 1 : 0);
    if (this.#phase !== 'prepare' || !isOwnPromiseDurable) return;
    if (!members.isPrepareQuorum(promiseCount)) return;
    if (!this.#context.founding.trusts(members, [log, ...this.#promises.values()])) return;
    if (this.#isRescuing && !this.#levelDecided()) return;
    // Every chosen entry is on an accept quorum, which shares a server with this prepare quorum.
    // The most up-to-date of these logs therefore holds all chosen entries.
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

  /** Called after a chunk of decided entries from `from` was installed. */
  handleTransfer(from: Pid): void {
    if (this.#phase !== 'prepare' || this.#fetch?.from !== from) return;
    this.#fetch.silentTicks = 0;
    if (this.#context.log.decidedIdx >= this.#fetch.upToIdx) this.#fetch = undefined;
    else requestDecided(this.#context, from);
    if (this.#fetch === undefined) this.tryFinishPrepare();
  }

  /**
   * Called after a snapshot was installed, which may cover the entries being fetched. If a promise
   * was discarded in the meantime, `resend()` requests it again.
   */
  handleSnapshot(): void {
    if (this.#fetch === undefined) this.tryFinishPrepare();
    else this.handleTransfer(this.#fetch.from);
  }

  /** Called when a peer has shown that the cluster is founded. */
  handleFounded(): void {
    if (this.#phase === 'prepare') this.tryFinishPrepare();
    else this.#decideChosen();
  }

  handleDisconnected(pid: Pid): void {
    if (this.#fetch?.from === pid) this.#forgetFetch();
  }

  /**
   * Starts a leadership transfer, which is abandoned after one heartbeat round (E8). This server
   * keeps leading until it promises a higher ballot. Returns false if this leader is not ready or
   * the peer is not synchronised.
   */
  handOver(pid: Pid): boolean {
    if (!this.#isReady || this.#lost.has(pid) || !this.#acceptedIdxs.has(pid)) return false;
    this.#successor = { pid, ticks: 0 };
    return true;
  }

  tick(): void {
    this.#replication.tick();
    if (this.#phase === 'accept') this.#timeFollowers();
    if (this.#successor !== undefined) {
      this.#successor.ticks += 1;
      if (this.#successor.ticks >= this.#context.election.roundTicks) this.#successor = undefined;
    }
    if (this.#fetch === undefined) return;
    this.#fetchAgeTicks += 1;
    if (!this.#context.election.backlogs.has(this.#fetch.from)) this.#fetch.silentTicks += 1;
    if (this.#fetch.silentTicks >= this.#context.election.roundTicks) this.#forgetFetch();
  }

  /**
   * Resends Prepare to the peers that have neither promised nor rejected this ballot, and repeats a
   * lost fetch request.
   */
  resend(): void {
    for (const pid of this.#context.members.peers) {
      // A large Promise may be arriving, and each further Prepare would fetch another copy (L8).
      if (this.#context.election.backlogs.has(pid)) continue;
      // Before the founding, no heartbeat tells a peer that has lost its promise whom to ask.
      const hasAnswered = (this.#isFounding ? this.#acceptedIdxs : this.#promises).has(pid);
      const isAwaited = !hasAnswered || (this.#isAnnouncing && this.#context.founding.awaits(pid));
      if (isAwaited && !this.#lost.has(pid)) this.prepare(pid);
    }
    if (this.#fetch !== undefined) requestDecided(this.#context, this.#fetch.from);
  }

  /**
   * Creates the AcceptDecide and Decide messages. Called when the application collects messages.
   */
  replicate(): void {
    if (this.#phase !== 'accept') return;
    this.#replication.sendAll((to, body) => this.#context.outbox.send(to, body));
    this.#tellSuccessor();
  }

  #timeFollowers(): void {
    const { log, election } = this.#context;
    for (const [pid, time] of this.#acceptTimes) {
      time.tick(this.#acceptedIdxs.get(pid) ?? -1, log.acceptedIdx);
      // The silence of a follower that is down or cut off says nothing about its disk.
      if (!election.hasAnsweredLately(pid)) time.restart();
    }
  }

  /** Sends HandOver only after all entries, so that the successor has the whole log (E8). */
  #tellSuccessor(): void {
    const pid = this.#successor?.pid;
    if (pid === undefined || !this.#replication.isAllSent(pid)) return;
    this.#successor = undefined;
    const { acceptedIdx } = this.#context.log;
    this.#context.outbox.send(pid, { kind: 'handOver', ballot: this.ballot, acceptedIdx });
  }

  get #isRescuing(): boolean {
    return this.#context.library !== undefined && this.#context.members.isNarrowed;
  }

  /**
   * The survivors of a rescue may share no server with the quorum that decided an entry, so the best of
   * their logs may lack or contradict it. Decided transfers correct that (Z27). Returns true once all
   * survivors have decided equally far.
   */
  #levelDecided(): boolean {
    const { log } = this.#context;
    for (const { pid, decidedIdx } of this.#promises.values()) {
      if (decidedIdx === log.decidedIdx) continue;
      if (decidedIdx > log.decidedIdx) this.#startFetch(pid, decidedIdx);
      else {
        this.#promises.delete(pid);
        sendChunk(this.#context, pid, decidedIdx);
      }
      return false;
    }
    return true;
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
    const { log, founding } = this.#context;
    if (founding.excludes(follower)) return;
    const isInRound = ballotsEqual(follower.acceptedRound, this.ballot);
    const firstIdx = isInRound ? follower.acceptedIdx : syncIdx(follower, this.#adopted);
    // Entries that were compacted can be sent only as a snapshot (P9). Compare `firstIdx` and not
    // the follower's decided index, so that a follower that only missed a Decide needs none.
    if (firstIdx < log.compactedIdx) {
      this.#replication.stop(pid);
      offerSnapshot(this.#context, pid);
      return;
    }
    if (isInRound) {
      // A Promise is sent only once the log that it describes is durable, so it counts as an
      // Accepted.
      this.#replication.start(pid, follower.acceptedIdx, follower.decidedIdx);
      this.handleAccepted(pid, this.ballot, follower.acceptedIdx);
      return;
    }
    // The AcceptSync must include the whole adopted log. Otherwise the follower could have this
    // ballot as its accepted round while it lacks chosen entries (P4).
    const endIdx = Math.max(firstIdx, this.#adopted.length);
    const sizedEntries = log.entries(firstIdx, endIdx, MAX_SYNC_BYTES);
    const isWhole = firstIdx + sizedEntries.length === endIdx;
    if (!isWhole && follower.decidedIdx < log.decidedIdx) {
      // The entries do not fit in one message. Transfer the decided ones in chunks first, after
      // which the follower promises again (L4).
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
    const { log, members, founding } = this.#context;
    const chosenIdx = members.chosenIdx(this.#acceptedIdxs.values());
    log.decide(Math.max(log.decidedIdx, chosenIdx));
    // An earlier leader may have acknowledged any adopted entry, so this leader is ready to serve
    // reads only when it has decided all of them (Q4).
    if (this.#isReady || chosenIdx < this.#adopted.length) return;
    if (!members.isAcceptQuorum(this.#acceptedIdxs.size)) return;
    if (this.#isFounding) {
      if (!founding.endWith(members, this.#acceptedIdxs.size)) return;
      // A follower on 0.11.0 learns of the founding only from a report of progress.
      sendHeartbeatRequests(this.#context, this.progress);
    }
    // Any quorum must be able to replace a ready leader, even while the log is empty (Z26).
    const isStored = founding.isStoredByQuorum(members);
    if (!isStored && !this.#isAnnouncing) this.#announceFounding();
    this.#isAnnouncing = !isStored;
    if (!isStored) return;
    this.#isReady = true;
    this.#context.emit({ kind: 'ready', ballot: this.ballot });
  }

  /** A repeated Prepare tells a peer of the founding, and its Promise confirms that it is on disk. */
  #announceFounding(): void {
    const { founding, members } = this.#context;
    for (const pid of members.peers) if (founding.awaits(pid)) this.prepare(pid);
  }

  #startFetch(from: Pid, upToIdx: LogIndex): void {
    if (this.#fetch?.from === from && this.#fetch.upToIdx === upToIdx) return;
    this.#fetch = { from, upToIdx, silentTicks: 0 };
    requestDecided(this.#context, from);
  }

  /**
   * Abandons a fetch and discards its source's promise. Any prepare quorum is sufficient, so the
   * remaining promises are evaluated again (L2).
   */
  #forgetFetch(): void {
    if (this.#fetch !== undefined) this.#promises.delete(this.#fetch.from);
    this.#fetch = undefined;
    this.tryFinishPrepare();
  }
}
