/**
 * Deduplicates requests by idempotency key, so that they execute at most once without a session.
 * The formats call such a request a `oneShot`, and its key a nonce (K6).
 *
 * The table is bounded in entries and in bytes of stored replies, and evicts the oldest first. It
 * remembers the highest log index that it has evicted. Each request carries a floor: an applied
 * index that a server reported before the request was first sent, so no copy of it is in the log
 * below that. If nothing at or above the floor was evicted, an unknown nonce was never executed.
 * Otherwise it may have been, so the request is reported as expired and not executed (K7).
 */

import { assert } from '../../base/assert.ts';
import { MAX_ONE_SHOT_REPLY_BYTES } from './model/format-constants.ts';
import { replySizeBytes, type CommandReply, type OperationReply } from './operations/replies.ts';

export interface OneShot {
  readonly index: number;
  readonly nonce: string;
  readonly reply: CommandReply;
}

export type OneShotVerdict =
  | { readonly kind: 'execute' }
  | { readonly kind: 'answered'; readonly reply: CommandReply };

const EXECUTE: OneShotVerdict = { kind: 'execute' };
const EXPIRED: OneShotVerdict = { kind: 'answered', reply: { kind: 'requestExpired' } };

export class OneShotTable {
  readonly #limit: number;
  /** The stored replies, in log order. */
  readonly #byNonce = new Map<string, OneShot>();
  /** One iterator serves all evictions, as a new one would skip thousands of deleted Map slots. */
  #oldestFirst: Iterator<OneShot, undefined> | undefined;
  #replyBytes = 0;
  /** The highest log index of an evicted request, or -1 if none was evicted. */
  #evictedIdx: number;

  constructor(limit: number, evictedIdx = -1) {
    assert(Number.isSafeInteger(limit) && limit >= 1, 'the one-shot limit is at least 1');
    this.#limit = limit;
    this.#evictedIdx = evictedIdx;
  }

  get size(): number {
    return this.#byNonce.size;
  }

  get limit(): number {
    return this.#limit;
  }

  get evictedIdx(): number {
    return this.#evictedIdx;
  }

  /**
   * Decides whether to execute the request. A floor above the entry's own index counts as expired:
   * no server can have reported it, and it would make a duplicate look new.
   */
  classify(nonce: string, floorIdx: number, index: number): OneShotVerdict {
    const known = this.#byNonce.get(nonce);
    if (known !== undefined) return { kind: 'answered', reply: known.reply };
    return floorIdx <= this.#evictedIdx || floorIdx > index ? EXPIRED : EXECUTE;
  }

  executed(nonce: string, reply: OperationReply, index: number): CommandReply {
    const oneShot: OneShot = { index, nonce, reply: { kind: 'executed', reply } };
    this.#byNonce.set(nonce, oneShot);
    this.#replyBytes += replySizeBytes(oneShot.reply);
    while (
      this.#byNonce.size > this.#limit ||
      (this.#replyBytes > MAX_ONE_SHOT_REPLY_BYTES && this.#byNonce.size > 1)
    ) {
      this.#dropOldest();
    }
    return oneShot.reply;
  }

  find(nonce: string): CommandReply | undefined {
    return this.#byNonce.get(nonce)?.reply;
  }

  /** The stored requests in log order, which is the same on all nodes. */
  oneShots(): Iterable<OneShot> {
    return this.#byNonce.values();
  }

  /** Adds requests from a snapshot, oldest first. */
  load(oneShots: readonly OneShot[]): void {
    for (const oneShot of oneShots) {
      this.#byNonce.set(oneShot.nonce, oneShot);
      this.#replyBytes += replySizeBytes(oneShot.reply);
    }
  }

  #dropOldest(): void {
    const oldest = (this.#oldestFirst ??= this.#byNonce.values()).next().value;
    assert(oldest !== undefined, 'a full table has an oldest one-shot');
    assert(oldest.index > this.#evictedIdx, 'idempotency keys are evicted in log order');
    this.#byNonce.delete(oldest.nonce);
    this.#replyBytes -= replySizeBytes(oldest.reply);
    this.#evictedIdx = oldest.index;
  }
}
