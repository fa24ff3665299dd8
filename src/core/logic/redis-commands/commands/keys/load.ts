/** The commands with which `omnikv import` sends hashes and lists in the form that nodes store. */

import { RECOVERY_LEVEL } from '../../../kv/model/format-constants.js';
import { smallFormatOf } from '../../../kv/redis/model/values.js';
import type { ArgumentCursor } from '../../model/argument-cursor.js';
import {
  NO_KEYS,
  readCommand,
  writeCommand,
  type Command,
  type Context,
} from '../../model/command.js';
import { CommandError } from '../../model/errors.js';
import { OK, type Reply } from '../../model/reply.js';
import { deleteKey } from '../common/events.js';

/** `KEY hash|list new|more LEAF` acts like HSET or RPUSH with the leaf's items, after DEL if `new`. */
export const LOAD = 'omnikv.load';
/** Returns 1 if `LOAD` works without raising the feature level, which an import must not do (O8). */
export const CAN_LOAD = 'omnikv.canload';

const ITEM_WORK = 20;
const TYPES = ['hash', 'list'] as const;
const MODES = ['new', 'more'] as const;

export const LOAD_COMMANDS: readonly Command[] = [
  writeCommand(LOAD, 5, load, { isInternal: true, standsFor: 'restore' }),
  readCommand(CAN_LOAD, 1, (_, { level }) => Number(level >= RECOVERY_LEVEL), {
    keys: NO_KEYS,
    isInternal: true,
  }),
];

function load(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const type = args.oneOf(TYPES);
  const isNew = args.oneOf(MODES) === 'new';
  const value = args.next();
  const content = smallFormatOf(type).measure(value);
  if (content === undefined) throw new CommandError('ERR Bad data format');
  context.requireLevel(RECOVERY_LEVEL);
  context.charge(ITEM_WORK * content.size);
  if (isNew) deleteKey(context, key);
  context.db.edit(key, type, { kind: type === 'hash' ? 'hashPutAll' : 'listAppend', value });
  context.notify(type, type === 'hash' ? 'hset' : 'rpush', key);
  return OK;
}
