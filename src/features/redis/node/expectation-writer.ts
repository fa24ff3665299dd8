/** Stores what a node has seen working in the replicated state. Its callers repeat a lost write. */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { Clock } from '../../../core/base/platform/ports/index.ts';
import {
  expectationOf,
  EXPECTATIONS,
  expectsGateway,
  formatGatewayExpectation,
  type Expectation,
} from '../../../core/store/kv/expectations.ts';
import type { KvStateMachine } from '../../../core/store/kv/index.ts';
import { answerOf, RejectionError } from '../engine/batch/answers.ts';
import { encodeBatch, ownUnit } from '../engine/batch/batch.ts';
import { HIDDEN } from '../engine/batch/hidden-commands.ts';
import { decodeResults } from '../engine/batch/results.ts';
import type { OwnRequests } from '../../hosts/access/own-requests.ts';

export interface ExpectationWriterOptions {
  readonly stateMachine: Pick<KvStateMachine, 'store' | 'isLoading'>;
  readonly requests: Pick<OwnRequests, 'runBatch'>;
  readonly clock: Clock;
  readonly wallMs: () => number;
}

/** A leader with a full disk rejects every attempt. */
const RETRY_MS = 10_000;

export class ExpectationWriter {
  readonly #options: ExpectationWriterOptions;
  /** The entry is Infinity while a write is in flight. */
  readonly #nextWriteAtMs = new Map<Expectation, number>();

  constructor(options: ExpectationWriterOptions) {
    this.#options = options;
  }

  expectGateway(): void {
    const { stateMachine, wallMs } = this.#options;
    if (!expectsGateway(stateMachine))
      this.write('gateways', formatGatewayExpectation(true, wallMs()));
  }

  write(name: Expectation, value: string): void {
    const { stateMachine, clock } = this.#options;
    if (stateMachine.isLoading || value === expectationOf(stateMachine, name)) return;
    if (clock.nowMs() >= (this.#nextWriteAtMs.get(name) ?? -Infinity)) void this.#send(name, value);
  }

  async #send(name: Expectation, value: string): Promise<void> {
    const { requests, clock } = this.#options;
    this.#nextWriteAtMs.set(name, Infinity);
    const command = HIDDEN.expect.encode([EXPECTATIONS[name], value]);
    const batch = encodeBatch([{ ...ownUnit([command]), isUnlisted: true }]);
    try {
      const [result] = decodeResults(await requests.runBatch(batch)).results;
      if (result !== undefined && !(answerOf(result) instanceof RejectionError)) {
        this.#nextWriteAtMs.delete(name);
        return;
      }
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
    }
    this.#nextWriteAtMs.set(name, clock.nowMs() + RETRY_MS);
  }
}
