/**
 * The calls that await a response on one connection, indexed by request id.
 *
 * This uses a ring of slots instead of a Map. A Map that is filled and emptied 100,000 times a
 * second leaves old tables behind, which keep finished calls alive through many garbage
 * collections.
 */

import { assert } from '../../base/assert.ts';
import { MAX_CLIENT_INFLIGHT_REQUESTS } from '../../base/limits.ts';
import type { Call } from './call.ts';

const CAPACITY = MAX_CLIENT_INFLIGHT_REQUESTS;

export class InFlightCalls {
  readonly #slots: (Call | undefined)[] = new Array<Call | undefined>(CAPACITY).fill(undefined);
  /**
   * Long polls (watches and lock waiters) are kept apart: they stay for seconds, and a node's
   * in-flight limit excludes them (W4).
   */
  readonly #longPolls = new Map<number, Call>();
  #count = 0;
  #lastId = 0;

  /** The number of calls, excluding long polls. */
  get count(): number {
    return this.#count;
  }

  get isEmpty(): boolean {
    return this.#count === 0 && this.#longPolls.size === 0;
  }

  /**
   * Returns a request id that was never used before and, unless the ring is full, has a free slot.
   */
  nextId(): number {
    do this.#lastId += 1;
    while (this.#count < CAPACITY && this.#slots[this.#lastId % CAPACITY] !== undefined);
    return this.#lastId;
  }

  /** Adds the call and assigns its request id. */
  add(call: Call): void {
    if (call.isLongPoll) {
      call.requestId = this.nextId();
      this.#longPolls.set(call.requestId, call);
      return;
    }
    assert(this.#count < CAPACITY, 'calls in flight are bounded by what a server takes');
    call.requestId = this.nextId();
    this.#slots[call.requestId % CAPACITY] = call;
    this.#count += 1;
  }

  /** Removes and returns the call with this id, or returns undefined if that call has ended. */
  take(id: number): Call | undefined {
    const inSlot = this.#slots[id % CAPACITY];
    const call = inSlot?.requestId === id ? inSlot : this.#longPolls.get(id);
    if (call !== undefined) this.remove(call);
    return call;
  }

  /** Also resets the request id of the call. The call may be queued instead of in flight. */
  remove(call: Call): void {
    if (call.isLongPoll) this.#longPolls.delete(call.requestId);
    const slot = call.requestId % CAPACITY;
    call.requestId = 0;
    if (this.#slots[slot] !== call) return;
    this.#slots[slot] = undefined;
    this.#count -= 1;
  }

  /** Returns all calls, in the order in which they were sent. */
  all(): readonly Call[] {
    const calls = [...this.#slots, ...this.#longPolls.values()].filter(
      (call) => call !== undefined,
    );
    return calls.sort((a, b) => a.requestId - b.requestId);
  }

  takeAll(): readonly Call[] {
    const calls = this.all();
    for (const call of calls) this.remove(call);
    return calls;
  }
}
