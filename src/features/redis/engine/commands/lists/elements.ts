/** The commands that add, read, find and remove the elements of a list. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { List, ListEdit } from '../../../../../core/store/kv/redis/collections/collection.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerFrom, signedCountOf } from '../../model/arguments.ts';
import {
  readCommand,
  writeCommand,
  type Command,
  type Context,
  type Meter,
} from '../../model/command.ts';
import { CommandError, syntaxError } from '../../model/errors.ts';
import { OK, type Reply } from '../../model/reply.ts';
import { copyWork, ITEM_BYTES, SEEK_WORK, STEP_WORK } from '../common/costs.ts';
import { spanOf } from '../common/elements.ts';
import { notifyRemoval } from '../common/events.ts';

interface Search {
  readonly isReversed: boolean;
  /** The number of matches to pass over, and then to return at most. */
  readonly skipCount: number;
  readonly maxCount: number;
  /** The number of elements to compare at most. */
  readonly maxLength: number;
}

const FIRST_MATCH: Search = { isReversed: false, skipCount: 0, maxCount: 1, maxLength: Infinity };

export const LIST_ELEMENT_COMMANDS: readonly Command[] = [
  { ...pushCommand('lpush', { isAtHead: true, creates: true }), isProducer: true },
  { ...pushCommand('rpush', { isAtHead: false, creates: true }), isProducer: true },
  pushCommand('lpushx', { isAtHead: true, creates: false }),
  pushCommand('rpushx', { isAtHead: false, creates: false }),
  writeCommand('linsert', 5, insert, { hints: ['denyoom', 'RW insert'] }),
  // LLEN key
  readCommand('llen', 2, (args, { db }) => db.collection(args.next(), 'list')?.size ?? 0, {
    hints: ['fast', 'RO'],
  }),
  readCommand('lindex', 3, elementAt),
  readCommand('lrange', 4, range),
  readCommand('lpos', -3, findPositions),
  writeCommand('lset', 4, replace, { hints: ['denyoom', 'RW update'] }),
  writeCommand('lrem', 4, remove, { hints: ['RW delete'] }),
  writeCommand('ltrim', 4, trim, { hints: ['RW delete'] }),
];

/** LPUSH key element [element ...], and likewise RPUSH, LPUSHX and RPUSHX */
function pushCommand(
  name: string,
  { isAtHead, creates }: { readonly isAtHead: boolean; readonly creates: boolean },
): Command {
  const run = (args: ArgumentCursor, context: Context): Reply => {
    const { db } = context;
    const key = args.next();
    const oldSize = db.collection(key, 'list')?.size ?? 0;
    if (oldSize === 0 && !creates) return 0;
    const edits: ListEdit[] = [];
    for (let at = oldSize; args.hasNext(); at++)
      edits.push({ kind: 'listInsert', at: isAtHead ? 0 : at, value: args.next() });
    const size = db.editAll(key, 'list', edits);
    context.notify('list', isAtHead ? 'lpush' : 'rpush', key);
    return size;
  };
  return writeCommand(name, -3, run, { isPush: true, hints: ['fast', 'denyoom', 'RW insert'] });
}

/** LINSERT key (BEFORE | AFTER) pivot element */
function insert(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const side = args.oneOf(['before', 'after']);
  const list = context.db.collection(key, 'list');
  if (list === undefined) return 0;
  const [pivot] = search(context, list, args.next(), FIRST_MATCH);
  if (pivot === undefined) return -1;
  const at = side === 'after' ? pivot + 1 : pivot;
  const { size } = context.db.edit(key, 'list', { kind: 'listInsert', at, value: args.next() });
  context.notify('list', 'linsert', key);
  return size;
}

function positionOf(index: number, { size }: List): number | undefined {
  const position = index < 0 ? size + index : index;
  return position >= 0 && position < size ? position : undefined;
}

/** LINDEX key index */
function elementAt(args: ArgumentCursor, context: Context): Reply {
  const list = context.db.collection(args.next(), 'list');
  if (list === undefined) return null;
  const position = positionOf(args.integer(), list);
  context.charge(SEEK_WORK);
  return position === undefined ? null : list.at(position);
}

/** LSET key index element */
function replace(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const list = context.db.collection(key, 'list');
  if (list === undefined) throw new CommandError('ERR no such key');
  const at = positionOf(args.integer(), list);
  if (at === undefined) throw new CommandError('ERR index out of range');
  context.db.edit(key, 'list', { kind: 'listReplace', at, value: args.next() });
  context.notify('list', 'lset', key);
  return OK;
}

/** LRANGE key start stop */
function range(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const start = args.integer();
  const stop = args.integer();
  const list = context.db.collection(key, 'list');
  if (list === undefined) return [];
  const { from, to } = spanOf(start, stop, list.size);
  return context.items('array', to - from, list.range(from, to));
}

/** LTRIM key start stop */
function trim(args: ArgumentCursor, context: Context): Reply {
  const { db } = context;
  const key = args.next();
  const start = args.integer();
  const stop = args.integer();
  const size = db.collection(key, 'list')?.size;
  if (size === undefined) return OK;
  const { from, to } = spanOf(start, stop, size);
  if (to < size) db.edit(key, 'list', { kind: 'listRemove', at: to, count: size - to });
  // WATCH notices even a trim that removes nothing, so there is always an edit.
  if (from > 0 || to === size) db.edit(key, 'list', { kind: 'listRemove', at: 0, count: from });
  notifyRemoval(context, 'list', 'ltrim', key, to - from);
  return OK;
}

/** LREM key count element */
function remove(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const limit = args.integer();
  const list = context.db.collection(key, 'list');
  if (list === undefined) return 0;
  const { size } = list;
  const positions = search(context, list, args.next(), {
    isReversed: limit < 0,
    skipCount: 0,
    maxCount: limit === 0 ? Infinity : Math.abs(limit),
    maxLength: Infinity,
  });
  // Removing the last position first keeps the others valid. Adjacent ones share an edit.
  if (limit >= 0) positions.reverse();
  let count = 0;
  positions.forEach((at, i) => {
    count += 1;
    if (positions[i + 1] === at - 1) return;
    context.db.edit(key, 'list', { kind: 'listRemove', at, count });
    count = 0;
  });
  if (positions.length > 0) notifyRemoval(context, 'list', 'lrem', key, size - positions.length);
  return positions.length;
}

/** LPOS key element [RANK rank] [COUNT num-matches] [MAXLEN length] */
function findPositions(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const element = args.next();
  let rank = 1;
  let count: number | undefined;
  let maxLength = 0;
  while (args.hasNext()) {
    const option = args.option();
    const value = args.next();
    if (option === 'rank') rank = rankOf(value);
    else if (option === 'count') count = integerFrom(0, value, "ERR COUNT can't be negative");
    else if (option === 'maxlen') maxLength = integerFrom(0, value, "ERR MAXLEN can't be negative");
    else throw syntaxError();
  }
  const list = context.db.collection(key, 'list');
  if (list === undefined) return count === undefined ? null : [];
  const positions = search(context, list, element, {
    isReversed: rank < 0,
    skipCount: Math.abs(rank) - 1,
    maxCount: count === 0 ? Infinity : (count ?? 1),
    maxLength: maxLength === 0 ? Infinity : maxLength,
  });
  if (count === undefined) return positions[0] ?? null;
  return context.items('array', positions.length, positions);
}

function rankOf(bytes: ByteString): number {
  const rank = signedCountOf(bytes);
  if (rank !== 0) return rank;
  throw new CommandError(
    "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
  );
}

/** Returns the positions of the elements that equal `wanted`, in the order in which it finds them. */
function search(meter: Meter, list: List, wanted: ByteString, options: Search): number[] {
  const { isReversed, maxCount } = options;
  const { size } = list;
  const length = Math.min(size, options.maxLength);
  const from = isReversed ? size - length : 0;
  const positions: number[] = [];
  let { skipCount } = options;
  let position = isReversed ? size - 1 : 0;
  for (const element of list.range(from, from + length, isReversed)) {
    meter.charge(
      element.length === wanted.length ? STEP_WORK + copyWork(wanted.length) : STEP_WORK,
    );
    if (element === wanted && skipCount-- <= 0) {
      meter.allocate(ITEM_BYTES);
      if (positions.push(position) === maxCount) break;
    }
    position += isReversed ? -1 : 1;
  }
  return positions;
}
