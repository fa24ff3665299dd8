/**
 * A call on its way: its exchange, its deadline, and where it is now.
 *
 * Invariant: a call is in exactly one place: held (it needs a session), at a link (waiting to be
 * sent, or sent), or parked until a certain time.
 */

import type { Exchange } from '../exchanges/exchange.js';
import type { NodeSearch } from './node-search.js';
import type { Refusal } from './outcome.js';

export interface CallRoute {
  /** Only this node can answer. */
  readonly only?: number | undefined;
  /** The node to ask first. */
  readonly first?: number | undefined;
  /** An `urgent` call overtakes those that wait for a connection. A node may hold a `longPoll` for seconds. */
  readonly lane?: 'urgent' | 'longPoll' | undefined;
}

/** What ends a call that gets no answer. */
export interface CallLimits {
  readonly deadlineMs: number;
  readonly signal: AbortSignal | undefined;
  /** See `SendOptions`. */
  readonly attemptMs?: number | undefined;
  readonly isPersistent?: boolean | undefined;
}

/** The link to a node that holds a call. */
interface CallLink {
  readonly pid: number;
  forget(call: Call): void;
}

export class Call {
  readonly exchange: Exchange;
  readonly route: CallRoute;
  readonly startedAtMs: number;
  readonly deadlineAtMs: number;
  readonly signal: AbortSignal | undefined;
  readonly attemptMs: number;
  readonly isPersistent: boolean;

  isEnded = false;
  link: CallLink | undefined;
  /** The id of the request under way at the link; 0: none. */
  requestId = 0;
  /** When it is tried again; undefined: it is at a link, or held. */
  wakeAtMs: number | undefined;
  /** The node that refused last. Others are asked first. */
  avoid: number | undefined;
  /** Attempts that were refused or lost. */
  failedAttempts = 0;
  /** Redirects followed since the last pause. */
  hopCount = 0;
  /** Its neighbours among the calls of the handle (`CallList`). */
  previous: Call | undefined;
  next: Call | undefined;
  /** The refusal that tells the most so far. A missing quorum is not replaced by later ones. */
  refusal: Refusal | undefined;
  /** Set once a node has rejected a long poll that another node may serve. */
  search: NodeSearch | undefined;

  constructor(exchange: Exchange, route: CallRoute, startedAtMs: number, limits: CallLimits) {
    this.exchange = exchange;
    this.route = route;
    this.startedAtMs = startedAtMs;
    this.deadlineAtMs = startedAtMs + limits.deadlineMs;
    this.signal = limits.signal;
    this.attemptMs = limits.attemptMs ?? Infinity;
    this.isPersistent = limits.isPersistent === true;
  }

  get isLongPoll(): boolean {
    return this.route.lane === 'longPoll';
  }
}

/**
 * The calls of a handle that have not ended, oldest first. The calls themselves are the nodes of a
 * linked list, so adding one allocates nothing.
 */
export class CallList {
  #first: Call | undefined;
  #last: Call | undefined;

  get isEmpty(): boolean {
    return this.#first === undefined;
  }

  add(call: Call): void {
    call.previous = this.#last;
    if (this.#last === undefined) this.#first = call;
    else this.#last.next = call;
    this.#last = call;
  }

  remove(call: Call): void {
    const { previous, next } = call;
    if (previous === undefined && this.#first !== call) return;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    call.previous = undefined;
    call.next = undefined;
  }

  /** A copy, because calls may end while the caller goes through them. */
  snapshot(): readonly Call[] {
    const calls: Call[] = [];
    for (let call = this.#first; call !== undefined; call = call.next) calls.push(call);
    return calls;
  }
}
