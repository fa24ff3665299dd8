/** The commands behind CONFIG GET and CONFIG SET of `notify-keyspace-events`. */

import type { ArgumentCursor } from '../model/argument-cursor.js';
import {
  INTERNAL,
  readCommand,
  writeCommand,
  type Command,
  type Context,
} from '../model/command.js';
import { syntaxError } from '../model/errors.js';
import { formatEventFlags, NOTIFY_SETTING, parseEventFlags } from '../model/notifications.js';
import { OK, type Reply } from '../model/reply.js';

/** Returns the letters of the setting. */
export const GET_NOTIFY_FLAGS = 'omnikv.getnotify';
/** `(add|replace) LETTERS` turns these classes on. `replace` also turns all others off. */
export const SET_NOTIFY_FLAGS = 'omnikv.setnotify';

function flagsOf(context: Context): string {
  return context.setting(NOTIFY_SETTING) ?? '';
}

function setFlags(args: ArgumentCursor, context: Context): Reply {
  const { mayWrite, prefix, db } = context.rights;
  // Other applications may depend on a class, so limited rights never suffice to turn one off.
  const mayTurnOff = mayWrite && prefix === '' && db === undefined;
  const replaces = args.oneOf(['add', 'replace']) === 'replace' && mayTurnOff;
  const flags = parseEventFlags(args.next() + (replaces ? '' : flagsOf(context)));
  if (flags === undefined) throw syntaxError();
  context.setSetting(NOTIFY_SETTING, flags === 0 ? undefined : formatEventFlags(flags));
  return OK;
}

export const NOTIFY_SETTING_COMMANDS: readonly Command[] = [
  readCommand(GET_NOTIFY_FLAGS, 1, (_args, context) => flagsOf(context), INTERNAL),
  writeCommand(SET_NOTIFY_FLAGS, 3, setFlags, INTERNAL),
];
