/**
 * The client between an operation and its outcome, without a promise: calls in, callbacks out.
 *
 * `Client` wraps it in promises, and the simulator runs the same code on virtual time. It
 * gives each call its exchange and its limits; dispatcher.ts carries it to nodes, outcome.ts says
 * what may be concluded. Each call ends in exactly one of the two callbacks of its `Settle`.
 */

import { OmnikvError } from '../errors.js';
import type { OperationReply } from '../kv/operations/command.js';
import { NONCE_BYTES } from '../kv/model/nonce.js';
import { checkKey, type Violation } from '../kv/model/validate.js';
import { checkOperation, type Operation } from '../kv/operations/index.js';
import { DEFAULT_COMMAND_TIMEOUT_MS, MAX_CLIENT_WAITING_CALLS } from '../limits.js';
import type { ClientRequestBody } from '../wire/client-messages.js';
import { isForLeader, REQUESTS, type AnswerTo } from '../wire/requests.js';
import type { CallLimits, CallRoute } from './dispatch/call.js';
import type { Query, Request, ResponseTo, Sender } from './client.js';
import { closedError, Dispatcher, type DispatcherOptions } from './dispatch/dispatcher.js';
import type { Exchange, Settle } from './exchanges/exchange.js';
import { OneShotExchange } from './exchanges/one-shot-exchange.js';
import type { CallOptions, SendOptions } from './options.js';
import { abortedError } from './dispatch/outcome.js';
import { ReadExchange } from './exchanges/read-exchange.js';
import { parseRequestId } from './exchanges/request-id.js';
import { SessionExchange } from './exchanges/session-exchange.js';
import { SessionPool } from './exchanges/session-pool.js';

export interface CallbackClientOptions extends DispatcherOptions {
  readonly maxSessions: number;
  readonly deadlineMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export class CallbackClient implements Sender {
  readonly #dispatcher: Dispatcher;
  readonly #pool: SessionPool;
  readonly #newNonce: () => Uint8Array;
  readonly #defaults: CallLimits;

  constructor(options: CallbackClientOptions) {
    const { random } = options.ports;
    this.#newNonce = () => random.bytes(NONCE_BYTES);
    this.#defaults = {
      deadlineMs: options.deadlineMs ?? DEFAULT_COMMAND_TIMEOUT_MS,
      signal: options.signal,
    };
    this.#dispatcher = new Dispatcher(options);
    this.#pool = new SessionPool({ maxSessions: options.maxSessions, newNonce: this.#newNonce });
  }

  send<R extends Request>(request: R, options: SendOptions, settle: Settle<ResponseTo<R>>): void {
    // Each exchange checks that the response has the kind that belongs to its request.
    const settleAny = settle as Settle<unknown>;
    if (isQuery(request)) this.ask(request, options, settleAny);
    else if (options.isOneShot === true) this.execute(request as Operation, options, settleAny);
    else this.change(request as Operation, options, settleAny);
  }

  /** One change under a session. */
  change(operation: Operation, options: CallOptions, settle: Settle<OperationReply>): void {
    const limits = this.#limitsOf(options);
    const error = refusalOf(operation) ?? this.#overload() ?? this.#endedBefore(limits);
    if (error !== undefined) {
      settle.reject(error);
      return;
    }
    const exchange = new SessionExchange(operation, this.#pool, settle, () => {
      this.#dispatcher.send(call);
    });
    const call = this.#dispatcher.admit(exchange, {}, limits);
    this.#pool.request(exchange);
  }

  /** One change without a session, or the repetition of one. */
  execute(operation: Operation, options: SendOptions, settle: Settle<OperationReply>): void {
    const { requestId, node } = options;
    const repeated = requestId === undefined ? undefined : parseRequestId(requestId);
    const isReadable = requestId === undefined || repeated !== undefined;
    const error = isReadable
      ? (refusalOf(operation) ?? this.#unknownNode(node))
      : badRequestId(requestId);
    if (error !== undefined) settle.reject(error);
    else {
      const exchange = new OneShotExchange(operation, repeated, this.#newNonce, settle);
      this.#begin(exchange, { first: node }, options);
    }
  }

  /** A question that changes no data. */
  ask<Kind extends Query['kind']>(
    question: ClientRequestBody & { readonly kind: Kind },
    options: SendOptions,
    settle: Settle<AnswerTo<Kind>>,
  ): void {
    const { node } = options;
    const body: ClientRequestBody = question;
    const named = body.kind === 'handOver' && body.to !== 0 ? body.to : node;
    const violation = body.kind === 'get' ? checkKey(body.key) : undefined;
    const error = violation ? errorOfViolation(violation) : this.#unknownNode(named);
    if (error !== undefined) settle.reject(error);
    else {
      const route = isForLeader(question) ? { first: node } : { only: node };
      this.#begin(new ReadExchange(question, settle), route, options);
    }
  }

  /** Ends all connections and all calls. */
  close(): void {
    this.#dispatcher.close();
  }

  #begin(exchange: Exchange, route: CallRoute, options: CallOptions): void {
    const limits = this.#limitsOf(options);
    const error = this.#endedBefore(limits);
    if (error !== undefined) {
      exchange.end(error);
      return;
    }
    const call = this.#dispatcher.admit(exchange, route, limits);
    this.#dispatcher.send(call, call.startedAtMs);
  }

  #unknownNode(node: number | undefined): OmnikvError | undefined {
    if (node === undefined || this.#dispatcher.hasNode(node)) return undefined;
    return new OmnikvError('OMNIKV_UNKNOWN_NODE', `there is no node ${node}`);
  }

  #limitsOf({ deadlineMs, signal }: CallOptions): CallLimits {
    if (deadlineMs === undefined && signal === undefined) return this.#defaults;
    return {
      deadlineMs: deadlineMs ?? this.#defaults.deadlineMs,
      signal: signal ?? this.#defaults.signal,
    };
  }

  /** The call has ended before it began. */
  #endedBefore({ signal }: CallLimits): OmnikvError | undefined {
    if (this.#dispatcher.isClosed) return closedError();
    return signal?.aborted === true
      ? abortedError(signal, { isInDoubt: false, requestId: undefined })
      : undefined;
  }

  /** The queue for sessions is bounded (R1). */
  #overload(): OmnikvError | undefined {
    const { waitingCount } = this.#pool;
    if (waitingCount < MAX_CLIENT_WAITING_CALLS) return undefined;
    return new OmnikvError('OMNIKV_OVERLOADED', `${waitingCount} calls of this handle are waiting`);
  }
}

export function isQuery(request: Request): request is Query {
  return request.kind in REQUESTS;
}

function refusalOf(operation: Operation): OmnikvError | undefined {
  const violation = checkOperation(operation);
  return violation === undefined ? undefined : errorOfViolation(violation);
}

function errorOfViolation(violation: Violation): OmnikvError {
  return new OmnikvError(violation.code, violation.message);
}

function badRequestId(text: string): OmnikvError {
  return new OmnikvError(
    'OMNIKV_USAGE',
    `"${text}" is not a request id: 32 hex digits, "@" and an index, as the error printed it`,
  );
}
