/** The commands that take elements from an end of a list, with and without blocking. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { List } from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { countOf } from '../../model/arguments.ts';
import {
  countedKeys,
  TWO_KEYS,
  writeCommand,
  type Command,
  type Context,
} from '../../model/command.ts';
import { CommandError, wrongArity } from '../../model/errors.ts';
import { NULL_ARRAY, type Reply } from '../../model/reply.ts';
import {
  BLOCKS_ON_KEYS,
  firstReady,
  multiPopOf,
  timeoutOf,
  type MultiPop,
} from '../common/blocking.ts';
import { reserveItems } from '../common/costs.ts';
import { notifyRemoval } from '../common/events.ts';

const ENDS = ['left', 'right'] as const;
type End = (typeof ENDS)[number];

interface Move {
  readonly key: ByteString;
  readonly targetKey: ByteString;
  readonly from: End;
  readonly to: End;
}

const BLOCKING_MOVE: Partial<Command> = {
  keys: TWO_KEYS,
  mayBlock: true,
  waitsFor: 'element',
  isBlockingMove: true,
};

export const LIST_POP_COMMANDS: readonly Command[] = [
  popCommand('lpop', 'left'),
  popCommand('rpop', 'right'),
  blockingPopCommand('blpop', 'left'),
  blockingPopCommand('brpop', 'right'),
  writeCommand('lmpop', -4, multiPop, { ...countedKeys(1), hints: ['RW access delete'] }),
  writeCommand('blmpop', -5, blockingMultiPop, {
    ...countedKeys(2),
    mayBlock: true,
    waitsFor: 'element',
    hints: ['RW access delete'],
  }),
  // RPOPLPUSH source destination
  writeCommand('rpoplpush', 3, (args, context) => move(context, rotationOf(args)), {
    keys: TWO_KEYS,
    hints: ['denyoom', 'RW access delete', 'RW insert'],
  }),
  // LMOVE source destination (LEFT | RIGHT) (LEFT | RIGHT)
  writeCommand('lmove', 5, (args, context) => move(context, moveOf(args)), {
    keys: TWO_KEYS,
    hints: ['denyoom', 'RW access delete', 'RW insert'],
  }),
  // BRPOPLPUSH source destination timeout
  writeCommand(
    'brpoplpush',
    4,
    (args, context) => blockingMove(context, rotationOf(args), args.next()),
    { ...BLOCKING_MOVE, hints: ['denyoom', 'RW access delete', 'RW insert'] },
  ),
  // BLMOVE source destination (LEFT | RIGHT) (LEFT | RIGHT) timeout
  writeCommand('blmove', 6, (args, context) => blockingMove(context, moveOf(args), args.next()), {
    ...BLOCKING_MOVE,
    hints: ['denyoom', 'RW access delete', 'RW insert'],
  }),
];

function popOne(context: Context, key: ByteString, list: List, end: End): ByteString {
  const at = end === 'left' ? 0 : list.size - 1;
  const element = list.at(at);
  remove(context, key, end, at, 1);
  return element;
}

function popMany(context: Context, key: ByteString, list: List, end: End, limit: number): Reply {
  const count = Math.min(limit, list.size);
  if (count === 0) return [];
  const at = end === 'left' ? 0 : list.size - count;
  reserveItems(context, count);
  const elements = [...list.range(at, at + count, end === 'right')];
  remove(context, key, end, at, count);
  return elements;
}

function remove(context: Context, key: ByteString, end: End, at: number, count: number): void {
  const { size } = context.db.edit(key, 'list', { kind: 'listRemove', at, count });
  notifyRemoval(context, 'list', end === 'left' ? 'lpop' : 'rpop', key, size);
}

/** LPOP key [count], and likewise RPOP */
function popCommand(name: string, end: End): Command {
  return writeCommand(
    name,
    -2,
    (args, context) => {
      if (args.left > 2) throw new CommandError(`ERR ${wrongArity(name)}`);
      const key = args.next();
      const count = args.hasNext() ? countOf(args.next()) : undefined;
      const list = context.db.collection(key, 'list');
      if (count === undefined) return list === undefined ? null : popOne(context, key, list, end);
      return list === undefined ? NULL_ARRAY : popMany(context, key, list, end, count);
    },
    { hints: ['fast', 'RW access delete'] },
  );
}

/** BLPOP key [key ...] timeout, and likewise BRPOP */
function blockingPopCommand(name: string, end: End): Command {
  const run = (args: ArgumentCursor, context: Context): Reply => {
    const keys = args.take(args.left - 1);
    const timeoutMs = timeoutOf(args.next(), context);
    const ready = firstReady(context, keys, 'list');
    if (ready === undefined) return context.block({ keys, timeoutMs }, NULL_ARRAY);
    return [ready.key, popOne(context, ready.key, ready.collection, end)];
  };
  return writeCommand(name, -3, run, {
    ...BLOCKS_ON_KEYS,
    waitsFor: 'element',
    hints: ['RW access delete'],
  });
}

/** LMPOP numkeys key [key ...] (LEFT | RIGHT) [COUNT count] */
function multiPop(args: ArgumentCursor, context: Context): Reply {
  return popFromFirst(context, multiPopOf(args, ENDS)) ?? NULL_ARRAY;
}

/** BLMPOP timeout numkeys key [key ...] (LEFT | RIGHT) [COUNT count] */
function blockingMultiPop(args: ArgumentCursor, context: Context): Reply {
  const timeout = args.next();
  const pop = multiPopOf(args, ENDS);
  const timeoutMs = timeoutOf(timeout, context);
  return popFromFirst(context, pop) ?? context.block({ keys: pop.keys, timeoutMs }, NULL_ARRAY);
}

function popFromFirst(context: Context, { keys, end, count }: MultiPop<End>): Reply | undefined {
  const ready = firstReady(context, keys, 'list');
  return ready && [ready.key, popMany(context, ready.key, ready.collection, end, count)];
}

function moveOf(args: ArgumentCursor): Move {
  return { key: args.next(), targetKey: args.next(), from: args.oneOf(ENDS), to: args.oneOf(ENDS) };
}

function rotationOf(args: ArgumentCursor): Move {
  return { key: args.next(), targetKey: args.next(), from: 'right', to: 'left' };
}

function move(context: Context, { key, targetKey, from, to }: Move): Reply {
  const { db } = context;
  const source = db.collection(key, 'list');
  if (source === undefined) return null;
  const { size } = source;
  const value = source.at(from === 'left' ? 0 : size - 1);
  const targetSize = db.collection(targetKey, 'list')?.size ?? 0;
  // The push comes first, so that a rotation never empties the list, which would drop its TTL.
  db.edit(targetKey, 'list', { kind: 'listInsert', at: to === 'left' ? 0 : targetSize, value });
  context.notify('list', to === 'left' ? 'lpush' : 'rpush', targetKey);
  const last = key === targetKey ? size : size - 1;
  remove(context, key, from, from === 'left' ? 0 : last, 1);
  return value;
}

function blockingMove(context: Context, request: Move, timeout: ByteString): Reply {
  const timeoutMs = timeoutOf(timeout, context);
  const keys = [request.key];
  if (firstReady(context, keys, 'list') !== undefined) return move(context, request);
  return context.block({ keys, timeoutMs }, null);
}
