/**
 * Serves the requests that wait for the state to change: `watch` for keys, and `ticket` for a lock.
 * A ticket is one client's place in a lock's queue, as a holder or a waiter.
 *
 * Each request gets one response and carries all that is needed to answer it, so any node can
 * answer the next one, and a client that stops reading costs nothing (W3).
 *
 * A request is "due" when it must be examined, and "parked" while it waits for a change. The
 * history is this node's buffer of recent changes.
 */

import type { StateObserver } from '../../kv/model/state-observer.js';
import type { Value } from '../../kv/model/value.js';
import { MAX_LONG_POLL_MS, MAX_LONG_POLLS } from '../../limits.js';
import type { RequestFor, RequestOf } from '../../wire/requests.js';
import type { StateMachine } from '../ports/state-machine.js';
import { refuse, type Refusal, type Waiter } from '../requests/request.js';
import { ChangeHistory, DEFAULT_HISTORY_SIZES, type HistorySizes } from './change-history.js';
import { SelectorIndex } from './selector-index.js';

/**
 * One call of `answer` reads about this much of the history before the event loop gets control back
 * (R8).
 */
const TURN_BYTES = 1_024 * 1_024;
/** The fixed cost of one response, which counts towards TURN_BYTES. */
const RESPONSE_COST_BYTES = 512;
/** Timeouts are checked this often, because a check visits every request. */
const TIMEOUT_CHECK_MS = 200;
const NO_CHANGES = new Uint8Array(0);

const TOO_MANY: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: `this node already has ${MAX_LONG_POLLS} watches and lock waiters`,
  leader: 0,
};

interface Poll<Body> extends Waiter {
  readonly body: Body;
  /** When the request is answered even if nothing has changed. */
  readonly endsAtMs: number;
}

interface WatchPoll extends Poll<RequestOf<'watch'>> {
  /** No selected key has changed from the request's `since` up to this index. */
  since: number;
}

type TicketPoll = Poll<RequestOf<'ticket'>>;

export interface LongPollsOptions {
  readonly stateMachine: {
    readonly appliedIdx: number;
    readonly store: Pick<StateMachine['store'], 'stateOfTicket'>;
  };
  readonly historySizes?: HistorySizes | undefined;
}

export class LongPolls implements StateObserver {
  readonly #stateMachine: LongPollsOptions['stateMachine'];
  readonly #sizes: HistorySizes;
  #history: ChangeHistory;
  /** The watches whose history must be read, oldest first. */
  #dueWatches: WatchPoll[] = [];
  /** The watches that have no change up to the applied index. */
  readonly #parked = new Set<WatchPoll>();
  readonly #index = new SelectorIndex<WatchPoll>();
  #dueTickets: TicketPoll[] = [];
  readonly #parkedTickets = new Map<number, TicketPoll[]>();
  #count = 0;
  /** The index of the change that is being reported. */
  #changeIdx = 0;
  #checkedAtMs = 0;
  #progressAtBytes = 0;

  constructor({ stateMachine, historySizes = DEFAULT_HISTORY_SIZES }: LongPollsOptions) {
    this.#stateMachine = stateMachine;
    this.#sizes = historySizes;
    this.#history = new ChangeHistory(stateMachine.appliedIdx, historySizes);
  }

  get count(): number {
    return this.#count;
  }

  /** Whether `answer` has work left. */
  get hasDue(): boolean {
    return this.#dueWatches.length + this.#dueTickets.length > 0;
  }

  submit(waiter: Waiter, body: RequestFor<'longPolls'>): void {
    if (this.#count >= MAX_LONG_POLLS) {
      refuse(waiter, TOO_MANY);
      return;
    }
    this.#count += 1;
    const waitMs = Math.min(body.waitMs, MAX_LONG_POLL_MS);
    const endsAtMs = Math.min(waiter.arrivedAtMs + waitMs, waiter.deadlineAtMs);
    // Spreading `waiter` would give the polls different hidden classes, and slow every use of them.
    const { sink, requestId, arrivedAtMs, deadlineAtMs } = waiter;
    if (body.kind === 'ticket') {
      this.#dueTickets.push({ sink, requestId, arrivedAtMs, deadlineAtMs, body, endsAtMs });
      return;
    }
    const { since } = body;
    this.#dueWatches.push({ sink, requestId, arrivedAtMs, deadlineAtMs, body, endsAtMs, since });
  }

  onPut(index: number, key: string, value: Value): void {
    this.#history.put(index, key, value);
    if (this.#parked.size > 0) this.#wakeMatches(index, key);
  }

  onDelete(index: number, key: string, isExpired: boolean): void {
    this.#history.delete(index, key, isExpired);
    if (this.#parked.size > 0) this.#wakeMatches(index, key);
  }

  onTicket(ticket: number): void {
    const polls = this.#parkedTickets.get(ticket);
    if (polls === undefined) return;
    this.#parkedTickets.delete(ticket);
    for (const poll of polls) this.#dueTickets.push(poll);
  }

  /**
   * This node never applies the entries in the snapshot, so every request is examined again (W6).
   */
  onLoaded(appliedIdx: number): void {
    this.#history = new ChangeHistory(appliedIdx, this.#sizes);
    this.#progressAtBytes = 0;
    for (const poll of this.#parked) this.#unpark(poll, poll.since);
    for (const ticket of this.#parkedTickets.keys()) this.onTicket(ticket);
  }

  /** Answers or parks a slice of the due requests. The state must not be loading. */
  answer(nowMs: number): void {
    // A quiet watch gets a newer cursor (the `next` index of a response) long before its old one
    // drops out of the history (W5).
    if (this.#history.writtenBytes - this.#progressAtBytes >= this.#sizes.changeBytes / 4) {
      this.#progressAtBytes = this.#history.writtenBytes;
      for (const poll of this.#parked) this.#reportProgress(poll);
    }
    if (!this.hasDue) return;
    for (const poll of this.#dueTickets.splice(0)) this.#answerTicket(poll, nowMs);
    let done = 0;
    for (let costBytes = 0; done < this.#dueWatches.length && costBytes < TURN_BYTES; done++) {
      costBytes += RESPONSE_COST_BYTES + this.#answerWatch(this.#dueWatches[done]!, nowMs);
    }
    this.#dueWatches.splice(0, done);
  }

  /**
   * Answers the watches that have waited long enough, and makes such lock waiters due. The state
   * must not be loading.
   */
  onTick(nowMs: number): void {
    if (this.#count === 0 || nowMs - this.#checkedAtMs < TIMEOUT_CHECK_MS) return;
    this.#checkedAtMs = nowMs;
    for (const poll of this.#parked) if (poll.endsAtMs <= nowMs) this.#reportProgress(poll);
    for (const [ticket, polls] of this.#parkedTickets) {
      if (polls.some(({ endsAtMs }) => endsAtMs <= nowMs)) this.onTicket(ticket);
    }
  }

  rejectAll(refusal: Refusal): void {
    if (this.#count === 0) return;
    for (const poll of this.#parked) this.#unpark(poll, poll.since);
    for (const ticket of this.#parkedTickets.keys()) this.onTicket(ticket);
    const polls = [...this.#dueWatches, ...this.#dueTickets];
    this.#dueWatches = [];
    this.#dueTickets = [];
    this.#count = 0;
    for (const poll of polls) refuse(poll, refusal);
  }

  #wakeMatches(index: number, key: string): void {
    this.#changeIdx = index;
    this.#index.forEachMatch(key, this.#wake);
  }

  /**
   * A watch whose client last asked a node that is further ahead ignores changes that it has
   * already seen.
   */
  readonly #wake = (poll: WatchPoll): void => {
    if (this.#changeIdx >= poll.since) this.#unpark(poll, this.#changeIdx);
  };

  #unpark(poll: WatchPoll, since: number): void {
    this.#parked.delete(poll);
    this.#index.delete(poll.body.selector, poll);
    poll.since = since;
    this.#dueWatches.push(poll);
  }

  #reportProgress(poll: WatchPoll): void {
    this.#parked.delete(poll);
    this.#index.delete(poll.body.selector, poll);
    this.#reply(poll, NO_CHANGES, Math.max(poll.since, this.#stateMachine.appliedIdx));
  }

  /** Returns how many bytes of the history it read. */
  #answerWatch(poll: WatchPoll, nowMs: number): number {
    const { appliedIdx } = this.#stateMachine;
    const { selector } = poll.body;
    const found =
      poll.since >= appliedIdx
        ? { changes: NO_CHANGES, next: poll.since, costBytes: 0 }
        : this.#history.read(selector, poll.since, appliedIdx);
    if (found === undefined) {
      this.#count -= 1;
      const message = `this node no longer has the changes since index ${poll.body.since}`;
      refuse(poll, { code: 'OMNIKV_HISTORY_GONE', message, leader: 0 });
      return 0;
    }
    if (found.changes.length > 0 || found.next < appliedIdx || poll.endsAtMs <= nowMs) {
      this.#reply(poll, found.changes, found.next);
    } else {
      poll.since = found.next;
      this.#parked.add(poll);
      this.#index.add(selector, poll);
    }
    return found.costBytes;
  }

  #reply(poll: WatchPoll, changes: Uint8Array, next: number): void {
    this.#count -= 1;
    poll.sink.reply(poll.requestId, { kind: 'changes', changes, next });
  }

  #answerTicket(poll: TicketPoll, nowMs: number): void {
    const { ticket } = poll.body;
    const isApplied = ticket < this.#stateMachine.appliedIdx;
    const state = isApplied
      ? this.#stateMachine.store.stateOfTicket(ticket)
      : ({ kind: 'waiting' } as const);
    if (state.kind === 'waiting' && poll.endsAtMs > nowMs) {
      const polls = this.#parkedTickets.get(ticket);
      if (polls === undefined) this.#parkedTickets.set(ticket, [poll]);
      else polls.push(poll);
      return;
    }
    this.#count -= 1;
    poll.sink.reply(poll.requestId, { kind: 'ticket', state });
  }
}
