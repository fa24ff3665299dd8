/** The commands with which `omnikv import` sends hashes and lists in the form that nodes store. */

import { smallFormatOf } from '../../../../../core/store/kv/redis/model/values.ts';
import { HIDDEN } from '../../batch/hidden-commands.ts';
import type { ArgumentCursor } from '../../model/argument-cursor.ts';
import { hiddenCommand, ONE_KEY, type Command, type Context } from '../../model/command.ts';
import { CommandError } from '../../model/errors.ts';
import { OK, type Reply } from '../../model/reply.ts';
import { deleteKey } from '../common/events.ts';

const ITEM_WORK = 20;
const TYPES = ['hash', 'list'] as const;
const MODES = ['new', 'more'] as const;

export const LOAD_COMMANDS: readonly Command[] = [
  hiddenCommand(HIDDEN.load, load, { keys: ONE_KEY, standsFor: 'restore' }),
];

function load(args: ArgumentCursor, context: Context): Reply {
  const key = args.next();
  const type = args.oneOf(TYPES);
  const isNew = args.oneOf(MODES) === 'new';
  const value = args.next();
  const content = smallFormatOf(type).measure(value);
  if (content === undefined) throw new CommandError('ERR Bad data format');
  context.charge(ITEM_WORK * content.size);
  if (isNew) deleteKey(context, key);
  context.db.edit(key, type, { kind: type === 'hash' ? 'hashPutAll' : 'listAppend', value });
  context.notify(type, type === 'hash' ? 'hset' : 'rpush', key);
  return OK;
}
