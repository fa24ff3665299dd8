/** Turns the Redis keys of a snapshot into the pieces that an export holds. */

import type { Expiry } from '../kv/model/expiry.js';
import { REDIS_DATABASES } from '../kv/model/format-constants.js';
import type { Edit } from '../kv/redis/effect.js';
import type { RedisKeysPart } from '../kv/redis/snapshot-parts.js';
import { itemsOfEntry } from '../kv/redis/stream/entry.js';
import { formatId } from '../kv/redis/stream/id.js';
import { typeOfEdit } from '../kv/redis/values.js';
import type { Content, KeyPiece, Pair, StreamItem } from '../transfer/key-piece.js';

/** `expiry` is that of the whole key. */
export type SnapshotPiece = Omit<KeyPiece, 'ttlMs'> & { readonly expiry: Expiry };

/** Holds each piece back until the next one shows whether it was the last of its key. */
export class SnapshotPieces {
  readonly #onPiece: (piece: SnapshotPiece) => void;
  #held: Omit<SnapshotPiece, 'isLast'> | undefined;

  constructor(onPiece: (piece: SnapshotPiece) => void) {
    this.#onPiece = onPiece;
  }

  add({ db, pieces }: RedisKeysPart): void {
    // The further database has the subscriptions of gateways, which are no user's data.
    if (db >= REDIS_DATABASES) return;
    for (const { key, isContinued, expiry, content } of pieces) {
      const held = this.#held;
      if (held !== undefined) this.#onPiece({ ...held, isLast: !isContinued });
      const place = isContinued
        ? { part: held!.part + 1, expiry: held!.expiry }
        : { part: 0, expiry };
      this.#held = { db, key, ...place, content: contentOf(content) };
    }
  }

  end(): void {
    if (this.#held !== undefined) this.#onPiece({ ...this.#held, isLast: true });
  }
}

function contentOf(content: string | readonly Edit[]): Content {
  if (typeof content === 'string') return { type: 'string', value: content };
  return { type: typeOfEdit(content[0]!), value: content.map(elementOf) } as Content;
}

/** A snapshot has only edits that add something, and those of a list append. */
function elementOf(edit: Edit): string | Pair | StreamItem {
  switch (edit.kind) {
    case 'hashPut':
      return [edit.field, edit.value];
    case 'listInsert':
      return edit.value;
    case 'setAdd':
      return edit.member;
    case 'zsetPut':
      return [edit.member, textOfScore(edit.score)];
    case 'groupPut': {
      const { group, readCount } = edit;
      return { kind: 'group', group, lastId: formatId(edit.lastId), entriesRead: readCount };
    }
    case 'consumerPut':
    case 'consumerSeen':
      return { kind: 'consumer', group: edit.group, consumer: edit.consumer };
    case 'pendingPut': {
      const { group, consumer, deliveredMs, deliveryCount } = edit;
      return {
        kind: 'pending',
        group,
        consumer,
        id: formatId(edit.id),
        deliveredMs,
        deliveryCount,
      };
    }
    case 'streamAdd':
      return { kind: 'entry', id: formatId(edit.entry), fields: itemsOfEntry(edit.entry) };
    case 'streamCounters':
      return {
        kind: 'counters',
        lastId: formatId(edit.lastId),
        entriesAdded: edit.addedCount,
        maxDeletedId: formatId(edit.maxDeletedId),
      };
    default:
      throw new Error(`a snapshot holds an edit of the kind ${edit.kind}`);
  }
}

/** The shortest digits that give the same double. */
function textOfScore(score: number): string {
  return Object.is(score, -0) ? '-0' : String(score).replace('Infinity', 'inf');
}
