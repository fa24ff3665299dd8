/** Turns the Redis keys of a snapshot into the pieces that an export holds. */

import { ENDLESS, type Lifetime } from '../../../core/store/kv/model/expiry.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import type { Edit } from '../../../core/store/kv/redis/model/effect.ts';
import { piecesOf, type RedisKeysPart } from '../../../core/store/kv/redis/snapshot-parts.ts';
import type { KeyPiece } from '../../redis/key-readers/key-piece.ts';
import { contentOf, type TimesOf } from '../../redis/key-readers/piece-edits.ts';

/** The lifetime is that of the whole key. */
export type SnapshotPiece = Omit<KeyPiece, 'ttlMs'> & Lifetime;

/** What the reader of a snapshot makes of the expiry of a field. */
interface FieldClock {
  readonly isOverdue: (lifetime: Lifetime) => boolean;
  readonly timesOf: TimesOf;
}

/** Holds each piece back until the next one shows whether it was the last of its key. */
export class SnapshotPieces {
  readonly #onPiece: (piece: SnapshotPiece) => void;
  readonly #clock: FieldClock;
  #lifetime = ENDLESS;
  #held: Omit<SnapshotPiece, 'isLast'> | undefined;

  constructor(clock: FieldClock, onPiece: (piece: SnapshotPiece) => void) {
    this.#clock = clock;
    this.#onPiece = onPiece;
  }

  add(part: RedisKeysPart): void {
    const { db } = part;
    // The further database has the subscriptions of gateways, which are no user's data.
    if (db >= REDIS_DATABASES) return;
    for (const { key, isContinued, expiry, unixMs, content } of piecesOf(part)) {
      if (!isContinued) {
        this.end();
        this.#lifetime = { expiry, unixMs };
      }
      const live =
        typeof content === 'string' ? content : content.filter((edit) => this.#isLive(edit));
      if (typeof live !== 'string' && live.length === 0) continue;
      const held = this.#held;
      if (held !== undefined) this.#onPiece({ ...held, isLast: false });
      const place = { db, key, part: held === undefined ? 0 : held.part + 1 };
      this.#held = { ...place, ...this.#lifetime, content: contentOf(live, this.#clock.timesOf) };
    }
  }

  end(): void {
    if (this.#held !== undefined) this.#onPiece({ ...this.#held, isLast: true });
    this.#held = undefined;
  }

  #isLive(edit: Edit): boolean {
    return edit.kind === 'hashPutExpiring' ? !this.#clock.isOverdue(edit) : edit.kind !== 'hashEnd';
  }
}
