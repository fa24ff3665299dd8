/**
 * Sends one long poll for all watches of a handle that wait for the same keys at the same cursor.
 *
 * A response depends only on the keys and the cursor, so it is valid for each of them. They all get
 * the same next cursor, and so keep sharing until one of them falls behind.
 */

import type { AnswerTo, RequestOf } from '../../wire/requests.js';
import type { Sender } from '../client.js';
import type { Settle } from '../exchanges/exchange.js';
import { persistentPoll } from './persistent.js';

type Waiter = Settle<AnswerTo<'watch'>>;

interface SharedPoll {
  readonly waiters: Set<Waiter>;
  readonly controller: AbortController;
}

/** An abort without a reason would create an exception with a stack trace. */
const NOT_NEEDED = 'no watch waits for this poll';

export class SharedPolls {
  readonly #sender: Sender;
  readonly #polls = new Map<string, SharedPoll>();

  constructor(sender: Sender) {
    this.#sender = sender;
  }

  /**
   * Sends the request, or joins an equal one that is in flight, whose `waitMs` then applies. Returns
   * a function that ends the wait without a callback.
   */
  poll(request: RequestOf<'watch'>, waiter: Waiter): () => void {
    const { selector, since } = request;
    const name = `${since}${selector.isPrefix ? '*' : '='}${selector.key}`;
    const known = this.#polls.get(name);
    const poll = known ?? { waiters: new Set<Waiter>(), controller: new AbortController() };
    poll.waiters.add(waiter);
    if (known === undefined) this.#send(name, poll, request);
    return () => {
      poll.waiters.delete(waiter);
      const isInFlight = this.#polls.get(name) === poll;
      if (isInFlight && poll.waiters.size === 0) poll.controller.abort(NOT_NEEDED);
    };
  }

  #send(name: string, poll: SharedPoll, request: RequestOf<'watch'>): void {
    const { waiters, controller } = poll;
    const finish = (tell: (waiter: Waiter) => void): void => {
      this.#polls.delete(name);
      for (const waiter of waiters) tell(waiter);
    };
    this.#polls.set(name, poll);
    this.#sender.send(request, persistentPoll(controller.signal, request.waitMs), {
      resolve: (response) => finish((waiter) => waiter.resolve(response)),
      reject: (error) => finish((waiter) => waiter.reject(error)),
    });
  }
}
