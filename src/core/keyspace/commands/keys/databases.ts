/** The commands on whole databases. */

import type { ByteString } from '../../../codec/byte-string.js';
import { REDIS_DATABASES } from '../../../kv/model/format-constants.js';
import { checkDatabase } from '../../model/rights.js';
import { integerOf, optionOf } from '../../model/arguments.js';
import {
  NO_KEYS,
  readCommand,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
} from '../../model/positional.js';
import { CommandError, syntaxError } from '../../model/errors.js';
import { OK, type Reply } from '../../model/reply.js';

const NOT_AN_INT32 = 'ERR value is out of range, value must between -2147483648 and 2147483647';

export const DATABASE_COMMANDS: readonly Command[] = [
  readCommand('select', 2, select, { keys: NO_KEYS }),
  readCommand('dbsize', 1, (_, { db }) => db.counts().keyCount, { keys: NO_KEYS }),
  writeCommand('swapdb', 3, swap, { keys: NO_KEYS }),
  writeCommand('flushdb', -1, flushOne, { keys: NO_KEYS }),
  writeCommand('flushall', -1, flushAll, { keys: NO_KEYS }),
];

export function databaseIndexOf(bytes: ByteString): number {
  return checkIndex(int32Of(bytes));
}

/** Whether the arguments from `at` on are nothing, SYNC or ASYNC. */
export function isFlushMode(args: Arguments, at: number): boolean {
  const mode = optionOf(args[at]);
  return args.length === at || (args.length === at + 1 && (mode === 'sync' || mode === 'async'));
}

function int32Of(bytes: ByteString, error?: string): number {
  const number = integerOf(bytes, error);
  if (number !== (number | 0)) throw new CommandError(error ?? NOT_AN_INT32);
  return number;
}

function checkIndex(index: number): number {
  if (index < 0 || index >= REDIS_DATABASES) throw new CommandError('ERR DB index is out of range');
  return index;
}

function select(args: Arguments, context: Context): Reply {
  const index = databaseIndexOf(args[1]!);
  checkDatabase(context.rights, index);
  context.db = context.database(index);
  return OK;
}

function swap(args: Arguments, context: Context): Reply {
  const a = int32Of(args[1]!, 'ERR invalid first DB index');
  const b = int32Of(args[2]!, 'ERR invalid second DB index');
  if (checkIndex(a) !== checkIndex(b)) context.swapDatabases(a, b);
  return OK;
}

function flushOne(args: Arguments, { db }: Context): Reply {
  if (!isFlushMode(args, 1)) throw syntaxError();
  db.clear();
  return OK;
}

function flushAll(args: Arguments, context: Context): Reply {
  if (!isFlushMode(args, 1)) throw syntaxError();
  // The rights come first, because a gateway deletes the keys of a large database 0 in parts.
  for (let index = 0; index < REDIS_DATABASES; index++) checkDatabase(context.rights, index);
  for (let index = 0; index < REDIS_DATABASES; index++) context.database(index).clear();
  return OK;
}
