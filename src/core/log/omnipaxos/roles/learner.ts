/**
 * The role of a server that is not a member of the current configuration, because it is joining or
 * has been removed (M7).
 *
 * A learner has no acceptor and no election, so it cannot promise, accept or lead. It follows the
 * decided log by polling the members in turn, and serves decided entries to any server that asks.
 */

import { ZERO_BALLOT, type Pid } from '../model/ballot.ts';
import { CatchUp, isTransfer } from './catch-up.ts';
import { requestDecided } from './decided-transfer.ts';
import type { Message } from '../model/messages.ts';
import type { EndedPart, Participant } from './participant.ts';
import type { ParticipantStatus } from './participant-status.ts';
import type { Proposals } from './proposals.ts';
import type { ProtocolContext } from './protocol-context.ts';
import type { ReadOutcome } from './reads.ts';
import { ReplyDelay } from './reply-delay.ts';

/** The interface that `Participant` (a member) and `Learner` (a non-member) have in common. */
export interface Part<T> extends Pick<
  Participant<T>,
  | 'catchUp'
  | 'currentLeader'
  | 'disconnected'
  | 'end'
  | 'failRecovery'
  | 'handle'
  | 'handleDurable'
  | 'handOver'
  | 'noteTransfer'
  | 'prepareMessages'
  | 'quietTicks'
  | 'reconnected'
  | 'requestRead'
  | 'routesToLeader'
  | 'status'
  | 'takeReadOutcomes'
  | 'tick'
> {
  readonly proposals: Pick<
    Proposals<T>,
    'appendNow' | 'canReplicateMore' | 'paceBytes' | 'propose' | 'refusal'
  >;
}

/** One in this many requests goes to a source that did not answer its previous request. */
const SILENT_TURN = 8;
/** Caps the exponential back-off, at 3.2 s with the default timeouts. */
const MAX_DOUBLINGS = 4;
/** The next reply may be this much slower than the last one. */
const DELAY_MARGIN = 1.5;
/**
 * The most timeouts by which slow replies extend the wait. A learner that has caught up gets small
 * replies, and must soon tell the other members of its progress (M6).
 */
const MAX_DELAY_TIMEOUTS = { behind: 16, caughtUp: 4 };

function nothing(): void {
  // A learner has no role that reacts to this input.
}

export class Learner<T> implements Part<T> {
  readonly catchUp: CatchUp<T>;
  readonly proposals: Part<T>['proposals'] = {
    appendNow: () => false,
    canReplicateMore: true,
    paceBytes: 0,
    refusal: () => 'OMNIKV_NOT_LEADER',
    propose: nothing,
  };
  readonly currentLeader = undefined;
  /** A learner polls continuously, so it needs every tick. */
  readonly quietTicks = 0;
  readonly routesToLeader = undefined;
  readonly failRecovery = nothing;
  readonly handleDurable = nothing;
  readonly prepareMessages = nothing;
  /** Nothing to do: a server that connects announces its decided index, which prompts a request. */
  readonly reconnected = nothing;
  readonly disconnected = nothing;
  readonly #context: ProtocolContext<T>;
  /** The servers to poll, least recently asked first. */
  readonly #sources: Pid[];
  /** The sources that did not answer their last request. */
  readonly #silent = new Set<Pid>();
  #readOutcomes: ReadOutcome[] = [];
  #ticks = 0;
  #askedCount = 0;
  /** The tick at which the current wait began, or undefined if the next request is due now. */
  #waitsSinceTick: number | undefined;
  /**
   * The requests sent since the last reply. They lengthen the timeout, because on a slow link every
   * retry would queue another large reply.
   */
  #unansweredCount = 0;
  readonly #delay = new ReplyDelay();
  /** What the last reply has left to do. */
  #stage: 'snapshot' | 'behind' | 'caughtUp' = 'behind';
  /** The end of the snapshot that was offered last. */
  #offeredIdx = 0;
  /** Whether a timeout has passed since the last reply with new entries. */
  #isRepeated = false;

  /**
   * `firstPeers` are the peers from the options. They are always polled too, because a learner
   * passes through old configurations whose members may all be gone.
   */
  constructor(context: ProtocolContext<T>, firstPeers: readonly Pid[]) {
    this.#context = context;
    this.#sources = [...new Set([...context.members.peers, ...firstPeers])];
    this.catchUp = new CatchUp(context, {
      leadership: () => undefined,
      giveUpLead: nothing,
      handleTransferEnd: nothing,
      askWhereToGoOn: nothing,
      isLedBy: () => false,
    });
  }

  get status(): ParticipantStatus {
    return {
      role: 'follower',
      phase: 'none',
      leaderPid: undefined,
      isServing: false,
      election: { ballot: ZERO_BALLOT, followed: ZERO_BALLOT, isHappy: false, hasQuorum: false },
      peers: [],
    };
  }

  /** Polls these servers too, until this learner enters another configuration. */
  addSources(pids: readonly Pid[]): void {
    for (const pid of pids)
      if (pid !== this.#context.pid && !this.#sources.includes(pid)) this.#sources.push(pid);
  }

  handle({ from, body }: Message<T>): void {
    if (!isTransfer(body)) return;
    const { log } = this.#context;
    const hasEntries = body.kind === 'decidedEntries' && body.entries.length > 0;
    const isDuplicate = hasEntries && body.firstIdx < log.decidedIdx;
    // A longer second reply would request the next chunk too, and all later ones would arrive twice.
    if (!isDuplicate) this.catchUp.handle(from, body);
    if (body.kind === 'decidedRequest') return;
    if (isDuplicate) this.#delay.onDuplicate();
    else if (hasEntries) {
      this.#delay.onEntries(this.#ticks, this.#isRepeated);
      this.#isRepeated = false;
    } else this.#delay.onProgress(this.#ticks);
    this.#unansweredCount = 0;
    this.#silent.delete(from);
    // If more is to come, the next chunk has already been requested or a snapshot is being fetched,
    // so wait before polling again.
    const isMoreToCome = log.decidedIdx < body.decidedIdx;
    const isOffer = body.kind === 'snapshotOffer' && body.snapshot.snapshotIdx > log.decidedIdx;
    if (isOffer) this.#offeredIdx = body.snapshot.snapshotIdx;
    this.#stage = isOffer ? 'snapshot' : isMoreToCome ? 'behind' : 'caughtUp';
    this.#waitsSinceTick = isMoreToCome || this.#isRemoved() ? this.#ticks : undefined;
  }

  /**
   * A reply that is still arriving is not lost, and another source may be behind the same narrow link
   * (R14). While a snapshot arrives, the polls go on: their replies are small, and show who is alive (X9).
   */
  noteTransfer(): void {
    this.#delay.onProgress(this.#ticks);
    if (this.#waitsSinceTick !== undefined && this.#stage !== 'snapshot')
      this.#waitsSinceTick = this.#ticks;
  }

  /** A removed server never votes again (M5), so it polls less often to spare the members. */
  #isRemoved(): boolean {
    const { log, pid } = this.#context;
    return pid <= (log.configuration?.lastPid ?? 0);
  }

  /**
   * Polls the members in turn, so that each of them knows this learner's progress (M6). Only one
   * request is outstanding, because each reply may be as large as a message can be.
   */
  tick(): void {
    const timeoutTicks = this.#context.resendTimeoutTicks();
    this.#ticks += 1;
    if (this.#stage === 'snapshot' && this.#context.log.decidedIdx >= this.#offeredIdx) {
      // The installation has requested the entries after the snapshot, and their reply may be large.
      this.#stage = 'behind';
      this.#waitsSinceTick = this.#ticks;
      this.#unansweredCount = 0;
    }
    const waitedTicks = this.#ticks - (this.#waitsSinceTick ?? Number.NEGATIVE_INFINITY);
    const rounds = Math.floor(this.#unansweredCount / Math.max(1, this.#sources.length));
    const backoff = 2 ** Math.min(rounds, MAX_DOUBLINGS);
    if (waitedTicks < backoff * timeoutTicks + this.#delayTicks(timeoutTicks)) return;
    this.#isRepeated ||= this.#waitsSinceTick !== undefined;
    const last = this.#sources.at(-1);
    if (last !== undefined && this.#unansweredCount > 0) this.#silent.add(last);
    const to = this.#nextSource();
    if (to === undefined) return;
    this.#askedCount += 1;
    this.#unansweredCount += 1;
    this.#waitsSinceTick = this.#ticks;
    requestDecided(this.#context, to);
  }

  /** Only the first request after a reply gets this extra time, so that an outage does not add it up. */
  #delayTicks(timeoutTicks: number): number {
    const pollCount = this.#stage === 'caughtUp' ? 1 : 0;
    if (this.#stage === 'snapshot' || this.#unansweredCount > pollCount) return 0;
    return Math.min(
      DELAY_MARGIN * this.#delay.ticks,
      MAX_DELAY_TIMEOUTS[this.#stage] * timeoutTicks,
    );
  }

  /**
   * Picks the next source. Unresponsive ones are tried only occasionally, because each attempt
   * costs a full timeout during which the learner falls further behind.
   */
  #nextSource(): Pid | undefined {
    const isTurnOfSilent = this.#askedCount % SILENT_TURN === SILENT_TURN - 1;
    const at = this.#sources.findIndex((pid) => this.#silent.has(pid) === isTurnOfSilent);
    const [next] = this.#sources.splice(Math.max(0, at), 1);
    if (next !== undefined) this.#sources.push(next);
    return next;
  }

  handOver(): boolean {
    return false;
  }

  requestRead(id: number): void {
    this.#readOutcomes.push({ kind: 'failed', id, code: 'OMNIKV_NOT_LEADER' });
  }

  takeReadOutcomes(): ReadOutcome[] {
    const outcomes = this.#readOutcomes;
    this.#readOutcomes = [];
    return outcomes;
  }

  end(): EndedPart {
    return 'followed';
  }
}
