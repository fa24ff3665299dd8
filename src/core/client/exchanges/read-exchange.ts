/**
 * The exchange for a query: it builds the request of one call and interprets the response. A query
 * is a read, or an administrative request that is safe to repeat, so it can be retried any number
 * of times.
 */

import { UnknownOutcomeError, type OmnikvError } from '../../base/errors.ts';
import type { AnswerBody, ClientRequestBody } from '../../store/wire/client-messages.ts';
import {
  isForLeader,
  REQUESTS,
  type AnswerTo,
  type RequestKind,
} from '../../store/wire/requests.ts';
import type { Exchange, ExchangeStep, Settle } from './exchange.ts';

export class ReadExchange<Kind extends RequestKind> implements Exchange {
  readonly isInDoubt = false;
  readonly requestId = undefined;
  readonly isForLeader: boolean;
  readonly #question: ClientRequestBody;
  readonly #settle: Settle<AnswerTo<Kind>>;
  /** The attempts that were sent and not rejected. */
  #openCount = 0;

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
    this.#openCount += 1;
  }

  attemptRefused(): void {
    this.#openCount -= 1;
  }

  attemptLost(): void {
    // The attempt stays open, because the node may have handled it.
  }

  answered(answer: AnswerBody): ExchangeStep {
    if (answer.kind !== REQUESTS[this.#question.kind].reply) return 'broken';
    this.#settle.resolve(answer as AnswerTo<Kind>);
    return 'settled';
  }

  end(error: OmnikvError): void {
    // A change of members is safe to repeat, but an attempt without a response may have proposed it.
    const isUnknown = this.#question.kind === 'reconfigure' && this.#openCount > 0;
    const message = 'the change of members was sent, and its outcome is not known';
    this.#settle.reject(isUnknown ? new UnknownOutcomeError(message, { cause: error }) : error);
  }
}
