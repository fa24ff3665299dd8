/** The commands that take the lowest or highest members of a sorted set, with and without blocking. */

import type { ByteString } from '../../../codec/byte-string.js';
import type { SortedSet } from '../../../kv/redis/collections/collection.js';
import { countOf, optionOf } from '../../model/arguments.js';
import {
  NO_KEYS,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
} from '../../model/positional.js';
import { syntaxError } from '../../model/errors.js';
import { NULL_ARRAY, type Reply } from '../../model/reply.js';
import {
  BLOCKS_ON_KEYS,
  firstReady,
  multiPopOf,
  timeoutOf,
  type MultiPop,
} from '../common/blocking.js';
import { reserveItems } from '../common/costs.js';
import { pairsReply } from '../common/elements.js';
import { pairOf, removeRanks, SCORE_UNITS } from './scored-members.js';

type End = 'min' | 'max';

export const SORTED_SET_POP_COMMANDS: readonly Command[] = [
  popCommand('zpopmin', 'min'),
  popCommand('zpopmax', 'max'),
  blockingPopCommand('bzpopmin', 'min'),
  blockingPopCommand('bzpopmax', 'max'),
  writeCommand('zmpop', -4, multiPop, { keys: NO_KEYS }),
  writeCommand('bzmpop', -5, blockingMultiPop, { keys: NO_KEYS, mayBlock: true }),
];

function endOf(bytes: ByteString): End {
  const end = optionOf(bytes);
  if (end !== 'min' && end !== 'max') throw syntaxError();
  return end;
}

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
  reserveItems(context, count, SCORE_UNITS);
  const pairs =
    count === 1
      ? [pairOf(zset.at(rank))]
      : Array.from(zset.range(rank, rank + count, end === 'max'), pairOf);
  removeRanks(context, key, zset, { from: rank, to: rank + count });
  return pairs;
}

function popCommand(name: string, end: End): Command {
  return writeCommand(name, -2, (args, context) => {
    if (args.length > 3) throw syntaxError();
    const count = args.length === 3 ? countOf(args[2]!) : 1;
    const zset = context.db.collection(args[1]!, 'zset');
    if (zset === undefined || count === 0) return [];
    const pairs = pop(context, args[1]!, zset, end, count);
    return args.length === 3 ? pairsReply(context, pairs.length, pairs) : pairs[0]!;
  });
}

function blockingPopCommand(name: string, end: End): Command {
  const run = (args: Arguments, context: Context): Reply => {
    const timeoutMs = timeoutOf(args.at(-1)!, context);
    const keys = args.slice(1, -1);
    const ready = firstReady(context, keys, 'zset');
    if (ready === undefined) return context.block({ keys, timeoutMs }, NULL_ARRAY);
    return [ready.key, ...pop(context, ready.key, ready.collection, end, 1)[0]!];
  };
  return writeCommand(name, -3, run, BLOCKS_ON_KEYS);
}

function multiPop(args: Arguments, context: Context): Reply {
  return popFromFirst(context, multiPopOf(args, 1, endOf)) ?? NULL_ARRAY;
}

function blockingMultiPop(args: Arguments, context: Context): Reply {
  const request = multiPopOf(args, 2, endOf);
  const wait = { keys: request.keys, timeoutMs: timeoutOf(args[1]!, context) };
  return popFromFirst(context, request) ?? context.block(wait, NULL_ARRAY);
}

function popFromFirst(context: Context, { keys, end, count }: MultiPop<End>): Reply | undefined {
  const ready = firstReady(context, keys, 'zset');
  return ready && [ready.key, pop(context, ready.key, ready.collection, end, count)];
}
