/**
 * A change without a session, on its way: one log entry, known by its nonce (K6, C4).
 *
 * Nonce and floor are fixed by the first sending (K7): a repetition, by this process or a later one,
 * is the very same command. It is in doubt from the start, since the first sending may have taken
 * effect.
 *
 * A handle that has not heard from the cluster for long names a floor that is too old (K7). If the
 * change was certainly not executed, a read brings a newer floor, and the change goes out under
 * another nonce.
 */

import { UnknownOutcomeError, type OmnikvError } from '../../errors.js';
import type { OperationReply } from '../../kv/operations/command.js';
import { keysOf, type Operation } from '../../kv/operations/index.js';
import type { AnswerBody, ClientRequestBody } from '../../wire/client-messages.js';
import type { Exchange, ExchangeStep, Settle } from './exchange.js';
import { formatRequestId, type RequestId } from './request-id.js';

/** The read that fetches a newer floor needs a key, which an operation on locks does not have. */
const ANY_KEY = 'floor';

export class OneShotExchange implements Exchange {
  readonly isForLeader = true;
  readonly #operation: Operation;
  readonly #newNonce: () => Uint8Array;
  readonly #settle: Settle<OperationReply>;
  #nonce: Uint8Array;
  /** Undefined before the first sending. */
  #floorIdx: number | undefined;
  #isFloorTooOld = false;
  #isAwaiting = false;
  #wasLost: boolean;

  /** `repeated`: the request of an earlier call, whose outcome is unknown. */
  constructor(
    operation: Operation,
    repeated: RequestId | undefined,
    newNonce: () => Uint8Array,
    settle: Settle<OperationReply>,
  ) {
    this.#operation = operation;
    this.#newNonce = newNonce;
    this.#settle = settle;
    this.#nonce = repeated?.nonce ?? newNonce();
    this.#floorIdx = repeated?.floorIdx;
    this.#wasLost = repeated !== undefined;
  }

  get isInDoubt(): boolean {
    return this.#isAwaiting || this.#wasLost;
  }

  get requestId(): string | undefined {
    if (this.#floorIdx === undefined) return undefined;
    return formatRequestId({ nonce: this.#nonce, floorIdx: this.#floorIdx });
  }

  body(floorIdx: number): ClientRequestBody {
    const operation = this.#operation;
    if (this.#isFloorTooOld) {
      return { kind: 'get', key: keysOf(operation)[0] ?? ANY_KEY, consistency: 'linearizable' };
    }
    this.#floorIdx ??= floorIdx;
    const command = { kind: 'oneShot', nonce: this.#nonce, floorIdx: this.#floorIdx } as const;
    return { kind: 'execute', command: { ...command, operation } };
  }

  attemptSent(): void {
    // A read of a newer floor changes nothing.
    this.#isAwaiting = !this.#isFloorTooOld;
  }

  attemptRefused(): void {
    this.#isAwaiting = false;
  }

  attemptLost(): void {
    this.#wasLost ||= this.#isAwaiting;
    this.#isAwaiting = false;
  }

  answered(answer: AnswerBody): ExchangeStep {
    if (this.#isFloorTooOld) {
      this.#isFloorTooOld = false;
      return answer.kind === 'value' ? 'sendAgain' : 'broken';
    }
    if (answer.kind !== 'executed') return 'broken';
    this.#isAwaiting = false;
    const { reply } = answer;
    if (reply.kind === 'executed') {
      this.#settle.resolve(reply.reply);
      return 'settled';
    }
    if (reply.kind !== 'requestExpired') return 'broken';
    // If the request was sent before, this does not say what became of it (K3).
    if (this.#wasLost) {
      this.#settle.reject(expired(this.requestId));
      return 'settled';
    }
    this.#nonce = this.#newNonce();
    this.#floorIdx = undefined;
    this.#isFloorTooOld = true;
    return 'sendAgain';
  }

  end(error: OmnikvError): void {
    this.#settle.reject(error);
  }
}

/** The only "maybe" that asking again cannot settle (C4). */
function expired(requestId: string | undefined): UnknownOutcomeError {
  return new UnknownOutcomeError(
    `the cluster no longer remembers whether request ${requestId ?? ''} took effect; it was not executed now`,
    { code: 'OMNIKV_REQUEST_EXPIRED', requestId },
  );
}
