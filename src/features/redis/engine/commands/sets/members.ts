/** The commands on the members of one set. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type {
  MemberSet,
  SetEdit,
} from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { countOf, signedCountOf } from '../../model/arguments.ts';
import {
  readCommand,
  TWO_KEYS,
  writeCommand,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import { syntaxError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { lookupWork } from '../common/costs.ts';
import { notifyRemoval, removeNamed } from '../common/events.ts';
import { pickDistinct, pickMany, pickOne } from '../common/sampling.ts';
import { scanElements } from '../common/scanning.ts';
import { MAX_TAKEN_ONE_BY_ONE } from '../../space/footprint.ts';

const EMPTY_SET: Reply = { kind: 'set', items: [] };

export const SET_MEMBER_COMMANDS: readonly Command[] = [
  writeCommand('sadd', -3, add, { hints: ['fast', 'denyoom', 'RW insert'] }),
  writeCommand('srem', -3, remove, { hints: ['fast', 'RW delete'] }),
  writeCommand('smove', 4, move, {
    keys: TWO_KEYS,
    hints: ['fast', 'RW access delete', 'RW insert'],
  }),
  writeCommand('spop', -2, pop, { hints: ['fast', 'RW access delete'] }),
  // SCARD key
  readCommand('scard', 2, (args, { db }) => db.collection(args.next(), 'set')?.size ?? 0, {
    hints: ['fast', 'RO'],
  }),
  // SISMEMBER key member
  readCommand(
    'sismember',
    3,
    (args, context) =>
      Number(contains(context, context.db.collection(args.next(), 'set'), args.next())),
    { hints: ['fast', 'RO'] },
  ),
  // SMISMEMBER key member [member ...]
  readCommand(
    'smismember',
    -3,
    (args, context) => {
      const set = context.db.collection(args.next(), 'set');
      return args.rest().map((member) => Number(contains(context, set, member)));
    },
    { hints: ['fast'] },
  ),
  // SMEMBERS key
  readCommand('smembers', 2, (args, context) => {
    const set = context.db.collection(args.next(), 'set');
    return set === undefined ? EMPTY_SET : context.items('set', set.size, set.members());
  }),
  readCommand('srandmember', -2, randomMembers),
  // SSCAN key cursor [MATCH pattern] [COUNT count]
  readCommand('sscan', -3, (args, context) =>
    scanElements(
      args,
      context,
      (key) => context.db.collection(key, 'set'),
      (member) => [member],
    ),
  ),
];

export function contains(meter: Meter, set: MemberSet | undefined, member: ByteString): boolean {
  meter.charge(lookupWork(member, set?.size));
  return set?.has(member) === true;
}

export function additionOf(member: ByteString): SetEdit {
  return { kind: 'setAdd', member };
}

/** SADD key member [member ...] */
function add(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const set = context.db.collection(key, 'set');
  const oldSize = set?.size ?? 0;
  const members = args.rest().filter((member) => !contains(context, set, member));
  if (members.length === 0) return 0;
  const size = context.db.editAll(key, 'set', members.map(additionOf));
  context.notify('set', 'sadd', key);
  return size - oldSize;
}

/** SREM key member [member ...] */
function remove(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const set = context.db.collection(key, 'set');
  const members = args.rest().filter((member) => contains(context, set, member));
  return removeNamed(context, 'set', 'srem', key, members);
}

/** SMOVE source destination member */
function move(args: ArgumentCursor, context: Context): Reply {
  const { db } = context;
  const key = args.next();
  const targetKey = args.next();
  const member = args.next();
  const source = db.collection(key, 'set');
  if (source === undefined) return 0;
  const isInTarget = contains(context, db.collection(targetKey, 'set'), member);
  if (!contains(context, source, member)) return 0;
  if (key === targetKey) return 1;
  const { size } = db.edit(key, 'set', { kind: 'setRemove', member });
  notifyRemoval(context, 'set', 'srem', key, size);
  if (isInTarget) return 1;
  db.edit(targetKey, 'set', additionOf(member));
  context.notify('set', 'sadd', targetKey);
  return 1;
}

/** SPOP key [count] */
function pop(args: ArgumentCursor, context: Context): Reply {
  if (args.left > 2) throw syntaxError();
  const { db } = context;
  const key = args.next();
  const count = args.hasNext() ? countOf(args.next()) : undefined;
  const set = db.collection(key, 'set');
  if (set === undefined) return count === undefined ? null : EMPTY_SET;
  const members = count === undefined ? [pickOne(context, set)] : pickDistinct(context, set, count);
  const sizeLeft = set.size - members.length;
  const dropsRest = sizeLeft === 0 && members.length > MAX_TAKEN_ONE_BY_ONE;
  const removed = dropsRest ? members.slice(0, MAX_TAKEN_ONE_BY_ONE) : members;
  const edits = removed.map((member): SetEdit => ({ kind: 'setRemove', member }));
  if (edits.length > 0) db.editAll(key, 'set', edits);
  if (dropsRest) db.delete(key);
  if (members.length > 0) notifyRemoval(context, 'set', 'spop', key, sizeLeft);
  return count === undefined ? members[0]! : { kind: 'set', items: members };
}

/** SRANDMEMBER key [count] */
function randomMembers(args: ArgumentCursor, context: Context): Reply {
  if (args.left > 2) throw syntaxError();
  const key = args.next();
  const count = args.hasNext() ? signedCountOf(args.next()) : undefined;
  const set = context.db.collection(key, 'set');
  if (count === undefined) return set === undefined ? null : pickOne(context, set);
  if (set === undefined) return [];
  const members = pickMany(context, set, count, (member) => member.length);
  return context.items('array', members.length, members);
}
