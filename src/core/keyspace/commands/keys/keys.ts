/** The commands that test, delete, rename, copy and move keys of any type. */

import type { ByteString } from '../../../codec/byte-string.js';
import type { RedisValue } from '../../../kv/redis/effect.js';
import { optionOf } from '../../model/arguments.js';
import {
  ALL_KEYS,
  readCommand,
  TWO_KEYS,
  writeCommand,
  type Arguments,
  type Command,
  type Context,
  type Database,
} from '../../model/positional.js';
import { CommandError, syntaxError } from '../../model/errors.js';
import { OK, type Reply } from '../../model/reply.js';
import { databaseIndexOf } from './databases.js';

const SAME_OBJECT = 'ERR source and destination objects are the same';

export const KEY_COMMANDS: readonly Command[] = [
  writeCommand('del', -2, del, { keys: ALL_KEYS }),
  writeCommand('unlink', -2, del, { keys: ALL_KEYS }),
  readCommand('exists', -2, exists, { keys: ALL_KEYS }),
  readCommand('touch', -2, exists, { keys: ALL_KEYS }),
  readCommand('type', 2, (args, { db }) => ({ kind: 'status', text: typeOf(db.get(args[1]!)) })),
  writeCommand('rename', 3, rename, { keys: TWO_KEYS }),
  writeCommand('renamenx', 3, renameIfAbsent, { keys: TWO_KEYS }),
  writeCommand('copy', -3, copy, { keys: TWO_KEYS }),
  writeCommand('move', 3, move),
];

export function typeOf(value: RedisValue | undefined): string {
  if (value === undefined) return 'none';
  return typeof value === 'string' ? 'string' : value.type;
}

function del(args: Arguments, { db }: Context): Reply {
  let count = 0;
  for (let at = 1; at < args.length; at++) if (db.delete(args[at]!)) count += 1;
  return count;
}

function exists(args: Arguments, { db }: Context): Reply {
  let count = 0;
  for (let at = 1; at < args.length; at++) if (db.has(args[at]!)) count += 1;
  return count;
}

function rename(args: Arguments, { db }: Context): Reply {
  checkExists(db, args[1]!);
  if (args[1] !== args[2]) transfer(db, args[1]!, db, args[2]!);
  return OK;
}

function renameIfAbsent(args: Arguments, { db }: Context): Reply {
  checkExists(db, args[1]!);
  if (db.has(args[2]!)) return 0;
  transfer(db, args[1]!, db, args[2]!);
  return 1;
}

function checkExists(db: Database, key: ByteString): void {
  if (!db.has(key)) throw new CommandError('ERR no such key');
}

function transfer(db: Database, key: ByteString, target: Database, targetKey: ByteString): void {
  db.copy(key, target, targetKey);
  db.delete(key);
}

function copy(args: Arguments, context: Context): Reply {
  const { db } = context;
  let replaces = false;
  let index = db.index;
  for (let at = 3; at < args.length; at++) {
    const option = optionOf(args[at]);
    if (option === 'replace') replaces = true;
    else if (option === 'db' && at + 1 < args.length) index = databaseIndexOf(args[++at]!);
    else throw syntaxError();
  }
  if (index === db.index && args[1] === args[2]) throw new CommandError(SAME_OBJECT);
  const target = context.database(index);
  if (!db.has(args[1]!) || (!replaces && target.has(args[2]!))) return 0;
  db.copy(args[1]!, target, args[2]!);
  return 1;
}

function move(args: Arguments, context: Context): Reply {
  const { db } = context;
  const key = args[1]!;
  const index = databaseIndexOf(args[2]!);
  if (index === db.index) throw new CommandError(SAME_OBJECT);
  const target = context.database(index);
  if (!db.has(key) || target.has(key)) return 0;
  transfer(db, key, target, key);
  return 1;
}
