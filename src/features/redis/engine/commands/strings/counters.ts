/** The commands that count. A missing key counts as 0, and a key keeps its TTL. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { MIN_I64 } from '../../../../../core/store/kv/model/signed.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { writeCommand, type Command, type Context } from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import {
  addFloats,
  addIntegers,
  exactIntegerOf,
  longDoubleOf,
  type Integer,
} from '../common/arithmetic.ts';

export const COUNTER_COMMANDS: readonly Command[] = [
  // INCR key
  writeCommand('incr', 2, (args, context) => increment(context, args.next(), 1), {
    hints: ['fast', 'denyoom'],
  }),
  // DECR key
  writeCommand('decr', 2, (args, context) => increment(context, args.next(), -1), {
    hints: ['fast', 'denyoom'],
  }),
  writeCommand('incrby', 3, incrementBy, { hints: ['fast', 'denyoom'] }),
  writeCommand('decrby', 3, decrementBy, { hints: ['fast', 'denyoom'] }),
  writeCommand('incrbyfloat', 3, incrementByFloat, { hints: ['fast', 'denyoom'] }),
];

/** INCRBY key increment */
function incrementBy(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  return increment(context, key, exactIntegerOf(args.next()));
}

/** DECRBY key decrement */
function decrementBy(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const by = exactIntegerOf(args.next());
  if (by === MIN_I64) throw new CommandError('ERR decrement would overflow');
  return increment(context, key, -by);
}

function increment(context: Context, key: ByteString, by: Integer): Reply {
  const sum = addIntegers(exactIntegerOf(context.db.string(key) ?? '0'), by);
  context.db.set(key, String(sum), 'keep');
  context.notify('string', 'incrby', key);
  return sum;
}

/** INCRBYFLOAT key increment */
function incrementByFloat(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const old = longDoubleOf(context, context.db.string(key) ?? '0');
  const sum = addFloats(old, longDoubleOf(context, args.next()));
  context.db.set(key, sum, 'keep');
  context.notify('string', 'incrbyfloat', key);
  return sum;
}
