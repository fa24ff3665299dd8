/**
 * A caller makes one call at a time through a client, and records in the history for the
 * linearizability check whether it succeeded, failed or has an unknown outcome (C4).
 *
 * It draws only the conclusions that docs/node/client.md allows a program to draw: any error other than
 * `UnknownOutcomeError` means that nothing changed. A call is recorded before it is made, except
 * that histories leave out quota and access changes, and the calls of a user's machine.
 */

import { assert } from '../../../core/base/assert.ts';
import { recordCall, type HistoryRecorder, type RecordedCall } from '../../checker/index.ts';
import type { CallbackClient } from '../../../core/client/callback-client.ts';
import type { Settle } from '../../../core/client/exchanges/exchange.ts';
import {
  errorIdOf,
  UnknownOutcomeError,
  type ErrorId,
  type OmnikvError,
} from '../../../core/base/errors.ts';
import type { OperationReply } from '../../../core/store/kv/operations/command.ts';
import type { Operation } from '../../../core/store/kv/operations/index.ts';
import { InvariantViolation } from '../invariants/invariant-violation.ts';
import type { Life } from '../base/life.ts';
import type { Prng } from '../base/prng.ts';
import type { ClientPlan } from './client-plan.ts';
import {
  OperationMix,
  read,
  type ClientOperation,
  type ClientResponse,
  type Mix,
} from './operation-mix.ts';

export interface CallerOptions {
  /** Identifies the caller in the history. Ids are unique across all clients. */
  readonly id: number;
  /**
   * Returns the current instance of the real client, which is closed and replaced from time to
   * time.
   */
  readonly handle: () => CallbackClient;
  readonly life: Life;
  readonly prng: Prng;
  readonly plan: ClientPlan;
  readonly history: HistoryRecorder;
  /** Chooses the operations. Default: basic reads and writes, by the weights in `plan`. */
  readonly mix?: Mix | undefined;
}

interface Call {
  readonly operation: ClientOperation;
  /** Undefined for an operation that histories leave out. */
  readonly recorded: RecordedCall | undefined;
  readonly isFinalRead: boolean;
  /** Set if this call retries an earlier one whose outcome is unknown. */
  readonly requestId?: string;
}

/** How late a call may end. The client checks its deadlines every 10 ms. */
const LATE_MS = 15;
/** Errors that can only mean a bug in the client or in a node. */
const BUG_ERRORS: readonly ErrorId[] = [
  'OMNIKV_USAGE',
  'OMNIKV_INVALID_KEY',
  'OMNIKV_INVALID_VALUE',
  'OMNIKV_PROTOCOL',
  'OMNIKV_INTERNAL',
];

/** Fails if the error of a call, or one of its causes, can only mean a bug. */
export function assertNoBug(call: string, error: OmnikvError): void {
  for (let cause: unknown = error; cause instanceof Error; cause = cause.cause) {
    const code = errorIdOf(cause);
    const isBug = code !== undefined && BUG_ERRORS.includes(code);
    assert(!isBug, `a ${call} ended with ${error.code}: ${error.message}`);
  }
}

export class Caller {
  readonly #options: CallerOptions;
  readonly #mix: Mix;
  readonly #choices: Prng;
  #isTakingNew = false;
  readonly #finalReads: string[] = [];
  #call: Call | undefined;
  /**
   * A call that ended with an unknown outcome and will be retried next, unless the caller stops
   * making new calls.
   */
  #doubtful: Call | undefined;

  constructor(options: CallerOptions) {
    const { id, plan, prng } = options;
    this.#options = options;
    this.#mix = options.mix ?? new OperationMix(id, plan, prng.split('mix'));
    this.#choices = prng.split('choices');
  }

  /** Whether no call is pending and none will be started. */
  get isIdle(): boolean {
    return this.#call === undefined && !this.#isTakingNew && this.#finalReads.length === 0;
  }

  start(): void {
    this.#isTakingNew = true;
    if (this.#call === undefined) this.#think();
  }

  /** Lets the pending call finish, and starts no more. */
  stopNew(): void {
    this.#isTakingNew = false;
  }

  /** Reads each key, retrying until it gets a response. */
  readAll(keys: readonly string[]): void {
    this.#isTakingNew = false;
    this.#finalReads.push(...keys);
    if (this.#call === undefined) this.#callNext();
  }

  #think(): void {
    const { life, plan } = this.#options;
    life.after(this.#choices.exponential(plan.thinkUs) / 1_000, () => {
      if (this.#call === undefined) this.#callNext();
    });
  }

  #callNext(): void {
    const finalKey = this.#finalReads[0];
    const doubtful = this.#doubtful;
    this.#doubtful = undefined;
    if (finalKey !== undefined) this.#begin(read(finalKey), { isFinalRead: true });
    else if (!this.#isTakingNew) return;
    else if (doubtful !== undefined) this.#make(doubtful);
    else this.#begin(this.#mix.next(), { isFinalRead: false });
  }

  #begin(operation: ClientOperation, { isFinalRead }: { readonly isFinalRead: boolean }): void {
    const { history, id } = this.#options;
    this.#make({ operation, recorded: recordCall(history, id, operation), isFinalRead });
  }

  #make(call: Call): void {
    const { handle, life, plan, id } = this.#options;
    const { operation } = call;
    this.#call = call;
    life.after(plan.deadlineMs + LATE_MS, () => {
      if (this.#call !== call) return;
      const message = `caller ${id} still waits for its ${operation.kind}`;
      throw new InvariantViolation(14, message);
    });
    const settle: Settle<ClientResponse> = {
      resolve: (response) => this.#answered(call, response),
      reject: (error) => this.#failed(call, error),
    };
    if (operation.kind === 'get' || operation.kind === 'getMany')
      handle().send(operation, {}, settle);
    else this.#change(call, operation, settle);
  }

  #change({ requestId }: Call, operation: Operation, settle: Settle<OperationReply>): void {
    const { plan } = this.#options;
    const client = this.#options.handle();
    if (requestId !== undefined) client.execute(operation, { requestId }, settle);
    else if (this.#choices.chance(plan.oneShotShare)) client.execute(operation, {}, settle);
    else client.change(operation, {}, settle);
  }

  #answered(call: Call, response: ClientResponse): void {
    call.recorded?.answered(response);
    this.#mix.saw(call.operation, response);
    if (call.isFinalRead) this.#finalReads.shift();
    this.#end(call);
  }

  #failed(call: Call, error: OmnikvError): void {
    const { plan } = this.#options;
    assertNoBug(call.operation.kind, error);
    if (error instanceof UnknownOutcomeError) {
      const { requestId } = error;
      const isRepeated = requestId !== undefined && this.#choices.chance(plan.repeatShare);
      if (isRepeated) this.#doubtful = { ...call, requestId };
    } else {
      assert(call.requestId === undefined, `a repetition has failed: ${error.code}`);
      call.recorded?.failed();
    }
    this.#end(call);
  }

  #end(call: Call): void {
    assert(this.#call === call, 'a call ends once');
    this.#call = undefined;
    this.#think();
  }
}
