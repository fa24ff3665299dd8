/** The commands on hashes. */

import type { ByteString } from '../../codec/byte-string.js';
import type { Hash, HashField } from '../../kv/redis/collections/collection.js';
import {
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
} from '../model/positional.js';
import { CommandError, wrongArity } from '../model/errors.js';
import { OK, type Reply } from '../model/reply.js';
import { addFloats, addIntegers, exactIntegerOf, longDoubleOf } from './common/arithmetic.js';
import { lookupUnits } from './common/costs.js';
import { flattened, mapped, pairsReply } from './common/elements.js';
import { pickMany, pickOne, sampleOf } from './common/sampling.js';
import { scanElements } from './common/scanning.js';

export const HASH_COMMANDS: readonly Command[] = [
  writeCommand('hset', -4, (args, context) => putAll(args, context, 'hset')),
  writeCommand('hmset', -4, (args, context) => {
    putAll(args, context, 'hmset');
    return OK;
  }),
  writeCommand('hsetnx', 4, putIfAbsent),
  writeCommand('hdel', -3, remove),
  writeCommand('hincrby', 4, increment),
  writeCommand('hincrbyfloat', 4, incrementByFloat),
  readCommand('hget', 3, (args, context) => fieldValue(args, context) ?? null),
  readCommand('hexists', 3, (args, context) => Number(fieldValue(args, context) !== undefined)),
  readCommand('hstrlen', 3, (args, context) => fieldValue(args, context)?.length ?? 0),
  readCommand('hmget', -3, getMany),
  readCommand('hlen', 2, (args, { db }) => db.collection(args[1]!, 'hash')?.size ?? 0),
  readCommand('hgetall', 2, getAll),
  readCommand('hkeys', 2, (args, context) => column(args, context, 0)),
  readCommand('hvals', 2, (args, context) => column(args, context, 1)),
  readCommand('hrandfield', -2, randomFields),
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
  context.charge(lookupUnits(field, hash?.size));
  return hash?.get(field);
}

/** Returns the value for the arguments `key field`. */
function fieldValue(args: Arguments, context: Context): ByteString | undefined {
  return lookUp(context, context.db.collection(args[1]!, 'hash'), args[2]!);
}

/** Sets the value for the arguments `key field`. */
function putField(args: Arguments, { db }: Context, value: ByteString): void {
  db.edit(args[1]!, 'hash', { kind: 'hashPut', field: args[2]!, value });
}

/** Returns the number of new fields. */
function putAll(args: Arguments, { db }: Context, name: string): number {
  if (args.length % 2 === 1) throw new CommandError(`ERR ${wrongArity(name)}`);
  const key = args[1]!;
  const oldSize = db.collection(key, 'hash')?.size ?? 0;
  let size = oldSize;
  for (let at = 2; at < args.length; at += 2) {
    size = db.edit(key, 'hash', { kind: 'hashPut', field: args[at]!, value: args[at + 1]! }).size;
  }
  return size - oldSize;
}

function putIfAbsent(args: Arguments, context: Context): Reply {
  if (fieldValue(args, context) !== undefined) return 0;
  putField(args, context, args[3]!);
  return 1;
}

function remove(args: Arguments, context: Context): Reply {
  const key = args[1]!;
  let hash = context.db.collection(key, 'hash');
  let count = 0;
  for (let at = 2; at < args.length; at++) {
    const field = args[at]!;
    if (lookUp(context, hash, field) === undefined) continue;
    hash = context.db.edit(key, 'hash', { kind: 'hashRemove', field });
    count += 1;
  }
  return count;
}

function increment(args: Arguments, context: Context): Reply {
  const by = exactIntegerOf(args[3]!);
  const old = exactIntegerOf(fieldValue(args, context) ?? '0', 'ERR hash value is not an integer');
  const sum = addIntegers(old, by);
  putField(args, context, String(sum));
  return sum;
}

function incrementByFloat(args: Arguments, context: Context): Reply {
  const by = longDoubleOf(context, args[3]!);
  if (by === 'infinite') throw new CommandError('ERR value is NaN or Infinity');
  const old = fieldValue(args, context) ?? '0';
  const sum = addFloats(longDoubleOf(context, old, 'ERR hash value is not a float'), by);
  putField(args, context, sum);
  return sum;
}

function getMany(args: Arguments, context: Context): Reply {
  const hash = context.db.collection(args[1]!, 'hash');
  const values: Reply[] = [];
  for (let at = 2; at < args.length; at++) {
    const value = lookUp(context, hash, args[at]!);
    // A repeated field can make the reply far larger than the hash.
    if (value !== undefined) context.allocate(value.length);
    values.push(value ?? null);
  }
  return context.items('array', values.length, values);
}

function getAll(args: Arguments, context: Context): Reply {
  const hash = context.db.collection(args[1]!, 'hash');
  if (hash === undefined) return { kind: 'map', items: [] };
  return context.items('map', 2 * hash.size, flattened(hash.entries()));
}

function column(args: Arguments, context: Context, index: 0 | 1): Reply {
  const hash = context.db.collection(args[1]!, 'hash');
  if (hash === undefined) return [];
  const strings = mapped(hash.entries(), (pair) => pair[index]);
  return context.items('array', hash.size, strings);
}

function randomFields(args: Arguments, context: Context): Reply {
  const sample = args.length > 2 ? sampleOf(args, 'withvalues') : undefined;
  const hash = context.db.collection(args[1]!, 'hash');
  if (sample === undefined) return hash === undefined ? null : pickOne(context, hash)[0];
  if (hash === undefined) return [];
  const { count, wantsPairs } = sample;
  const sizeOf = ([field, value]: HashField) => field.length + (wantsPairs ? value.length : 0);
  const pairs = pickMany(context, hash, count, sizeOf);
  if (wantsPairs) return pairsReply(context, pairs.length, pairs);
  const fields = mapped(pairs, ([field]) => field);
  return context.items('array', pairs.length, fields);
}
