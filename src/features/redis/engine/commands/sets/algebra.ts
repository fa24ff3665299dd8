/** The intersection, union and difference of sets. A missing key is an empty set. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { MemberSet } from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerFrom } from '../../model/arguments.ts';
import {
  ALL_KEYS,
  countedKeys,
  readCommand,
  writeCommand,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { keyCountOf } from '../common/blocking.ts';
import { held, ITEM_BYTES, STEP_WORK } from '../common/costs.ts';
import { storeResult } from '../common/events.ts';
import { MemberMap } from '../common/member-map.ts';
import { additionOf, contains } from './members.ts';

type Operands = readonly (MemberSet | undefined)[];
type Operation = (meter: Meter, sets: Operands) => ByteString[];

export const SET_ALGEBRA_COMMANDS: readonly Command[] = [
  ...commandsOf('sinter', intersection),
  ...commandsOf('sunion', union),
  ...commandsOf('sdiff', difference),
  readCommand('sintercard', -3, countIntersection, countedKeys(1)),
];

/**
 * SINTER key [key ...]
 * SINTERSTORE destination key [key ...]
 * SUNION and SDIFF have the same two forms.
 */
function commandsOf(name: string, operation: Operation): Command[] {
  const storeName = `${name}store`;
  const read = (args: ArgumentCursor, context: Context): Reply => {
    const members = operation(context, operandsOf(context, args.rest()));
    return context.items('set', members.length, members);
  };
  const store = (args: ArgumentCursor, context: Context): Reply => {
    const target = args.next();
    const members = operation(context, operandsOf(context, args.rest()));
    return storeResult(context, 'set', storeName, target, members.map(additionOf));
  };
  return [
    readCommand(name, -2, read, { keys: ALL_KEYS }),
    writeCommand(storeName, -3, store, {
      keys: ALL_KEYS,
      hints: ['denyoom', name === 'sinter' ? 'RW update' : 'OW update', 'RO access'],
    }),
  ];
}

function operandsOf(context: Context, keys: readonly ByteString[]): Operands {
  return keys.map((key) => held(context, context.db.collection(key, 'set')));
}

/** SINTERCARD numkeys key [key ...] [LIMIT limit] */
function countIntersection(args: ArgumentCursor, context: Context): Reply {
  const keyCount = keyCountOf(args.next());
  if (keyCount > args.left) {
    throw new CommandError("ERR Number of keys can't be greater than number of args");
  }
  const keys = args.take(keyCount);
  let limit = 0;
  while (args.accept('limit')) limit = integerFrom(0, args.next(), "ERR LIMIT can't be negative");
  args.end();
  return intersection(context, operandsOf(context, keys), limit).length;
}

function intersection(meter: Meter, sets: Operands, limit = 0): ByteString[] {
  const [smallest, ...others] = sets.toSorted((a, b) => (a?.size ?? 0) - (b?.size ?? 0));
  const isInAll = (member: ByteString) => others.every((set) => contains(meter, set, member));
  return filter(meter, smallest, isInAll, limit);
}

function union(meter: Meter, sets: Operands): ByteString[] {
  return membersOfAll(meter, sets).members;
}

function difference(meter: Meter, [first, ...rest]: Operands): ByteString[] {
  const others = rest.filter((set) => set !== undefined);
  const otherCount = others.reduce((sum, set) => sum + set.size, 0);
  if ((first?.size ?? 0) * (others.length - 1) <= otherCount) {
    return filter(meter, first, (member) => !others.some((set) => contains(meter, set, member)));
  }
  // With many small sets, one lookup in their union is cheaper than a lookup in each.
  const excluded = membersOfAll(meter, others);
  return filter(meter, first, (member) => !excluded.has(member));
}

function membersOfAll(meter: Meter, sets: Operands): MemberMap<true> {
  const members = new MemberMap<true>(meter);
  for (const set of sets) {
    for (const member of set?.members() ?? []) members.update(member, () => true);
  }
  return members;
}

/** A limit of 0 means none. */
function filter(
  meter: Meter,
  set: MemberSet | undefined,
  isKept: (member: ByteString) => boolean,
  limit = 0,
): ByteString[] {
  const members: ByteString[] = [];
  for (const member of set?.members() ?? []) {
    meter.charge(STEP_WORK);
    if (!isKept(member)) continue;
    meter.allocate(ITEM_BYTES);
    if (members.push(member) === limit) break;
  }
  return members;
}
