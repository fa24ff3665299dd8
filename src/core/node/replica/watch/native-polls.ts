/**
 * Serves the requests that wait for the state to change: `watch` for keys, and `ticket` for a lock.
 * A ticket is one client's place in a lock's queue, as a holder or a waiter.
 *
 * Each request gets one response and carries all that is needed to answer it, so any node can
 * answer the next one, and a client that stops reading costs nothing (W3).
 *
 * A request is "due" when it must be examined, and "parked" while it waits for a change.
 */

import type { StateObserver } from '../../../store/kv/state-observer.ts';
import type { StoredValue } from '../../../store/kv/model/paged-string.ts';
import type { TableDifference } from '../../../store/kv/table/table-difference.ts';
import { MAX_LONG_POLL_MS, MAX_LONG_POLLS } from '../../../base/limits.ts';
import type { RequestOf } from '../../../store/wire/requests.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import {
  hasWaitEnded,
  refuse,
  type LongPoll,
  type LongPollQueue,
  type Refusal,
  type Waiter,
} from '../requests/request.ts';
import { DEFAULT_HISTORY_SIZES, type ChangeHistorySizes } from './change-history.ts';
import { WatchPolls } from './watch-polls.ts';

/** Timeouts are checked this often, because a check visits every request. */
const TIMEOUT_CHECK_MS = 200;

const TOO_MANY: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: `this node already has ${MAX_LONG_POLLS} watches and lock waiters`,
  leader: 0,
};

interface TicketPoll extends LongPoll {
  readonly ticket: number;
}

export interface NativePollsOptions {
  readonly stateMachine: {
    readonly appliedIdx: number;
    readonly store: Pick<StateMachine['store'], 'stateOfTicket' | 'wrongTypeOf'>;
  };
  readonly historySizes?: ChangeHistorySizes | undefined;
}

export class NativePolls implements LongPollQueue<RequestOf<'watch' | 'ticket'>>, StateObserver {
  readonly #stateMachine: NativePollsOptions['stateMachine'];
  readonly #watches: WatchPolls;
  readonly #dueTickets: TicketPoll[] = [];
  readonly #parkedTickets = new Map<number, TicketPoll[]>();
  #ticketCount = 0;
  #checkedAtMs = 0;

  constructor({ stateMachine, historySizes = DEFAULT_HISTORY_SIZES }: NativePollsOptions) {
    this.#stateMachine = stateMachine;
    this.#watches = new WatchPolls(stateMachine, historySizes);
  }

  get count(): number {
    return this.#watches.count + this.#ticketCount;
  }

  /** Whether `answer` has work left. */
  get hasDue(): boolean {
    return this.#watches.hasDue || this.#dueTickets.length > 0;
  }

  submit(waiter: Waiter, body: RequestOf<'watch' | 'ticket'>): void {
    if (this.count >= MAX_LONG_POLLS) {
      refuse(waiter, TOO_MANY);
      return;
    }
    const waitMs = Math.min(body.waitMs, MAX_LONG_POLL_MS);
    const endsAtMs = Math.min(waiter.arrivedAtMs + waitMs, waiter.deadlineAtMs);
    // Spreading `waiter` would give the polls different hidden classes, and slow every use of them.
    const { sink, requestId, arrivedAtMs, deadlineAtMs } = waiter;
    if (body.kind === 'ticket') {
      const { ticket } = body;
      this.#ticketCount += 1;
      this.#dueTickets.push({ sink, requestId, arrivedAtMs, deadlineAtMs, endsAtMs, ticket });
      return;
    }
    const { selector, since } = body;
    this.#watches.submit({
      sink,
      requestId,
      arrivedAtMs,
      deadlineAtMs,
      endsAtMs,
      selector,
      since,
      clientIdx: since,
    });
  }

  onPut(index: number, key: string, value: StoredValue): void {
    this.#watches.onPut(index, key, value);
  }

  onDelete(index: number, key: string, isExpired: boolean): void {
    this.#watches.onDelete(index, key, isExpired);
  }

  onTableReplaced(difference: TableDifference): void {
    this.#watches.onTableReplaced(difference);
  }

  /** See `ChangeBacklog.heldBytes`. */
  get heldBytes(): number {
    return this.#watches.heldBytes;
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
    this.#watches.onLoaded(appliedIdx);
    for (const ticket of this.#parkedTickets.keys()) this.onTicket(ticket);
  }

  /**
   * Answers or parks a slice of the due requests. The state must not be loading. `snapshotIdx` is
   * the index of the last snapshot that the node has started to write.
   */
  answer(nowMs: number, snapshotIdx = 0): void {
    if (this.#dueTickets.length > 0) {
      for (const poll of this.#dueTickets.splice(0)) this.#answerTicket(poll, nowMs);
    }
    this.#watches.answer(nowMs, snapshotIdx);
  }

  /**
   * Answers the watches that have waited long enough, and makes such lock waiters due. The state
   * must not be loading.
   */
  onTick(nowMs: number): void {
    if (this.count === 0 || nowMs - this.#checkedAtMs < TIMEOUT_CHECK_MS) return;
    this.#checkedAtMs = nowMs;
    this.#watches.reportProgress(nowMs);
    for (const [ticket, polls] of this.#parkedTickets) {
      if (polls.some((poll) => hasWaitEnded(poll, nowMs))) this.onTicket(ticket);
    }
  }

  /** Gives the quiet watches the newest cursor. The state must not be loading. */
  reportProgress(): void {
    this.#watches.catchUp();
    this.#watches.reportProgressBelow(this.#stateMachine.appliedIdx);
  }

  rejectAll(refusal: Refusal): void {
    if (this.count === 0) return;
    this.#watches.rejectAll(refusal);
    for (const ticket of this.#parkedTickets.keys()) this.onTicket(ticket);
    this.#ticketCount = 0;
    for (const poll of this.#dueTickets.splice(0)) refuse(poll, refusal);
  }

  #answerTicket(poll: TicketPoll, nowMs: number): void {
    const { ticket } = poll;
    const isApplied = ticket < this.#stateMachine.appliedIdx;
    const state = isApplied
      ? this.#stateMachine.store.stateOfTicket(ticket)
      : ({ kind: 'waiting' } as const);
    if (state.kind === 'waiting' && !hasWaitEnded(poll, nowMs)) {
      const polls = this.#parkedTickets.get(ticket);
      if (polls === undefined) this.#parkedTickets.set(ticket, [poll]);
      else polls.push(poll);
      return;
    }
    this.#ticketCount -= 1;
    poll.sink.reply(poll.requestId, { kind: 'ticket', state });
  }
}
