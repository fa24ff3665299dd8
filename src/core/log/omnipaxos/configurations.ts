/**
 * Tracks the configuration that this server is in, and switches to the next one.
 *
 * A single log spans all configurations, but all other protocol state belongs to one of them. For
 * each configuration the server therefore creates a new `Part` on the same log: a `Participant` if
 * it is a member, or a `Learner` if it is not. A configuration ends when this server decides its
 * stop sign. All writes of the next configuration are queued after that decision, so none of them
 * can be durable without it (M1, M4). The server also creates a new `Part` when it narrows a
 * configuration to its survivors, and when that narrowing ends (narrowing.ts).
 */

import { assert } from '../../base/assert.ts';
import type { Configuration, Membership } from '../../base/membership.ts';
import {
  DEFAULT_BATCH_SIZE,
  DEFAULT_ELECTION_TICK_TIMEOUT,
  DEFAULT_FLUSH_BATCH_TICK_TIMEOUT,
  DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT,
} from '../../base/limits.ts';
import { FIRST_N, type ConfigurationId, type LogIndex, type Pid } from './model/ballot.ts';
import { BlankJoiners, isFromBlankJoiner } from './roles/blank-joiners.ts';
import { isTransfer } from './roles/catch-up.ts';
import {
  compactLog,
  requestDecided,
  sendChunk,
  announceDecidedIdx,
} from './roles/decided-transfer.ts';
import type { Founding } from './roles/founding.ts';
import { LeaderElection } from './roles/leader-election.ts';
import { Members } from './model/members.ts';
import type { Message, SnapshotInfo, SnapshotOffer } from './model/messages.ts';
import { Narrowing } from './narrowing.ts';
import type { OmniPaxosOptions } from './model/options.ts';
import type { Outbox } from './roles/outbox.ts';
import { Learner, type Part } from './roles/learner.ts';
import { Participant } from './roles/participant.ts';
import type { ProtocolContext, ProtocolEvent } from './roles/protocol-context.ts';
import type { ReadOutcome } from './roles/reads.ts';
import { checkNextMembers, nextConfiguration, type NextMembers } from './reconfiguration.ts';
import type { MeasuredEntries, ReplicatedLog } from './log/replicated-log.ts';
import type { StopSigns } from './model/stop-sign.ts';
import { RoundTrips } from './roles/round-trips.ts';
import { TransferPace } from './roles/transfer-pace.ts';

interface ConfigurationsOptions<T> {
  readonly protocol: OmniPaxosOptions<T>;
  readonly log: ReplicatedLog<T>;
  readonly outbox: Outbox<T>;
  readonly founding: Founding<T>;
  readonly stopSigns: StopSigns<T>;
  readonly emit: (event: ProtocolEvent) => void;
}

/** The progress of a non-member at the time of its last request for decided entries. */
interface LearnerProgress {
  readonly decidedIdx: LogIndex;
  /** This server's decided index at that time. Entries below it are assumed to be in transit. */
  readonly sentIdx: LogIndex;
  readonly atTick: number;
}

/** These events tell the application that a leader serves, which a narrowed one never does (M20). */
const SERVICE_EVENTS: ReadonlySet<ProtocolEvent['kind']> = new Set([
  'leaderKnown',
  'ready',
  'quorumBack',
]);

export class Configurations<T> {
  readonly #options: ConfigurationsOptions<T>;
  readonly #log: ReplicatedLog<T>;
  readonly #electionTickTimeout: number;
  /** The distances to the peers outlast a configuration. */
  readonly #roundTrips: RoundTrips;
  readonly #narrowing = new Narrowing();
  #context: ProtocolContext<T>;
  #part: Part<T>;
  /** Set if this server is a member. */
  #participant: Participant<T> | undefined;
  /** Set if this server is a member of a cluster of the library. */
  #blankJoiners: BlankJoiners<T> | undefined;
  /** Read outcomes from earlier configurations that the application has not collected yet. */
  #readOutcomes: ReadOutcome[] = [];
  #priority: number;
  #ticks = 0;
  readonly #learners = new Map<Pid, LearnerProgress>();
  /** When this server last replied to each server that is in a different configuration. */
  readonly #answeredAtTick = new Map<Pid, number>();
  /** The last two samples of the decided index, one heartbeat round apart, oldest first. */
  #decidedIdxs: readonly LogIndex[] = [0, 0];
  #sampledAtTick = 0;

  constructor(options: ConfigurationsOptions<T>) {
    this.#options = options;
    this.#log = options.log;
    this.#priority = options.protocol.leaderPriority ?? 0;
    this.#electionTickTimeout =
      options.protocol.electionTickTimeout ?? DEFAULT_ELECTION_TICK_TIMEOUT;
    this.#roundTrips = new RoundTrips(this.#electionTickTimeout);
    this.#context = this.#newContext({ isHurried: false });
    this.#part = this.#newPart();
    this.#participant?.start();
    this.follow();
  }

  get part(): Part<T> {
    return this.#part;
  }
  get context(): ProtocolContext<T> {
    return this.#context;
  }
  get roundTripTicks(): number {
    return this.#context.election.roundTripTicks;
  }
  get members(): Members {
    return this.#context.members;
  }

  /** A server that hears no peer may just be cut off, so it names none. */
  get awaitedFounders(): readonly Pid[] {
    if (this.#options.founding.isOver || this.#participant === undefined) return [];
    const { election, members } = this.#context;
    const silent = members.peers.filter((pid) => !election.hasAnsweredLately(pid));
    return silent.length < members.peers.length ? silent : [];
  }

  get quietTicks(): number {
    if (this.#blankJoiners?.isWaiting === true) return 0;
    return Math.min(this.#part.quietTicks, this.#narrowing.quietTicks);
  }

  takeReadOutcomes(): ReadOutcome[] {
    const ended = this.#readOutcomes;
    if (ended.length === 0) return this.#part.takeReadOutcomes();
    this.#readOutcomes = [];
    return [...ended, ...this.#part.takeReadOutcomes()];
  }

  noteTransfer(pid: Pid, isCertain: boolean): boolean {
    this.#part.noteTransfer(pid, isCertain);
    return this.#context.election.backlogs.noteTransfer(pid, isCertain);
  }

  excuseSilence(pid: Pid): void {
    this.#context.election.excuseSilence(pid);
  }

  tick(): void {
    this.#ticks += 1;
    const { election, transferPace } = this.#context;
    this.#roundTrips.tick();
    transferPace.tick();
    if (this.#ticks - this.#sampledAtTick >= election.roundTicks) {
      this.#sampledAtTick = this.#ticks;
      this.#decidedIdxs = [...this.#decidedIdxs.slice(1), this.#log.decidedIdx];
    }
    this.#part.tick();
    this.#serveBlankJoiners();
    if (this.#narrowing.tick() && this.members.isNarrowed) this.#restartPart();
  }

  narrowingObstacle(survivors: readonly Pid[]): string | undefined {
    const { pid, library } = this.#context;
    return this.#narrowing.obstacle(pid, this.#log.configuration, survivors, library !== undefined);
  }

  /** The caller must have checked `narrowingObstacle`. A repeated call only sets the time anew. */
  narrow(survivors: readonly Pid[], forTicks: number): void {
    this.#narrowing.begin(this.members.configurationId, survivors, forTicks);
    if (!this.members.isNarrowed) this.#restartPart();
  }

  get isSynchronised(): boolean {
    return this.#participant?.isSynchronised === true;
  }

  tryBecomeLeader(): boolean {
    return this.#participant?.tryBecomeLeader() === true;
  }

  setPriority(priority: number): void {
    this.#priority = priority;
    this.#context.election.priority = priority;
  }

  resign(): void {
    if (this.#part.status.role === 'leader') this.#restartPart();
  }

  /**
   * Starts this server's role again, as after a restart of the process. A leader steps down, so if
   * the quorums have changed, the votes of one ballot are never counted under two rules (M19).
   */
  #restartPart(): void {
    // Entering the next configuration starts a new role anyway, and needs the old one's outcome.
    if (this.#isOver()) return;
    this.#part.end();
    this.#readOutcomes.push(...this.#part.takeReadOutcomes());
    // Replies to earlier heartbeats may still arrive, so their round numbers are not used again.
    this.#context = this.#newContext({ isHurried: true, round: this.#context.election.round });
    this.#part = this.#newPart();
    this.#participant?.start();
  }

  handle(message: Message<T>): void {
    const { from, to, configurationId } = message;
    const { pid, members } = this.#context;
    if (to !== pid || from === pid) return;
    // The common case, a message from a peer in this configuration, is checked first.
    const isOurs = configurationId === members.configurationId && configurationId !== 0;
    if (isOurs && members.peers.includes(from)) this.#part.handle(message);
    else this.#handleOther(message);
  }

  #handleOther(message: Message<T>): void {
    const { from, body, configurationId } = message;
    const { members } = this.#context;
    if (isFromBlankJoiner(message) && this.#options.protocol.library && this.#log.decidedIdx > 0) {
      this.#blankJoiners?.handleRequest(from);
      this.#serveBlankJoiners();
      return;
    }
    const isOurs = configurationId === members.configurationId;
    const isPeer = members.peers.includes(from);
    if (isOurs && isPeer) this.#part.handle(message);
    else if (isTransfer(body)) {
      if (body.kind !== 'decidedRequest') this.#context.election.noteAnswer(from);
      this.#part.handle(message);
      if (body.kind === 'decidedRequest' && !isPeer) this.#handleLearner(from, body.fromIdx);
    } else if (!isOurs) this.#answer(from, configurationId);
    // Any other message from a non-member is ignored, because its vote must not count towards a
    // quorum (H17).
  }

  /**
   * Handles a new connection. A non-member is sent the decided index, which prompts it to request
   * entries; its earlier requests could not have been answered.
   */
  reconnected(pid: Pid): void {
    if (this.members.peers.includes(pid)) this.#part.reconnected(pid);
    else if (pid > 0 && pid !== this.#context.pid) announceDecidedIdx(this.#context, pid);
  }

  addLearnerSources(pids: readonly Pid[]): void {
    if (this.#part instanceof Learner) this.#part.addSources(pids);
  }

  #serveBlankJoiners(): void {
    if (this.#blankJoiners?.isWaiting !== true) return;
    const isLeading = this.#part.currentLeader?.pid === this.#context.pid;
    for (const pid of this.#blankJoiners.takeConfirmed(isLeading)) sendChunk(this.#context, pid, 0);
  }

  #handleLearner(from: Pid, fromIdx: LogIndex): void {
    const sentIdx = this.#log.decidedIdx;
    this.#learners.set(from, { decidedIdx: fromIdx, sentIdx, atTick: this.#ticks });
    // Reply even if there is nothing to send, because a learner's next request waits for a reply.
    if (fromIdx === sentIdx) announceDecidedIdx(this.#context, from);
  }

  compact(snapshot: SnapshotInfo, compactedIdx: LogIndex): void {
    compactLog(this.#context, snapshot, compactedIdx);
  }

  installSnapshot(from: Pid, offer: SnapshotOffer, configuration?: Configuration): boolean {
    const isInstalled = this.#part.catchUp.installSnapshot(from, offer, configuration);
    this.follow();
    return isInstalled;
  }

  /**
   * Builds the stop sign that would end this configuration. Throws if the change is invalid or the
   * next members could not make progress, because a decided stop sign cannot be undone (M6).
   */
  stopSignFor(next: NextMembers): MeasuredEntries<T> {
    const { log, election } = this.#context;
    const { configuration } = log;
    const { role } = this.#part.status;
    const state = {
      isServing: this.#participant?.mayEndConfiguration === true,
      survivors: this.members.survivors,
      // Only a leader reports this. A follower cannot tell whether its stop sign is still pending.
      isEnding: log.stopSign !== undefined && role === 'leader',
      acceptedIdx: log.acceptedIdx,
      mayEndEmptyLog: this.#options.protocol.library !== undefined && this.members.isNarrowed,
      hasLearned: (pid: Pid) => {
        const learner = this.#learners.get(pid);
        const [decidedIdx = 0] = this.#decidedIdxs;
        // The sampled decided index may be stale if this leader has just started or was
        // partitioned. The log that it adopted covers everything that was decided earlier.
        const provenIdx = Math.max(decidedIdx, this.#participant?.adoptedIdx ?? 0);
        if (pid === this.#context.pid) return true;
        if (this.members.peers.includes(pid)) {
          const acceptedIdx = this.#participant?.acceptedIdxOf(pid) ?? -1;
          return election.hasAnsweredLately(pid) && acceptedIdx >= provenIdx;
        }
        if (learner === undefined || learner.decidedIdx < provenIdx) return false;
        // A blank joiner that is named in a stop sign would look like an emptied member (Z18).
        if (learner.decidedIdx === 0 && this.#options.protocol.library) return false;
        return this.#ticks - learner.atTick <= 2 * election.roundTicks;
      },
    };
    checkNextMembers(next, configuration, state);
    const stopSign = nextConfiguration(next, configuration, log.acceptedIdx);
    return log.measure([this.#options.stopSigns.entryOf(stopSign)]);
  }

  propose(stopSign: MeasuredEntries<T>): void {
    this.#participant?.appendStopSign(stopSign);
  }

  /**
   * Enters the next configuration if the current one has ended. Called at startup, when the log
   * ends in a stop sign, and after a snapshot is installed.
   */
  follow(): void {
    while (this.#isOver()) {
      const stopSign = this.#decidedStopSign();
      const isSuccessor = stopSign !== undefined && this.#isSuccessor(stopSign.next);
      const waiting = this.#options.protocol.library && this.#participant?.proposals.takeWaiting();
      const ended = this.#part.end();
      this.#readOutcomes.push(...this.#part.takeReadOutcomes());
      if (stopSign !== undefined) this.#log.enter(stopSign.next);
      // This server's next ballot is then above the first, which only the previous leader may use.
      assert(
        this.#log.promise.n >= FIRST_N,
        'a server that enters a configuration has promised the deciding ballot (M13)',
      );
      this.#context = this.#newContext({ isHurried: true });
      this.#part = this.#newPart();
      const { configuration } = this.#log;
      if (configuration !== undefined) {
        this.#options.emit({ kind: 'configurationEntered', configuration });
      }
      // New members must have the stop sign before the first Prepare, or they would ignore it.
      if (ended !== 'followed') this.#bringLearnersUp();
      // Forget the learners' progress, which is now stale. Those that did not join will report
      // again.
      this.#learners.clear();
      if (ended === 'followed' && !isSuccessor) this.#participant?.start();
      else this.#participant?.lead({ isFirst: ended === 'ended' });
      // The buffered proposals were never appended, so proposing them now cannot decide one twice
      // (Z21).
      if (waiting !== undefined) this.#participant?.proposals.propose(waiting);
    }
  }

  /**
   * Whether this server should lead the next configuration, because the current leader is being
   * removed and this is the remaining member with the lowest id (M11). A server that is not
   * synchronised with the leader never qualifies: it may be late, and would depose a newer leader.
   */
  #isSuccessor({ members }: Configuration): boolean {
    const leader = this.#part.currentLeader?.pid;
    if (leader === undefined || members.includes(leader)) return false;
    const { pid } = this.#context;
    const { peers } = this.members;
    return (
      Math.min(...members.filter((member) => member === pid || peers.includes(member))) === pid
    );
  }

  #decidedStopSign() {
    const { stopSign, decidedIdx, acceptedIdx } = this.#log;
    return stopSign !== undefined && decidedIdx === acceptedIdx ? stopSign : undefined;
  }

  /** Whether the configuration was ended by its stop sign or by a snapshot from a later one. */
  #isOver(): boolean {
    if (this.#decidedStopSign() !== undefined) return true;
    const id = this.#log.configuration?.configurationId ?? 0;
    return id !== this.members.configurationId;
  }

  /**
   * Sends new members the entries decided since their last request, because the new configuration
   * may need their votes to decide anything.
   */
  #bringLearnersUp(): void {
    for (const pid of this.members.peers) {
      const learner = this.#learners.get(pid);
      if (learner !== undefined) sendChunk(this.#context, pid, learner.sentIdx);
    }
  }

  /**
   * Replies to a server in another configuration, at most once per resend timeout. One that is
   * behind is sent the decided index, and one that is ahead is asked for decided entries (X8).
   */
  #answer(from: Pid, theirs: ConfigurationId): void {
    const lastTick = this.#answeredAtTick.get(from) ?? Number.NEGATIVE_INFINITY;
    if (this.#ticks - lastTick < this.#context.resendTimeoutTicks()) return;
    this.#answeredAtTick.set(from, this.#ticks);
    if (theirs < this.members.configurationId) announceDecidedIdx(this.#context, from);
    else requestDecided(this.#context, from);
  }

  #newContext(start: { readonly isHurried: boolean; readonly round?: number }): ProtocolContext<T> {
    const { protocol, log, outbox, founding, emit } = this.#options;
    const { pid, peers } = protocol;
    // A joining server knows no configuration yet, only the peers that it can fetch the log from.
    const unknown: Membership = {
      configurationId: 0,
      members: peers,
      readQuorumSize: 0,
      writeQuorumSize: 0,
    };
    const membership = log.configuration ?? unknown;
    const survivors = this.#narrowing.survivorsOf(membership.configurationId);
    const members = new Members(pid, membership, survivors);
    const electionTickTimeout = this.#electionTickTimeout;
    const roundTrips = this.#roundTrips;
    const resendTicks = protocol.resendMessageTickTimeout ?? DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT;
    outbox.configurationId = members.configurationId;
    const election = new LeaderElection({
      pid,
      members,
      priority: this.#priority,
      electionTickTimeout,
      roundTrips,
      promise: log.promise,
      ...start,
    });
    return {
      pid,
      members,
      log,
      outbox,
      election,
      founding,
      library: protocol.library,
      asked: new Map(),
      roundTrips,
      transferPace: new TransferPace(electionTickTimeout),
      electionTickTimeout,
      resendTimeoutTicks: () => resendTicks + election.roundTripTicks,
      emit: (event) => {
        if (!members.isNarrowed || !SERVICE_EVENTS.has(event.kind)) emit(event);
      },
    };
  }

  #newPart(): Part<T> {
    const { protocol, log } = this.#options;
    const isMember = log.configuration?.members.includes(protocol.pid) === true;
    this.#participant = isMember
      ? new Participant(this.#context, {
          batchSize: protocol.batchSize ?? DEFAULT_BATCH_SIZE,
          flushBatchTickTimeout: protocol.flushBatchTickTimeout ?? DEFAULT_FLUSH_BATCH_TICK_TIMEOUT,
        })
      : undefined;
    this.#blankJoiners = isMember && protocol.library ? new BlankJoiners(this.#context) : undefined;
    return this.#participant ?? new Learner(this.#context, protocol.peers);
  }
}
