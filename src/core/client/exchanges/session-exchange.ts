/**
 * An exchange is the protocol state of one client call: it builds each request and interprets the
 * response.
 *
 * This exchange sends a write under a session, which numbers its writes so that the cluster
 * executes each at most once. It waits for a free session, and returns the session to the pool when
 * it ends.
 */

import type { OmnikvError } from '../../base/errors.ts';
import type { OperationReply } from '../../store/kv/operations/command.ts';
import type { Operation } from '../../store/kv/operations/index.ts';
import type { AnswerBody, ClientRequestBody } from '../../store/wire/client-messages.ts';
import type { Exchange, ExchangeStep, Settle } from './exchange.ts';
import type { Session } from './session.ts';
import type { SessionPool, SessionUser } from './session-pool.ts';

export class SessionExchange implements Exchange, SessionUser {
  readonly isForLeader = true;
  readonly requestId = undefined;
  /** See `SendOptions.onRegistering`. */
  onRegistering: ((isRegistering: boolean) => void) | undefined;
  readonly #operation: Operation;
  readonly #pool: SessionPool;
  readonly #settle: Settle<OperationReply>;
  /** Called once, when the exchange has a session and can be sent. */
  readonly #onReady: () => void;
  #session: Session | undefined;
  #isEnded = false;
  #isRegistering = false;

  constructor(
    operation: Operation,
    pool: SessionPool,
    settle: Settle<OperationReply>,
    onReady: () => void,
  ) {
    this.#operation = operation;
    this.#pool = pool;
    this.#settle = settle;
    this.#onReady = onReady;
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  get isInDoubt(): boolean {
    return this.#session?.isInDoubt ?? false;
  }

  takeSession(session: Session): void {
    this.#session = session;
    session.begin(this.#operation);
    this.#reportRegistration();
    this.#onReady();
  }

  body(): ClientRequestBody {
    return { kind: 'execute', command: this.#session!.command() };
  }

  attemptSent(): void {
    this.#session!.attemptSent();
  }

  attemptRefused(): void {
    this.#session!.attemptRefused();
  }

  attemptLost(): void {
    this.#session!.attemptLost();
  }

  answered(answer: AnswerBody): ExchangeStep {
    if (answer.kind !== 'executed') return 'broken';
    const step = this.#session!.answered(answer.reply);
    switch (step.kind) {
      case 'done':
        this.#release();
        this.#settle.resolve(step.reply);
        return 'settled';
      case 'restart':
        this.#session = this.#pool.replace(this.#session!);
        this.#session.begin(this.#operation);
        this.#reportRegistration();
        return 'retry';
      default:
        this.#reportRegistration();
        return step.kind;
    }
  }

  end(error: OmnikvError): void {
    this.#session?.giveUp();
    this.#release();
    this.#settle.reject(error);
  }

  #reportRegistration(): void {
    const isRegistering = this.#session?.isRegistered === false;
    if (isRegistering === this.#isRegistering) return;
    this.#isRegistering = isRegistering;
    this.onRegistering?.(isRegistering);
  }

  #release(): void {
    this.#isEnded = true;
    const session = this.#session;
    this.#session = undefined;
    this.#reportRegistration();
    if (session === undefined) this.#pool.noteEnded();
    else this.#pool.release(session);
  }
}
