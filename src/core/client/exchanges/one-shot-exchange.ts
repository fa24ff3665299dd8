/**
 * A "one-shot" write has an idempotency key (a nonce) instead of a session, and needs only one log
 * entry (K6, C4). This class is its exchange, which builds the requests of the call and interprets
 * the responses.
 *
 * The command also carries a floor: an applied index from before its first attempt, which lets the
 * cluster tell whether it would still remember the nonce (K7). The first attempt fixes both, so a
 * retry from any process is the same command. A retry of an earlier call is in doubt from the
 * start, because that call may have taken effect.
 *
 * A handle that has been idle for long may send a floor that is too old. If the write certainly was
 * not executed, the exchange fetches a newer floor with a read, and resends under a new nonce.
 */

import { UnknownOutcomeError, type OmnikvError } from '../../base/errors.ts';
import type { OperationReply } from '../../store/kv/operations/command.ts';
import { keysOf, type Operation } from '../../store/kv/operations/index.ts';
import type { AnswerBody, ClientRequestBody } from '../../store/wire/client-messages.ts';
import type { Exchange, ExchangeStep, Settle } from './exchange.ts';
import { formatRequestId, type RequestId } from './request-id.ts';

/** The read that fetches a newer floor needs a key. This one is used if the operation has none. */
const ANY_KEY = 'floor';

export class OneShotExchange implements Exchange {
  readonly isForLeader = true;
  readonly #operation: Operation;
  readonly #newNonce: () => Uint8Array;
  readonly #settle: Settle<OperationReply>;
  readonly #readableKey: string | undefined;
  #nonce: Uint8Array;
  /** Undefined before the first attempt. */
  #floorIdx: number | undefined;
  #isFloorTooOld = false;
  #isAwaiting = false;
  #wasLost: boolean;

  /**
   * `repeated` identifies an earlier call with an unknown outcome that this call retries.
   * `readableKey` is `SendOptions.readableKey`.
   */
  constructor(
    operation: Operation,
    repeated: RequestId | undefined,
    newNonce: () => Uint8Array,
    settle: Settle<OperationReply>,
    readableKey?: string,
  ) {
    this.#readableKey = readableKey;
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
    if (this.#isFloorTooOld) return floorReadOf(operation, this.#readableKey);
    this.#floorIdx ??= floorIdx;
    const command = { kind: 'oneShot', nonce: this.#nonce, floorIdx: this.#floorIdx } as const;
    return { kind: 'execute', command: { ...command, operation } };
  }

  attemptSent(): void {
    // The read that fetches a newer floor changes nothing, so it is never in doubt.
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
      return answer.kind === 'value' || answer.kind === 'items' ? 'sendAgain' : 'broken';
    }
    if (answer.kind !== 'executed') return 'broken';
    this.#isAwaiting = false;
    const { reply } = answer;
    if (reply.kind === 'executed') {
      this.#settle.resolve(reply.reply);
      return 'settled';
    }
    if (reply.kind !== 'requestExpired') return 'broken';
    // `requestExpired` does not reveal whether an earlier, lost attempt took effect (K3).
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

/** A `get` fails for a Redis collection, which a delete or a lock may name, whereas a scan skips it. */
function floorReadOf(operation: Operation, readableKey: string | undefined): ClientRequestBody {
  const key = keysOf(operation)[0] ?? readableKey ?? ANY_KEY;
  const consistency = 'linearizable';
  if (
    readableKey === undefined &&
    operation.kind !== 'delete' &&
    operation.kind !== 'transaction'
  ) {
    return { kind: 'get', key, consistency };
  }
  const bounds = { prefix: key, from: undefined, to: undefined };
  return {
    kind: 'scan',
    range: { ...bounds, limit: 1, isReverse: false, isKeysOnly: true },
    consistency,
  };
}

/** An unknown outcome that a retry with the request id cannot resolve (C4). */
function expired(requestId: string | undefined): UnknownOutcomeError {
  return new UnknownOutcomeError(
    `the cluster no longer remembers whether request ${requestId ?? ''} took effect; it was not executed now`,
    { code: 'OMNIKV_REQUEST_EXPIRED', requestId },
  );
}
