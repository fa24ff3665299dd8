/**
 * An exchange is the protocol state of one call: it builds the requests and interprets the
 * responses.
 *
 * The dispatcher sends one attempt at a time and reports the result of each. An exchange ends
 * exactly once, either when `answered` returns `settled` or when `end` is called.
 */

import type { OmnikvError } from '../../base/errors.ts';
import type { AnswerBody, ClientRequestBody } from '../../store/wire/client-messages.ts';

export type ExchangeStep =
  /** The caller has received its result. */
  | 'settled'
  /** The exchange has another request for the same node. */
  | 'sendAgain'
  /** The attempt certainly had no effect, and should be retried after a backoff. */
  | 'retry'
  /** The outcome can no longer be determined. */
  | 'unknown'
  /** The response does not match the request. */
  | 'broken';

export interface Exchange {
  /** Whether an attempt may have taken effect without a response. Always false for a read. */
  readonly isInDoubt: boolean;
  /** The id with which another process can retry the request, if it has one. */
  readonly requestId: string | undefined;
  /** False if any node can answer. */
  readonly isForLeader: boolean;
  /** Builds the next request. `floorIdx` is the highest applied index that a node has reported. */
  body(floorIdx: number): ClientRequestBody;
  attemptSent(): void;
  attemptRefused(): void;
  attemptLost(): void;
  answered(answer: AnswerBody): ExchangeStep;
  /** Fails the call. No response is delivered afterwards. */
  end(error: OmnikvError): void;
}

/** The callbacks for the result of a call. Exactly one of them is called, once, as a method. */
export interface Settle<T> {
  readonly resolve: (result: T) => void;
  readonly reject: (error: OmnikvError) => void;
}
