/** The commands that read, count, copy and remove a range of a sorted set. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type {
  ScoredMember,
  SortedSet,
} from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerOf } from '../../model/arguments.ts';
import {
  readCommand,
  TWO_KEYS,
  writeCommand,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import { parseBound } from '../../model/double.ts';
import { CommandError, syntaxError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { reserveItems, lookupWork } from '../common/costs.ts';
import { EMPTY_SPAN, spanOf, type Span } from '../common/elements.ts';
import { membersReply, removeRanks, storeMembers } from './scored-members.ts';

/** What a command's name determines. Its options may choose what is undefined here. */
interface Form {
  readonly order: Order | undefined;
  readonly isReversed: boolean | undefined;
  readonly stores: boolean;
}

interface Query {
  readonly key: ByteString;
  readonly min: ByteString;
  readonly max: ByteString;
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
  // ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]
  rangeCommand('zrange', undefined, undefined),
  // ZREVRANGE key start stop [WITHSCORES]
  rangeCommand('zrevrange', 'rank', true),
  // ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count]
  rangeCommand('zrangebyscore', 'score', false),
  // ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count]
  rangeCommand('zrevrangebyscore', 'score', true),
  // ZRANGEBYLEX key min max [LIMIT offset count]
  rangeCommand('zrangebylex', 'lex', false),
  // ZREVRANGEBYLEX key max min [LIMIT offset count]
  rangeCommand('zrevrangebylex', 'lex', true),
  writeCommand('zrangestore', -5, storeRange, {
    keys: TWO_KEYS,
    hints: ['denyoom', 'OW update', 'RO access'],
  }),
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
    const { count, members } = select(query, context);
    return count === 0 ? [] : membersReply(context, count, members, query.hasScores);
  });
}

/** ZRANGESTORE destination source start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] */
function storeRange(args: ArgumentCursor, context: Context): Reply {
  const target = args.next();
  const { count, members } = select(queryOf(args, STORE_FORM), context);
  reserveItems(context, count);
  return storeMembers(context, 'zrangestore', target, [...members]);
}

/** ZCOUNT key min max, and likewise ZLEXCOUNT */
function countCommand(name: string, order: Order): Command {
  return readCommand(
    name,
    4,
    (args, context) => {
      const key = args.next();
      const interval = intervalOf(context, order, args.next(), args.next());
      const zset = context.db.collection(key, 'zset');
      if (zset === undefined) return 0;
      const { from, to } = interval(zset);
      return to - from;
    },
    { hints: ['fast'] },
  );
}

/** ZREMRANGEBYSCORE key min max, and likewise ZREMRANGEBYLEX and ZREMRANGEBYRANK */
function removeCommand(name: string, order: Order): Command {
  return writeCommand(
    name,
    4,
    (args, context) => {
      const key = args.next();
      const interval = intervalOf(context, order, args.next(), args.next());
      const zset = context.db.collection(key, 'zset');
      if (zset === undefined) return 0;
      const ranks = interval(zset);
      // The reply lists no members, so emptying a large key must not take work for each.
      removeRanks(context, name, key, zset, ranks, 1);
      return ranks.to - ranks.from;
    },
    { hints: ['RW delete'] },
  );
}

/** Reads the key, the two ends of the range, and the options. */
function queryOf(args: ArgumentCursor, form: Form): Query {
  const key = args.next();
  const start = args.next();
  const stop = args.next();
  let { order, isReversed } = form;
  let hasScores = false;
  let offset = 0;
  let limit = -1;
  while (args.hasNext()) {
    const option = args.option();
    if (option === 'withscores' && !form.stores) hasScores = true;
    else if (option === 'limit' && args.left >= 2) {
      offset = args.integer();
      limit = args.integer();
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
  isReversed ??= false;
  const isMaxFirst = isReversed && order !== 'rank';
  const min = isMaxFirst ? stop : start;
  const max = isMaxFirst ? start : stop;
  return { key, min, max, order, isReversed, hasScores, offset, limit };
}

function select(query: Query, context: Context): Selection {
  const { key, min, max, order, isReversed, offset, limit } = query;
  const interval = intervalOf(context, order, min, max);
  const zset = context.db.collection(key, 'zset');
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

type Order = 'rank' | 'score' | 'lex';

/** Returns the ranks of the members in an interval. */
type Interval = (zset: SortedSet) => Span;

/** Whether a member precedes one end of an interval. */
type IsBefore = (score: number, member: ByteString) => boolean;

/** Redis checks the ends before it looks at the key, so parsing is a step of its own. */
function intervalOf(meter: Meter, order: Order, min: ByteString, max: ByteString): Interval {
  if (order === 'rank') {
    const start = integerOf(min);
    const stop = integerOf(max);
    return ({ size }) => spanOf(start, stop, size);
  }
  meter.charge(lookupWork(min) + lookupWork(max));
  const endOf = order === 'score' ? scoreEndOf : lexEndOf;
  const isBeforeMin = endOf(min, 'min');
  const isBeforeMax = endOf(max, 'max');
  return (zset) => {
    const from = zset.countBefore(isBeforeMin);
    const to = zset.countBefore(isBeforeMax);
    return from < to ? { from, to } : EMPTY_SPAN;
  };
}

/** A member that equals an open minimum or a closed maximum precedes that end. */
function scoreEndOf(bytes: ByteString, side: 'min' | 'max'): IsBefore {
  const isOpen = bytes.startsWith('(');
  const end = parseBound(isOpen ? bytes.slice(1) : bytes);
  if (end === undefined) throw new CommandError('ERR min or max is not a float');
  return isOpen === (side === 'min') ? (score) => score <= end : (score) => score < end;
}

function lexEndOf(bytes: ByteString, side: 'min' | 'max'): IsBefore {
  if (bytes === '-' || bytes === '+') return () => bytes === '+';
  const isOpen = bytes.startsWith('(');
  if (!isOpen && !bytes.startsWith('[')) {
    throw new CommandError('ERR min or max not valid string range item');
  }
  const end = bytes.slice(1);
  return isOpen === (side === 'min') ? (_, member) => member <= end : (_, member) => member < end;
}
