/**
 * The exchange for a query: it builds the request of one call and interprets the response. A query
 * is a read, or an administrative request that is safe to repeat, so it can be retried any number
 * of times.
 */

import type { OmnikvError } from '../../errors.js';
import type { AnswerBody, ClientRequestBody } from '../../wire/client-messages.js';
import { isForLeader, REQUESTS, type AnswerTo, type RequestKind } from '../../wire/requests.js';
import type { Exchange, ExchangeStep, Settle } from './exchange.js';

export class ReadExchange<Kind extends RequestKind> implements Exchange {
  readonly isInDoubt = false;
  readonly requestId = undefined;
  readonly isForLeader: boolean;
  readonly #question: ClientRequestBody;
  readonly #settle: Settle<AnswerTo<Kind>>;

  constructor(
    question: ClientRequestBody & { readonly kind: Kind },
    settle: Settle<AnswerTo<Kind>>,
  ) {
    this.#question = question;
    this.#settle = settle;
    this.isForLeader = isForLeader(question);
  }

  body(): ClientRequestBody {
    return this.#question;
  }

  attemptSent(): void {
    // A read is never in doubt, so there is nothing to track.
  }

  attemptRefused(): void {
    // See `attemptSent`.
  }

  attemptLost(): void {
    // See `attemptSent`.
  }

  answered(answer: AnswerBody): ExchangeStep {
    if (answer.kind !== REQUESTS[this.#question.kind].reply) return 'broken';
    this.#settle.resolve(answer as AnswerTo<Kind>);
    return 'settled';
  }

  end(error: OmnikvError): void {
    this.#settle.reject(error);
  }
}
