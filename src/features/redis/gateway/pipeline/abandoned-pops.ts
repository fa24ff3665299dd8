/**
 * Puts back what blocking pops have taken for clients that have left. An entry that a leader has
 * appended cannot be withdrawn, and an outage can delay its decision until the client has timed out.
 *
 * Invariant: the reply of a pop is either delivered or put back, and a push is sent again only if it
 * certainly had no effect. No element is therefore doubled (G102).
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { OmnikvError } from '../../../../core/base/errors.ts';
import type { Logger, Scheduler } from '../../../../core/base/platform/ports/index.ts';
import { unitBytes, type Unit } from '../../engine/batch/batch.ts';
import type { UnitResult } from '../../engine/batch/results.ts';
import { isError } from '../model/encode-reply.ts';
import { commandUnit } from '../model/units.ts';
import { RESUBMIT_MS, type Batcher } from '../requests/batcher.ts';
import { isUnknownOutcome, replyOfFailure } from '../requests/failures.ts';
import { inverseOf } from './inverse-of-pop.ts';

interface Return {
  readonly unit: Unit;
  readonly key: ByteString;
  readonly elementCount: number;
  /** The position of the pop in the log. */
  readonly popIdx: number;
}

/** The error codes of a write that may succeed later: no quorum, a full store and a full disk. */
const TEMPORARY = /^(?:NOREPLICAS|OOM|MISCONF) /;
const MAX_LOGGED_KEY_BYTES = 200;

export class AbandonedPops {
  readonly #batcher: Batcher;
  readonly #scheduler: Scheduler;
  readonly #logger: Logger;
  /** The connections that have ended while their pop has no result. */
  readonly #open = new Set<object>();
  /** The pushes that wait for the pops in `#awaited`, which may have taken the neighbouring elements. */
  #held: Return[] = [];
  #awaited = new Set<object>();
  /** The pushes that have not ended, including the held ones. */
  readonly #unfinished = new Set<Return>();
  readonly #onIdle: (() => void)[] = [];

  constructor(batcher: Batcher, scheduler: Scheduler, logger: Logger) {
    this.#batcher = batcher;
    this.#scheduler = scheduler;
    this.#logger = logger;
  }

  /** Notes a connection that has ended while its pop is open. The caller must call `settle` later. */
  expect(owner: object): void {
    this.#open.add(owner);
  }

  /** Takes over the result of an expected pop, which the caller must not deliver. */
  putBack(pop: Unit, result: UnitResult, popIdx: number): void {
    const inverse = inverseOf(pop.commands[0]!, result);
    if (inverse === undefined) return;
    const { args, key, elementCount } = inverse;
    const push = { unit: commandUnit(args, pop), key, elementCount, popIdx };
    // Pops that are abandoned later do not count, or a stream of them could delay this push for ever.
    if (this.#held.length === 0) this.#awaited = new Set(this.#open);
    this.#held.push(push);
    this.#unfinished.add(push);
  }

  /** The owner's pop has ended, with or without an element. */
  settle(owner: object): void {
    this.#open.delete(owner);
    this.#awaited.delete(owner);
    if (this.#awaited.size === 0) {
      // Undoing the newest pop first restores the order of a list.
      const pushes = this.#held.sort((a, b) => a.popIdx - b.popIdx).reverse();
      this.#held = [];
      for (const push of pushes) this.#submit(push);
    }
    this.#resolveIfIdle();
  }

  /** Resolves once every abandoned pop has ended, and its elements are back or logged as lost. */
  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onIdle.push(resolve);
      this.#resolveIfIdle();
    });
  }

  /** Gives up the pops and pushes that have not ended, because the gateway can wait no longer. */
  close(): void {
    const reason = 'the gateway has stopped before the cluster answered';
    if (this.#open.size > 0) this.#logger.warn('pops-in-doubt', { count: this.#open.size, reason });
    this.#open.clear();
    for (const push of this.#unfinished) this.#end(push, reason);
  }

  #submit(push: Return): void {
    if (!this.#unfinished.has(push)) return;
    this.#batcher.submit({
      units: [push.unit],
      isRead: false,
      sizeBytes: unitBytes(push.unit),
      isDropped: () => false,
      answered: ({ results: [result] }) => this.#onResult(push, result),
      failed: (error) => this.#onFailure(push, error),
    });
  }

  #onResult(push: Return, result: UnitResult | undefined): void {
    if (result === undefined) this.#submit(push);
    else if (result.kind === 'discarded') this.#onRejected(push, result.error);
    else if (result.kind === 'reply' && isError(result.reply))
      this.#end(push, result.reply.slice(1).trimEnd());
    else this.#end(push);
  }

  #onFailure(push: Return, error: OmnikvError): void {
    // The push may have taken effect, so another one could double the elements.
    if (isUnknownOutcome(error)) this.#end(push, error.message);
    else this.#onRejected(push, replyOfFailure(error, { isRead: false }).text);
  }

  /** The push has had no effect. */
  #onRejected(push: Return, error: ByteString): void {
    if (TEMPORARY.test(error)) this.#scheduler.after(RESUBMIT_MS, () => this.#submit(push));
    else this.#end(push, error);
  }

  /** `reason` is given if the elements are lost, or may be. */
  #end(push: Return, reason?: string): void {
    if (this.#unfinished.delete(push) && reason !== undefined) {
      const { unit, elementCount } = push;
      const key = push.key.slice(0, MAX_LOGGED_KEY_BYTES);
      this.#logger.warn('pop-not-returned', { db: unit.db, key, elementCount, reason });
    }
    this.#resolveIfIdle();
  }

  #resolveIfIdle(): void {
    if (this.#open.size > 0 || this.#unfinished.size > 0) return;
    for (const resolve of this.#onIdle.splice(0)) resolve();
  }
}
