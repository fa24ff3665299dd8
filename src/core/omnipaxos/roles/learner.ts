/**
 * The part of a server that is no member of the configuration in force: it will join, or was removed (M7).
 *
 * It has no acceptor and no election, so it cannot promise, accept or lead. It follows the decided log, asking one
 * member after the other, and gives what is decided to whoever asks.
 */

import { ZERO_BALLOT, type Pid } from '../model/ballot.js';
import { CatchUp, isTransfer } from './catch-up.js';
import { requestDecided } from './decided-transfer.js';
import type { Message } from '../model/messages.js';
import type { EndedPart, Participant } from './participant.js';
import type { ParticipantStatus } from './participant-status.js';
import type { Proposals } from './proposals.js';
import type { ProtocolContext } from './protocol-context.js';
import type { ReadOutcome } from './reads.js';

/** What an instance asks of its part in a configuration, whichever that is. */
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
  | 'prepareMessages'
  | 'quietTicks'
  | 'reconnected'
  | 'requestRead'
  | 'routesToLeader'
  | 'status'
  | 'takeReadOutcomes'
  | 'tick'
> {
  readonly proposals: Pick<Proposals<T>, 'appendNow' | 'canReplicateMore' | 'propose' | 'refusal'>;
}

/** One question in so many goes to a source that did not answer the last one. */
const SILENT_TURN = 8;
/** 3.2 s with the usual timeouts. */
const MAX_DOUBLINGS = 4;

function nothing(): void {
  // There is no role that it would concern.
}

export class Learner<T> implements Part<T> {
  readonly catchUp: CatchUp<T>;
  readonly proposals: Part<T>['proposals'] = {
    appendNow: () => false,
    canReplicateMore: true,
    refusal: () => 'OMNIKV_NOT_LEADER',
    propose: nothing,
  };
  readonly currentLeader = undefined;
  /** It asks for entries all the time. */
  readonly quietTicks = 0;
  readonly routesToLeader = undefined;
  readonly failRecovery = nothing;
  readonly handleDurable = nothing;
  readonly prepareMessages = nothing;
  /** It is told what there is, and asks then. */
  readonly reconnected = nothing;
  readonly disconnected = nothing;
  readonly #context: ProtocolContext<T>;
  /** Who was not asked for the longest time comes first. */
  readonly #sources: Pid[];
  /** Who did not answer the last question. */
  readonly #silent = new Set<Pid>();
  #readOutcomes: ReadOutcome[] = [];
  #ticks = 0;
  #askedCount = 0;
  /** Since when no answer has ended the last question. */
  #waitsSinceTick: number | undefined;
  /** Over a slow link an answer takes its time, and each question would add another one. */
  #unansweredCount = 0;

  /**
   * `firstPeers`: whom its owner named. While it learns it passes through old configurations, and all members of one may
   * be gone for good.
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

  handle({ from, body }: Message<T>): void {
    if (!isTransfer(body)) return;
    this.catchUp.handle(from, body);
    if (body.kind === 'decidedRequest') return;
    this.#unansweredCount = 0;
    this.#silent.delete(from);
    // Of a chunk that is not the last, the next one was asked for at once. A snapshot takes its time.
    const isMoreToCome = this.#context.log.decidedIdx < body.decidedIdx;
    this.#waitsSinceTick = isMoreToCome || this.#isRemoved ? this.#ticks : undefined;
  }

  /** It never votes again (M5), so what it learns is not worth the members' time: it asks now and then. */
  get #isRemoved(): boolean {
    const { log, pid } = this.#context;
    return pid <= (log.configuration?.lastPid ?? 0);
  }

  /**
   * Every member hears from it in turn, and so knows how far it is (M6). One question at a time: each may be answered
   * by a chunk as large as a message may be.
   */
  tick(): void {
    const { resendMessageTickTimeout } = this.#context;
    this.#ticks += 1;
    const waitedTicks = this.#ticks - (this.#waitsSinceTick ?? Number.NEGATIVE_INFINITY);
    const rounds = Math.floor(this.#unansweredCount / Math.max(1, this.#sources.length));
    const patience = 2 ** Math.min(rounds, MAX_DOUBLINGS);
    if (waitedTicks < patience * resendMessageTickTimeout) return;
    const last = this.#sources.at(-1);
    if (last !== undefined && this.#unansweredCount > 0) this.#silent.add(last);
    const to = this.#nextSource();
    if (to === undefined) return;
    this.#askedCount += 1;
    this.#unansweredCount += 1;
    this.#waitsSinceTick = this.#ticks;
    requestDecided(this.#context, to);
  }

  /** Each silent one costs a whole timeout, in which the others go on: so it is asked now and then. */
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
