/** Fills a store through one pipelined connection, as `redis-cli --pipe` does. */

import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { withRedis } from '../redis/ioredis.ts';

export type CommandOf = (number: number) => readonly string[];

const COMMANDS_PER_WRITE = 250;
const MAX_UNANSWERED = 1_000;
const PROBE_PAUSE_MS = 5;
const NEWLINE = 0x0a;
const MINUS = 0x2d;

/** The command that writes a user's hash of five fields. `padding` is added to each value. */
export function hashOf(n: number, padding = ''): readonly string[] {
  const fields = {
    name: `user${n}`,
    email: `${n}@example.com`,
    plan: 'free',
    visits: `${n % 997}`,
    created: `${1_700_000_000 + n}`,
  };
  return [
    'HSET',
    `user:${n}`,
    ...Object.entries(fields).flatMap(([name, value]) => [name, value + padding]),
  ];
}

/** Returns the longest time that another client has waited for a GET meanwhile. */
export function fill(path: string, count: number, commandOf: CommandOf): Promise<number> {
  return longestWaitDuring(path, () => send(path, count, commandOf));
}

/** Returns the longest time that a client has waited for a GET while `work` ran. */
export async function longestWaitDuring(
  path: string,
  work: () => Promise<unknown>,
): Promise<number> {
  return await withRedis({ path }, async (client) => {
    await client.get('probe');
    let longestMs = 0;
    const state = { isWorking: true };
    const probe = async (): Promise<void> => {
      while (state.isWorking) {
        const startMs = performance.now();
        await client.get('probe');
        longestMs = Math.max(longestMs, performance.now() - startMs);
        await sleep(PROBE_PAUSE_MS);
      }
    };
    const done = work().finally(() => (state.isWorking = false));
    await Promise.all([done, probe()]);
    return longestMs;
  });
}

/** Every reply must be one line. */
async function send(path: string, count: number, commandOf: CommandOf): Promise<void> {
  const socket = connect(path);
  await once(socket, 'connect');
  let [sentCount, answeredCount] = [0, 0];
  const writeMore = (): void => {
    while (sentCount < count && sentCount - answeredCount < MAX_UNANSWERED) {
      const length = Math.min(COMMANDS_PER_WRITE, count - sentCount);
      socket.write(Array.from({ length }, () => encode(commandOf(sentCount++))).join(''), 'latin1');
    }
  };
  writeMore();
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    if (chunk.includes(MINUS))
      throw new Error(
        `a write failed: ${chunk.toString('latin1', chunk.indexOf(MINUS)).split('\r')[0]}`,
      );
    for (const byte of chunk) answeredCount += Number(byte === NEWLINE);
    if (answeredCount === count) return;
    writeMore();
  }
  throw new Error(`the connection closed after ${answeredCount} replies`);
}

function encode(args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join('')}`;
}
