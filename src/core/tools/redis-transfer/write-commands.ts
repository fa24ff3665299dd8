/** Turns a piece of a key into the ordinary Redis commands that write it. */

import type { ByteString } from '../../base/codec/byte-string.js';
import type { Arguments } from '../../logic/redis-commands/model/command.js';
import { bytesIn, rankOfId, type KeyPiece, type Pair, type StreamItem } from './key-piece.js';

/** A transaction stays far below the limits on its effects, each of which repeats the key. */
const TRANSACTION_BYTES = 128 * 1_024;
const EFFECT_BYTES = 16;

const ADDING = { list: 'RPUSH', set: 'SADD', hash: 'HSET', zset: 'ZADD' } as const;

/** Returns transactions, which must run in order. The first piece replaces whatever the key holds. */
export function transactionsOf({ key, part, ttlMs, content }: KeyPiece): readonly Arguments[][] {
  if (content.type === 'string') {
    return [[['SET', key, content.value, ...(ttlMs === undefined ? [] : ['PX', String(ttlMs)])]]];
  }
  const { type } = content;
  const transactions =
    type === 'stream'
      ? chunksOf(key, content.value).map((items) => streamCommands(key, items))
      : chunksOf<ByteString | Pair>(key, content.value).map((items): Arguments[] => {
          const ordered = type === 'zset' ? (items as Pair[]).map(([a, b]) => [b, a]) : items;
          return items.length === 0 ? [] : [[ADDING[type], key, ...ordered.flat()]];
        });
  if (part === 0) {
    const creation = type === 'stream' ? [placeholder(key, '0-1'), ...emptied(key)] : [];
    transactions[0]!.unshift(['DEL', key], ...creation);
  }
  if (ttlMs !== undefined) transactions.at(-1)!.push(['PEXPIRE', key, String(ttlMs)]);
  return transactions.filter((commands) => commands.length > 0);
}

/** Returns at least one chunk. */
function chunksOf<Item>(key: ByteString, items: readonly Item[]): Item[][] {
  const chunks: Item[][] = [[]];
  let sizeBytes = 0;
  for (const item of items) {
    if (sizeBytes >= TRANSACTION_BYTES) {
      chunks.push([]);
      sizeBytes = 0;
    }
    chunks.at(-1)!.push(item);
    sizeBytes += EFFECT_BYTES + key.length + bytesIn(item);
  }
  return chunks;
}

function streamCommands(key: ByteString, items: readonly StreamItem[]): Arguments[] {
  return items.flatMap((item, at): Arguments[] => {
    switch (item.kind) {
      case 'group': {
        const read = ['ENTRIESREAD', String(item.entriesRead ?? -1)];
        return [['XGROUP', 'CREATE', key, item.group, item.lastId, ...read]];
      }
      case 'consumer':
        return [['XGROUP', 'CREATECONSUMER', key, item.group, item.consumer]];
      case 'pending':
        return pendingCommands(key, item, items[at + 1]);
      case 'entry':
        return [['XADD', key, item.id, ...item.fields]];
      case 'counters': {
        // Redis 7.0 lets the last id fall below the highest deleted one, which XSETID here rejects.
        // Lowering the latter changes no lag, because no entry is above the last id.
        const { lastId, entriesAdded, maxDeletedId } = item;
        const deletedId = rankOfId(maxDeletedId) > rankOfId(lastId) ? lastId : maxDeletedId;
        const counters = ['ENTRIESADDED', String(entriesAdded), 'MAXDELETEDID', deletedId];
        return [['XSETID', key, lastId, ...counters]];
      }
    }
  });
}

/**
 * XCLAIM makes only an existing entry pending, but a pending entry may have been deleted. So the
 * pending entries are written while the stream is still empty, each with a placeholder entry that
 * the same transaction removes.
 */
function pendingCommands(
  key: ByteString,
  { group, consumer, id, deliveredMs, deliveryCount }: Extract<StreamItem, { kind: 'pending' }>,
  next: StreamItem | undefined,
): Arguments[] {
  const state = ['TIME', String(deliveredMs), 'RETRYCOUNT', String(deliveryCount)];
  const claim = ['XCLAIM', key, group, consumer, '0', id, ...state, 'FORCE', 'JUSTID'];
  const isContinued = next?.kind === 'pending' && rankOfId(next.id) > rankOfId(id);
  return [placeholder(key, id), claim, ...(isContinued ? [] : emptied(key))];
}

function placeholder(key: ByteString, id: string): Arguments {
  return ['XADD', key, id, '', ''];
}

function emptied(key: ByteString): Arguments[] {
  return [
    ['XTRIM', key, 'MAXLEN', '0'],
    ['XSETID', key, '0-0'],
  ];
}
