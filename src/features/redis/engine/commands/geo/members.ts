/** The geospatial commands on single members. An index is a sorted set whose scores are geohashes. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type {
  ScoredMember,
  SortedSet,
} from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import {
  readCommand,
  writeCommand,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import { syntaxError } from '../../model/errors.ts';
import { NULL_ARRAY, type Reply } from '../../model/reply.ts';
import { lookupWork, reserveItems } from '../common/costs.ts';
import { putScores } from '../sorted-sets/scored-members.ts';
import { pointOf, scoreOf, textOf, type Point } from './geohash.ts';
import { distanceReply, pointReply, PRINT_WORK, readPoint, readUnit } from './quantities.ts';
import { distanceBetween } from './sphere.ts';

const HASH_WORK = 10;

export const GEO_MEMBER_COMMANDS: readonly Command[] = [
  writeCommand('geoadd', -5, add, { hints: ['denyoom', 'RW update'] }),
  // GEOPOS key [member ...]
  readCommand('geopos', -2, (args, context) => describe(args, context, pointReply, NULL_ARRAY)),
  // GEOHASH key [member ...]
  readCommand('geohash', -2, (args, context) => describe(args, context, textOf, null)),
  readCommand('geodist', -4, distance),
];

export function locate(
  meter: Meter,
  zset: SortedSet | undefined,
  member: ByteString,
): Point | undefined {
  meter.charge(lookupWork(member, zset?.size) + HASH_WORK);
  const score = zset?.scoreOf(member);
  return score === undefined ? undefined : pointOf(score);
}

/** GEOADD key [NX|XX] [CH] longitude latitude member [longitude latitude member ...] */
function add(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  let [onlyNew, onlyExisting, countsMoved] = [false, false, false];
  for (;;) {
    if (args.accept('nx')) onlyNew = true;
    else if (args.accept('xx')) onlyExisting = true;
    else if (args.accept('ch')) countsMoved = true;
    else break;
  }
  if (!args.hasNext() || args.left % 3 !== 0 || (onlyNew && onlyExisting)) throw syntaxError();
  reserveItems(context, args.left / 3, HASH_WORK);
  const members: ScoredMember[] = [];
  while (args.hasNext()) {
    members.push({ score: scoreOf(readPoint(args, context)), member: args.next() });
  }
  const { addedCount, changedCount } = putScores(context, 'zadd', key, members, (old, given) =>
    (old === undefined ? onlyExisting : onlyNew) ? undefined : given,
  );
  return countsMoved ? changedCount : addedCount;
}

function describe(
  args: ArgumentCursor,
  context: Context,
  replyOf: (point: Point) => Reply,
  missing: Reply,
): Reply {
  const zset = context.db.collection(args.next(), 'zset');
  reserveItems(context, 3 * args.left);
  return args.rest().map((member) => {
    const point = locate(context, zset, member);
    if (point === undefined) return missing;
    context.charge(2 * PRINT_WORK);
    return replyOf(point);
  });
}

/** GEODIST key member1 member2 [M|KM|FT|MI] */
function distance(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const members = args.take(2);
  if (args.left > 1) throw syntaxError();
  const unit = args.hasNext() ? readUnit(args) : 1;
  const zset = context.db.collection(key, 'zset');
  const [from, to] = members.map((member) => locate(context, zset, member));
  if (from === undefined || to === undefined) return null;
  context.charge(PRINT_WORK);
  return distanceReply(distanceBetween(from, to) / unit);
}
