/** The commands without data that a transaction or a script can contain. */

import {
  NO_KEYS,
  readCommand,
  type Arguments,
  type Command,
  type Context,
} from '../model/command.js';
import { CommandError, wrongArity } from '../model/errors.js';
import type { Reply } from '../model/reply.js';

const PONG: Reply = { kind: 'status', text: 'PONG' };

export const CONNECTION_COMMANDS: readonly Command[] = [
  readCommand('ping', -1, ping, { keys: NO_KEYS }),
  readCommand('echo', 2, (args) => args[1]!, { keys: NO_KEYS }),
  readCommand('time', 1, time, { keys: NO_KEYS }),
];

function ping(args: Arguments): Reply {
  if (args.length > 2) throw new CommandError(`ERR ${wrongArity('ping')}`);
  return args[1] ?? PONG;
}

function time(_: Arguments, { wallMs }: Context): Reply {
  return [String(Math.floor(wallMs / 1_000)), String(Math.floor((wallMs % 1_000) * 1_000))];
}
