/** The commands that read, count, copy and remove a range of a sorted set. */

import type { ScoredMember } from '../../../kv/redis/collections/collection.js';
import { integerOf, optionOf } from '../../model/arguments.js';
import {
  readCommand,
  TWO_KEYS,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
} from '../../model/positional.js';
import { CommandError, syntaxError } from '../../model/errors.js';
import type { Reply } from '../../model/reply.js';
import { reserveItems } from '../common/costs.js';
import { intervalOf, type Order } from './intervals.js';
import { membersReply, removeRanks, storeMembers } from './scored-members.js';

/** What a command's name determines. Its options may choose what is undefined here. */
interface Form {
  readonly order: Order | undefined;
  readonly isReversed: boolean | undefined;
  readonly stores: boolean;
}

interface Query {
  readonly order: Order;
  readonly isReversed: boolean;
  readonly hasScores: boolean;
  readonly offset: number;
  /** A negative limit means none. */
  readonly limit: number;
}

interface Selection {
  readonly count: number;
  readonly members: Iterable<ScoredMember>;
}

const STORE_FORM: Form = { order: undefined, isReversed: undefined, stores: true };

export const SORTED_SET_RANGE_COMMANDS: readonly Command[] = [
  rangeCommand('zrange', undefined, undefined),
  rangeCommand('zrevrange', 'rank', true),
  rangeCommand('zrangebyscore', 'score', false),
  rangeCommand('zrevrangebyscore', 'score', true),
  rangeCommand('zrangebylex', 'lex', false),
  rangeCommand('zrevrangebylex', 'lex', true),
  writeCommand('zrangestore', -5, storeRange, { keys: TWO_KEYS }),
  countCommand('zcount', 'score'),
  countCommand('zlexcount', 'lex'),
  removeCommand('zremrangebyrank', 'rank'),
  removeCommand('zremrangebyscore', 'score'),
  removeCommand('zremrangebylex', 'lex'),
];

function rangeCommand(name: string, order: Form['order'], isReversed: Form['isReversed']): Command {
  const form: Form = { order, isReversed, stores: false };
  return readCommand(name, -4, (args, context) => {
    const query = queryOf(args, form);
    const { count, members } = select(args, 1, query, context);
    return count === 0 ? [] : membersReply(context, count, members, query.hasScores);
  });
}

function storeRange(args: Arguments, context: Context): Reply {
  const { count, members } = select(args, 2, queryOf(args, STORE_FORM), context);
  reserveItems(context, count);
  return storeMembers(context.db, args[1]!, [...members]);
}

function countCommand(name: string, order: Order): Command {
  return readCommand(name, 4, (args, context) => {
    const interval = intervalOf(context, order, args[2]!, args[3]!);
    const zset = context.db.collection(args[1]!, 'zset');
    if (zset === undefined) return 0;
    const { from, to } = interval(zset);
    return to - from;
  });
}

function removeCommand(name: string, order: Order): Command {
  return writeCommand(name, 4, (args, context) => {
    const interval = intervalOf(context, order, args[2]!, args[3]!);
    const zset = context.db.collection(args[1]!, 'zset');
    if (zset === undefined) return 0;
    const ranks = interval(zset);
    removeRanks(context, args[1]!, zset, ranks);
    return ranks.to - ranks.from;
  });
}

function queryOf(args: Arguments, form: Form): Query {
  let { order, isReversed } = form;
  let hasScores = false;
  let offset = 0;
  let limit = -1;
  for (let at = form.stores ? 5 : 4; at < args.length; at++) {
    const option = optionOf(args[at]);
    if (option === 'withscores' && !form.stores) hasScores = true;
    else if (option === 'limit' && at + 2 < args.length) {
      offset = integerOf(args[++at]!);
      limit = integerOf(args[++at]!);
    } else if (option === 'rev' && isReversed === undefined) isReversed = true;
    else if (option === 'byscore' && order === undefined) order = 'score';
    else if (option === 'bylex' && order === undefined) order = 'lex';
    else throw syntaxError();
  }
  order ??= 'rank';
  if (order === 'rank' && limit !== -1) {
    throw new CommandError(
      'ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX',
    );
  }
  if (order === 'lex' && hasScores) {
    throw new CommandError('ERR syntax error, WITHSCORES not supported in combination with BYLEX');
  }
  return { order, isReversed: isReversed ?? false, hasScores, offset, limit };
}

/** The key is the argument at `keyAt`, and the two ends of the range follow it. */
function select(args: Arguments, keyAt: number, query: Query, context: Context): Selection {
  const { order, isReversed, offset, limit } = query;
  const isMaxFirst = isReversed && order !== 'rank';
  const min = args[keyAt + (isMaxFirst ? 2 : 1)]!;
  const max = args[keyAt + (isMaxFirst ? 1 : 2)]!;
  const interval = intervalOf(context, order, min, max);
  const zset = context.db.collection(args[keyAt]!, 'zset');
  if (zset === undefined) return { count: 0, members: [] };
  const { from, to } = interval(zset);
  // The members of the result follow `skipped` others, counted in the direction of the query.
  let skipped = from;
  let count = to - from;
  if (order !== 'rank') {
    skipped = (isReversed ? zset.size - to : from) + offset;
    count = offset < 0 ? 0 : Math.min(count - offset, limit < 0 ? Infinity : limit);
  }
  if (count <= 0) return { count: 0, members: [] };
  const first = isReversed ? zset.size - skipped - count : skipped;
  return { count, members: zset.range(first, first + count, isReversed) };
}
