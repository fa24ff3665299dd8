/** The commands that take elements from an end of a list, with and without blocking. */

import type { ByteString } from '../../../codec/byte-string.js';
import type { List } from '../../../kv/redis/collections/collection.js';
import { countOf, optionOf } from '../../model/arguments.js';
import {
  NO_KEYS,
  TWO_KEYS,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
} from '../../model/positional.js';
import { CommandError, syntaxError, wrongArity } from '../../model/errors.js';
import { NULL_ARRAY, type Reply } from '../../model/reply.js';
import {
  BLOCKS_ON_KEYS,
  firstReady,
  multiPopOf,
  timeoutOf,
  type MultiPop,
} from '../common/blocking.js';
import { reserveItems } from '../common/costs.js';

type End = 'left' | 'right';

const BLOCKING_MOVE: Partial<Command> = { keys: TWO_KEYS, mayBlock: true, isBannedInScripts: true };

export const LIST_POP_COMMANDS: readonly Command[] = [
  popCommand('lpop', 'left'),
  popCommand('rpop', 'right'),
  blockingPopCommand('blpop', 'left'),
  blockingPopCommand('brpop', 'right'),
  writeCommand('lmpop', -4, multiPop, { keys: NO_KEYS }),
  writeCommand('blmpop', -5, blockingMultiPop, { keys: NO_KEYS, mayBlock: true }),
  writeCommand('rpoplpush', 3, (args, context) => move(args, context, 'right', 'left'), {
    keys: TWO_KEYS,
  }),
  writeCommand(
    'lmove',
    5,
    (args, context) => move(args, context, endOf(args[3]!), endOf(args[4]!)),
    {
      keys: TWO_KEYS,
    },
  ),
  writeCommand(
    'brpoplpush',
    4,
    (args, context) => blockingMove(args, context, 'right', 'left'),
    BLOCKING_MOVE,
  ),
  writeCommand(
    'blmove',
    6,
    (args, context) => blockingMove(args, context, endOf(args[3]!), endOf(args[4]!)),
    BLOCKING_MOVE,
  ),
];

function endOf(bytes: ByteString): End {
  const end = optionOf(bytes);
  if (end !== 'left' && end !== 'right') throw syntaxError();
  return end;
}

function popOne({ db }: Context, key: ByteString, list: List, end: End): ByteString {
  const at = end === 'left' ? 0 : list.size - 1;
  const element = list.at(at);
  db.edit(key, 'list', { kind: 'listRemove', at, count: 1 });
  return element;
}

function popMany(context: Context, key: ByteString, list: List, end: End, limit: number): Reply {
  const count = Math.min(limit, list.size);
  if (count === 0) return [];
  const at = end === 'left' ? 0 : list.size - count;
  reserveItems(context, count);
  const elements = [...list.range(at, at + count, end === 'right')];
  context.db.edit(key, 'list', { kind: 'listRemove', at, count });
  return elements;
}

function popCommand(name: string, end: End): Command {
  return writeCommand(name, -2, (args, context) => {
    if (args.length > 3) throw new CommandError(`ERR ${wrongArity(name)}`);
    const key = args[1]!;
    const count = args.length === 3 ? countOf(args[2]!) : undefined;
    const list = context.db.collection(key, 'list');
    if (count === undefined) return list === undefined ? null : popOne(context, key, list, end);
    return list === undefined ? NULL_ARRAY : popMany(context, key, list, end, count);
  });
}

function blockingPopCommand(name: string, end: End): Command {
  const run = (args: Arguments, context: Context): Reply => {
    const timeoutMs = timeoutOf(args.at(-1)!, context);
    const keys = args.slice(1, -1);
    const ready = firstReady(context, keys, 'list');
    if (ready === undefined) return context.block({ keys, timeoutMs }, NULL_ARRAY);
    return [ready.key, popOne(context, ready.key, ready.collection, end)];
  };
  return writeCommand(name, -3, run, BLOCKS_ON_KEYS);
}

function multiPop(args: Arguments, context: Context): Reply {
  return popFromFirst(context, multiPopOf(args, 1, endOf)) ?? NULL_ARRAY;
}

function blockingMultiPop(args: Arguments, context: Context): Reply {
  const pop = multiPopOf(args, 2, endOf);
  const timeoutMs = timeoutOf(args[1]!, context);
  return popFromFirst(context, pop) ?? context.block({ keys: pop.keys, timeoutMs }, NULL_ARRAY);
}

function popFromFirst(context: Context, { keys, end, count }: MultiPop<End>): Reply | undefined {
  const ready = firstReady(context, keys, 'list');
  return ready && [ready.key, popMany(context, ready.key, ready.collection, end, count)];
}

function move(args: Arguments, { db }: Context, from: End, to: End): Reply {
  const key = args[1]!;
  const targetKey = args[2]!;
  const source = db.collection(key, 'list');
  if (source === undefined) return null;
  const { size } = source;
  const value = source.at(from === 'left' ? 0 : size - 1);
  const targetSize = db.collection(targetKey, 'list')?.size ?? 0;
  // The push comes first, so that a rotation never empties the list, which would drop its TTL.
  db.edit(targetKey, 'list', { kind: 'listInsert', at: to === 'left' ? 0 : targetSize, value });
  const last = key === targetKey ? size : size - 1;
  db.edit(key, 'list', { kind: 'listRemove', at: from === 'left' ? 0 : last, count: 1 });
  return value;
}

function blockingMove(args: Arguments, context: Context, from: End, to: End): Reply {
  const timeoutMs = timeoutOf(args.at(-1)!, context);
  const keys = [args[1]!];
  if (firstReady(context, keys, 'list') !== undefined) return move(args, context, from, to);
  return context.block({ keys, timeoutMs }, null);
}
