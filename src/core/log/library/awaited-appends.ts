/**
 * Settles the promises of `appendNotify` (Z25).
 *
 * Each attempt to append an entry names one ballot. That ballot's leader appends the entry at most once,
 * and reports its index. The call resolves when this server has decided that index, provided that its own
 * entry there comes from that leader's log.
 *
 * A later leader may have adopted a log that ends before every index that an attempt can have. No log can
 * then contain both that attempt and a new one, so the entry is proposed again. If the adopted log is
 * longer, it may or may not contain the entry, and the outcome is unknown.
 */

import {
  errorIdOf,
  OmnikvError,
  reasonOf,
  UnknownOutcomeError,
  type ErrorId,
} from '../../base/errors.ts';
import { Fifo } from '../../base/fifo.ts';
import { MAX_BUFFERED_PROPOSAL_BYTES, MAX_LEADERLESS_TIMEOUTS } from '../../base/limits.ts';
import { ballotsEqual, type LogIndex } from '../omnipaxos/model/ballot.ts';
import { mistake } from './argument-checks.ts';
import type { Attempt, ForwardQueue } from './forwarding.ts';
import { continues, type LogLineage, type RunLeadership } from './log-lineage.ts';
import type { ServerContext } from './named/server-context.ts';

interface Call<T> {
  readonly entry: T;
  readonly sizeBytes: number;
  readonly outcome: PromiseWithResolvers<LogIndex>;
  readonly atTick: number;
  attempt: Attempt | undefined;
  /** The lowest index at which some log may hold an earlier attempt, or Infinity if none can. */
  earlierIdx: LogIndex;
}

interface Failure {
  readonly code: ErrorId;
  readonly reason: string;
  readonly advice: string;
}

const NO_LEADER: Failure = {
  code: 'OMNIKV_NO_QUORUM',
  reason: `this server has reached no leader with a quorum for ${MAX_LEADERLESS_TIMEOUTS} election timeouts`,
  advice: 'Start or reconnect the missing members, and append the entry again.',
};
const NEW_LEADER: Failure = {
  code: 'OMNIKV_NOT_LEADER',
  reason: 'the leader has changed',
  advice: 'Append the entry again.',
};
const NO_MEMBER: Failure = {
  code: 'OMNIKV_NOT_LEADER',
  reason: 'this server is not a member',
  advice: 'Append the entry on a member. This server is still joining, or was removed.',
};
const OLD_LEADER: Failure = {
  code: 'OMNIKV_UPGRADE_PENDING',
  reason: 'the leader runs omnikv 0.11.0, which does not report the index of an entry',
  advice: 'Use append until all servers are upgraded, or call tryBecomeLeader on this server.',
};
const UNSTORABLE: Failure = {
  code: 'OMNIKV_INVALID_ENTRY',
  reason: 'the leader cannot store this entry',
  advice: 'Give all servers the same codec, and a network that carries your entries unchanged.',
};
const TOO_LARGE: Failure = {
  code: 'OMNIKV_INVALID_ENTRY',
  reason: `its bytes exceed the limit of ${MAX_BUFFERED_PROPOSAL_BYTES} on undecided entries`,
  advice: 'Split the entry into smaller ones.',
};
const FULL: Failure = {
  code: 'OMNIKV_OVERLOADED',
  reason: `the waiting calls would exceed the limit of ${MAX_BUFFERED_PROPOSAL_BYTES} bytes`,
  advice: 'Await earlier calls, and append the entry again.',
};

export class AwaitedAppends<T> {
  readonly #context: ServerContext<T>;
  readonly #queue: ForwardQueue<T>;
  readonly #lineage: LogLineage;
  /** The leadership whose log the indices of the sent calls refer to. */
  #followed: RunLeadership | undefined;
  /** Both lists are in the order of the calls, and all sent calls are older than all unsent ones. */
  readonly #sent = new Fifo<Call<T>>();
  readonly #unsent = new Fifo<Call<T>>();
  #bytes = 0;
  #leaderSeenAtTick = 0;

  constructor(context: ServerContext<T>, queue: ForwardQueue<T>, lineage: LogLineage) {
    this.#context = context;
    this.#queue = queue;
    this.#lineage = lineage;
  }

  get isWaiting(): boolean {
    return this.#sent.length + this.#unsent.length > 0;
  }

  /** The entry must be a copy that the program cannot change. */
  add(entry: T): Promise<LogIndex> {
    const { server, storage, stopSigns, nowTicks } = this.#context;
    // This changes nothing, but throws on a server that has stopped, whose loop may have ended.
    server.durable(0);
    const sizeBytes = storage.sizeOf(entry);
    if (stopSigns.of(entry) !== undefined)
      throw mistake('a stop sign can only be proposed with reconfigure');
    if (sizeBytes > MAX_BUFFERED_PROPOSAL_BYTES) throw notAppended(TOO_LARGE);
    if (this.#bytes + sizeBytes > MAX_BUFFERED_PROPOSAL_BYTES) throw notAppended(FULL);
    const outcome = Promise.withResolvers<LogIndex>();
    const atTick = nowTicks();
    this.#unsent.push({
      entry,
      sizeBytes,
      outcome,
      atTick,
      attempt: undefined,
      earlierIdx: Infinity,
    });
    this.#bytes += sizeBytes;
    try {
      this.advance();
    } catch (error) {
      this.stop(error);
    }
    return outcome.promise;
  }

  /** Settles the calls whose outcome is known, and sends those that can be sent. */
  advance(): void {
    if (!this.isWaiting) return;
    const { server, pid } = this.#context;
    const leader = server.getCurrentLeader();
    const isOwn = leader?.pid === pid;
    const latest = isOwn
      ? this.#lineage.leadership
      : leader && this.#queue.leadershipOf(leader.pid);
    const leadership = leader && latest && ballotsEqual(latest.ballot, leader.ballot) && latest;
    if (leadership) this.#follow(leadership);
    this.#settleSent();
    if (leadership) this.#sendAll(leadership);
    else if (leader !== undefined && this.#queue.isLedByOldRelease(leader.ballot))
      this.#followOldRelease();
    else if (server.refusal(0) === 'OMNIKV_NOT_LEADER') this.#leave();
  }

  /** A call has no deadline while a leader with a quorum is in reach, however long this server lags. */
  tick(): void {
    this.advance();
    const { server, nowTicks, timeoutTicks } = this.#context;
    if (!this.isWaiting || nowTicks() % timeoutTicks !== 0) return;
    if (this.#reachesLeader()) this.#leaderSeenAtTick = nowTicks();
    const oldestTick =
      nowTicks() - MAX_LEADERLESS_TIMEOUTS * (timeoutTicks + server.roundTripTicks);
    if (this.#leaderSeenAtTick > oldestTick) return;
    for (const calls of [this.#sent, this.#unsent])
      while (calls.length > 0 && calls.at(0)!.atTick <= oldestTick)
        this.#fail(calls.shift()!, NO_LEADER);
  }

  /** Rejects all calls, because the server has thrown this error and takes no more input. */
  stop(error: unknown): void {
    const code = errorIdOf(error) ?? 'OMNIKV_INTERNAL';
    const advice = 'Append the entry on another server.';
    this.#failAll({ code, reason: reasonOf(error), advice }, error);
  }

  #reachesLeader(): boolean {
    const { role, election } = this.#context.server.status();
    return role === 'leader' ? election.hasQuorum : election.isHappy;
  }

  /** Keeps the sent calls that are in this leader's log, and takes back all others. */
  #follow(leadership: RunLeadership): void {
    const earlier = this.#followed;
    if (earlier !== undefined && ballotsEqual(earlier.ballot, leadership.ballot)) {
      // An emptied server has used its ballot again, so its other run reports nothing more.
      if (earlier.runId !== leadership.runId)
        for (const call of this.#sent.take()) this.#fail(call, NEW_LEADER);
      this.#followed = leadership;
      return;
    }
    const isContinued = earlier !== undefined && continues(leadership, earlier);
    // The same leader will still report what became of the attempts in its earlier ballot.
    if (isContinued && this.#sent.last?.attempt?.state === 'sent') return;
    this.#takeBack(isContinued ? Infinity : this.#lineage.keptIdx);
    this.#followed = leadership;
    this.#lineage.mark();
  }

  /** A call in the kept part of the log can still resolve, because that needs no word from the leader. */
  #followOldRelease(): void {
    this.#takeBack(this.#lineage.keptIdx);
    for (const call of this.#unsent.take()) this.#fail(call, OLD_LEADER);
  }

  /** A removed server has decided its whole log, so only a receipt can still tell it more. */
  #leave(): void {
    if (this.#sent.last?.attempt?.state !== 'sent') this.#failAll(NO_MEMBER);
    else for (const call of this.#unsent.take()) this.#fail(call, NO_MEMBER);
  }

  #takeBack(keptIdx: LogIndex): void {
    const unsent = this.#unsent.take();
    for (const call of this.#sent.take()) {
      const { state, idx } = call.attempt!;
      if (state === 'appended' && idx < keptIdx) this.#sent.push(call);
      else {
        call.earlierIdx = lowestIdxOf(call);
        call.attempt = undefined;
        this.#unsent.push(call);
      }
    }
    this.#unsent.pushAll(unsent);
  }

  #settleSent(): void {
    const endIdx = Math.min(this.#context.server.getDecidedIdx(), this.#lineage.keptIdx);
    while (this.#sent.length > 0) {
      const { state, idx } = this.#sent.at(0)!.attempt!;
      if (state === 'unstorable') this.#fail(this.#sent.shift()!, UNSTORABLE);
      else if (state === 'appended' && idx < endIdx) {
        const call = this.#sent.shift()!;
        this.#bytes -= call.sizeBytes;
        call.outcome.resolve(idx);
      } else return;
    }
  }

  #sendAll({ ballot, adoptedIdx }: RunLeadership): void {
    if (this.#unsent.length === 0 || !ballotsEqual(ballot, this.#followed!.ballot)) return;
    const { server, pid } = this.#context;
    // A call that never leaves a server which is cut off can fail with a certain outcome.
    if (!server.isSynchronised && !this.#reachesLeader()) return;
    while (this.#unsent.length > 0) {
      const call = this.#unsent.at(0)!;
      if (call.earlierIdx < adoptedIdx) this.#fail(this.#unsent.shift()!, NEW_LEADER);
      else {
        call.attempt = { ballot, state: 'sent', idx: server.getAcceptedIdx() };
        const isSent =
          ballot.pid === pid
            ? this.#appendHere(call.entry, call.attempt)
            : this.#queue.forwardAttempt(call.attempt, call.entry, call.sizeBytes);
        if (!isSent) {
          call.attempt = undefined;
          return;
        }
        this.#sent.push(this.#unsent.shift()!);
      }
    }
  }

  #appendHere(entry: T, attempt: Attempt): boolean {
    const { server } = this.#context;
    // A burst waits for the links like other proposals (R10), but those must not hold up every call.
    if (server.paceBytes === 0 && this.#sent.length > 0) return false;
    if (!server.appendNow([entry])) return false;
    attempt.state = 'appended';
    attempt.idx = server.getAcceptedIdx() - 1;
    return true;
  }

  #failAll(failure: Failure, cause?: unknown): void {
    for (const call of [...this.#sent.take(), ...this.#unsent.take()])
      this.#fail(call, failure, cause);
  }

  #fail(call: Call<T>, failure: Failure, cause?: unknown): void {
    this.#bytes -= call.sizeBytes;
    const isLost = lowestIdxOf(call) === Infinity;
    call.outcome.reject(isLost ? notAppended(failure, cause) : unknownOutcome(failure, cause));
  }
}

/** The lowest index at which some log may hold the call's entry, or Infinity if none ever will. */
function lowestIdxOf<T>({ attempt, earlierIdx }: Call<T>): LogIndex {
  if (attempt === undefined || attempt.state === 'late' || attempt.state === 'unstorable')
    return earlierIdx;
  return Math.min(earlierIdx, attempt.idx);
}

function notAppended({ code, reason, advice }: Failure, cause?: unknown): OmnikvError {
  const message = `the entry was not appended: ${reason}`;
  return new OmnikvError(code, message, { suggestions: [advice], cause });
}

function unknownOutcome({ reason }: Failure, cause?: unknown): OmnikvError {
  return new UnknownOutcomeError(`the entry may or may not be decided: ${reason}`, {
    suggestions: [
      'If you append the entry again, both can be decided. Give entries ids, and skip a duplicate when you apply it.',
    ],
    cause,
  });
}
