/** Turns the Redis keys of a snapshot into the pieces that an export holds. */

import type { Lifetime } from '../../logic/kv/model/expiry.js';
import { REDIS_DATABASES } from '../../logic/kv/model/format-constants.js';
import { piecesOf, type RedisKeysPart } from '../../logic/kv/redis/snapshot-parts.js';
import type { KeyPiece } from '../redis-transfer/key-piece.js';
import { contentOf } from '../redis-transfer/piece-edits.js';

/** The lifetime is that of the whole key. */
export type SnapshotPiece = Omit<KeyPiece, 'ttlMs'> & Lifetime;

/** Holds each piece back until the next one shows whether it was the last of its key. */
export class SnapshotPieces {
  readonly #onPiece: (piece: SnapshotPiece) => void;
  #held: Omit<SnapshotPiece, 'isLast'> | undefined;

  constructor(onPiece: (piece: SnapshotPiece) => void) {
    this.#onPiece = onPiece;
  }

  add(part: RedisKeysPart): void {
    const { db } = part;
    // The further database has the subscriptions of gateways, which are no user's data.
    if (db >= REDIS_DATABASES) return;
    for (const { key, isContinued, expiry, unixMs, content } of piecesOf(part)) {
      const held = this.#held;
      if (held !== undefined) this.#onPiece({ ...held, isLast: !isContinued });
      const place = isContinued
        ? { part: held!.part + 1, expiry: held!.expiry, unixMs: held!.unixMs }
        : { part: 0, expiry, unixMs };
      this.#held = { db, key, ...place, content: contentOf(content) };
    }
  }

  end(): void {
    if (this.#held !== undefined) this.#onPiece({ ...this.#held, isLast: true });
  }
}
