/** The commands that count. A missing key counts as 0, and a key keeps its TTL. */

import type { ByteString } from '../../../codec/byte-string.js';
import { MIN_I64 } from '../../../kv/model/signed.js';
import {
  writeCommand,
  type Arguments,
  type Command,
  type Context,
  type Database,
} from '../../model/command.js';
import { CommandError } from '../../model/errors.js';
import type { Reply } from '../../model/reply.js';
import {
  addFloats,
  addIntegers,
  exactIntegerOf,
  longDoubleOf,
  type Integer,
} from '../common/arithmetic.js';

export const COUNTER_COMMANDS: readonly Command[] = [
  writeCommand('incr', 2, (args, { db }) => increment(db, args[1]!, 1)),
  writeCommand('decr', 2, (args, { db }) => increment(db, args[1]!, -1)),
  writeCommand('incrby', 3, (args, { db }) => increment(db, args[1]!, exactIntegerOf(args[2]!))),
  writeCommand('decrby', 3, (args, { db }) => {
    const by = exactIntegerOf(args[2]!);
    if (by === MIN_I64) throw new CommandError('ERR decrement would overflow');
    return increment(db, args[1]!, -by);
  }),
  writeCommand('incrbyfloat', 3, incrementByFloat),
];

function increment(db: Database, key: ByteString, by: Integer): Reply {
  const sum = addIntegers(exactIntegerOf(db.string(key) ?? '0'), by);
  db.set(key, String(sum), 'keep');
  return sum;
}

function incrementByFloat(args: Arguments, context: Context): Reply {
  const old = longDoubleOf(context, context.db.string(args[1]!) ?? '0');
  const sum = addFloats(old, longDoubleOf(context, args[2]!));
  context.db.set(args[1]!, sum, 'keep');
  return sum;
}
