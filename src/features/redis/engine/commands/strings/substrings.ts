/** The commands on parts of a string. */

import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerOf } from '../../model/arguments.ts';
import { readCommand, writeCommand, type Command, type Context } from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { EMPTY_SPAN, spanOf, type Span } from '../common/elements.ts';

/** Redis's own limit on a string, which has other errors than omnikv's smaller one. */
export const MAX_REDIS_STRING_BYTES = 512 * 1_024 * 1_024;

export const SUBSTRING_COMMANDS: readonly Command[] = [
  // STRLEN key
  readCommand('strlen', 2, (args, { db }) => db.stringView(args.next())?.length ?? 0, {
    hints: ['fast', 'RO'],
  }),
  readCommand('getrange', 4, getRange),
  readCommand('substr', 4, getRange),
  writeCommand('append', 3, append, { hints: ['fast', 'denyoom', 'RW insert'] }),
  writeCommand('setrange', 4, setRange, { hints: ['denyoom', 'RW update'] }),
];

/** Unlike in a list, an end before the start of a string stands for the first position. */
export function stringSpanOf(start: number, end: number, length: number): Span {
  return spanOf(start, Math.max(end, -length), length);
}

/** GETRANGE key start end, and its old name SUBSTR */
function getRange(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const { start, end, isBackwards } = indexesOf(args);
  const value = context.db.stringView(key) ?? '';
  const { from, to } = isBackwards ? EMPTY_SPAN : stringSpanOf(start, end, value.length);
  return context.bulk(value, from, to);
}

/** Reads `start end`. They are backwards if both count from the end, and are in the wrong order. */
export function indexesOf(args: ArgumentCursor): {
  start: number;
  end: number;
  isBackwards: boolean;
} {
  const first = args.next();
  const last = args.next();
  const start = integerOf(first);
  const end = integerOf(last);
  return { start, end, isBackwards: start < 0 && BigInt(last) < BigInt(first) };
}

/** APPEND key value */
function append(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const length = context.db.patch(key, context.db.stringView(key)?.length ?? 0, args.next());
  context.notify('string', 'append', key);
  return length;
}

/** SETRANGE key offset value */
function setRange(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const offset = args.integer();
  const part = args.next();
  if (offset < 0) throw new CommandError('ERR offset is out of range');
  const oldLength = context.db.stringView(key)?.length ?? 0;
  if (part === '') return oldLength;
  if (offset + part.length > MAX_REDIS_STRING_BYTES) {
    throw new CommandError('ERR string exceeds maximum allowed size (proto-max-bulk-len)');
  }
  const length = context.db.patch(key, offset, part);
  context.notify('string', 'setrange', key);
  return length;
}
