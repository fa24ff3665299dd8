/**
 * A pending call: its exchange (which builds the requests and interprets the responses), its
 * deadline and its routing state.
 *
 * Invariant: a call is in exactly one state. It waits for a session (or for its `gate` option to
 * open), is at a link (queued or sent on the connection to one node), or waits until `wakeAtMs` to
 * be retried.
 */

import { DEFAULT_COMMAND_TIMEOUT_MS, MAX_TRANSFER_MS } from '../../base/limits.ts';
import type { Exchange } from '../exchanges/exchange.ts';
import type { CallSignal } from './cancellation.ts';
import type { NodeSearch } from './node-search.ts';
import type { Refusal } from './outcome.ts';

export interface CallRoute {
  /** Only this node can answer. */
  readonly only?: number | undefined;
  /** The node to ask first. */
  readonly first?: number | undefined;
  /**
   * An `urgent` call goes to the front of a link's queue. A node may hold a `longPoll` for seconds.
   */
  readonly lane?: 'urgent' | 'longPoll' | undefined;
}

/** The limits that end a call if it gets no response. */
export interface CallLimits {
  readonly deadlineMs: number;
  readonly signal: CallSignal | undefined;
  /** How long one node may take before the next is asked. Default: until the deadline. */
  readonly attemptMs?: number | undefined;
  /** See `SendOptions.busyMs`. */
  readonly busyMs?: number | undefined;
  readonly isPersistent?: boolean | undefined;
  readonly awaitsOutcome?: boolean | undefined;
  readonly isTransfer?: boolean | undefined;
}

/** The part of `NodeLink` that a call refers to. */
interface CallLink {
  readonly pid: number;
  readonly movedAtMs: number;
  isMovingAt(nowMs: number): boolean;
  forget(call: Call): void;
}

export class Call {
  readonly exchange: Exchange;
  readonly route: CallRoute;
  readonly startedAtMs: number;
  deadlineAtMs: number;
  /** If the call is in doubt at its deadline, the deadline moves by this much; 0 ends the call. */
  readonly extensionMs: number;
  readonly signal: CallSignal | undefined;
  readonly attemptMs: number;
  readonly busyMs: number;
  readonly isPersistent: boolean;
  /** Whether a busy leader delays the deadline. A deadline other than the default stays exact. */
  readonly awaitsBusyLeader: boolean;
  /** For how long a transfer may go without progress. It is 0 for any other call. */
  readonly #stallMs: number;

  isEnded = false;
  link: CallLink | undefined;
  /** The id of the request that is in flight on the link, or 0 if there is none. */
  requestId = 0;
  /** The end of the time that the node was given for the request in flight. */
  answerDueAtMs = Infinity;
  /** When to retry the call. Undefined while the call is at a link or waits for a session. */
  wakeAtMs: number | undefined;
  /** The node on which the last attempt failed. Other nodes are tried first. */
  avoid: number | undefined;
  /** The number of attempts that were rejected or lost. */
  failedAttempts = 0;
  /** Redirects followed since the last pause. */
  hopCount = 0;
  /** The neighbours of this call in its `CallList`. */
  previous: Call | undefined;
  next: Call | undefined;
  /**
   * The most informative rejection so far. A "no quorum" is kept until a reachable leader is known.
   */
  refusal: Refusal | undefined;
  /** Set once a node has rejected a long poll that another node may serve. */
  search: NodeSearch | undefined;

  constructor(exchange: Exchange, route: CallRoute, startedAtMs: number, limits: CallLimits) {
    this.exchange = exchange;
    this.route = route;
    this.startedAtMs = startedAtMs;
    this.deadlineAtMs = startedAtMs + limits.deadlineMs;
    this.extensionMs = limits.awaitsOutcome === true ? limits.deadlineMs : 0;
    this.signal = limits.signal;
    this.attemptMs = limits.attemptMs ?? Infinity;
    this.busyMs = limits.busyMs ?? 0;
    this.isPersistent = limits.isPersistent === true;
    this.awaitsBusyLeader =
      limits.deadlineMs === DEFAULT_COMMAND_TIMEOUT_MS || limits.awaitsOutcome === true;
    this.#stallMs = limits.isTransfer === true ? Math.min(limits.deadlineMs, MAX_TRANSFER_MS) : 0;
  }

  /** Until when the progress on its link lets the call go on, even after its deadline (R14). */
  get stallsAtMs(): number {
    const movedAtMs = this.link?.movedAtMs ?? -Infinity;
    return Math.min(movedAtMs + this.#stallMs, this.startedAtMs + MAX_TRANSFER_MS);
  }

  get isLongPoll(): boolean {
    return this.route.lane === 'longPoll';
  }
}

/**
 * A list of calls that have not ended, oldest first. The calls themselves are the nodes of a linked
 * list, so adding one allocates nothing.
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

  /** Returns a copy, because calls may end while the caller iterates. */
  snapshot(): readonly Call[] {
    const calls: Call[] = [];
    for (let call = this.#first; call !== undefined; call = call.next) calls.push(call);
    return calls;
  }
}
