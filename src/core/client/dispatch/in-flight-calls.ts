/**
 * The calls that were sent over a connection and have no answer yet, found by request id.
 *
 * A ring of slots, not a Map: a Map that is filled and emptied a hundred thousand times a second
 * leaves old tables behind, which keep finished calls alive through many collections.
 */

import { assert } from '../../assert.js';
import { MAX_CLIENT_INFLIGHT_REQUESTS } from '../../limits.js';
import type { Call } from './call.js';

const CAPACITY = MAX_CLIENT_INFLIGHT_REQUESTS;

export class InFlightCalls {
  readonly #slots: (Call | undefined)[] = new Array<Call | undefined>(CAPACITY).fill(undefined);
  /** A node does not count these as requests in flight (W4), and they stay for seconds. */
  readonly #longPolls = new Map<number, Call>();
  #count = 0;
  #lastId = 0;

  /** Without long polls. */
  get count(): number {
    return this.#count;
  }

  get isEmpty(): boolean {
    return this.#count === 0 && this.#longPolls.size === 0;
  }

  /** An id that no call here has, and that was never given before. */
  nextId(): number {
    do this.#lastId += 1;
    while (this.#count < CAPACITY && this.#slots[this.#lastId % CAPACITY] !== undefined);
    return this.#lastId;
  }

  /** Gives the call its request id. */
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

  /** Takes out the call with this id; undefined if it has ended. */
  take(id: number): Call | undefined {
    const inSlot = this.#slots[id % CAPACITY];
    const call = inSlot?.requestId === id ? inSlot : this.#longPolls.get(id);
    if (call !== undefined) this.remove(call);
    return call;
  }

  /** Does nothing if the call is not here. */
  remove(call: Call): void {
    if (call.isLongPoll) this.#longPolls.delete(call.requestId);
    const slot = call.requestId % CAPACITY;
    call.requestId = 0;
    if (this.#slots[slot] !== call) return;
    this.#slots[slot] = undefined;
    this.#count -= 1;
  }

  /** All of them, in the order in which they were sent. */
  takeAll(): readonly Call[] {
    const calls = [...this.#slots, ...this.#longPolls.values()].filter(
      (call) => call !== undefined,
    );
    calls.sort((a, b) => a.requestId - b.requestId);
    for (const call of calls) this.remove(call);
    return calls;
  }
}
