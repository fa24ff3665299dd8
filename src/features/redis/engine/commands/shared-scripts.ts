/**
 * The bodies of scripts that gateways share through the hidden database, so that a script which was
 * loaded through one runs through another.
 *
 * Bodies are stored in hashes, under the fields `SHA1 PIECE OWNER`. The leader computes the SHA-1 and
 * takes the owner from the caller's rights, so no user can plant or find another's script (G40).
 * Each pool has two generations: when the young one is full, it replaces the old one. Scripts from
 * EVAL have a pool of their own, because some programs generate a new one for every call.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { SUBSCRIPTIONS_DATABASE } from '../../../../core/store/kv/model/format-constants.ts';
import { keyOfPrefixes } from '../../../../core/store/kv/model/prefixes.ts';
import type { Hash } from '../../../../core/store/kv/redis/collections/collection.ts';
import { HIDDEN } from '../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { hiddenCommand, type Command, type Context } from '../model/command.ts';
import { DiscardError } from '../model/errors.ts';
import type { Reply } from '../model/reply.ts';
import { keptStateOf } from '../scripting/kept-state.ts';
import { sha1Hex } from '../scripting/sha1.ts';

const MiB = 1_024 * 1_024;
export const MAX_SHARED_SCRIPT_BYTES = 4 * MiB;
/** A larger value would need feature level 5. */
const PIECE_BYTES = MiB;
/** The size of one generation of each pool. */
export const POOLS = {
  loaded: { maxBytes: 4 * MiB, maxCount: 10_000 },
  evaluated: { maxBytes: 2 * MiB, maxCount: 1_000 },
} as const;
const POOL_NAMES = ['loaded', 'evaluated'] as const;
const KEYS = POOL_NAMES.flatMap((pool) => [`scripts ${pool} young`, `scripts ${pool} old`]);
/** A hash with the number of flushes of each owner. */
const FLUSHES = 'scripts flushes';
/** The length of `SHA1 PIECE `. */
const OWNER_OFFSET = 43;
const FIELD_WORK = 20;

export type ScriptPool = (typeof POOL_NAMES)[number];

/** The own clients of all gateways with the same prefixes are one owner. */
function ownerOf({ user, rights }: Context): ByteString {
  return `${user} ${keyOfPrefixes(rights.prefixes)}`;
}

function fieldOf(sha1: ByteString, piece: number, context: Context): ByteString {
  return `${sha1} ${piece} ${ownerOf(context)}`;
}

function hashAt(key: ByteString, context: Context): Hash | undefined {
  return context.database(SUBSCRIPTIONS_DATABASE).collection(key, 'hash');
}

function generationsOf(context: Context): Hash[] {
  return KEYS.flatMap((key) => hashAt(key, context) ?? []);
}

function flushCountOf(context: Context): number {
  return Number(hashAt(FLUSHES, context)?.get(ownerOf(context)) ?? 0);
}

function share(args: ArgumentCursor, context: Context): Reply {
  const pool = args.oneOf(POOL_NAMES);
  const body = args.next();
  if (body.length > MAX_SHARED_SCRIPT_BYTES) throw new DiscardError('ERR the script is too large');
  const sha1 = sha1Hex(body, context);
  const db = context.database(SUBSCRIPTIONS_DATABASE);
  const key = `scripts ${pool} young`;
  const young = hashAt(key, context);
  if (young?.get(fieldOf(sha1, 0, context)) !== undefined) return flushCountOf(context);
  const { maxBytes, maxCount } = POOLS[pool];
  if (young !== undefined && (young.size >= maxCount || young.sizeBytes + body.length > maxBytes)) {
    db.copy(key, db, `scripts ${pool} old`);
    db.delete(key);
  }
  for (let piece = 0; piece === 0 || piece * PIECE_BYTES < body.length; piece++) {
    const value = body.slice(piece * PIECE_BYTES, (piece + 1) * PIECE_BYTES);
    db.edit(key, 'hash', { kind: 'hashPut', field: fieldOf(sha1, piece, context), value });
  }
  return flushCountOf(context);
}

function flush(_args: ArgumentCursor, context: Context): Reply {
  const db = context.database(SUBSCRIPTIONS_DATABASE);
  const owner = ownerOf(context);
  for (const key of KEYS) {
    const hash = hashAt(key, context);
    context.charge(FIELD_WORK * (hash?.size ?? 0));
    const own = [...(hash?.entries() ?? [])].filter(
      ([field]) => field.slice(OWNER_OFFSET) === owner,
    );
    for (const [field] of own) db.edit(key, 'hash', { kind: 'hashRemove', field });
  }
  keptStateOf(context.node).resetCjson(context.rights, 'scripts');
  const count = flushCountOf(context) + 1;
  db.edit(FLUSHES, 'hash', { kind: 'hashPut', field: owner, value: String(count) });
  return count;
}

function has(args: ArgumentCursor, context: Context): Reply {
  const generations = generationsOf(context);
  context.charge(FIELD_WORK * KEYS.length * args.left);
  const fields = args.rest().map((sha1) => fieldOf(sha1, 0, context));
  return fields
    .map((field) => Number(generations.some((hash) => hash.get(field) !== undefined)))
    .join('');
}

function fetch(args: ArgumentCursor, context: Context): Reply {
  const sha1 = args.next();
  for (const hash of generationsOf(context)) {
    const pieces: ByteString[] = [];
    for (let piece; (piece = hash.get(fieldOf(sha1, pieces.length, context))) !== undefined;) {
      context.charge(piece.length >> 4);
      pieces.push(piece);
    }
    if (pieces.length > 0) return pieces.join('');
  }
  return null;
}

export const SHARED_SCRIPT_SERVICES: readonly Command[] = [
  hiddenCommand(HIDDEN.shareScript, share),
  hiddenCommand(HIDDEN.flushScripts, flush),
  hiddenCommand(HIDDEN.countScriptFlushes, (_args, context) => flushCountOf(context)),
  hiddenCommand(HIDDEN.hasScripts, has),
  hiddenCommand(HIDDEN.fetchScript, fetch),
];
