/** The commands without data that a transaction or a script can contain. */

import type { ArgumentCursor } from '../model/argument-cursor.ts';
import { NO_KEYS, readCommand, type Command, type Context } from '../model/command.ts';
import { CommandError, wrongArity } from '../model/errors.ts';
import type { Reply } from '../model/reply.ts';

const PONG: Reply = { kind: 'status', text: 'PONG' };

export const CONNECTION_COMMANDS: readonly Command[] = [
  readCommand('ping', -1, ping, { keys: NO_KEYS, hints: ['fast'] }),
  // ECHO message
  readCommand('echo', 2, (args) => args.next(), { keys: NO_KEYS, hints: ['fast'] }),
  readCommand('time', 1, time, { keys: NO_KEYS, hints: ['fast'] }),
];

/** PING [message] */
function ping(args: ArgumentCursor): Reply {
  if (args.left > 1) throw new CommandError(`ERR ${wrongArity('ping')}`);
  return args.optional() ?? PONG;
}

/** TIME */
function time(_: ArgumentCursor, { wallMs }: Context): Reply {
  return [String(Math.floor(wallMs / 1_000)), String(Math.floor((wallMs % 1_000) * 1_000))];
}
