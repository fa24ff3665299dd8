/** The commands on single members of a sorted set. */

import type { ByteString } from '../../../codec/byte-string.js';
import type { SortedSet } from '../../../kv/redis/collections/collection.js';
import { optionOf } from '../../model/arguments.js';
import {
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
  type Meter,
} from '../../model/positional.js';
import { doubleOf, doubleReply, formatDouble } from '../../model/double.js';
import { CommandError, syntaxError } from '../../model/errors.js';
import type { Reply } from '../../model/reply.js';
import { lookupUnits } from '../common/costs.js';
import { pickMany, pickOne, sampleOf } from '../common/sampling.js';
import { scanElements } from '../common/scanning.js';
import { membersReply, putScore, SCORE_UNITS } from './scored-members.js';

/** The options of ZADD, as bits. */
const NX = 1;
const XX = 2;
const GT = 4;
const LT = 8;
const CH = 16;
const INCR = 32;
const FLAGS = new Map(Object.entries({ nx: NX, xx: XX, gt: GT, lt: LT, ch: CH, incr: INCR }));

export const SORTED_SET_MEMBER_COMMANDS: readonly Command[] = [
  writeCommand('zadd', -4, (args, context) => add(args, context, 0)),
  writeCommand('zincrby', 4, (args, context) => add(args, context, INCR)),
  writeCommand('zrem', -3, remove),
  readCommand('zcard', 2, (args, { db }) => db.collection(args[1]!, 'zset')?.size ?? 0),
  readCommand('zscore', 3, (args, context) =>
    scoreReply(context, context.db.collection(args[1]!, 'zset'), args[2]!),
  ),
  readCommand('zmscore', -3, (args, context) => {
    const zset = context.db.collection(args[1]!, 'zset');
    return args.slice(2).map((member) => scoreReply(context, zset, member));
  }),
  readCommand('zrank', 3, (args, context) => rank(args, context, false)),
  readCommand('zrevrank', 3, (args, context) => rank(args, context, true)),
  readCommand('zrandmember', -2, randomMembers),
  readCommand('zscan', -3, (args, context) =>
    scanElements(
      args,
      context,
      (key) => context.db.collection(key, 'zset'),
      ({ member, score }) => [member, formatDouble(score)],
    ),
  ),
];

function scoreOf(
  meter: Meter,
  zset: SortedSet | undefined,
  member: ByteString,
): number | undefined {
  meter.charge(lookupUnits(member, zset?.size));
  return zset?.scoreOf(member);
}

function scoreReply(meter: Meter, zset: SortedSet | undefined, member: ByteString): Reply {
  const score = scoreOf(meter, zset, member);
  if (score === undefined) return null;
  meter.charge(SCORE_UNITS);
  return doubleReply(score);
}

function add(args: Arguments, context: Context, impliedFlags: number): Reply {
  let flags = impliedFlags;
  let first = 2;
  for (let flag; (flag = FLAGS.get(optionOf(args[first]))) !== undefined; first++) flags |= flag;
  checkFlags(flags, args.length - first);
  const scores: number[] = [];
  for (let at = first; at < args.length; at += 2) {
    context.charge(args[at]!.length);
    scores.push(doubleOf(args[at]!));
  }
  const key = args[1]!;
  let zset = context.db.collection(key, 'zset');
  let count = 0;
  let score: number | undefined;
  for (let pair = 0; pair < scores.length; pair++) {
    const member = args[first + 2 * pair + 1]!;
    const old = scoreOf(context, zset, member);
    score = nextScore(flags, old, scores[pair]!);
    if (score === undefined || score === old) continue;
    zset = putScore(context.db, key, member, score);
    if (old === undefined || flags & CH) count += 1;
  }
  if (flags & INCR) return score === undefined ? null : doubleReply(score);
  return count;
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

function remove(args: Arguments, context: Context): Reply {
  const key = args[1]!;
  let zset = context.db.collection(key, 'zset');
  let count = 0;
  for (let at = 2; at < args.length; at++) {
    const member = args[at]!;
    if (scoreOf(context, zset, member) === undefined) continue;
    zset = context.db.edit(key, 'zset', { kind: 'zsetRemove', member });
    count += 1;
  }
  return count;
}

function rank(args: Arguments, context: Context, isReversed: boolean): Reply {
  const zset = context.db.collection(args[1]!, 'zset');
  if (zset === undefined) return null;
  context.charge(2 * lookupUnits(args[2]!, zset.size));
  const ascending = zset.rankOf(args[2]!);
  if (ascending === undefined) return null;
  return isReversed ? zset.size - 1 - ascending : ascending;
}

function randomMembers(args: Arguments, context: Context): Reply {
  const sample = args.length > 2 ? sampleOf(args, 'withscores') : undefined;
  const zset = context.db.collection(args[1]!, 'zset');
  if (sample === undefined) return zset === undefined ? null : pickOne(context, zset).member;
  if (zset === undefined) return [];
  const members = pickMany(context, zset, sample.count, ({ member }) => member.length);
  return membersReply(context, members.length, members, sample.wantsPairs);
}
