/** The commands on hashes. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { ENDLESS, NO_EXPIRY, type Lifetime } from '../../../../core/store/kv/model/expiry.ts';
import type {
  Hash,
  HashEdit,
  HashField,
} from '../../../../core/store/kv/redis/collections/collection.ts';
import { lifetimeOfField } from '../../../../core/store/kv/redis/model/values.ts';
import { FLAT_HASH } from '../../../../core/store/kv/redis/collections/hash.ts';
import { isSmall, itemOf } from '../../../../core/store/kv/redis/collections/leaf.ts';
import type { ArgumentCursor } from '../model/argument-cursor.ts';
import {
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
} from '../model/command.ts';
import { CommandError, wrongArity } from '../model/errors.ts';
import { OK, type Reply } from '../model/reply.ts';
import { addFloats, addIntegers, exactIntegerOf, longDoubleOf } from './common/arithmetic.ts';
import { lookupWork, withoutEnded } from './common/costs.ts';
import { flattened, mapped, pairsReply } from './common/elements.ts';
import { removeNamed } from './common/events.ts';
import { pickMany, pickOne, sampleOf } from './common/sampling.ts';
import { scanElements } from './common/scanning.ts';

const PACKED_FIELD_WORK = 50;

export const HASH_COMMANDS: readonly Command[] = [
  // HSET key field value [field value ...]
  writeCommand('hset', -4, (args, context) => putAll(args, context, 'hset'), {
    hints: ['fast', 'denyoom', 'RW update'],
  }),
  // HMSET key field value [field value ...]
  writeCommand(
    'hmset',
    -4,
    (args, context) => {
      putAll(args, context, 'hmset');
      return OK;
    },
    { hints: ['fast', 'denyoom', 'RW update'] },
  ),
  writeCommand('hsetnx', 4, putIfAbsent, { hints: ['fast', 'denyoom', 'RW insert'] }),
  writeCommand('hdel', -3, remove, { hints: ['fast', 'RW delete'] }),
  writeCommand('hincrby', 4, increment, { hints: ['fast', 'denyoom'] }),
  writeCommand('hincrbyfloat', 4, incrementByFloat, { hints: ['fast', 'denyoom'] }),
  // HGET key field
  readCommand('hget', 3, (args, context) => valueOf(context, args.next(), args.next()) ?? null, {
    hints: ['fast'],
  }),
  // HEXISTS key field
  readCommand(
    'hexists',
    3,
    (args, context) => Number(valueOf(context, args.next(), args.next()) !== undefined),
    { hints: ['fast', 'RO'] },
  ),
  // HSTRLEN key field
  readCommand(
    'hstrlen',
    3,
    (args, context) => valueOf(context, args.next(), args.next())?.length ?? 0,
    { hints: ['fast', 'RO'] },
  ),
  readCommand('hmget', -3, getMany, { hints: ['fast'] }),
  // HLEN key
  readCommand('hlen', 2, (args, { db }) => db.collection(args.next(), 'hash')?.size ?? 0, {
    hints: ['fast', 'RO'],
  }),
  readCommand('hgetall', 2, getAll),
  // HKEYS key
  readCommand('hkeys', 2, (args, context) => column(context, args.next(), 0)),
  // HVALS key
  readCommand('hvals', 2, (args, context) => column(context, args.next(), 1)),
  readCommand('hrandfield', -2, randomFields),
  // HSCAN key cursor [MATCH pattern] [COUNT count] [NOVALUES]
  readCommand('hscan', -3, (args, context) =>
    scanElements(
      args,
      context,
      (key) => context.db.collection(key, 'hash'),
      (pair) => pair,
    ),
  ),
];

function lookUp(
  context: Context,
  hash: Hash | undefined,
  field: ByteString,
): ByteString | undefined {
  context.charge(lookupWork(field, hash?.size));
  return hash?.get(field);
}

export function valueOf(
  context: Context,
  key: ByteString,
  field: ByteString,
): ByteString | undefined {
  return lookUp(context, context.db.collection(key, 'hash'), field);
}

export function putField(
  { db }: Context,
  key: ByteString,
  field: ByteString,
  value: ByteString,
  lifetime: Lifetime | 'keep' = ENDLESS,
): Hash {
  const { expiry, unixMs } =
    lifetime === 'keep' ? lifetimeOfField(db.collection(key, 'hash'), field) : lifetime;
  if (expiry === NO_EXPIRY) return db.edit(key, 'hash', { kind: 'hashPut', field, value });
  return db.edit(key, 'hash', { kind: 'hashPutExpiring', field, value, expiry, unixMs });
}

function wholeHash(context: Context, key: ByteString): Hash | undefined {
  const hash = context.db.collection(key, 'hash');
  return hash && withoutEnded(context, hash);
}

/** Returns the fields of an HSET as a small leaf, if it has several and they fit one. */
function packedFields(command: Arguments, context: Context): ByteString | undefined {
  const size = command.length / 2 - 1;
  if (size < 2) return undefined;
  let [leaf, contentBytes] = ['', 0];
  for (let at = 2; at < command.length; at += 2) {
    const item = itemOf(command[at]!, command[at + 1]);
    contentBytes += item.name.length + item.value.length;
    if (!isSmall(size, contentBytes)) return undefined;
    leaf += FLAT_HASH.encode(item);
  }
  context.charge(size * PACKED_FIELD_WORK);
  return leaf;
}

/** Returns the number of new fields. */
function putAll(args: ArgumentCursor, context: Context, name: string): number {
  const key = args.next();
  if (args.left % 2 === 1) throw new CommandError(`ERR ${wrongArity(name)}`);
  const oldSize = context.db.collection(key, 'hash')?.size ?? 0;
  const value = oldSize === 0 ? packedFields(args.all, context) : undefined;
  const edits: HashEdit[] = [];
  if (value !== undefined) edits.push({ kind: 'hashPutAll', value });
  else
    while (args.hasNext()) edits.push({ kind: 'hashPut', field: args.next(), value: args.next() });
  const size = context.db.editAll(key, 'hash', edits);
  context.notify('hash', 'hset', key);
  return size - oldSize;
}

/** HSETNX key field value */
function putIfAbsent(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const field = args.next();
  if (valueOf(context, key, field) !== undefined) return 0;
  putField(context, key, field, args.next());
  context.notify('hash', 'hset', key);
  return 1;
}

/** HDEL key field [field ...] */
function remove(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const hash = context.db.collection(key, 'hash');
  const fields = args.rest().filter((field) => lookUp(context, hash, field) !== undefined);
  return removeNamed(context, 'hash', 'hdel', key, fields);
}

/** HINCRBY key field increment */
function increment(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const field = args.next();
  const by = exactIntegerOf(args.next());
  const old = valueOf(context, key, field) ?? '0';
  const sum = addIntegers(exactIntegerOf(old, 'ERR hash value is not an integer'), by);
  putField(context, key, field, String(sum), 'keep');
  context.notify('hash', 'hincrby', key);
  return sum;
}

/** HINCRBYFLOAT key field increment */
function incrementByFloat(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const field = args.next();
  const by = longDoubleOf(context, args.next());
  if (by === 'infinite') throw new CommandError('ERR value is NaN or Infinity');
  const old = valueOf(context, key, field) ?? '0';
  const sum = addFloats(longDoubleOf(context, old, 'ERR hash value is not a float'), by);
  putField(context, key, field, sum, 'keep');
  context.notify('hash', 'hincrbyfloat', key);
  return sum;
}

/** HMGET key field [field ...] */
function getMany(args: ArgumentCursor, context: Context): Reply {
  const hash = context.db.collection(args.next(), 'hash');
  const values: Reply[] = [];
  while (args.hasNext()) {
    const value = lookUp(context, hash, args.next());
    // A repeated field can make the reply far larger than the hash.
    if (value !== undefined) context.allocate(value.length);
    values.push(value ?? null);
  }
  return context.items('array', values.length, values);
}

/** HGETALL key */
function getAll(args: ArgumentCursor, context: Context): Reply {
  const hash = wholeHash(context, args.next());
  if (hash === undefined) return { kind: 'map', items: [] };
  return context.items('map', 2 * hash.size, flattened(hash.entries()));
}

function column(context: Context, key: ByteString, index: 0 | 1): Reply {
  const hash = wholeHash(context, key);
  if (hash === undefined) return [];
  const strings = mapped(hash.entries(), (pair) => pair[index]);
  return context.items('array', hash.size, strings);
}

/** HRANDFIELD key [count [WITHVALUES]] */
function randomFields(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const sample = sampleOf(args, 'withvalues');
  const hash = wholeHash(context, key);
  if (sample === undefined) return hash === undefined ? null : pickOne(context, hash)[0];
  if (hash === undefined) return [];
  const { count, wantsPairs } = sample;
  const sizeOf = ([field, value]: HashField) => field.length + (wantsPairs ? value.length : 0);
  const pairs = pickMany(context, hash, count, sizeOf);
  if (wantsPairs) return pairsReply(context, pairs.length, pairs);
  const fields = mapped(pairs, ([field]) => field);
  return context.items('array', pairs.length, fields);
}
