/**
 * The callback-based core of the client.
 *
 * `Client` wraps it in promises, and the simulator runs the same code on virtual time. For each
 * call it creates a deadline and an exchange, which builds the requests and interprets the
 * responses. dispatch/dispatcher.ts sends the call to nodes, and dispatch/outcome.ts classifies
 * failures. Each call invokes exactly one callback of its `Settle`.
 */

import { OmnikvError } from '../base/errors.ts';
import type { OperationReply } from '../store/kv/operations/command.ts';
import { NONCE_BYTES } from '../store/kv/model/nonce.ts';
import { checkKey, type Violation } from '../store/kv/model/validate.ts';
import { checkOperation, type Operation } from '../store/kv/operations/index.ts';
import {
  DEFAULT_COMMAND_TIMEOUT_MS,
  MAX_CLIENT_WAITING_CALLS,
  MAX_KEYS_PER_READ,
} from '../base/limits.ts';
import type { ClientRequestBody } from '../store/wire/client-messages.ts';
import { isForLeader, isHandledBy, REQUESTS, type AnswerTo } from '../store/wire/requests.ts';
import type { CallLimits, CallRoute } from './dispatch/call.ts';
import type { Query, Request, ResponseTo, Sender } from './client.ts';
import { closedError, Dispatcher, type DispatcherOptions } from './dispatch/dispatcher.ts';
import type { Exchange, Settle } from './exchanges/exchange.ts';
import { OneShotExchange } from './exchanges/one-shot-exchange.ts';
import type { Gate, SendOptions } from './options.ts';
import { abortedError } from './dispatch/outcome.ts';
import { ReadExchange } from './exchanges/read-exchange.ts';
import { parseRequestId } from './exchanges/request-id.ts';
import { SessionExchange } from './exchanges/session-exchange.ts';
import { SessionPool } from './exchanges/session-pool.ts';

/**
 * Enough sessions to renew the maximum number of tickets (holders and waiters of locks) in one
 * round, and to send releases.
 */
const MAX_URGENT_SESSIONS = 80;
const ANY_ROUTE: CallRoute = {};
const URGENT_ROUTE: CallRoute = { lane: 'urgent' };

export interface CallbackClientOptions extends DispatcherOptions {
  readonly maxSessions: number;
  readonly deadlineMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly isPersistent?: boolean | undefined;
}

export class CallbackClient implements Sender {
  readonly #dispatcher: Dispatcher;
  readonly #pool: SessionPool;
  /** Renewals and releases of locks must not queue behind the handle's other writes. */
  readonly #urgentPool: SessionPool;
  readonly #newNonce: () => Uint8Array;
  readonly #defaults: CallLimits;
  /** The writes whose `gate` option has not opened yet. */
  readonly #gated = new Set<SessionExchange>();

  constructor(options: CallbackClientOptions) {
    const { random } = options.ports;
    this.#newNonce = () => random.bytes(NONCE_BYTES);
    this.#defaults = {
      deadlineMs: options.deadlineMs ?? DEFAULT_COMMAND_TIMEOUT_MS,
      signal: options.signal,
      isPersistent: options.isPersistent,
    };
    this.#dispatcher = new Dispatcher(options);
    this.#pool = new SessionPool({ maxSessions: options.maxSessions, newNonce: this.#newNonce });
    this.#urgentPool = new SessionPool({
      maxSessions: MAX_URGENT_SESSIONS,
      newNonce: this.#newNonce,
    });
  }

  get leaderBusyUntilMs(): number {
    return this.#dispatcher.busyLeader.untilMs;
  }

  send<R extends Request>(request: R, options: SendOptions, settle: Settle<ResponseTo<R>>): void {
    // Each exchange checks that the response has the kind that belongs to its request.
    const settleAny = settle as Settle<unknown>;
    if (options.node === undefined || !this.#dispatcher.mayLearnOf(options.node)) {
      this.#start(request, options, settleAny);
      return;
    }
    const resolve = (): void => this.#start(request, options, settleAny);
    const reject = (error: OmnikvError): void => settle.reject(error);
    this.ask({ kind: 'members' }, { ...options, node: undefined }, { resolve, reject });
  }

  #start(request: Request, options: SendOptions, settle: Settle<unknown>): void {
    if (isQuery(request)) this.ask(request, options, settle);
    else if (options.isOneShot === true) this.execute(request, options, settle);
    else this.change(request, options, settle);
  }

  /** Sends a write under a session. */
  change(operation: Operation, options: SendOptions, settle: Settle<OperationReply>): void {
    const limits = this.#limitsOf(options);
    const isUrgent = operation.kind === 'renew' || operation.kind === 'release';
    const pool = isUrgent ? this.#urgentPool : this.#pool;
    const error = validationErrorOf(operation) ?? this.#overload(pool) ?? this.#endedBefore(limits);
    if (error !== undefined) {
      settle.reject(error);
      return;
    }
    if (options.gate !== undefined && !isUrgent) {
      this.#changeAfter(options.gate, operation, limits, settle);
      return;
    }
    const exchange = new SessionExchange(operation, pool, settle, () => {
      this.#dispatcher.send(call);
    });
    exchange.onRegistering = options.onRegistering;
    const call = this.#dispatcher.admit(exchange, isUrgent ? URGENT_ROUTE : ANY_ROUTE, limits);
    pool.request(exchange);
  }

  #changeAfter(
    gate: Gate,
    operation: Operation,
    limits: CallLimits,
    settle: Settle<OperationReply>,
  ): void {
    const leaving: Settle<OperationReply> = {
      resolve: (reply) => settle.resolve(reply),
      reject: (error) => {
        if (this.#gated.delete(exchange)) stopWaiting();
        settle.reject(error);
      },
    };
    const exchange = new SessionExchange(operation, this.#pool, leaving, () => {
      this.#dispatcher.send(call);
    });
    const call = this.#dispatcher.admit(exchange, ANY_ROUTE, limits);
    this.#gated.add(exchange);
    const stopWaiting = gate(() => {
      this.#gated.delete(exchange);
      this.#pool.request(exchange);
    });
  }

  /** Sends a write with an idempotency key instead of a session, or retries an earlier one. */
  execute(operation: Operation, options: SendOptions, settle: Settle<OperationReply>): void {
    const { requestId, node } = options;
    const repeated = requestId === undefined ? undefined : parseRequestId(requestId);
    const isReadable = requestId === undefined || repeated !== undefined;
    const error = isReadable
      ? (validationErrorOf(operation) ?? this.#unknownNode(node))
      : badRequestId(requestId);
    if (error !== undefined) settle.reject(error);
    else {
      const exchange = new OneShotExchange(
        operation,
        repeated,
        this.#newNonce,
        settle,
        options.readableKey,
      );
      this.#begin(exchange, { first: node }, options);
    }
  }

  /** Sends a query: a read, or an administrative request that is safe to repeat. */
  ask<Kind extends Query['kind']>(
    question: ClientRequestBody & { readonly kind: Kind },
    options: SendOptions,
    settle: Settle<AnswerTo<Kind>>,
  ): void {
    const { node } = options;
    const body: ClientRequestBody = question;
    const violation = checkQuery(body);
    const error = violation ? errorOfViolation(violation) : this.#unknownNode(node);
    if (error !== undefined) settle.reject(error);
    else {
      const lane = isHandledBy(body, 'longPolls') ? 'longPoll' : undefined;
      const route: CallRoute = isForLeader(question) ? { first: node } : { only: node, lane };
      this.#begin(new ReadExchange(question, settle), route, options);
    }
  }

  /** Closes all connections and settles all pending calls. */
  close(): void {
    this.#dispatcher.close();
  }

  #begin(exchange: Exchange, route: CallRoute, options: SendOptions): void {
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

  #limitsOf({
    deadlineMs,
    signal,
    attemptMs,
    busyMs,
    isPersistent,
    awaitsOutcome,
    isTransfer,
  }: SendOptions): CallLimits {
    const given = deadlineMs ?? signal ?? attemptMs ?? busyMs ?? isPersistent ?? awaitsOutcome;
    if ((given ?? isTransfer) === undefined) return this.#defaults;
    return {
      deadlineMs: deadlineMs ?? this.#defaults.deadlineMs,
      signal: signal ?? this.#defaults.signal,
      attemptMs,
      busyMs,
      isPersistent: isPersistent ?? this.#defaults.isPersistent,
      awaitsOutcome,
      isTransfer,
    };
  }

  /** Returns an error if the handle is closed or the signal has already aborted. */
  #endedBefore({ signal }: CallLimits): OmnikvError | undefined {
    if (this.#dispatcher.isClosed) return closedError();
    return signal?.aborted === true
      ? abortedError(signal, { isInDoubt: false, requestId: undefined })
      : undefined;
  }

  /** Returns an error if the bounded queue of calls that wait for a session is full (R1). */
  #overload(pool: SessionPool): OmnikvError | undefined {
    const gatedCount = pool === this.#pool ? this.#gated.size : 0;
    if (pool.waitingCount + gatedCount >= MAX_CLIENT_WAITING_CALLS) pool.dropEnded();
    const waitingCount = pool.waitingCount + gatedCount;
    if (waitingCount < MAX_CLIENT_WAITING_CALLS) return undefined;
    return new OmnikvError('OMNIKV_OVERLOADED', `${waitingCount} calls of this handle are waiting`);
  }
}

export function isQuery(request: Request): request is Query {
  return request.kind in REQUESTS;
}

/** Validates a query now. Otherwise the encoder would throw later, far from the caller. */
export function checkQuery(body: ClientRequestBody): Violation | undefined {
  switch (body.kind) {
    case 'get':
      return checkKey(body.key);
    case 'getMany':
      if (body.keys.length <= MAX_KEYS_PER_READ) return body.keys.map(checkKey).find(Boolean);
      return {
        code: 'OMNIKV_USAGE',
        message: `one read names at most ${MAX_KEYS_PER_READ} keys, not ${body.keys.length}`,
      };
    case 'watch':
      return body.selector.isPrefix ? checkPrefix(body.selector.key) : checkKey(body.selector.key);
    case 'locks':
      return checkPrefix(body.prefix);
    default:
      return undefined;
  }
}

function checkPrefix(prefix: string): Violation | undefined {
  return prefix === '' ? undefined : checkKey(prefix);
}

function validationErrorOf(operation: Operation): OmnikvError | undefined {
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
