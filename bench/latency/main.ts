/**
 * The latency of one Redis client that awaits each reply, on one machine and with an emulated network.
 *
 * npm run bench -- latency --repetitions 3 --duration 2
 */

import { once } from 'node:events';
import { connect } from 'node:net';

import { createEmulation, type Delays } from '../cloud/emulation.ts';
import { startEmulatedOmnikv } from '../cloud/systems.ts';
import { readArguments } from '../harness/arguments.ts';
import { compare, type Rounds } from '../harness/comparison.ts';
import { median } from '../harness/figures.ts';
import { reportRows, rowOf, type Row } from '../harness/rows.ts';
import { runScript, withDirectory, withStarted } from '../harness/script.ts';
import {
  passFirstSnapshot,
  REDIS_SETUPS,
  startOmnikv,
  startRedisServers,
  type Endpoint,
} from '../redis/servers.ts';

type Start = (directory: string) => Promise<Endpoint & { stop(): Promise<void> }>;

const CLOUD: Delays = { syncMs: 1, roundTripMs: 0.5 };
const VALUE = 'v'.repeat(200);
const COMMANDS = [
  { words: ['SET', 'session', VALUE, 'EX', '3600'], reply: '+OK\r\n' },
  { words: ['GET', 'session'], reply: bulk(VALUE) },
] as const;

function bulk(word: string): string {
  return `$${word.length}\r\n${word}\r\n`;
}

/** A bare socket keeps the time of a client library out of both figures. */
async function medianMs(
  { path }: Endpoint,
  { words, reply }: (typeof COMMANDS)[number],
  durationMs: number,
): Promise<number> {
  const request = `*${words.length}\r\n${words.map(bulk).join('')}`;
  const socket = connect(path);
  socket.on('end', () => socket.destroy(new Error('the server has closed the connection')));
  const timesMs: number[] = [];
  try {
    for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
      const startMs = performance.now();
      socket.write(request);
      const received = String(await once(socket, 'data'));
      timesMs.push(performance.now() - startMs);
      if (received !== reply) throw new Error(`${words[0]} got the reply ${received}`);
    }
  } finally {
    socket.destroy();
  }
  return median(timesMs);
}

function measure(
  where: string,
  startOwn: Start,
  startRedis: Start,
  rounds: Rounds,
): Promise<Row[]> {
  return withStarted(startRedis, (redis) =>
    withStarted(startOwn, async (own) => {
      await passFirstSnapshot(own);
      const rows: Row[] = [];
      for (const command of COMMANDS) {
        const side = (server: Endpoint) => () => medianMs(server, command, rounds.durationMs);
        const what = `${command.words[0]}, ${where}`;
        rows.push(rowOf(await compare(what, 'ms', 'Redis', [side(own), side(redis)], rounds)));
      }
      return rows;
    }),
  );
}

await runScript('latency', async () => {
  const given = readArguments({ repetitions: '3', duration: '2' });
  const durationMs = 1_000 * given.count('duration');
  const rounds = { count: given.count('repetitions'), durationMs, warmUpRounds: 2 };
  const redis =
    (env?: NodeJS.ProcessEnv): Start =>
    (directory) =>
      startRedisServers(directory, REDIS_SETUPS.single, env);
  const local = await measure('on one machine', startOmnikv, redis(), rounds);
  const remote = await withDirectory(async (place) => {
    const emulation = await createEmulation(place);
    await emulation.set(CLOUD);
    const where = `with round trips of ${CLOUD.roundTripMs} ms and syncs of ${CLOUD.syncMs} ms`;
    const own: Start = (directory) => startEmulatedOmnikv(directory, emulation.env);
    return await measure(where, own, redis(emulation.env), rounds);
  });
  reportRows([...local, ...remote], given.isJson);
});
