/** The commands that add, read, find and remove the elements of a list. */

import type { ByteString } from '../../../codec/byte-string.js';
import type { List } from '../../../kv/redis/collections/collection.js';
import { integerFrom, integerOf, optionOf, signedCountOf } from '../../model/arguments.js';
import {
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
  type Meter,
} from '../../model/positional.js';
import { CommandError, syntaxError } from '../../model/errors.js';
import { OK, type Reply } from '../../model/reply.js';
import { copyUnits, ITEM_BYTES, SEEK_UNITS, STEP_UNITS } from '../common/costs.js';
import { spanOf } from '../common/elements.js';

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
  pushCommand('lpush', { isAtHead: true, creates: true }),
  pushCommand('rpush', { isAtHead: false, creates: true }),
  pushCommand('lpushx', { isAtHead: true, creates: false }),
  pushCommand('rpushx', { isAtHead: false, creates: false }),
  writeCommand('linsert', 5, insert),
  readCommand('llen', 2, (args, { db }) => db.collection(args[1]!, 'list')?.size ?? 0),
  readCommand('lindex', 3, elementAt),
  readCommand('lrange', 4, range),
  readCommand('lpos', -3, findPositions),
  writeCommand('lset', 4, replace),
  writeCommand('lrem', 4, remove),
  writeCommand('ltrim', 4, trim),
];

function pushCommand(
  name: string,
  { isAtHead, creates }: { readonly isAtHead: boolean; readonly creates: boolean },
): Command {
  return writeCommand(name, -3, (args, { db }) => {
    const key = args[1]!;
    let size = db.collection(key, 'list')?.size ?? 0;
    if (size === 0 && !creates) return 0;
    for (let at = 2; at < args.length; at++, size++) {
      db.edit(key, 'list', { kind: 'listInsert', at: isAtHead ? 0 : size, value: args[at]! });
    }
    return size;
  });
}

function insert(args: Arguments, context: Context): Reply {
  const side = optionOf(args[2]);
  if (side !== 'before' && side !== 'after') throw syntaxError();
  const list = context.db.collection(args[1]!, 'list');
  if (list === undefined) return 0;
  const [pivot] = search(context, list, args[3]!, FIRST_MATCH);
  if (pivot === undefined) return -1;
  const at = side === 'after' ? pivot + 1 : pivot;
  return context.db.edit(args[1]!, 'list', { kind: 'listInsert', at, value: args[4]! }).size;
}

function positionOf(bytes: ByteString, { size }: List): number | undefined {
  const index = integerOf(bytes);
  const position = index < 0 ? size + index : index;
  return position >= 0 && position < size ? position : undefined;
}

function elementAt(args: Arguments, context: Context): Reply {
  const list = context.db.collection(args[1]!, 'list');
  if (list === undefined) return null;
  const position = positionOf(args[2]!, list);
  context.charge(SEEK_UNITS);
  return position === undefined ? null : list.at(position);
}

function replace(args: Arguments, { db }: Context): Reply {
  const list = db.collection(args[1]!, 'list');
  if (list === undefined) throw new CommandError('ERR no such key');
  const at = positionOf(args[2]!, list);
  if (at === undefined) throw new CommandError('ERR index out of range');
  db.edit(args[1]!, 'list', { kind: 'listReplace', at, value: args[3]! });
  return OK;
}

function range(args: Arguments, context: Context): Reply {
  const start = integerOf(args[2]!);
  const stop = integerOf(args[3]!);
  const list = context.db.collection(args[1]!, 'list');
  if (list === undefined) return [];
  const { from, to } = spanOf(start, stop, list.size);
  return context.items('array', to - from, list.range(from, to));
}

function trim(args: Arguments, { db }: Context): Reply {
  const key = args[1]!;
  const start = integerOf(args[2]!);
  const stop = integerOf(args[3]!);
  const size = db.collection(key, 'list')?.size;
  if (size === undefined) return OK;
  const { from, to } = spanOf(start, stop, size);
  if (to < size) db.edit(key, 'list', { kind: 'listRemove', at: to, count: size - to });
  // WATCH notices even a trim that removes nothing, so there is always an edit.
  if (from > 0 || to === size) db.edit(key, 'list', { kind: 'listRemove', at: 0, count: from });
  return OK;
}

function remove(args: Arguments, context: Context): Reply {
  const key = args[1]!;
  const limit = integerOf(args[2]!);
  const list = context.db.collection(key, 'list');
  if (list === undefined) return 0;
  const positions = search(context, list, args[3]!, {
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
  return positions.length;
}

function findPositions(args: Arguments, context: Context): Reply {
  let rank = 1;
  let count: number | undefined;
  let maxLength = 0;
  for (let at = 3; at < args.length; at += 2) {
    const option = optionOf(args[at]);
    const value = args[at + 1];
    if (value === undefined) throw syntaxError();
    if (option === 'rank') rank = rankOf(value);
    else if (option === 'count') count = integerFrom(0, value, "ERR COUNT can't be negative");
    else if (option === 'maxlen') maxLength = integerFrom(0, value, "ERR MAXLEN can't be negative");
    else throw syntaxError();
  }
  const list = context.db.collection(args[1]!, 'list');
  if (list === undefined) return count === undefined ? null : [];
  const positions = search(context, list, args[2]!, {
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
      element.length === wanted.length ? STEP_UNITS + copyUnits(wanted.length) : STEP_UNITS,
    );
    if (element === wanted && skipCount-- <= 0) {
      meter.allocate(ITEM_BYTES);
      if (positions.push(position) === maxCount) break;
    }
    position += isReversed ? -1 : 1;
  }
  return positions;
}
