/** Exchanges that return the key-space events of each command in place of its reply. */

import { HIDDEN } from '../../../../../src/features/redis/engine/batch/hidden-commands.ts';
import type { LocalRedis } from '../local-redis.ts';
import type { Command } from './choices.ts';
import { SocketExchange, type Exchange, type WireReply } from './exchange.ts';
import { localExchange } from './local-exchange.ts';

const FLAGS = 'EAn';
const CHANNEL = /^\$__keyevent@(\d+)__:(.*)$/;

export function localEvents(local: LocalRedis): Exchange {
  const exchange = localExchange(local);
  local.run(HIDDEN.setNotifyFlags.name, 'replace', FLAGS);
  return async (commands) => {
    const events: WireReply[] = [];
    for (const command of commands) {
      local.events = [];
      await exchange([command]);
      events.push(local.events);
    }
    return events;
  };
}

/** In RESP3, Redis sends a connection the messages of its own command right after the reply. */
export async function eventsOfRedis(socketPath: string): Promise<Exchange> {
  const redis = await SocketExchange.open(socketPath, 3);
  await redis.exchange([
    ['CONFIG', 'SET', 'notify-keyspace-events', FLAGS],
    ['PSUBSCRIBE', '__keyevent@*'],
  ]);
  return async (commands) => {
    const events = commands.map((): string[] => []);
    redis.onMessage = ([, , , channel, key], replyCount) => {
      const [, db, event] = CHANNEL.exec(channel as string)!;
      events[replyCount - 1]!.push(`${db!} ${event!} ${(key as string).slice(1)}`);
    };
    await redis.exchange([...commands, ['PING']]);
    return events;
  };
}

/** Redis removes a key that was set with a time in the past only when the next command looks it up. */
export function withEarlyExpiry(_batch: readonly Command[], replies: WireReply[]): WireReply[] {
  const events = replies as string[][];
  for (const [at, ofCommand] of events.entries()) {
    if (at > 0 && /^\d+ expired /.test(ofCommand[0] ?? ''))
      events[at - 1]!.push(ofCommand.shift()!);
  }
  return events;
}
