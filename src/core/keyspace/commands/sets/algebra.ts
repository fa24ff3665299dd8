/** The intersection, union and difference of sets. A missing key is an empty set. */

import type { ByteString } from '../../../codec/byte-string.js';
import type { MemberSet } from '../../../kv/redis/collections/collection.js';
import { integerFrom, optionOf } from '../../model/arguments.js';
import {
  ALL_KEYS,
  NO_KEYS,
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
  type Meter,
} from '../../model/positional.js';
import { CommandError, syntaxError } from '../../model/errors.js';
import type { Reply } from '../../model/reply.js';
import { keyCountOf } from '../common/blocking.js';
import { ITEM_BYTES, reserveItems, STEP_UNITS } from '../common/costs.js';
import { MemberMap } from '../common/member-map.js';
import { contains } from './members.js';

type Operands = readonly (MemberSet | undefined)[];
type Operation = (meter: Meter, sets: Operands) => ByteString[];

export const SET_ALGEBRA_COMMANDS: readonly Command[] = [
  ...commandsOf('sinter', intersection),
  ...commandsOf('sunion', union),
  ...commandsOf('sdiff', difference),
  readCommand('sintercard', -3, countIntersection, { keys: NO_KEYS }),
];

/** Declares the command that returns the result, and the one that stores it. */
function commandsOf(name: string, operation: Operation): Command[] {
  const read = (args: Arguments, context: Context): Reply => {
    const members = operation(context, operandsOf(context, args.slice(1)));
    return context.items('set', members.length, members);
  };
  const store = (args: Arguments, context: Context): Reply => {
    const members = operation(context, operandsOf(context, args.slice(2)));
    context.db.delete(args[1]!);
    for (const member of members) context.db.edit(args[1]!, 'set', { kind: 'setAdd', member });
    return members.length;
  };
  return [
    readCommand(name, -2, read, { keys: ALL_KEYS }),
    writeCommand(`${name}store`, -3, store, { keys: ALL_KEYS }),
  ];
}

function operandsOf({ db }: Context, keys: readonly ByteString[]): Operands {
  return keys.map((key) => db.collection(key, 'set'));
}

function countIntersection(args: Arguments, context: Context): Reply {
  const end = 2 + keyCountOf(args[1]!);
  if (end > args.length) {
    throw new CommandError("ERR Number of keys can't be greater than number of args");
  }
  let limit = 0;
  for (let at = end; at < args.length; at += 2) {
    if (optionOf(args[at]) !== 'limit' || at + 1 === args.length) throw syntaxError();
    limit = integerFrom(0, args[at + 1]!, "ERR LIMIT can't be negative");
  }
  return intersection(context, operandsOf(context, args.slice(2, end)), limit).length;
}

function intersection(meter: Meter, sets: Operands, limit = 0): ByteString[] {
  const [smallest, ...others] = sets.toSorted((a, b) => (a?.size ?? 0) - (b?.size ?? 0));
  const isInAll = (member: ByteString) => others.every((set) => contains(meter, set, member));
  return filter(meter, smallest, isInAll, limit);
}

function union(meter: Meter, sets: Operands): ByteString[] {
  const members = membersOfAll(meter, sets).entries;
  reserveItems(meter, members.size, 1);
  return [...members.keys()];
}

function difference(meter: Meter, [first, ...rest]: Operands): ByteString[] {
  const others = rest.filter((set) => set !== undefined);
  const otherCount = others.reduce((sum, set) => sum + set.size, 0);
  if ((first?.size ?? 0) * (others.length - 1) <= otherCount) {
    return filter(meter, first, (member) => !others.some((set) => contains(meter, set, member)));
  }
  // With many small sets, one lookup in their union is cheaper than a lookup in each.
  const excluded = membersOfAll(meter, others);
  return filter(meter, first, (member) => excluded.get(member) === undefined);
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
    meter.charge(STEP_UNITS);
    if (!isKept(member)) continue;
    meter.allocate(ITEM_BYTES);
    if (members.push(member) === limit) break;
  }
  return members;
}
