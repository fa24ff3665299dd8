/** The loads that the gateway and Redis are compared under. Each runs against a Unix socket. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { closedLoopRate, type Call } from '../load/closed-loop-rate.ts';
import { withRedis } from './ioredis.ts';
import { JOB_CONCURRENCY, jobRate } from './jobs.ts';
import type { Endpoint } from './servers.ts';

const CALLER_COUNT = 256;
const KEY_COUNT = 1_000;
const FIRST_REQUEST_COUNT = 20_000;
const HASH_COUNT = 100_000;

/** Runs a load for about `durationMs`, and returns the commands or jobs per second. */
export type Load = (durationMs: number) => Promise<number>;

export interface LoadRow {
  /** The name for `--only`. */
  readonly name: string;
  readonly what: string;
  loadOn(endpoint: Endpoint): Load;
}

const PIPELINED = ['-c', '50', '-P', '16'];

export const LOAD_ROWS: readonly LoadRow[] = [
  {
    name: 'jobs',
    what: `BullMQ jobs added and completed, concurrency ${JOB_CONCURRENCY}`,
    loadOn: (endpoint) => (durationMs) => jobRate(endpoint, JOB_CONCURRENCY, durationMs),
  },
  {
    name: 'jobs-one-producer',
    what: 'BullMQ jobs added and completed, one producer',
    loadOn: (endpoint) => (durationMs) => jobRate(endpoint, 1, durationMs),
  },
  ioredisRow('SET'),
  ioredisRow('GET'),
  { ...benchmarkRow('GET', ['-c', '1']), name: 'get-one-caller' },
  { ...benchmarkRow('SET', ['-c', '50', '-r', '10000']), name: 'set-50-callers' },
  ...['SET', 'GET', 'HSET', 'LPUSH', 'ZADD'].map((command) => benchmarkRow(command, PIPELINED)),
  // Without -r, every ZADD repeats one member and score, so Redis has nothing to sync.
  { ...benchmarkRow('ZADD', [...PIPELINED, '-r', String(KEY_COUNT)]), name: 'zadd-random' },
  {
    name: 'hashes',
    what: 'Loading new hashes of five fields',
    loadOn:
      ({ path }) =>
      () =>
        hashRate(path),
  },
];

async function hashRate(path: string): Promise<number> {
  const fields = ['name', 'mail', 'city', 'plan', 'seen'].flatMap((name) => [name, '__rand_int__']);
  const flags = [...PIPELINED, '-r', '2000000000', '-n', String(HASH_COUNT)];
  const rate = await benchmarkRate(path, [...flags, 'HSET', 'user:__rand_int__', ...fields]);
  await withRedis({ path }, (client) => client.call('FLUSHALL'));
  return rate;
}

async function benchmarkRate(path: string, args: readonly string[]): Promise<number> {
  const { stdout } = await promisify(execFile)('redis-benchmark', ['-s', path, '--csv', ...args]);
  const rate = Number(/^"[^"]+","([\d.]+)"/m.exec(stdout)?.[1]);
  if (Number.isNaN(rate)) throw new Error(`redis-benchmark printed no rate: ${stdout}`);
  return rate;
}

function ioredisRow(command: 'SET' | 'GET'): LoadRow {
  return {
    name: `ioredis-${command.toLowerCase()}`,
    what: `${CALLER_COUNT} callers in one ioredis, ${command}`,
    loadOn:
      ({ path }) =>
      (durationMs) =>
        withRedis({ path }, async (client) => {
          const keyOf = (n: number) => `key:${n % KEY_COUNT}`;
          const set: Call = (n) => client.set(keyOf(n), `value:${n}`);
          await Promise.all(Array.from({ length: KEY_COUNT }, (_, n) => set(n)));
          const call: Call = command === 'SET' ? set : (n) => client.get(keyOf(n));
          return await closedLoopRate(Array<Call>(CALLER_COUNT).fill(call), durationMs);
        }),
  };
}

function benchmarkRow(command: string, flags: readonly string[]): LoadRow {
  return {
    name: command.toLowerCase(),
    what: `redis-benchmark ${flags.join(' ')}, ${command}`,
    loadOn: ({ path }) => {
      let rate: number | undefined;
      return async (durationMs) => {
        // redis-benchmark accepts a number of requests, which is estimated from the previous run.
        const count =
          rate === undefined ? FIRST_REQUEST_COUNT : Math.ceil((rate * durationMs) / 1_000);
        await withRedis({ path }, async (client) => {
          // These are the keys that redis-benchmark uses. Every run starts from the same state.
          await client.call('DEL', 'mylist', 'myhash', 'myzset');
          await client.set('key:__rand_int__', 'xxx');
        });
        rate = await benchmarkRate(path, [...flags, '-t', command, '-n', String(count)]);
        return rate;
      };
    },
  };
}
