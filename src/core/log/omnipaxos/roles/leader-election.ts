/**
 * Ballot Leader Election (BLE), which elects a server that is connected to a quorum.
 *
 * A heartbeat round lasts one election timeout, or two round trips if that is longer (E9).
 * A server is *happy* if it hears from a happy
 * leader, or if it leads and hears from a quorum. An unhappy server takes over only if a quorum has
 * replied and every reply is unhappy too. In the OmniPaxos paper's chained scenario, where a server
 * loses only its link to the leader, the leader therefore does not change.
 *
 * BLE affects only liveness; Sequence Paxos guarantees safety. A server never adopts a ballot that
 * it has only heard about from a third party. A connection that closes, or opens for the first
 * time, may shorten a round (a *hurried* round), but changes no rule or quorum.
 */

import {
  FIRST_N,
  ballotsEqual,
  compareBallots,
  maxBallot,
  ZERO_BALLOT,
  type Ballot,
  type Pid,
} from '../model/ballot.ts';
import type { HeartbeatReply } from '../model/messages.ts';
import type { Members } from '../model/members.ts';
import { Backlogs } from './backlogs.ts';
import type { RoundTrips } from './round-trips.ts';

/** A reply to a heartbeat that is older than this many rounds is not timed. */
const TIMED_ROUNDS = 16;
/**
 * How many rounds a follower waits before a takeover when its leader has become more distant. The
 * leader misses its quorum in one round, and regains it in the next, longer one.
 */
const ADAPTING_ROUNDS = 2;
/**
 * A follower's disk is better than the leader's only if it is this many times faster. An election
 * stops writes for three flushes, and one flush that starts a new file takes four syncs.
 */
const BETTER_DISK_FACTOR = 5;

/** The state of Sequence Paxos that the election needs at the end of a round. */
export interface ElectionView {
  readonly promise: Ballot;
  /** True if this server leads its own ballot, in the Accept phase. */
  readonly isAccepting: boolean;
  /** True if this server leads a cluster that is not founded, and so cannot spare any peer. */
  readonly needsAll?: boolean;
  /** False while this server's heartbeats wait for its own ballot to become durable (P2). */
  readonly isBallotDurable: boolean;
  /** Ticks since the oldest outstanding flush began; 0 if there is none (E11). */
  readonly flushAgeTicks: number;
  /** The recent flush time of a follower of this leader (E11). */
  readonly flushTicksOf: (pid: Pid) => number;
  /** The ticks that this leader has spent fetching decided entries in its Prepare phase (L3). */
  readonly fetchAgeTicks: number;
}

export type HeartbeatRoundResult =
  | { readonly kind: 'unchanged' }
  /** This server should lead `ballot`, which is higher than every promise that it knows of. */
  | { readonly kind: 'takeover'; readonly ballot: Ballot };

interface LeaderElectionOptions {
  readonly pid: Pid;
  readonly members: Members;
  readonly priority: number;
  readonly electionTickTimeout: number;
  readonly roundTrips: RoundTrips;
  /**
   * The stored promise. After a restart, the server follows it until a round finds a higher ballot.
   */
  readonly promise: Ballot;
  /**
   * True right after a membership change. The old leader may be gone, so rounds end as soon as all
   * peers have replied (E5).
   */
  readonly isHurried: boolean;
  /** The last heartbeat round that this server has used in this configuration. Default: 0. */
  readonly round?: number;
}

export class LeaderElection {
  readonly backlogs = new Backlogs();
  /** The priority of this server's next ballot. A ballot that is in use never changes. */
  priority: number;
  readonly #options: LeaderElectionOptions;
  /** The replies of the current round, keyed by pid so that a duplicate counts only once (E2). */
  #replies = new Map<Pid, HeartbeatReply>();
  /** The replies of the last completed round. */
  #lastReplies: ReadonlyMap<Pid, HeartbeatReply> = new Map();
  /** The latest reply of each connected peer, even if it was late. */
  readonly #latestReplies = new Map<Pid, HeartbeatReply>();
  /** The latest round that each peer has answered, including late replies. */
  readonly #answeredRounds = new Map<Pid, number>();
  readonly #connected: Set<Pid>;
  #round: number;
  #ticksInRound = 0;
  /** When each of the last rounds began. */
  readonly #startTicks = new Map<number, number>();
  #roundTripTicks = 0;
  /** The remaining rounds in which this server does not take over. */
  #adaptingRounds = 0;
  /** Whether such a wait is still allowed. It is granted once after each period of happiness. */
  #mayAdapt = false;
  /** The peers that have not connected since startup. */
  readonly #awaited: Set<Pid>;
  /** The remaining ticks during which rounds end as soon as all connected peers have replied. */
  #hurriedTicks = 0;
  #isRoundOpen = true;
  /** Whether a closed connection has restarted the round since the last one ended. */
  #isRoundRestarted = false;
  #ballot: Ballot;
  #followed: Ballot;
  #isHappy = false;
  #hasAcceptQuorum = false;
  #largestSeenN = 0;
  /** The number of consecutive rounds in which a peer was stuck on a failed candidate's ballot. */
  #strandedRounds = 0;
  /** Whether the current round began while this server's heartbeats waited for its disk (E12). */
  #isRoundHeld = false;
  /** The last server whose silence was excused, and the round in which that happened (G27). */
  #excuse: { readonly pid: Pid; readonly round: number } | undefined;

  constructor(options: LeaderElectionOptions) {
    this.#options = options;
    this.#round = options.round ?? 0;
    this.#connected = new Set(options.members.peers);
    this.#awaited = new Set(options.members.peers);
    const { pid, members, priority, promise } = options;
    const { configurationId } = members;
    // Start with n = 0, so that a restarted leader must be elected again with a new ballot. It may
    // have sent entries that never reached its own disk, and in the old ballot it could propose
    // others at the same indices.
    this.#ballot = { configurationId, n: 0, priority, pid };
    this.priority = priority;
    this.#followed = promise;
    this.#measure();
    if (options.isHurried) this.#hurry();
  }

  get ballot(): Ballot {
    return this.#ballot;
  }
  get followed(): Ballot {
    return this.#followed;
  }
  get isHappy(): boolean {
    return this.#isHappy;
  }
  get round(): number {
    return this.#round;
  }
  /** The round trip to the most distant peer that matters. It is 0 on a local network. */
  get roundTripTicks(): number {
    return this.#roundTripTicks;
  }
  /** The current length of a round. */
  get roundTicks(): number {
    return Math.max(this.#options.electionTickTimeout, 2 * this.#roundTripTicks);
  }
  /**
   * Whether an accept quorum followed this leader in the last full round (H11). A new leader
   * assumes so until its first round ends.
   */
  get hasAcceptQuorum(): boolean {
    return this.#hasAcceptQuorum;
  }

  /** Whether this server has heard of a ballot above its own. */
  get isSuperseded(): boolean {
    return this.#largestSeenN > this.#ballot.n || !ballotsEqual(this.#followed, this.#ballot);
  }

  isConnected(pid: Pid): boolean {
    return this.#connected.has(pid);
  }

  /**
   * Whether the peer is connected and has replied in this round or the last. This soon becomes
   * false for a paused or partitioned server (E8).
   */
  hasAnsweredLately(pid: Pid): boolean {
    return this.#connected.has(pid) && (this.#replies.has(pid) || this.#lastReplies.has(pid));
  }

  /** Returns the peer's reply in the last completed round, or undefined if it sent none. */
  lastReplyOf(pid: Pid): HeartbeatReply | undefined {
    return this.#lastReplies.get(pid);
  }

  /** Returns the reply that arrived last from a connected peer, even if it was late. */
  latestReplyOf(pid: Pid): HeartbeatReply | undefined {
    return this.#latestReplies.get(pid);
  }

  /**
   * Returns the servers through which requests can reach the leader, best first: the leader itself
   * if it has replied recently, and then the peers that are happy with it (X7).
   *
   * `inStep` is the ballot that this server is synchronised with. If it is higher than those in all
   * replies, its leader has only just been elected and is used directly.
   */
  routesToLeader(
    inStep: Ballot | undefined,
  ): { readonly leader: Pid; readonly via: readonly Pid[] } | undefined {
    const lately = new Map([...this.#lastReplies, ...this.#replies]);
    const happy = [...lately].filter(([pid, reply]) => reply.isHappy && this.#connected.has(pid));
    const leader = happy.reduce((best, [, reply]) => maxBallot(best, reply.followed), ZERO_BALLOT);
    if (inStep !== undefined && compareBallots(inStep, leader) > 0) {
      return { leader: inStep.pid, via: [inStep.pid] };
    }
    if (leader.n === 0 || leader.pid === this.#options.pid) return undefined;
    const via = happy.filter(([, reply]) => ballotsEqual(reply.followed, leader));
    const pids = via.map(([pid]) => pid).sort((a, b) => a - b);
    const others = pids.filter((pid) => pid !== leader.pid);
    return {
      leader: leader.pid,
      via: pids.includes(leader.pid) ? [leader.pid, ...others] : others,
    };
  }

  /** Records a ballot seen elsewhere, so that the next takeover uses a higher one (H22). */
  noteBallot(ballot: Ballot): void {
    this.#largestSeenN = Math.max(this.#largestSeenN, ballot.n);
  }

  /**
   * Reports that the server is busy in this round, so that a missing reply proves nothing. A busy
   * server also sends its own heartbeats late. The replies that do arrive count as usual (G27).
   */
  excuseSilence(pid: Pid): void {
    this.#excuse = { pid, round: this.#round };
  }

  startRound(): void {
    this.#round += 1;
    this.#replies = new Map();
    this.#ticksInRound = 0;
    this.#isRoundOpen = true;
    this.#startTicks.set(this.#round, this.#options.roundTrips.nowTick);
    this.#startTicks.delete(this.#round - TIMED_ROUNDS);
    this.#measure();
  }

  /**
   * Whether the peer has answered a heartbeat sent after `round`. Links are FIFO, so anything that
   * the peer sent before that reply has either arrived or been lost (L8). Returns true if the two
   * servers exchange no heartbeats, since there is no way to tell.
   */
  hasAnsweredSince(pid: Pid, round: number): boolean {
    if (this.#round === 0 || !this.#options.members.peers.includes(pid)) return true;
    return (this.#answeredRounds.get(pid) ?? 0) > round;
  }

  /**
   * Counts decided entries or a snapshot offer from the peer as an answer for `hasAnsweredSince`. A
   * peer that has moved to another configuration sends those instead of heartbeat replies.
   */
  noteAnswer(pid: Pid): void {
    this.#answeredRounds.set(pid, this.#round);
  }

  handleReply(from: Pid, reply: HeartbeatReply): void {
    const lastRound = this.#answeredRounds.get(from) ?? 0;
    this.#answeredRounds.set(from, Math.max(lastRound, reply.heartbeatRound));
    if (reply.heartbeatRound > lastRound) this.#time(from, reply.heartbeatRound);
    this.#latestReplies.set(from, reply);
    if (reply.heartbeatRound !== this.#round) return;
    this.#replies.set(from, reply);
    this.#largestSeenN = Math.max(this.#largestSeenN, reply.followed.n);
  }

  /**
   * Returns true if a hurried round should start, because no leader is known and the last peer has
   * now connected (E5).
   */
  reconnected(pid: Pid): boolean {
    if (!this.#options.members.peers.includes(pid)) return false;
    this.#connected.add(pid);
    const isLastAwaited = this.#awaited.delete(pid) && this.#awaited.size === 0;
    if (!isLastAwaited || this.#isHappy) return false;
    this.#hurry();
    return true;
  }

  /** Returns true if a hurried round should start, because the lost peer is the leader. */
  disconnected(pid: Pid): boolean {
    this.#connected.delete(pid);
    this.#latestReplies.delete(pid);
    this.backlogs.forget(pid);
    this.#options.roundTrips.forget(pid);
    if (pid !== this.#followed.pid) return false;
    this.#adaptingRounds = 0;
    this.#excuse = undefined;
    this.#hurry();
    // A round that waits for a silent peer would never end if a leader in a crash loop could restart
    // it again and again (E5).
    if (this.#isRoundRestarted) {
      this.#replies.delete(pid);
      return false;
    }
    this.#isRoundRestarted = true;
    return true;
  }

  /** Advances time by one tick, and tells the caller whether to end or start a round. */
  tick(): 'wait' | 'endRound' | 'startRound' {
    this.#ticksInRound += 1;
    if (this.#hurriedTicks > 0) this.#hurriedTicks -= 1;
    if (!this.#isRoundOpen) return 'startRound';
    const { members } = this.#options;
    // A server without peers already has every answer that it can get (E5).
    const isAlone = members.peers.length === 0 && !this.#isHappy;
    return isAlone || this.#ticksInRound >= this.roundTicks ? 'endRound' : 'wait';
  }

  /** The number of upcoming ticks in which nothing will happen. */
  get quietTicks(): number {
    if (this.#hurriedTicks > 0 || !this.#isRoundOpen) return 0;
    if (this.#options.members.peers.length === 0 && !this.#isHappy) return 0;
    return Math.max(0, this.roundTicks - this.#ticksInRound - 1);
  }

  /** True if every connected peer has replied in a hurried round. */
  get isHurriedRoundComplete(): boolean {
    if (this.#hurriedTicks === 0 || !this.#isRoundOpen) return false;
    return [...this.#connected].every((pid) => this.#replies.has(pid));
  }

  /**
   * Ends the round and evaluates its replies. The caller starts the next round immediately if
   * `opensNextNow` is true, and otherwise on the next tick.
   */
  endRound(view: ElectionView): HeartbeatRoundResult & { readonly opensNextNow: boolean } {
    const result = this.#evaluateRound(view);
    this.backlogs.endRound(this.#replies.keys());
    const goesOnHurrying = this.#hurriedTicks > 0 && result.kind === 'unchanged' && !this.#isHappy;
    if (!goesOnHurrying) this.#hurriedTicks = 0;
    this.#isRoundOpen = false;
    this.#isRoundRestarted = false;
    this.#lastReplies = this.#replies;
    this.#adaptingRounds = Math.max(0, this.#adaptingRounds - 1);
    this.#mayAdapt ||= this.#isHappy;
    return { ...result, opensNextNow: !goesOnHurrying };
  }

  /**
   * Takes over at the leader's request (E8), and returns the new ballot. The request replaces the
   * condition that all servers are unhappy. Returns undefined unless every other condition for a
   * takeover held in the last round (H15).
   */
  takeOverFromLeader(view: Pick<ElectionView, 'promise' | 'flushAgeTicks'>): Ballot | undefined {
    const { members, electionTickTimeout } = this.#options;
    const reachedCount = this.#lastReplies.size + 1;
    const hasQuorum = members.isPrepareQuorum(reachedCount) && members.isAcceptQuorum(reachedCount);
    if (!hasQuorum || view.flushAgeTicks >= electionTickTimeout) return undefined;
    if (this.#isOutdated(view)) return undefined;
    return this.takeOver(view.promise);
  }

  /** Whether this server could promise a new ballot of its own. */
  canTakeOver(promise: Ballot): boolean {
    return !this.#isOutdated({ promise });
  }

  /** Starts leading with a new ballot above `promise`, and returns it. */
  takeOver(promise: Ballot): Ballot {
    this.noteBallot(promise);
    return this.#takeOver();
  }

  /**
   * Starts leading with the configuration's lowest ballot, which needs no promises because nothing
   * can have been accepted below it. It is reserved for the leader that ended the previous
   * configuration, so only one server ever uses it (M13).
   */
  takeFirst(): Ballot {
    return this.#lead(FIRST_N);
  }

  /** Allows short rounds for one election timeout plus two round trips. */
  #hurry(): void {
    this.#hurriedTicks = this.#options.electionTickTimeout + 2 * this.#roundTripTicks;
  }

  /** Measures the round trip of a reply, even a late one, and adapts the current round to it. */
  #time(from: Pid, round: number): void {
    const sentAtTick = this.#startTicks.get(round);
    if (sentAtTick === undefined) return;
    const { pid, roundTrips, electionTickTimeout } = this.#options;
    const excuse = this.#excuse;
    if (excuse !== undefined && round <= excuse.round && [from, pid].includes(excuse.pid)) {
      // The delay of a busy server is no distance, so the last measurement stays in force.
      roundTrips.replied(from, roundTrips.nowTick - (roundTrips.ticksTo(from) ?? 0));
      return;
    }
    roundTrips.replied(from, sentAtTick);
    this.#measure();
    // Every server has then had a round that was too short, so all are unhappy although the leader
    // is alive.
    const tookTicks = roundTrips.nowTick - sentAtTick;
    const wasTooShort = round < this.#round && tookTicks >= electionTickTimeout;
    const isAwaited = from === this.#followed.pid && tookTicks <= this.#roundTripTicks;
    if (!wasTooShort || !isAwaited || !this.#mayAdapt) return;
    this.#mayAdapt = false;
    this.#adaptingRounds = ADAPTING_ROUNDS;
  }

  #measure(): void {
    const { roundTrips, members } = this.#options;
    this.#roundTripTicks = roundTrips.longestTicks(members, 2 * this.roundTicks);
  }

  /**
   * Whether this server has promised a ballot of a later configuration, which it has not entered
   * yet. It must not run then, since it could not even promise its own ballot (M10).
   */
  #isOutdated({ promise }: Pick<ElectionView, 'promise'>): boolean {
    return promise.configurationId > this.#options.members.configurationId;
  }

  #evaluateRound(view: ElectionView): HeartbeatRoundResult {
    const wasRoundHeld = this.#isRoundHeld;
    this.#isRoundHeld = !view.isBallotDurable;
    const isExcused = this.#repeatExcusedReplies();
    if (compareBallots(view.promise, this.#followed) > 0) {
      // Check this first: a server that has just promised a new leader must not run against it.
      this.#followed = view.promise;
      this.#isHappy = true;
      this.#hasAcceptQuorum = false;
      return { kind: 'unchanged' };
    }
    // The heartbeats of this round left late or not at all, so missing replies prove nothing. A
    // candidate that became unhappy over them would be replaced as soon as it was heard (E12).
    if (wasRoundHeld || this.#isRoundHeld) return { kind: 'unchanged' };
    for (const { ballot } of this.#replies.values()) {
      if (ballot.n > 0) this.#followed = maxBallot(this.#followed, ballot);
    }
    if (!isExcused) this.#isHappy = this.#evaluateHappiness(view);
    return this.#evaluateTakeover(view);
  }

  /**
   * Fills in the replies that this round lacks because a server was busy, from the round before.
   * Returns true if any were lacking. The round then says nothing new about the leader.
   */
  #repeatExcusedReplies(): boolean {
    if (this.#excuse?.round !== this.#round) return false;
    const { pid, members } = this.#options;
    const busy = this.#excuse.pid;
    const isComplete =
      busy === pid ? members.isAcceptQuorum(this.#replies.size + 1) : this.#replies.has(busy);
    if (isComplete) return false;
    for (const [from, reply] of this.#lastReplies) {
      const isLate = (busy === pid || busy === from) && this.#connected.has(from);
      if (isLate && !this.#replies.has(from)) this.#replies.set(from, reply);
    }
    return true;
  }

  /** Whether the peer's reply waits behind data. It then keeps a leader, but elects none (E15). */
  #isDelayed(pid: Pid): boolean {
    return !this.#replies.has(pid) && this.backlogs.has(pid);
  }

  #evaluateHappiness(view: ElectionView): boolean {
    const { members } = this.#options;
    const replies = [...this.#replies.values()];
    if (!ballotsEqual(this.#followed, this.#ballot)) {
      this.#hasAcceptQuorum = false;
      if (this.#isDelayed(this.#followed.pid)) {
        const latest = this.#latestReplies.get(this.#followed.pid);
        // A reply from before the leader's election says nothing about it.
        if (latest === undefined || compareBallots(latest.followed, this.#followed) < 0)
          return true;
        replies.push(latest);
      }
      return replies.some((reply) => ballotsEqual(reply.ballot, this.#followed) && reply.isHappy);
    }
    const delayed = members.peers
      .filter((pid) => this.#isDelayed(pid))
      .map((pid) => this.#latestReplies.get(pid) ?? { followed: ZERO_BALLOT });
    const followers = [...replies, ...delayed].filter(
      (reply) => compareBallots(reply.followed, this.#ballot) <= 0,
    );
    this.#hasAcceptQuorum = members.isAcceptQuorum(followers.length + 1);
    // A leader whose disk or Prepare phase has stalled becomes unhappy, to be replaced (E11, L3).
    if (this.#hasWorstDisk(view)) return false;
    if (view.fetchAgeTicks >= this.roundTicks) return false;
    const hasQuorum = view.isAccepting
      ? this.#hasAcceptQuorum
      : members.isPrepareQuorum(followers.length + 1);
    return (
      hasQuorum ||
      replies.some((reply) => compareBallots(reply.followed, this.#ballot) > 0 && reply.isHappy)
    );
  }

  /**
   * Whether this leader's flush is overdue, and the other servers could form both quorums from
   * clearly better disks (E11). Otherwise the next leader would write no faster. A peer that does
   * not follow this leader may be better, because it may be connected to the others.
   */
  #hasWorstDisk({ isAccepting, flushAgeTicks, flushTicksOf }: ElectionView): boolean {
    const { electionTickTimeout, members } = this.#options;
    if (!isAccepting || flushAgeTicks < 2 * electionTickTimeout) return false;
    const betterCount = members.peers.filter((pid) => {
      const reply = this.#replies.get(pid) ?? this.#lastReplies.get(pid);
      const isFollower = reply !== undefined && compareBallots(reply.followed, this.#ballot) <= 0;
      return !isFollower || BETTER_DISK_FACTOR * flushTicksOf(pid) <= flushAgeTicks;
    }).length;
    return members.isPrepareQuorum(betterCount) && members.isAcceptQuorum(betterCount);
  }

  #evaluateTakeover(view: ElectionView): HeartbeatRoundResult {
    const { members, electionTickTimeout } = this.#options;
    // Enough servers for both quorums must have replied within one round, so that they are known to
    // be reachable together (H15). A candidate that reaches only one of the quorums could win
    // repeatedly and never decide anything (E3).
    const reachedCount = this.#replies.size + 1;
    const hasQuorum = members.isPrepareQuorum(reachedCount) && members.isAcceptQuorum(reachedCount);
    const isUnhappy =
      !this.#isHappy && [...this.#replies.values()].every((reply) => !reply.isHappy);
    const hasReason = isUnhappy || this.#hasStrandedPeer(view);
    if (this.#isOutdated(view)) return { kind: 'unchanged' };
    if (this.#adaptingRounds > 0) return { kind: 'unchanged' };
    const isOwnDiskSlow = view.flushAgeTicks >= electionTickTimeout;
    const isOwnFetchSlow = view.fetchAgeTicks >= this.roundTicks;
    if (!hasQuorum || !hasReason || isOwnDiskSlow || isOwnFetchSlow) return { kind: 'unchanged' };
    return { kind: 'takeover', ballot: this.#takeOver() };
  }

  #takeOver(): Ballot {
    return this.#lead(Math.max(this.#followed.n, this.#largestSeenN) + 1);
  }

  #lead(n: number): Ballot {
    const { pid, members } = this.#options;
    const { priority } = this;
    const { configurationId } = members;
    this.#strandedRounds = 0;
    this.#ballot = { configurationId, n, priority, pid };
    this.#followed = this.#ballot;
    this.#isHappy = true;
    this.#hasAcceptQuorum = true;
    return this.#ballot;
  }

  /**
   * Whether a peer has promised a higher ballot whose candidate has failed (E7). That peer rejects
   * this leader's entries, which costs the cluster one server until the leader raises its ballot.
   * The peer must be unhappy for two rounds, because a live candidate would have won by then.
   */
  #hasStrandedPeer(view: ElectionView): boolean {
    const isStranded =
      (view.isAccepting || view.needsAll === true) &&
      this.#hasAcceptQuorum &&
      [...this.#replies.values()].some(
        ({ followed, isHappy }) =>
          // A ballot of a later configuration means that the peer is moving on, not that it is
          // stuck.
          followed.configurationId === this.#ballot.configurationId &&
          compareBallots(followed, this.#ballot) > 0 &&
          !isHappy,
      );
    this.#strandedRounds = isStranded ? this.#strandedRounds + 1 : 0;
    return this.#strandedRounds >= 2;
  }
}
