/**
 * Sends one long poll for all watches of a handle that wait for the same keys at the same cursor.
 *
 * A response depends only on the keys and the cursor, so it is valid for each of them. They all get
 * the same next cursor, and so keep sharing until one of them falls behind.
 */

import type { OmnikvError } from '../../base/errors.ts';
import type { AnswerTo, RequestOf } from '../../store/wire/requests.ts';
import type { Sender } from '../client.ts';
import { Cancellation } from '../dispatch/cancellation.ts';
import type { Settle } from '../exchanges/exchange.ts';
import { persistentPoll } from './persistent.ts';

type Waiter = Settle<AnswerTo<'watch'>>;

/** One request and the watches that wait for its response. */
export class SharedPoll implements Waiter {
  readonly waiters = new Set<Waiter>();
  readonly cancellation = new Cancellation();
  readonly #name: string;
  readonly #inFlight: Map<string, SharedPoll>;

  constructor(name: string, inFlight: Map<string, SharedPoll>) {
    this.#name = name;
    this.#inFlight = inFlight;
    inFlight.set(name, this);
  }

  resolve(response: AnswerTo<'watch'>): void {
    this.#inFlight.delete(this.#name);
    for (const waiter of this.waiters) waiter.resolve(response);
  }

  reject(error: OmnikvError): void {
    this.#inFlight.delete(this.#name);
    for (const waiter of this.waiters) waiter.reject(error);
  }

  /** Ends the wait without a callback. The last waiter cancels the request. */
  leave(waiter: Waiter): void {
    this.waiters.delete(waiter);
    const isInFlight = this.#inFlight.get(this.#name) === this;
    if (isInFlight && this.waiters.size === 0) this.cancellation.abort();
  }
}

export class SharedPolls {
  readonly #sender: Sender;
  readonly #inFlight = new Map<string, SharedPoll>();

  constructor(sender: Sender) {
    this.#sender = sender;
  }

  /** Sends the request, or joins an equal one that is in flight, whose `waitMs` then applies. */
  join(request: RequestOf<'watch'>, waiter: Waiter): SharedPoll {
    const { selector, since, waitMs } = request;
    const name = `${since}${selector.isPrefix ? '*' : '='}${selector.key}`;
    const known = this.#inFlight.get(name);
    const poll = known ?? new SharedPoll(name, this.#inFlight);
    poll.waiters.add(waiter);
    if (known === undefined) {
      this.#sender.send(request, persistentPoll(poll.cancellation, waitMs), poll);
    }
    return poll;
  }
}
