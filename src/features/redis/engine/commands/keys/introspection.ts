/** OBJECT and MEMORY describe how a value is stored. */

import { MAX_SCAN_BYTES } from '../../../../../core/base/limits.ts';
import { copiedBytesOf } from '../../../../../core/store/kv/redis/directory/record.ts';
import { isString, usageOf } from '../../../../../core/store/kv/redis/model/values.ts';
import { HIDDEN } from '../../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import {
  ALL_KEYS,
  hiddenCommand,
  readCommand,
  type Command,
  type Context,
} from '../../model/command.ts';
import { CommandError, syntaxError } from '../../model/errors.ts';
import type { Reply } from '../../model/reply.ts';
import { encodingOf } from '../common/encodings.ts';

const OBJECT_HELP = [
  'OBJECT ENCODING <key>: the encoding that Redis would choose for the value by default.',
  'OBJECT REFCOUNT <key>: 1 for a key that exists.',
  'OBJECT FREQ and OBJECT IDLETIME fail, because omnikv does not report how keys are used.',
];
const MEMORY_HELP = [
  'MEMORY USAGE <key> [SAMPLES <count>]: the bytes that the key counts under the quota.',
];

export const INTROSPECTION_COMMANDS: readonly Command[] = [
  readCommand('object', -2, object, {
    keys: [2, 2, 1],
    subcommands: { encoding: 3, refcount: 3, idletime: 3, freq: 3, help: 2 },
    hints: ['RO'],
  }),
  readCommand('memory', -2, memory, {
    keys: [2, 2, 1],
    subcommands: { usage: -3, help: 2 },
    hints: ['RO'],
  }),
  hiddenCommand(HIDDEN.measureKeys, measure, { keys: ALL_KEYS }),
];

function measure(args: ArgumentCursor, { db }: Context): Reply {
  const rows: Reply[] = [];
  for (let copiedBytes = 0; args.hasNext() && copiedBytes < MAX_SCAN_BYTES;) {
    const key = args.next();
    const value = db.peek(key);
    if (value === undefined) rows.push(null);
    else if (isString(value)) rows.push(['string', usageOf(key, value), value.length]);
    else rows.push([value.type, usageOf(key, value), value.size]);
    copiedBytes += isString(value) ? value.length : copiedBytesOf(value);
  }
  return rows;
}

/** OBJECT (ENCODING | FREQ | IDLETIME | REFCOUNT) key */
function object(args: ArgumentCursor, context: Context): Reply {
  const subcommand = args.option();
  if (subcommand === 'help') return helpReply(OBJECT_HELP);
  const value = context.db.get(args.next());
  if (value === undefined) return null;
  if (subcommand === 'encoding') return encodingOf(context, value);
  if (subcommand === 'refcount') return 1;
  throw new CommandError(
    `ERR omnikv does not report how keys are used, so OBJECT ${subcommand.toUpperCase()} is not supported`,
  );
}

/** MEMORY USAGE key [SAMPLES count] */
function memory(args: ArgumentCursor, { db }: Context): Reply {
  if (args.option() === 'help') return helpReply(MEMORY_HELP);
  const key = args.next();
  while (args.accept('samples')) if (args.integer() < 0) throw syntaxError();
  args.end();
  const value = db.get(key);
  return value === undefined ? null : usageOf(key, value);
}

function helpReply(lines: readonly string[]): Reply {
  return lines.map((text) => ({ kind: 'status', text }));
}
