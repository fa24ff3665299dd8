/** Turns a piece of a key into the Redis commands that write it. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_FIELD_UNIX_MS } from '../../../core/store/kv/model/format-constants.ts';
import { HIDDEN } from '../../redis/engine/batch/hidden-commands.ts';
import type { Arguments } from '../../redis/engine/model/command.ts';
import {
  bytesIn,
  rankOfId,
  type Content,
  type Field,
  type KeyPiece,
  type KeyPlace,
  type PackedKey,
  type Pair,
  type StreamItem,
  type Times,
} from '../../redis/key-readers/key-piece.ts';
import { leavesOf } from './packed-key.ts';

export interface WriteMode {
  /** Leaves the keys alone that the cluster has. */
  readonly keepsExisting: boolean;
}

/** A transaction stays far below the limits on its effects, each of which repeats the key. */
const TRANSACTION_BYTES = 128 * 1_024;
const EFFECT_BYTES = 16;
/** A relative time near the limit would exceed it at the leader. */
const DAY_MS = 86_400_000;
const LATEST: Times = { ttlMs: undefined, expiresAtMs: MAX_FIELD_UNIX_MS };

const ADDING = { list: 'RPUSH', set: 'SADD', hash: 'HSET', zset: 'ZADD' } as const;

/**
 * Returns the commands that replace a key by these pieces, which are all that it has. With
 * `keepsExisting`, a string is stored only if its key is missing.
 */
export function commandsOf(pieces: readonly KeyPiece[], { keepsExisting }: WriteMode): Arguments[] {
  const last = pieces.at(-1)!;
  const { key, content } = last;
  if (content.type === 'string') {
    const set = ['SET', key, content.value];
    const expiry = expiryOf(last);
    if (expiry !== undefined) set.push(expiry.option, expiry.time);
    if (keepsExisting) set.push('NX');
    return [set];
  }
  const commands: Arguments[] = [];
  for (const piece of pieces)
    for (const args of contentCommands(key, piece.content, piece.part === 0)) commands.push(args);
  commands.push(...expiryCommands(last));
  return commands;
}

/** Like `commandsOf`, for a packed value that replaces an existing key. */
export function commandsOfPacked(packed: PackedKey): Arguments[] {
  const { key, type, leaf } = packed;
  return [HIDDEN.load.encode([key, type, 'new', leaf]), ...expiryCommands(packed)];
}

/**
 * Returns the transactions that add a piece of a collection to `key`, without its expiry. They must
 * run in order. The first piece replaces whatever the key holds.
 */
export function transactionsOf(
  { part, content }: KeyPiece,
  key: ByteString,
): readonly Arguments[][] {
  const transactions = chunksOf(key, content.value as readonly unknown[]).map((value, at) =>
    contentCommands(key, { type: content.type, value } as Content, part === 0 && at === 0),
  );
  return transactions.filter((commands) => commands.length > 0);
}

/** Estimates the bytes that writing this piece of a collection adds to the log. Each effect repeats the key. */
export function effectBytesOf({ key, content }: KeyPiece): number {
  return content.value.length * (EFFECT_BYTES + key.length) + bytesIn(content.value);
}

/** The time of a piece's expiry, with the command and the option of SET that take it. */
export function expiryOf({ ttlMs, expiresAtMs }: Times) {
  if (expiresAtMs !== undefined)
    return { command: 'PEXPIREAT', option: 'PXAT', time: String(expiresAtMs) };
  return ttlMs === undefined
    ? undefined
    : { command: 'PEXPIRE', option: 'PX', time: String(ttlMs) };
}

export function expiryCommands(piece: KeyPlace & Times): Arguments[] {
  const expiry = expiryOf(piece);
  return expiry === undefined ? [] : [[expiry.command, piece.key, expiry.time]];
}

function contentCommands(key: ByteString, content: Content, isFirst: boolean): Arguments[] {
  const leaves = leavesOf(content);
  // A larger hash has an index, which a node must build field by field.
  if (leaves === undefined || (content.type === 'hash' && (leaves.length > 1 || !isFirst)))
    return (isFirst ? creation(key, content) : []).concat(additions(key, content));
  return leaves.map((leaf, at) =>
    HIDDEN.load.encode([key, content.type, isFirst && at === 0 ? 'new' : 'more', leaf]),
  );
}

function creation(key: ByteString, { type }: Content): Arguments[] {
  return type === 'stream'
    ? [['DEL', key], placeholder(key, '0-1'), ...emptied(key)]
    : [['DEL', key]];
}

/** A page of a scan can be empty. */
function additions(key: ByteString, { type, value }: Content): Arguments[] {
  if (type === 'stream') return streamCommands(key, value);
  if (type === 'string' || value.length === 0) return [];
  const args: ByteString[] = [ADDING[type], key];
  for (const item of value as readonly (ByteString | Pair)[]) {
    if (typeof item === 'string') args.push(item);
    else if (type === 'zset') args.push(item[1], item[0]);
    else args.push(item[0], item[1]);
  }
  return type === 'hash' ? [args, ...fieldExpiryCommands(key, value)] : [args];
}

/** Valkey and edited files can have later times than the commands accept. */
function fieldExpiryCommands(key: ByteString, fields: readonly Field[]): Arguments[] {
  const commands: Arguments[] = [];
  for (const [name, , times] of fields) {
    if (times === undefined) continue;
    const isTooLate = (times.expiresAtMs ?? Date.now() + times.ttlMs!) > MAX_FIELD_UNIX_MS - DAY_MS;
    const { command, time } = expiryOf(isTooLate ? LATEST : times)!;
    commands.push([`H${command}`, key, time, 'FIELDS', '1', name]);
  }
  return commands;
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
