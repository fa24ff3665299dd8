/** The commands on parts of a string. */

import { integerOf } from '../../model/arguments.js';
import {
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
} from '../../model/positional.js';
import { CommandError } from '../../model/errors.js';
import type { Reply } from '../../model/reply.js';
import { EMPTY_SPAN, spanOf, type Span } from '../common/elements.js';

/** Redis's own limit on a string, which has other errors than omnikv's smaller one. */
export const MAX_REDIS_STRING_BYTES = 512 * 1_024 * 1_024;

export const SUBSTRING_COMMANDS: readonly Command[] = [
  readCommand('strlen', 2, (args, { db }) => db.string(args[1]!)?.length ?? 0),
  readCommand('getrange', 4, getRange),
  readCommand('substr', 4, getRange),
  writeCommand('append', 3, (args, { db }) =>
    db.patch(args[1]!, db.string(args[1]!)?.length ?? 0, args[2]!),
  ),
  writeCommand('setrange', 4, setRange),
];

/** Unlike in a list, an end before the start of a string stands for the first position. */
export function stringSpanOf(start: number, end: number, length: number): Span {
  return spanOf(start, Math.max(end, -length), length);
}

function getRange(args: Arguments, { db }: Context): Reply {
  const start = integerOf(args[2]!);
  const end = integerOf(args[3]!);
  const value = db.string(args[1]!) ?? '';
  const { from, to } = isBackwards(args) ? EMPTY_SPAN : stringSpanOf(start, end, value.length);
  return value.slice(from, to);
}

/** Whether the integers in `key start end` both count from the end, and are in the wrong order. */
export function isBackwards(args: Arguments): boolean {
  return args[2]!.startsWith('-') && BigInt(args[3]!) < BigInt(args[2]!);
}

function setRange(args: Arguments, { db }: Context): Reply {
  const offset = integerOf(args[2]!);
  if (offset < 0) throw new CommandError('ERR offset is out of range');
  const length = db.string(args[1]!)?.length ?? 0;
  const part = args[3]!;
  if (part === '') return length;
  if (offset + part.length > MAX_REDIS_STRING_BYTES) {
    throw new CommandError('ERR string exceeds maximum allowed size (proto-max-bulk-len)');
  }
  return db.patch(args[1]!, offset, part);
}
