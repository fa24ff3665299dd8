/** Gives a `LocalRedis` as much of a connection's state as the random commands need. */

import { findCommand } from '../../../../../src/features/redis/engine/commands/table.ts';
import { checkSignature } from '../../../../../src/features/redis/engine/model/signature.ts';
import type { LocalRedis } from '../local-redis.ts';
import type { Command } from './choices.ts';
import { parseReplies, type Exchange } from './exchange.ts';

/** After WATCH, any effect aborts the next EXEC, as if the client watched all keys. */
export function localExchange(local: LocalRedis): Exchange {
  let queued: string[][] | undefined;
  let watch: 'none' | 'clean' | 'changed' = 'none';

  const noteEffects = (reply: string): string => {
    if (watch === 'clean' && local.effectBytes > 0) watch = 'changed';
    return reply;
  };

  const exec = (commands: string[][]): string => {
    queued = undefined;
    const isAborted = watch === 'changed';
    watch = 'none';
    if (!isAborted) return commands.length === 0 ? '*0\r\n' : local.exec(...commands);
    return local.protocol === 3 ? '_\r\n' : '*-1\r\n';
  };

  const run = (command: Command): string => {
    const name = command[0]!.toLowerCase();
    if (name === 'exec') return exec(queued!);
    if (name === 'multi' || name === 'watch') {
      if (name === 'multi') queued = [];
      else watch = 'clean';
      return '+OK\r\n';
    }
    const error = checkSignature(findCommand(name)!, command);
    if (error !== undefined) return `-ERR ${error}\r\n`;
    if (queued?.push([...command]) !== undefined) return '+QUEUED\r\n';
    const reply = noteEffects(local.run(...command));
    if (name === 'select' && reply === '+OK\r\n') local.db = Number(command[1]);
    return reply;
  };

  return async (commands) => commands.map((command) => parseReplies(run(command))[0][0]!);
}
