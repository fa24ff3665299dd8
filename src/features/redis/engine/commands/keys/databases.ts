/** The commands on whole databases. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { REDIS_DATABASES } from '../../../../../core/store/kv/model/format-constants.ts';
import {
  importRecordOf,
  progressSettingOf,
} from '../../../../../core/store/kv/redis/replacement.ts';
import { checkDatabase, checkFlush } from '../../model/rights.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { integerOf } from '../../model/arguments.ts';
import {
  NO_KEYS,
  readCommand,
  writeCommand,
  type Command,
  type Context,
} from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import { OK, type Reply } from '../../model/reply.ts';

const NOT_AN_INT32 = 'ERR value is out of range, value must between -2147483648 and 2147483647';

const FLUSH = { keys: NO_KEYS, isFlush: true, audited: true, hints: ['@dangerous'] } as const;

export const DATABASE_COMMANDS: readonly Command[] = [
  readCommand('select', 2, select, { keys: NO_KEYS, hints: ['fast'] }),
  // DBSIZE
  readCommand('dbsize', 1, (_, { db }) => db.counts().keyCount, { keys: NO_KEYS, hints: ['fast'] }),
  writeCommand('swapdb', 3, swap, { keys: NO_KEYS, audited: true, hints: ['fast', '@dangerous'] }),
  writeCommand('flushdb', -1, flushOne, FLUSH),
  writeCommand('flushall', -1, flushAll, FLUSH),
];

export function databaseIndexOf(bytes: ByteString): number {
  return checkIndex(int32Of(bytes));
}

/** A database that starts afresh accepts the same import again (G101). */
export function forgetImports(context: Context, db: number): void {
  context.setSetting(progressSettingOf(importRecordOf(db)), undefined);
}

/** Reads `[ASYNC | SYNC]`, which makes no difference. */
function skipFlushMode(args: ArgumentCursor): void {
  if (args.hasNext()) args.oneOf(['async', 'sync']);
  args.end();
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

/** SELECT index */
function select(args: ArgumentCursor, context: Context): Reply {
  const index = databaseIndexOf(args.next());
  checkDatabase(context.rights, index);
  context.db = context.database(index);
  return OK;
}

/** SWAPDB index1 index2 */
function swap(args: ArgumentCursor, context: Context): Reply {
  checkFlush(context.rights);
  const a = int32Of(args.next(), 'ERR invalid first DB index');
  const b = int32Of(args.next(), 'ERR invalid second DB index');
  if (checkIndex(a) === checkIndex(b)) return OK;
  context.swapDatabases(a, b);
  for (const db of [a, b]) forgetImports(context, db);
  return OK;
}

/** FLUSHDB [ASYNC | SYNC] */
function flushOne(args: ArgumentCursor, context: Context): Reply {
  checkFlush(context.rights);
  skipFlushMode(args);
  context.db.clear();
  forgetImports(context, context.db.index);
  return OK;
}

/** FLUSHALL [ASYNC | SYNC] */
function flushAll(args: ArgumentCursor, context: Context): Reply {
  checkFlush(context.rights);
  skipFlushMode(args);
  // The rights come first, because a gateway deletes the keys of a large database 0 in parts.
  for (let index = 0; index < REDIS_DATABASES; index++) checkDatabase(context.rights, index);
  for (let index = 0; index < REDIS_DATABASES; index++) context.database(index).clear();
  for (let index = 0; index < REDIS_DATABASES; index++) forgetImports(context, index);
  return OK;
}
