/**
 * The one-shot table: at most once for each nonce, without a session (K6).
 *
 * The table is bounded in entries and in bytes of stored replies, and drops the oldest first. It
 * remembers the highest index that it has dropped. A request names its floor: the applied index
 * that a server gave before the request was *first* sent, so its first copy cannot be in the log
 * before that. If nothing at or above the floor has been dropped, an unknown nonce was never
 * executed. Otherwise nobody can tell, so the request expires and is not executed (K7).
 */

import { assert } from '../assert.js';
import { MAX_ONE_SHOT_REPLY_BYTES } from './model/format-constants.js';
import { replySizeBytes, type CommandReply, type OperationReply } from './operations/replies.js';

export interface OneShot {
  readonly index: number;
  readonly nonce: string;
  readonly reply: CommandReply;
}

export type OneShotVerdict =
  { readonly kind: 'execute' } | { readonly kind: 'answered'; readonly reply: CommandReply };

const EXECUTE: OneShotVerdict = { kind: 'execute' };
const EXPIRED: OneShotVerdict = { kind: 'answered', reply: { kind: 'requestExpired' } };

export class OneShotTable {
  readonly #limit: number;
  /** In the order of execution, and so of their indices. */
  readonly #byNonce = new Map<string, OneShot>();
  /** One for all drops: a new one would walk over the places of thousands that were dropped before. */
  #oldestFirst: Iterator<OneShot, undefined> | undefined;
  #replyBytes = 0;
  /** The highest index of a one-shot that was dropped; -1 if none was. */
  #fallenIdx: number;

  constructor(limit: number, fallenIdx = -1) {
    assert(Number.isSafeInteger(limit) && limit >= 1, 'the one-shot limit is at least 1');
    this.#limit = limit;
    this.#fallenIdx = fallenIdx;
  }

  get size(): number {
    return this.#byNonce.size;
  }

  get limit(): number {
    return this.#limit;
  }

  get fallenIdx(): number {
    return this.#fallenIdx;
  }

  /** No server can have named a floor above the entry itself. It would make a copy look new. */
  judge(nonce: string, floorIdx: number, index: number): OneShotVerdict {
    const known = this.#byNonce.get(nonce);
    if (known !== undefined) return { kind: 'answered', reply: known.reply };
    return floorIdx <= this.#fallenIdx || floorIdx > index ? EXPIRED : EXECUTE;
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

  /** Canonical: by index. */
  oneShots(): Iterable<OneShot> {
    return this.#byNonce.values();
  }

  /** What another table held, oldest first. */
  load(oneShots: readonly OneShot[]): void {
    for (const oneShot of oneShots) {
      this.#byNonce.set(oneShot.nonce, oneShot);
      this.#replyBytes += replySizeBytes(oneShot.reply);
    }
  }

  #dropOldest(): void {
    const oldest = (this.#oldestFirst ??= this.#byNonce.values()).next().value;
    assert(oldest !== undefined, 'a full table has an oldest one-shot');
    assert(oldest.index > this.#fallenIdx, 'one-shots fall out in log order');
    this.#byNonce.delete(oldest.nonce);
    this.#replyBytes -= replySizeBytes(oldest.reply);
    this.#fallenIdx = oldest.index;
  }
}
