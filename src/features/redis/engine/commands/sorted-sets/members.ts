/** The commands on single members of a sorted set. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type {
  ScoredMember,
  SortedSet,
} from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { optionOf } from '../../model/arguments.ts';
import {
  readCommand,
  writeCommand,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import { doubleOf, doubleReply, formatDouble, SCORE_WORK } from '../../model/double.ts';
import { CommandError, syntaxError, wrongArity } from '../../model/errors.ts';
import { NULL_ARRAY, type Reply } from '../../model/reply.ts';
import { lookupWork } from '../common/costs.ts';
import { removeNamed } from '../common/events.ts';
import { pickMany, pickOne, sampleOf } from '../common/sampling.ts';
import { scanElements } from '../common/scanning.ts';
import { membersReply, putScores, scoreOf } from './scored-members.ts';

/** The options of ZADD, as bits. */
const NX = 1;
const XX = 2;
const GT = 4;
const LT = 8;
const CH = 16;
const INCR = 32;
const FLAGS = new Map(Object.entries({ nx: NX, xx: XX, gt: GT, lt: LT, ch: CH, incr: INCR }));

export const SORTED_SET_MEMBER_COMMANDS: readonly Command[] = [
  // ZADD key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]
  writeCommand('zadd', -4, (args, context) => add(args, context, 0), {
    hints: ['fast', 'denyoom', 'RW update'],
  }),
  // ZINCRBY key increment member
  writeCommand('zincrby', 4, (args, context) => add(args, context, INCR), {
    hints: ['fast', 'denyoom'],
  }),
  writeCommand('zrem', -3, remove, { hints: ['fast', 'RW delete'] }),
  // ZCARD key
  readCommand('zcard', 2, (args, { db }) => db.collection(args.next(), 'zset')?.size ?? 0, {
    hints: ['fast', 'RO'],
  }),
  // ZSCORE key member
  readCommand(
    'zscore',
    3,
    (args, context) => scoreReply(context, context.db.collection(args.next(), 'zset'), args.next()),
    { hints: ['fast'] },
  ),
  // ZMSCORE key member [member ...]
  readCommand(
    'zmscore',
    -3,
    (args, context) => {
      const zset = context.db.collection(args.next(), 'zset');
      return args.rest().map((member) => scoreReply(context, zset, member));
    },
    { hints: ['fast'] },
  ),
  rankCommand('zrank', { isReversed: false }),
  rankCommand('zrevrank', { isReversed: true }),
  readCommand('zrandmember', -2, randomMembers),
  // ZSCAN key cursor [MATCH pattern] [COUNT count]
  readCommand('zscan', -3, (args, context) =>
    scanElements(
      args,
      context,
      (key) => context.db.collection(key, 'zset'),
      ({ member, score }) => [member, formatDouble(score)],
    ),
  ),
];

function scoreReply(meter: Meter, zset: SortedSet | undefined, member: ByteString): Reply {
  const score = scoreOf(meter, zset, member);
  if (score === undefined) return null;
  meter.charge(SCORE_WORK);
  return doubleReply(score);
}

function add(args: ArgumentCursor, context: Context, impliedFlags: number): Reply {
  const key = args.next();
  let flags = impliedFlags;
  for (let flag; (flag = FLAGS.get(optionOf(args.peek()))) !== undefined; args.next())
    flags |= flag;
  checkFlags(flags, args.left);
  const pairs: ScoredMember[] = [];
  while (args.hasNext()) {
    const score = args.next();
    context.charge(score.length);
    pairs.push({ score: doubleOf(score), member: args.next() });
  }
  let score: number | undefined;
  const event = flags & INCR ? 'zincr' : 'zadd';
  const { addedCount, changedCount } = putScores(
    context,
    event,
    key,
    pairs,
    (old, given) => (score = nextScore(flags, old, given)),
  );
  if (flags & INCR) return score === undefined ? null : doubleReply(score);
  return flags & CH ? changedCount : addedCount;
}

function checkFlags(flags: number, argumentCount: number): void {
  if (argumentCount === 0 || argumentCount % 2 === 1) throw syntaxError();
  if (flags & NX && flags & XX) {
    throw new CommandError('ERR XX and NX options at the same time are not compatible');
  }
  if ((flags & NX && flags & (GT | LT)) || (flags & GT && flags & LT)) {
    throw new CommandError('ERR GT, LT, and/or NX options at the same time are not compatible');
  }
  if (flags & INCR && argumentCount > 2) {
    throw new CommandError('ERR INCR option supports a single increment-element pair');
  }
}

/** Returns undefined if a condition excludes the member. */
function nextScore(flags: number, old: number | undefined, given: number): number | undefined {
  if (old === undefined) return flags & XX ? undefined : given;
  if (flags & NX) return undefined;
  const score = flags & INCR ? old + given : given;
  if (Number.isNaN(score)) throw new CommandError('ERR resulting score is not a number (NaN)');
  return (flags & GT && score <= old) || (flags & LT && score >= old) ? undefined : score;
}

/** ZREM key member [member ...] */
function remove(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const zset = context.db.collection(key, 'zset');
  const members = args.rest().filter((member) => scoreOf(context, zset, member) !== undefined);
  return removeNamed(context, 'zset', 'zrem', key, members);
}

/** ZRANK key member [WITHSCORE], and likewise ZREVRANK */
function rankCommand(name: string, { isReversed }: { readonly isReversed: boolean }): Command {
  return readCommand(
    name,
    -3,
    (args, context) => {
      if (args.left > 3) throw new CommandError(`ERR ${wrongArity(name)}`);
      const key = args.next();
      const member = args.next();
      const hasScore = args.accept('withscore');
      args.end();
      const zset = context.db.collection(key, 'zset');
      if (zset !== undefined) context.charge(2 * lookupWork(member, zset.size));
      const ascending = zset?.rankOf(member);
      if (zset === undefined || ascending === undefined) return hasScore ? NULL_ARRAY : null;
      const rank = isReversed ? zset.size - 1 - ascending : ascending;
      return hasScore ? [rank, scoreReply(context, zset, member)] : rank;
    },
    { hints: ['fast'] },
  );
}

/** ZRANDMEMBER key [count [WITHSCORES]] */
function randomMembers(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const sample = sampleOf(args, 'withscores');
  const zset = context.db.collection(key, 'zset');
  if (sample === undefined) return zset === undefined ? null : pickOne(context, zset).member;
  if (zset === undefined) return [];
  const members = pickMany(context, zset, sample.count, ({ member }) => member.length);
  return membersReply(context, members.length, members, sample.wantsPairs);
}
