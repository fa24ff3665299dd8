/** The keys that the Redis rows work on, and how their commands are sent. */

import type { RedisClient } from '../redis/ioredis.ts';
import { times, type Setting } from './job.ts';

/** A string is split at its spaces. */
export type Command = string | readonly (string | number | Buffer)[];

const ITEMS_PER_COMMAND = 1_000;
const QUEUE_COUNT = 10;

export async function send(client: RedisClient, commands: readonly Command[]): Promise<unknown[]> {
  const words = commands.map((each) => (typeof each === 'string' ? each.split(' ') : each));
  // As single arguments of a function, the words of a large command would overflow the stack.
  const calls = words.map((each) => ['callBuffer', each[0], each.slice(1)]);
  const replies = await client.pipeline(calls).exec();
  return replies.map(([error, reply]) => {
    if (error !== null) throw error;
    return reply;
  });
}

/** Splits the items, each of which is one or more words, over commands that begin alike. */
export function commandsOf(start: string, items: readonly string[]): Command[] {
  return times(Math.ceil(items.length / ITEMS_PER_COMMAND), (at) => {
    const part = items.slice(at * ITEMS_PER_COMMAND, (at + 1) * ITEMS_PER_COMMAND);
    return `${start} ${part.join(' ')}`;
  });
}

/** The numbers below the size, in a random order. */
export function numbersOf({ size, prng }: Setting): number[] {
  return prng.shuffle(times(size, (at) => at));
}

function filled(start: string, itemOf: (n: number, setting: Setting) => string) {
  return (setting: Setting): Command[] =>
    commandsOf(
      start,
      numbersOf(setting).map((n) => itemOf(n, setting)),
    );
}

/** A collection has the name of its input as its key. */
export const INPUTS = {
  none: () => [],
  keys: filled('MSET', (n) => `key:${n} value-${n}`),
  hash: filled('HSET hash', (n) => `f${n} value-${n}`),
  list: filled('RPUSH list', (n) => `${n}`),
  set: filled('SADD set', (n) => `m${n}`),
  otherSet: filled('SADD otherSet', (n, { size }) => `m${n + size / 2}`),
  zset: filled('ZADD zset', (n, { prng, size }) => `${prng.int(0, size)} m${n}`),
  otherZset: filled('ZADD otherZset', (n, { size }) => `${n}.5 m${n + size / 2}`),
  fractions: filled('ZADD fractions', (n, { prng }) => `${1_000 * prng.fraction()} m${n}`),
  places: filled('GEOADD places', (n, { prng }) => `${prng.fraction()} ${prng.fraction()} p${n}`),
  visitors: filled('PFADD visitors', (n) => `v${n}`),
  bits: ({ size }) => [['SET', 'bits', Buffer.alloc(10 * size, 'omnikv')]],
  lastBit: ({ size }) => [`SETBIT lastBit ${80 * size} 1`],
  page: ({ size }) => [['SET', 'page', pageOf(size)]],
  pageField: ({ size }) => [['HSET', 'pages', 'page', pageOf(size)]],
  stream: ({ size }) => times(size, (at) => `XADD stream ${at + 1}-0 job ${at}`),
  jobs: (setting) => [
    ...commandsOf(
      'SADD queues',
      times(QUEUE_COUNT, (at) => `q${at}`),
    ),
    ...numbersOf(setting).map((n) => `LPUSH queue:q${n % QUEUE_COUNT} ${jobOf(n)}`),
  ],
} satisfies Record<string, (setting: Setting) => Command[]>;

export type Input = keyof typeof INPUTS;

/** A job as Sidekiq stores it. */
export function jobOf(n: number): string {
  const jid = String(n).padStart(24, '0');
  return JSON.stringify({ class: 'Mail', queue: 'q0', jid, args: [n], enqueued_at: 1.7e9 });
}

/** A cached page of nine bytes for each element of the other inputs. */
export function pageOf(size: number): Buffer {
  return Buffer.alloc(9 * size, '<li class="item">Grüße</li>\n');
}

export async function fill(client: RedisClient, commands: readonly Command[]): Promise<void> {
  for (let at = 0; at < commands.length; at += ITEMS_PER_COMMAND)
    await send(client, commands.slice(at, at + ITEMS_PER_COMMAND));
}
