/** The commands that test, delete, rename, copy and move keys of any type. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import type { RedisValue } from '../../../../../core/store/kv/redis/model/effect.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import {
  ALL_KEYS,
  readCommand,
  TWO_KEYS,
  writeCommand,
  type Command,
  type Context,
  type Database,
} from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import { OK, type Reply } from '../../model/reply.ts';
import { deleteKey } from '../common/events.ts';
import { databaseIndexOf } from './databases.ts';

const SAME_OBJECT = 'ERR source and destination objects are the same';

export const KEY_COMMANDS: readonly Command[] = [
  writeCommand('del', -2, del, { keys: ALL_KEYS, hints: ['RM delete'] }),
  writeCommand('unlink', -2, del, { keys: ALL_KEYS, hints: ['fast', 'RM delete'] }),
  readCommand('exists', -2, exists, { keys: ALL_KEYS, hints: ['fast', 'RO'] }),
  readCommand('touch', -2, touch, { keys: ALL_KEYS, hints: ['fast', 'RO'] }),
  // TYPE key
  readCommand(
    'type',
    2,
    (args, { db }) => ({ kind: 'status', text: typeOf(db.get(args.next())) }),
    { hints: ['fast', 'RO'] },
  ),
  writeCommand('rename', 3, rename, { keys: TWO_KEYS, hints: ['RW access delete', 'OW update'] }),
  writeCommand('renamenx', 3, renameIfAbsent, {
    keys: TWO_KEYS,
    hints: ['fast', 'RW access delete', 'OW insert'],
  }),
  writeCommand('copy', -3, copy, { keys: TWO_KEYS, hints: ['denyoom', 'RO access', 'OW update'] }),
  writeCommand('move', 3, move, { hints: ['fast'] }),
];

export function typeOf(value: RedisValue | undefined): string {
  if (value === undefined) return 'none';
  return typeof value === 'string' ? 'string' : value.type;
}

/** DEL key [key ...], and likewise UNLINK */
function del(args: ArgumentCursor, context: Context): Reply {
  let count = 0;
  while (args.hasNext()) if (deleteKey(context, args.next())) count += 1;
  return count;
}

/** EXISTS key [key ...], and likewise TOUCH */
function exists(args: ArgumentCursor, { db }: Context): Reply {
  let count = 0;
  while (args.hasNext()) if (db.has(args.next())) count += 1;
  return count;
}

/** Unlike EXISTS, this counts as a use for the LRU policies. */
function touch(args: ArgumentCursor, { db }: Context): Reply {
  let count = 0;
  while (args.hasNext()) if (db.get(args.next()) !== undefined) count += 1;
  return count;
}

/** RENAME key newkey */
function rename(args: ArgumentCursor, context: Context): Reply {
  const key = existingKey(context.db, args.next());
  const newKey = args.next();
  if (key !== newKey) changeName(context, key, newKey);
  return OK;
}

/** RENAMENX key newkey */
function renameIfAbsent(args: ArgumentCursor, context: Context): Reply {
  const key = existingKey(context.db, args.next());
  const newKey = args.next();
  if (context.db.has(newKey)) return 0;
  changeName(context, key, newKey);
  return 1;
}

function existingKey(db: Database, key: ByteString): ByteString {
  if (!db.has(key)) throw new CommandError('ERR no such key');
  return key;
}

function changeName(context: Context, key: ByteString, newKey: ByteString): void {
  const { db } = context;
  copyKey(context, key, db, newKey);
  db.delete(key);
  context.notify('generic', 'rename_from', key);
  context.notify('generic', 'rename_to', newKey);
}

/** Redis deletes a key that a copy replaces, so that key is new although it existed. */
function copyKey(context: Context, key: ByteString, target: Database, targetKey: ByteString): void {
  const replaces = target.has(targetKey);
  context.db.copy(key, target, targetKey);
  if (replaces) context.notify('new', 'new', targetKey, target);
}

/** COPY source destination [DB destination-db] [REPLACE] */
function copy(args: ArgumentCursor, context: Context): Reply {
  const { db } = context;
  const key = args.next();
  const targetKey = args.next();
  let replaces = false;
  let index = db.index;
  while (args.hasNext()) {
    if (args.oneOf(['db', 'replace']) === 'db') index = databaseIndexOf(args.next());
    else replaces = true;
  }
  if (index === db.index && key === targetKey) throw new CommandError(SAME_OBJECT);
  const target = context.database(index);
  if (!db.has(key) || (!replaces && target.has(targetKey))) return 0;
  copyKey(context, key, target, targetKey);
  context.notify('generic', 'copy_to', targetKey, target);
  return 1;
}

/** MOVE key db */
function move(args: ArgumentCursor, context: Context): Reply {
  const { db } = context;
  const key = args.next();
  const index = databaseIndexOf(args.next());
  if (index === db.index) throw new CommandError(SAME_OBJECT);
  const target = context.database(index);
  if (!db.has(key) || target.has(key)) return 0;
  db.copy(key, target, key);
  db.delete(key);
  context.notify('generic', 'move_from', key);
  context.notify('generic', 'move_to', key, target);
  return 1;
}
