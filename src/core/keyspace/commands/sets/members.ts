/** The commands on the members of one set. */

import type { ByteString } from '../../../codec/byte-string.js';
import type { MemberSet } from '../../../kv/redis/collections/collection.js';
import { countOf, signedCountOf } from '../../model/arguments.js';
import {
  readCommand,
  TWO_KEYS,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
  type Meter,
} from '../../model/positional.js';
import { syntaxError } from '../../model/errors.js';
import type { Reply } from '../../model/reply.js';
import { lookupUnits } from '../common/costs.js';
import { pickDistinct, pickMany, pickOne } from '../common/sampling.js';
import { scanElements } from '../common/scanning.js';
import { MAX_TAKEN_ONE_BY_ONE } from '../../space/footprint.js';

const EMPTY_SET: Reply = { kind: 'set', items: [] };

export const SET_MEMBER_COMMANDS: readonly Command[] = [
  writeCommand('sadd', -3, (args, context) => editAll(args, context, 'setAdd')),
  writeCommand('srem', -3, (args, context) => editAll(args, context, 'setRemove')),
  writeCommand('smove', 4, move, { keys: TWO_KEYS }),
  writeCommand('spop', -2, pop),
  readCommand('scard', 2, (args, { db }) => db.collection(args[1]!, 'set')?.size ?? 0),
  readCommand('sismember', 3, (args, context) =>
    Number(contains(context, context.db.collection(args[1]!, 'set'), args[2]!)),
  ),
  readCommand('smismember', -3, (args, context) => {
    const set = context.db.collection(args[1]!, 'set');
    return args.slice(2).map((member) => Number(contains(context, set, member)));
  }),
  readCommand('smembers', 2, (args, context) => {
    const set = context.db.collection(args[1]!, 'set');
    return set === undefined ? EMPTY_SET : context.items('set', set.size, set.members());
  }),
  readCommand('srandmember', -2, randomMembers),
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
  meter.charge(lookupUnits(member, set?.size));
  return set?.has(member) === true;
}

/** Returns the number of members that it added or removed. */
function editAll(args: Arguments, context: Context, kind: 'setAdd' | 'setRemove'): Reply {
  const key = args[1]!;
  let set = context.db.collection(key, 'set');
  let count = 0;
  for (let at = 2; at < args.length; at++) {
    const member = args[at]!;
    if (contains(context, set, member) === (kind === 'setAdd')) continue;
    set = context.db.edit(key, 'set', { kind, member });
    count += 1;
  }
  return count;
}

function move(args: Arguments, context: Context): Reply {
  const { db } = context;
  const member = args[3]!;
  const source = db.collection(args[1]!, 'set');
  if (source === undefined) return 0;
  const isInTarget = contains(context, db.collection(args[2]!, 'set'), member);
  if (!contains(context, source, member)) return 0;
  if (args[1] === args[2]) return 1;
  db.edit(args[1]!, 'set', { kind: 'setRemove', member });
  if (!isInTarget) db.edit(args[2]!, 'set', { kind: 'setAdd', member });
  return 1;
}

function pop(args: Arguments, context: Context): Reply {
  if (args.length > 3) throw syntaxError();
  const { db } = context;
  const key = args[1]!;
  const count = args.length === 3 ? countOf(args[2]!) : undefined;
  const set = db.collection(key, 'set');
  if (set === undefined) return count === undefined ? null : EMPTY_SET;
  const members = count === undefined ? [pickOne(context, set)] : pickDistinct(context, set, count);
  if (members.length === set.size && set.size > MAX_TAKEN_ONE_BY_ONE) db.delete(key);
  else for (const member of members) db.edit(key, 'set', { kind: 'setRemove', member });
  return count === undefined ? members[0]! : { kind: 'set', items: members };
}

function randomMembers(args: Arguments, context: Context): Reply {
  if (args.length > 3) throw syntaxError();
  const count = args.length === 3 ? signedCountOf(args[2]!) : undefined;
  const set = context.db.collection(args[1]!, 'set');
  if (count === undefined) return set === undefined ? null : pickOne(context, set);
  if (set === undefined) return [];
  const members = pickMany(context, set, count, (member) => member.length);
  return context.items('array', members.length, members);
}
