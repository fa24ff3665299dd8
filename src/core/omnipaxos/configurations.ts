/**
 * Which configuration this server is in, and what part it has there.
 *
 * One log goes on over all configurations; everything else of the protocol belongs to one. So each configuration gets a
 * new part on the same log, and nothing is carried over. A configuration ends when its stop sign is decided here, and
 * what is written from then on stands behind that on the disk (M1, M4).
 */

import { assert } from '../assert.js';
import type { Configuration, Membership } from '../membership.js';
import {
  DEFAULT_BATCH_SIZE,
  DEFAULT_ELECTION_TICK_TIMEOUT,
  DEFAULT_FLUSH_BATCH_TICK_TIMEOUT,
  DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT,
} from '../limits.js';
import { FIRST_N, type ConfigurationId, type LogIndex, type Pid } from './model/ballot.js';
import { isTransfer } from './roles/catch-up.js';
import { compactLog, requestDecided, sendChunk, sendNews } from './roles/decided-transfer.js';
import { LeaderElection } from './roles/leader-election.js';
import { Members } from './model/members.js';
import type { Message, SnapshotInfo, SnapshotOffer } from './model/messages.js';
import type { OmniPaxosOptions } from './model/options.js';
import type { Outbox } from './roles/outbox.js';
import { Learner, type Part } from './roles/learner.js';
import { Participant } from './roles/participant.js';
import type { ProtocolContext, ProtocolEvent } from './roles/protocol-context.js';
import type { ReadOutcome } from './roles/reads.js';
import { checkNextMembers, nextConfiguration, type NextMembers } from './reconfiguration.js';
import type { MeasuredEntries, ReplicatedLog } from './log/replicated-log.js';
import type { StopSigns } from './model/stop-sign.js';
import { TransferPace } from './roles/transfer-pace.js';

interface ConfigurationsOptions<T> {
  readonly protocol: OmniPaxosOptions<T>;
  readonly log: ReplicatedLog<T>;
  readonly outbox: Outbox<T>;
  readonly stopSigns: StopSigns<T>;
  readonly emit: (event: ProtocolEvent) => void;
}

/** How far a server that is no member was when it last asked for decided entries. */
interface LearnerProgress {
  readonly decidedIdx: LogIndex;
  /** What was decided then, and is on its way to it. */
  readonly sentIdx: LogIndex;
  readonly atTick: number;
}

export class Configurations<T> {
  readonly #options: ConfigurationsOptions<T>;
  readonly #log: ReplicatedLog<T>;
  #context: ProtocolContext<T>;
  #part: Part<T>;
  /** Set if this server is a member. */
  #participant: Participant<T> | undefined;
  /** Of parts that have ended. */
  #readOutcomes: ReadOutcome[] = [];
  #ticks = 0;
  readonly #learners = new Map<Pid, LearnerProgress>();
  /** When each server of another configuration was last told, or asked, what is decided. */
  readonly #answeredAtTick = new Map<Pid, number>();
  /** The decided length now and then, an election timeout apart: the oldest first. */
  #decidedIdxs: readonly LogIndex[] = [0, 0];

  constructor(options: ConfigurationsOptions<T>) {
    this.#options = options;
    this.#log = options.log;
    this.#context = this.#newContext({ isHurried: false });
    this.#part = this.#newPart();
    this.#participant?.start();
    this.follow();
  }

  get part(): Part<T> {
    return this.#part;
  }
  get members(): Members {
    return this.#context.members;
  }

  takeReadOutcomes(): ReadOutcome[] {
    const ended = this.#readOutcomes;
    if (ended.length === 0) return this.#part.takeReadOutcomes();
    this.#readOutcomes = [];
    return [...ended, ...this.#part.takeReadOutcomes()];
  }

  tick(): void {
    this.#ticks += 1;
    const { electionTickTimeout, transferPace } = this.#context;
    transferPace.tick();
    if (this.#ticks % electionTickTimeout === 0) {
      this.#decidedIdxs = [...this.#decidedIdxs.slice(1), this.#log.decidedIdx];
    }
    this.#part.tick();
  }

  handle(message: Message<T>): void {
    const { from, to, body, configurationId } = message;
    const { pid, members } = this.#context;
    if (to !== pid || from === pid) return;
    const isOurs = configurationId === members.configurationId;
    const isPeer = members.peers.includes(from);
    // Nearly all messages: first, and without looking into them.
    if (isOurs && isPeer) this.#part.handle(message);
    else if (isTransfer(body)) {
      if (body.kind !== 'decidedRequest') this.#context.election.noteAnswer(from);
      this.#part.handle(message);
      if (body.kind === 'decidedRequest' && !isPeer) this.#handleLearner(from, body.fromIdx);
    } else if (!isOurs) this.#answer(from, configurationId);
    // All others are from members alone (H17).
  }

  /** Who is no member asks as soon as it hears that there is something. Sooner, nobody could have answered. */
  reconnected(pid: Pid): void {
    if (this.members.peers.includes(pid)) this.#part.reconnected(pid);
    else if (pid > 0 && pid !== this.#context.pid) sendNews(this.#context, pid);
  }

  #handleLearner(from: Pid, fromIdx: LogIndex): void {
    const sentIdx = this.#log.decidedIdx;
    this.#learners.set(from, { decidedIdx: fromIdx, sentIdx, atTick: this.#ticks });
    // It asks again once it has an answer, whatever that is.
    if (fromIdx === sentIdx) sendNews(this.#context, from);
  }

  compact(snapshot: SnapshotInfo, compactedIdx: LogIndex): void {
    compactLog(this.#context, snapshot, compactedIdx);
  }

  installSnapshot(from: Pid, offer: SnapshotOffer, configuration?: Configuration): boolean {
    const isInstalled = this.#part.catchUp.installSnapshot(from, offer, configuration);
    this.follow();
    return isInstalled;
  }

  /** The entry that would end this configuration. Throws if the next members could not go on (M6). */
  stopSignFor(next: NextMembers): MeasuredEntries<T> {
    const { log, election, electionTickTimeout } = this.#context;
    const { configuration } = log;
    const { isServing, role } = this.#part.status;
    const standing = {
      isServing,
      // A follower cannot tell whether the change that it knows of is still under way.
      isEnding: log.stopSign !== undefined && role === 'leader',
      acceptedIdx: log.acceptedIdx,
      hasLearned: (pid: Pid) => {
        const learner = this.#learners.get(pid);
        const [decidedIdx = 0] = this.#decidedIdxs;
        // A leader that has just started, or was cut off, knows from its log alone what was decided before.
        const provenIdx = Math.max(decidedIdx, this.#participant?.adoptedIdx ?? 0);
        if (pid === this.#context.pid) return true;
        if (this.members.peers.includes(pid)) {
          const acceptedIdx = this.#participant?.acceptedIdxOf(pid) ?? -1;
          return election.hasAnsweredLately(pid) && acceptedIdx >= provenIdx;
        }
        if (learner === undefined || learner.decidedIdx < provenIdx) return false;
        return this.#ticks - learner.atTick <= 2 * electionTickTimeout;
      },
    };
    checkNextMembers(next, configuration, standing);
    const stopSign = nextConfiguration(next, configuration, log.acceptedIdx);
    return log.measure([this.#options.stopSigns.entryOf(stopSign)]);
  }

  propose(stopSign: MeasuredEntries<T>): void {
    this.#participant?.appendStopSign(stopSign);
  }

  /** Called if the log ends in a stop sign, or a snapshot was installed: is this configuration over? */
  follow(): void {
    while (this.#isOver) {
      const stopSign = this.#decidedStopSign;
      const isHeir = stopSign !== undefined && this.#isHeir(stopSign.next);
      const ended = this.#part.end();
      this.#readOutcomes.push(...this.#part.takeReadOutcomes());
      if (stopSign !== undefined) this.#log.enter(stopSign.next);
      assert(this.#log.promise.n >= FIRST_N, 'who enters has promised whoever decided so (M13)');
      this.#context = this.#newContext({ isHurried: true });
      this.#part = this.#newPart();
      const { configuration } = this.#log;
      if (configuration !== undefined) {
        this.#options.emit({ kind: 'configurationEntered', configuration });
      }
      // Before the first Prepare, which they could not understand yet.
      if (ended !== 'followed') this.#bringLearnersUp();
      // Members now, or they ask again: how far they were then must not be taken for how far they are.
      this.#learners.clear();
      if (ended === 'followed' && !isHeir) this.#participant?.start();
      else this.#participant?.lead({ isFirst: ended === 'ended' });
    }
  }

  /**
   * Whether it leads the next configuration, because its leader has no part in that, and it is the first who stays (M11).
   * One that was not in step may be late, and would end somebody else's lead.
   */
  #isHeir({ members }: Configuration): boolean {
    const leader = this.#part.currentLeader?.pid;
    if (leader === undefined || members.includes(leader)) return false;
    const { pid } = this.#context;
    const { peers } = this.members;
    return (
      Math.min(...members.filter((member) => member === pid || peers.includes(member))) === pid
    );
  }

  get #decidedStopSign() {
    const { stopSign, decidedIdx, acceptedIdx } = this.#log;
    return stopSign !== undefined && decidedIdx === acceptedIdx ? stopSign : undefined;
  }

  /** By its stop sign, or by a snapshot of a later one. */
  get #isOver(): boolean {
    if (this.#decidedStopSign !== undefined) return true;
    const id = this.#log.configuration?.configurationId ?? 0;
    return id !== this.members.configurationId;
  }

  /** With what was decided since they last asked: writes wait meanwhile. */
  #bringLearnersUp(): void {
    for (const pid of this.members.peers) {
      const learner = this.#learners.get(pid);
      if (learner !== undefined) sendChunk(this.#context, pid, learner.sentIdx);
    }
  }

  /** Whoever is behind learns that there is more, and whoever is ahead is asked for it (X8). */
  #answer(from: Pid, theirs: ConfigurationId): void {
    const lastTick = this.#answeredAtTick.get(from) ?? Number.NEGATIVE_INFINITY;
    if (this.#ticks - lastTick < this.#context.resendMessageTickTimeout) return;
    this.#answeredAtTick.set(from, this.#ticks);
    if (theirs < this.members.configurationId) sendNews(this.#context, from);
    else requestDecided(this.#context, from);
  }

  #newContext({ isHurried }: { readonly isHurried: boolean }): ProtocolContext<T> {
    const { protocol, log, outbox, emit } = this.#options;
    const { pid, peers, leaderPriority } = protocol;
    // Until a stop sign has named it, a server knows nothing but whom to ask.
    const unknown: Membership = {
      configurationId: 0,
      members: peers,
      readQuorumSize: 0,
      writeQuorumSize: 0,
    };
    const members = new Members(pid, log.configuration ?? unknown);
    const electionTickTimeout = protocol.electionTickTimeout ?? DEFAULT_ELECTION_TICK_TIMEOUT;
    outbox.configurationId = members.configurationId;
    const priority = leaderPriority ?? 0;
    const { promise } = log;
    return {
      pid,
      members,
      log,
      outbox,
      election: new LeaderElection({
        pid,
        members,
        priority,
        electionTickTimeout,
        promise,
        isHurried,
      }),
      asked: new Map(),
      transferPace: new TransferPace(electionTickTimeout),
      electionTickTimeout,
      resendMessageTickTimeout:
        protocol.resendMessageTickTimeout ?? DEFAULT_RESEND_MESSAGE_TICK_TIMEOUT,
      emit,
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
    return this.#participant ?? new Learner(this.#context, protocol.peers);
  }
}
