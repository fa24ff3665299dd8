/**
 * The intersection, union and difference of sorted sets. A missing key is empty, and the members of
 * a plain set have the score 1.
 */

import { compareBytes, type ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type {
  MemberSet,
  ScoredMember,
  SortedSet,
} from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerFrom } from '../../model/arguments.ts';
import {
  countedKeys,
  ONE_KEY,
  readCommand,
  writeCommand,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import { doubleOf } from '../../model/double.ts';
import { CommandError, syntaxError, wrongType } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import {
  held,
  chargeForSort,
  ITEM_BYTES,
  lookupWork,
  reserveItems,
  STEP_WORK,
} from '../common/costs.ts';
import { mapped } from '../common/elements.ts';
import { MemberMap } from '../common/member-map.ts';
import { membersReply, storeMembers } from './scored-members.ts';
import { isString } from '../../../../../core/store/kv/redis/model/values.ts';

interface Operand {
  readonly source: SortedSet | MemberSet | undefined;
  weight: number;
}

type Aggregate = (total: number, score: number) => number;

interface Query {
  readonly operands: readonly Operand[];
  aggregate: Aggregate;
  hasScores: boolean;
  /** 0 means none. */
  limit: number;
}

/** Returns the members in any order. */
type Operation = (meter: Meter, query: Query) => ScoredMember[];

const sum: Aggregate = (total, score) => orZero(total + score);
const AGGREGATES = new Map<string, Aggregate>([
  ['sum', sum],
  ['min', (total, score) => (score < total ? score : total)],
  ['max', (total, score) => (score > total ? score : total)],
]);

export const SORTED_SET_ALGEBRA_COMMANDS: readonly Command[] = [
  ...commandsOf('zinter', intersection, ['weights', 'aggregate']),
  ...commandsOf('zunion', union, ['weights', 'aggregate']),
  ...commandsOf('zdiff', difference, []),
  readCommand('zintercard', -3, countIntersection, countedKeys(1)),
];

/**
 * ZINTER numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE (SUM | MIN | MAX)] [WITHSCORES]
 * ZINTERSTORE destination numkeys key [key ...] [WEIGHTS weight ...] [AGGREGATE (SUM | MIN | MAX)]
 * ZUNION has the same two forms, and ZDIFF has them without WEIGHTS and AGGREGATE.
 */
function commandsOf(name: string, operation: Operation, options: readonly string[]): Command[] {
  const storeName = `${name}store`;
  const read = (args: ArgumentCursor, context: Context): Reply => {
    const query = queryOf(args, name, [...options, 'withscores'], context);
    const members = sort(context, operation(context, query));
    return membersReply(context, members.length, members, query.hasScores);
  };
  const store = (args: ArgumentCursor, context: Context): Reply => {
    const target = args.next();
    const members = operation(context, queryOf(args, storeName, options, context));
    return storeMembers(context, storeName, target, members);
  };
  return [
    readCommand(name, -3, read, countedKeys(1)),
    writeCommand(storeName, -4, store, {
      ...countedKeys(2, ONE_KEY),
      hints: ['denyoom', 'OW update', 'RO access'],
    }),
  ];
}

/** ZINTERCARD numkeys key [key ...] [LIMIT limit] */
function countIntersection(args: ArgumentCursor, context: Context): Reply {
  return intersection(context, queryOf(args, 'zintercard', ['limit'], context)).length;
}

/** Reads `numkeys key [key ...]`, and then the options that the command allows. */
function queryOf(
  args: ArgumentCursor,
  name: string,
  allowed: readonly string[],
  context: Context,
): Query {
  const keyCount = args.integer();
  if (keyCount < 1)
    throw new CommandError(`ERR at least 1 input key is needed for '${name}' command`);
  const operands = args.take(keyCount).map((key) => operandOf(context, key));
  const query: Query = { operands, aggregate: sum, hasScores: false, limit: 0 };
  while (args.hasNext()) {
    const option = args.oneOf(allowed);
    if (option === 'withscores') query.hasScores = true;
    else if (option === 'weights') {
      for (const [at, weight] of args.take(keyCount).entries()) {
        context.charge(weight.length);
        operands[at]!.weight = doubleOf(weight, 'ERR weight value is not a float');
      }
    } else if (option === 'limit') {
      query.limit = integerFrom(0, args.next(), "ERR LIMIT can't be negative");
    } else {
      const aggregate = AGGREGATES.get(args.option());
      if (aggregate === undefined) throw syntaxError();
      query.aggregate = aggregate;
    }
  }
  return query;
}

function operandOf(context: Context, key: ByteString): Operand {
  const source = held(context, context.db.get(key));
  if (isString(source)) throw wrongType();
  if (source === undefined || source.type === 'zset' || source.type === 'set') {
    return { source, weight: 1 };
  }
  throw wrongType();
}

function sizeOf({ source }: Operand): number {
  return source?.size ?? 0;
}

function membersOf({ source }: Operand): Iterable<ScoredMember> {
  if (source === undefined) return [];
  if (source.type === 'zset') return source.range(0, source.size);
  return mapped(source.members(), (member) => ({ member, score: 1 }));
}

function scoreIn(meter: Meter, { source }: Operand, member: ByteString): number | undefined {
  meter.charge(lookupWork(member, source?.size));
  if (source?.type === 'set') return source.has(member) ? 1 : undefined;
  return source?.scoreOf(member);
}

/** A sum of doubles depends on its order, and Redis begins with the smallest operand. */
function bySize(operands: readonly Operand[]): Operand[] {
  return operands.toSorted((a, b) => sizeOf(a) - sizeOf(b));
}

/** Opposite infinities, and an infinity with the weight 0, give 0. */
function orZero(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}

function intersection(meter: Meter, { operands, aggregate, limit }: Query): ScoredMember[] {
  const [smallest, ...others] = bySize(operands);
  return filterMap(meter, smallest!, limit, ({ member, score }) => {
    let total = orZero(score * smallest!.weight);
    for (const operand of others) {
      const other = scoreIn(meter, operand, member);
      if (other === undefined) return undefined;
      total = aggregate(total, other * operand.weight);
    }
    return total;
  });
}

function union(meter: Meter, { operands, aggregate }: Query): ScoredMember[] {
  const { members, values } = totalsOf(meter, bySize(operands), aggregate);
  reserveItems(meter, members.length);
  return members.map((member, at) => ({ member, score: values[at]! }));
}

function totalsOf(
  meter: Meter,
  operands: readonly Operand[],
  aggregate: Aggregate,
): MemberMap<number> {
  const totals = new MemberMap<number>(meter);
  for (const operand of operands) {
    for (const { member, score } of membersOf(operand)) {
      const weighted = orZero(score * operand.weight);
      totals.update(member, (total) =>
        total === undefined ? weighted : aggregate(total, weighted),
      );
    }
  }
  return totals;
}

function difference(meter: Meter, { operands: [first, ...others] }: Query): ScoredMember[] {
  const otherCount = others.reduce((count, operand) => count + sizeOf(operand), 0);
  // With many small operands, one lookup in their union is cheaper than a lookup in each.
  const usesUnion = sizeOf(first!) * (others.length - 1) > otherCount;
  const excluded = usesUnion ? totalsOf(meter, others, sum) : undefined;
  const isExcluded = (member: ByteString): boolean =>
    excluded === undefined
      ? others.some((operand) => scoreIn(meter, operand, member) !== undefined)
      : excluded.has(member);
  return filterMap(meter, first!, 0, ({ member, score }) =>
    isExcluded(member) ? undefined : score,
  );
}

/** Keeps the members to which `rescore` gives a score. A limit of 0 means none. */
function filterMap(
  meter: Meter,
  operand: Operand,
  limit: number,
  rescore: (member: ScoredMember) => number | undefined,
): ScoredMember[] {
  const members: ScoredMember[] = [];
  for (const scored of membersOf(operand)) {
    meter.charge(STEP_WORK);
    const score = rescore(scored);
    if (score === undefined) continue;
    meter.allocate(ITEM_BYTES);
    if (members.push({ member: scored.member, score }) === limit) break;
  }
  return members;
}

function sort(meter: Meter, members: ScoredMember[]): ScoredMember[] {
  const totalBytes = members.reduce((count, { member }) => count + member.length, 0);
  chargeForSort(meter, members.length, totalBytes);
  return members.sort((a, b) => {
    if (a.score === b.score) return compareBytes(a.member, b.member);
    return a.score < b.score ? -1 : 1;
  });
}
