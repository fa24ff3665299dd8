/** The commands that take the lowest or highest members of a sorted set, with and without blocking. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { SortedSet } from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { countOf } from '../../model/arguments.ts';
import { countedKeys, writeCommand, type Command, type Context } from '../../model/command.ts';
import { SCORE_WORK } from '../../model/double.ts';
import { syntaxError } from '../../model/errors.ts';
import { NULL_ARRAY, type Reply } from '../../model/reply.ts';
import {
  BLOCKS_ON_KEYS,
  firstReady,
  multiPopOf,
  timeoutOf,
  type MultiPop,
} from '../common/blocking.ts';
import { reserveItems } from '../common/costs.ts';
import { pairsReply } from '../common/elements.ts';
import { pairOf, removeRanks } from './scored-members.ts';

const ENDS = ['min', 'max'] as const;
type End = (typeof ENDS)[number];

export const SORTED_SET_POP_COMMANDS: readonly Command[] = [
  popCommand('zpopmin', 'min'),
  popCommand('zpopmax', 'max'),
  blockingPopCommand('bzpopmin', 'min'),
  blockingPopCommand('bzpopmax', 'max'),
  writeCommand('zmpop', -4, multiPop, { ...countedKeys(1), hints: ['RW access delete'] }),
  writeCommand('bzmpop', -5, blockingMultiPop, {
    ...countedKeys(2),
    mayBlock: true,
    waitsFor: 'member',
    hints: ['RW access delete'],
  }),
];

/** Returns each member with its score. The limit is at least 1. */
function pop(
  context: Context,
  key: ByteString,
  zset: SortedSet,
  end: End,
  limit: number,
): (readonly [Reply, Reply])[] {
  const count = Math.min(limit, zset.size);
  const rank = end === 'min' ? 0 : zset.size - count;
  reserveItems(context, count, SCORE_WORK);
  const pairs =
    count === 1
      ? [pairOf(zset.at(rank))]
      : Array.from(zset.range(rank, rank + count, end === 'max'), pairOf);
  removeRanks(context, end === 'min' ? 'zpopmin' : 'zpopmax', key, zset, {
    from: rank,
    to: rank + count,
  });
  return pairs;
}

/** ZPOPMIN key [count], and likewise ZPOPMAX */
function popCommand(name: string, end: End): Command {
  return writeCommand(
    name,
    -2,
    (args, context) => {
      if (args.left > 2) throw syntaxError();
      const key = args.next();
      const hasCount = args.hasNext();
      const count = hasCount ? countOf(args.next()) : 1;
      const zset = context.db.collection(key, 'zset');
      if (zset === undefined || count === 0) return [];
      const pairs = pop(context, key, zset, end, count);
      return hasCount ? pairsReply(context, pairs.length, pairs) : pairs[0]!;
    },
    { hints: ['fast', 'RW access delete'] },
  );
}

/** BZPOPMIN key [key ...] timeout, and likewise BZPOPMAX */
function blockingPopCommand(name: string, end: End): Command {
  const run = (args: ArgumentCursor, context: Context): Reply => {
    const keys = args.take(args.left - 1);
    const timeoutMs = timeoutOf(args.next(), context);
    const ready = firstReady(context, keys, 'zset');
    if (ready === undefined) return context.block({ keys, timeoutMs }, NULL_ARRAY);
    return [ready.key, ...pop(context, ready.key, ready.collection, end, 1)[0]!];
  };
  return writeCommand(name, -3, run, {
    ...BLOCKS_ON_KEYS,
    waitsFor: 'member',
    hints: ['fast', 'RW access delete'],
  });
}

/** ZMPOP numkeys key [key ...] (MIN | MAX) [COUNT count] */
function multiPop(args: ArgumentCursor, context: Context): Reply {
  return popFromFirst(context, multiPopOf(args, ENDS)) ?? NULL_ARRAY;
}

/** BZMPOP timeout numkeys key [key ...] (MIN | MAX) [COUNT count] */
function blockingMultiPop(args: ArgumentCursor, context: Context): Reply {
  const timeout = args.next();
  const request = multiPopOf(args, ENDS);
  const wait = { keys: request.keys, timeoutMs: timeoutOf(timeout, context) };
  return popFromFirst(context, request) ?? context.block(wait, NULL_ARRAY);
}

function popFromFirst(context: Context, { keys, end, count }: MultiPop<End>): Reply | undefined {
  const ready = firstReady(context, keys, 'zset');
  return ready && [ready.key, pop(context, ready.key, ready.collection, end, count)];
}
