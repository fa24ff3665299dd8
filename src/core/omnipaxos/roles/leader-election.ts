/**
 * Ballot Leader Election: who should lead, by quorum connectivity.
 *
 * Every election timeout is one heartbeat round. A server is *happy* while it hears a happy leader,
 * or leads and hears a quorum. An unhappy one takes over only if a quorum has answered, and all of
 * them are unhappy too. So a chained cut changes no leader at all.
 *
 * This decides liveness only: safety is up to Sequence Paxos. Ballots of others are never passed
 * on. A connection that closes, or comes up for the first time, may shorten a round (the hint), but
 * changes no rule and no quorum.
 */

import {
  FIRST_N,
  ballotsEqual,
  compareBallots,
  maxBallot,
  ZERO_BALLOT,
  type Ballot,
  type Pid,
} from '../model/ballot.js';
import type { HeartbeatReply } from '../model/messages.js';
import type { Members } from '../model/members.js';

/** What Sequence Paxos tells the election at the end of a round. */
export interface ElectionView {
  readonly promise: Ballot;
  /** True if this server leads its own ballot, in the Accept phase. */
  readonly isAccepting: boolean;
  /** Ticks since the oldest outstanding flush began; 0 if there is none (P5). */
  readonly flushAgeTicks: number;
  /** Ticks that this leader has been fetching decided entries in its Prepare phase (L3). */
  readonly fetchAgeTicks: number;
}

export type RoundResult =
  | { readonly kind: 'unchanged' }
  /** Lead this ballot: larger than every promise this server knows of. */
  | { readonly kind: 'takeover'; readonly ballot: Ballot };

interface LeaderElectionOptions {
  readonly pid: Pid;
  readonly members: Members;
  readonly priority: number;
  readonly electionTickTimeout: number;
  /** The stored promise: after a restart it is followed until a round says otherwise. */
  readonly promise: Ballot;
  /** Another configuration has just ended: its leader may be gone, and rounds end as soon as all have answered (E5). */
  readonly isHurried: boolean;
}

export class LeaderElection {
  readonly #options: LeaderElectionOptions;
  /** By pid, so that a duplicate reply does not count twice (E2). */
  #replies = new Map<Pid, HeartbeatReply>();
  /** The answers of the last round that was closed. */
  #lastReplies: ReadonlyMap<Pid, HeartbeatReply> = new Map();
  /** The last round that each peer has answered, in time or late. */
  readonly #answeredRounds = new Map<Pid, number>();
  readonly #connected: Set<Pid>;
  #round = 0;
  #ticksInRound = 0;
  /** Peers whose connection has not come up since the start. */
  readonly #awaited: Set<Pid>;
  /** Ticks left in which rounds end early: the leader's connection closed, or all peers are there. */
  #hurriedTicks = 0;
  #isRoundOpen = true;
  #ballot: Ballot;
  #followed: Ballot;
  #isHappy = false;
  #hasAcceptQuorum = false;
  #largestSeenN = 0;
  /** Full rounds in a row in which a peer was stranded with a dead candidate. */
  #strandedRounds = 0;

  constructor(options: LeaderElectionOptions) {
    this.#options = options;
    this.#connected = new Set(options.members.peers);
    this.#awaited = new Set(options.members.peers);
    const { pid, members, priority, promise } = options;
    const { configurationId } = members;
    // n = 0 after every start: a restarted leader must not silently keep its ballot.
    this.#ballot = { configurationId, n: 0, priority, pid };
    this.#followed = promise;
    if (options.isHurried) this.#hurriedTicks = options.electionTickTimeout;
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
  /** Whether an accept quorum followed this leader in the last full round (H11). */
  get hasAcceptQuorum(): boolean {
    return this.#hasAcceptQuorum;
  }

  isConnected(pid: Pid): boolean {
    return this.#connected.has(pid);
  }

  /**
   * Whether it has answered in this round or the last. A paused or cut-off server soon has not
   * (E8).
   */
  hasAnsweredLately(pid: Pid): boolean {
    return this.#connected.has(pid) && (this.#replies.has(pid) || this.#lastReplies.has(pid));
  }

  /** What it answered in the last round that was closed; undefined: nothing. */
  lastReplyOf(pid: Pid): HeartbeatReply | undefined {
    return this.#lastReplies.get(pid);
  }

  /**
   * The servers through which requests reach the leader, best first: the leader itself, if it has
   * answered lately, then those that have answered and are happy with it (X7). `inStep` is the
   * ballot that this server follows. If it is newer than all answers, its leader has just been
   * heard.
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

  /**
   * Remembers a higher promise that refused our ballot, so that the next takeover goes beyond it
   * (H22).
   */
  noteBallot(ballot: Ballot): void {
    this.#largestSeenN = Math.max(this.#largestSeenN, ballot.n);
  }

  startRound(): void {
    this.#round += 1;
    this.#replies = new Map();
    this.#ticksInRound = 0;
    this.#isRoundOpen = true;
  }

  /**
   * Whether a peer has answered a heartbeat that was sent after `round`. Links keep the order, so what it sent before that
   * is here, or lost (L8). Who has no heartbeats with it cannot tell: true.
   */
  hasAnsweredSince(pid: Pid, round: number): boolean {
    if (this.#round === 0 || !this.#options.members.peers.includes(pid)) return true;
    return (this.#answeredRounds.get(pid) ?? 0) > round;
  }

  /** Members that have gone on to another configuration send what is decided instead of replies. */
  noteAnswer(pid: Pid): void {
    this.#answeredRounds.set(pid, this.#round);
  }

  handleReply(from: Pid, reply: HeartbeatReply): void {
    const lastRound = this.#answeredRounds.get(from) ?? 0;
    this.#answeredRounds.set(from, Math.max(lastRound, reply.heartbeatRound));
    if (reply.heartbeatRound !== this.#round) return;
    this.#replies.set(from, reply);
    this.#largestSeenN = Math.max(this.#largestSeenN, reply.followed.n);
  }

  /** True if a short round should start: no leader is known, and now every peer is there (E5). */
  reconnected(pid: Pid): boolean {
    if (!this.#options.members.peers.includes(pid)) return false;
    this.#connected.add(pid);
    const isLastAwaited = this.#awaited.delete(pid) && this.#awaited.size === 0;
    if (!isLastAwaited || this.#isHappy) return false;
    this.#hurriedTicks = this.#options.electionTickTimeout;
    return true;
  }

  /** True if a short round should start, because the connection was the leader's. */
  disconnected(pid: Pid): boolean {
    this.#connected.delete(pid);
    if (pid !== this.#followed.pid) return false;
    this.#hurriedTicks = this.#options.electionTickTimeout;
    return true;
  }

  /** Advances time by one tick; tells whether to end the round, or to open a hurried one. */
  tick(): 'wait' | 'endRound' | 'startRound' {
    this.#ticksInRound += 1;
    if (this.#hurriedTicks > 0) this.#hurriedTicks -= 1;
    if (!this.#isRoundOpen) return 'startRound';
    const { members, electionTickTimeout } = this.#options;
    // A server without peers already has every answer that it can get (E5).
    const isAlone = members.peers.length === 0 && !this.#isHappy;
    return isAlone || this.#ticksInRound >= electionTickTimeout ? 'endRound' : 'wait';
  }

  /** How many of the next ticks only count. */
  get quietTicks(): number {
    if (this.#hurriedTicks > 0 || !this.#isRoundOpen) return 0;
    if (this.#options.members.peers.length === 0 && !this.#isHappy) return 0;
    return Math.max(0, this.#options.electionTickTimeout - this.#ticksInRound - 1);
  }

  /** True if a hurried round has every answer that it can get. */
  get isHurriedRoundComplete(): boolean {
    if (this.#hurriedTicks === 0 || !this.#isRoundOpen) return false;
    return [...this.#connected].every((pid) => this.#replies.has(pid));
  }

  /** Closes the round; the caller opens the next with `startRound`, at once or one tick later. */
  endRound(view: ElectionView): RoundResult & { readonly opensNextNow: boolean } {
    const result = this.#judge(view);
    const goesOnHurrying = this.#hurriedTicks > 0 && result.kind === 'unchanged' && !this.#isHappy;
    if (!goesOnHurrying) this.#hurriedTicks = 0;
    this.#isRoundOpen = false;
    this.#lastReplies = this.#replies;
    return { ...result, opensNextNow: !goesOnHurrying };
  }

  /**
   * The ballot to lead, because the leader said so (E8). That replaces the condition that all are
   * unhappy. Everything else that a takeover needs must have held in the last round (H15);
   * undefined if it did not.
   */
  takeOverFromLeader(view: Pick<ElectionView, 'promise' | 'flushAgeTicks'>): Ballot | undefined {
    const { members, electionTickTimeout } = this.#options;
    const reachedCount = this.#lastReplies.size + 1;
    const hasQuorum = members.isPrepareQuorum(reachedCount) && members.isAcceptQuorum(reachedCount);
    if (!hasQuorum || view.flushAgeTicks >= electionTickTimeout) return undefined;
    if (this.#isOutdated(view)) return undefined;
    return this.takeOver(view.promise);
  }

  /** The next ballot of this server, above `promise`. */
  takeOver(promise: Ballot): Ballot {
    this.noteBallot(promise);
    return this.#takeOver();
  }

  /** The lowest ballot of this configuration, for whoever ended the one before (M13). */
  takeFirst(): Ballot {
    return this.#lead(FIRST_N);
  }

  /**
   * This configuration has ended, and the server has yet to learn of it. No ballot of it can be promised any more, not
   * even by the server itself (M10).
   */
  #isOutdated({ promise }: Pick<ElectionView, 'promise'>): boolean {
    return promise.configurationId > this.#options.members.configurationId;
  }

  #judge(view: ElectionView): RoundResult {
    if (compareBallots(view.promise, this.#followed) > 0) {
      // Must come first: a server that has just promised a new leader must not run against it.
      this.#followed = view.promise;
      this.#isHappy = true;
      this.#hasAcceptQuorum = false;
      return { kind: 'unchanged' };
    }
    for (const { ballot } of this.#replies.values()) {
      if (ballot.n > 0) this.#followed = maxBallot(this.#followed, ballot);
    }
    this.#isHappy = this.#judgeHappiness(view);
    return this.#judgeTakeover(view);
  }

  #judgeHappiness(view: ElectionView): boolean {
    const { electionTickTimeout, members } = this.#options;
    const replies = [...this.#replies.values()];
    if (!ballotsEqual(this.#followed, this.#ballot)) {
      this.#hasAcceptQuorum = false;
      return replies.some((reply) => ballotsEqual(reply.ballot, this.#followed) && reply.isHappy);
    }
    const followers = replies.filter((reply) => compareBallots(reply.followed, this.#ballot) <= 0);
    this.#hasAcceptQuorum = members.isAcceptQuorum(followers.length + 1);
    // A leader that cannot write, or cannot finish its Prepare phase, gives way (P5, L3).
    if (view.flushAgeTicks >= 2 * electionTickTimeout) return false;
    if (view.fetchAgeTicks >= electionTickTimeout) return false;
    const hasQuorum = view.isAccepting
      ? this.#hasAcceptQuorum
      : members.isPrepareQuorum(followers.length + 1);
    return (
      hasQuorum ||
      replies.some((reply) => compareBallots(reply.followed, this.#ballot) > 0 && reply.isHappy)
    );
  }

  #judgeTakeover(view: ElectionView): RoundResult {
    const { members, electionTickTimeout } = this.#options;
    // A whole round must have replied (H15), and both quorums: with only one of them, a candidate
    // could win again and again and never decide (E3).
    const reachedCount = this.#replies.size + 1;
    const hasQuorum = members.isPrepareQuorum(reachedCount) && members.isAcceptQuorum(reachedCount);
    const isUnhappy =
      !this.#isHappy && [...this.#replies.values()].every((reply) => !reply.isHappy);
    const hasReason = isUnhappy || this.#hasStrandedPeer(view);
    if (this.#isOutdated(view)) return { kind: 'unchanged' };
    const isOwnDiskSlow = view.flushAgeTicks >= electionTickTimeout;
    const isOwnFetchSlow = view.fetchAgeTicks >= electionTickTimeout;
    if (!hasQuorum || !hasReason || isOwnDiskSlow || isOwnFetchSlow) return { kind: 'unchanged' };
    return { kind: 'takeover', ballot: this.#takeOver() };
  }

  #takeOver(): Ballot {
    return this.#lead(Math.max(this.#followed.n, this.#largestSeenN) + 1);
  }

  #lead(n: number): Ballot {
    const { pid, members, priority } = this.#options;
    const { configurationId } = members;
    this.#strandedRounds = 0;
    this.#ballot = { configurationId, n, priority, pid };
    this.#followed = this.#ballot;
    this.#isHappy = true;
    this.#hasAcceptQuorum = true;
    return this.#ballot;
  }

  /**
   * A happy leader leads anew if a peer has promised a candidate that died (E7). That peer accepts
   * nothing of a lower ballot, so the cluster would go on with one server less. It must be unhappy
   * for two rounds, because a living candidate would have won by then.
   */
  #hasStrandedPeer(view: ElectionView): boolean {
    const isStranded =
      view.isAccepting &&
      this.#hasAcceptQuorum &&
      [...this.#replies.values()].some(
        ({ followed, isHappy }) =>
          // Of a later configuration it is no candidate's: the peer has moved on, or will.
          followed.configurationId === this.#ballot.configurationId &&
          compareBallots(followed, this.#ballot) > 0 &&
          !isHappy,
      );
    this.#strandedRounds = isStranded ? this.#strandedRounds + 1 : 0;
    return this.#strandedRounds >= 2;
  }
}
