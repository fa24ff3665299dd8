/** Fills a store through one pipelined connection, as `redis-cli --pipe` does. */

import { once } from 'node:events';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { withRedis } from '../redis/ioredis.js';

export type CommandOf = (number: number) => readonly string[];

const COMMANDS_PER_WRITE = 250;
const MAX_UNANSWERED = 1_000;
const PROBE_PAUSE_MS = 5;
const NEWLINE = 0x0a;
const MINUS = 0x2d;

/** Returns the longest time that another client has waited for a GET meanwhile. */
export async function fill(path: string, count: number, commandOf: CommandOf): Promise<number> {
  return await withRedis({ path }, async (client) => {
    await client.get('probe');
    let longestMs = 0;
    const state = { isFilling: true };
    const probe = async (): Promise<void> => {
      while (state.isFilling) {
        const startMs = performance.now();
        await client.get('probe');
        longestMs = Math.max(longestMs, performance.now() - startMs);
        await sleep(PROBE_PAUSE_MS);
      }
    };
    const sent = send(path, count, commandOf).finally(() => (state.isFilling = false));
    await Promise.all([sent, probe()]);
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
