/** The loads that the gateway and Redis are compared under. Each runs against a Unix socket. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { closedLoopRate, type Call } from '../load/closed-loop-rate.js';
import { untilReady } from '../processes.js';
import { loadBullMq } from './bullmq.js';
import { withRedis } from './ioredis.js';

const CALLER_COUNT = 256;
const JOB_CONCURRENCY = 50;
const KEY_COUNT = 1_000;
const FIRST_REQUEST_COUNT = 50_000;
const DRAIN_TIMEOUT_MS = 120_000;

/** Runs a load for about `durationMs`, and returns the commands or jobs per second. */
export type Load = (durationMs: number) => Promise<number>;

export interface LoadRow {
  /** The name for `--only`. */
  readonly name: string;
  readonly what: string;
  /** The goal, as a share of Redis's rate. */
  readonly atLeast: number;
  loadOn(path: string): Load;
}

export const LOAD_ROWS: readonly LoadRow[] = [
  {
    name: 'jobs',
    what: `BullMQ jobs added and completed, concurrency ${JOB_CONCURRENCY}`,
    atLeast: 0.5,
    loadOn: (path) => (durationMs) => jobRate(path, JOB_CONCURRENCY, durationMs),
  },
  {
    name: 'jobs-one-producer',
    what: 'BullMQ jobs added and completed, one producer',
    atLeast: 0.3,
    loadOn: (path) => (durationMs) => jobRate(path, 1, durationMs),
  },
  ioredisRow('SET'),
  ioredisRow('GET'),
  ...['SET', 'GET', 'HSET', 'LPUSH', 'ZADD'].map((command) => benchmarkRow(command)),
  // Without -r, every ZADD repeats one member and score, so Redis has nothing to sync.
  { ...benchmarkRow('ZADD', ['-r', String(KEY_COUNT)]), name: 'zadd-random', atLeast: 0.3 },
];

/** The time includes completing the jobs that are still waiting when the producers stop. */
export async function jobRate(
  path: string,
  producerCount: number,
  durationMs: number,
): Promise<number> {
  const { Queue, Worker } = loadBullMq();
  const connection = { path };
  const queue = new Queue('rate', { connection });
  const worker = new Worker('rate', () => undefined, { connection, concurrency: JOB_CONCURRENCY });
  let addedCount = 0;
  let completedCount = 0;
  let lastCompletedMs = 0;
  worker.on('completed', () => {
    completedCount++;
    lastCompletedMs = performance.now();
  });
  try {
    await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
    const add: Call = () => queue.add('job', { id: addedCount++ }, { removeOnComplete: true });
    const startMs = performance.now();
    await closedLoopRate(Array<Call>(producerCount).fill(add), durationMs);
    const isDrained = () => Promise.resolve(completedCount >= addedCount);
    await untilReady('the last job', isDrained, DRAIN_TIMEOUT_MS);
    return (completedCount * 1_000) / (lastCompletedMs - startMs);
  } finally {
    await Promise.all([worker.close(true), queue.close()]);
  }
}

function ioredisRow(command: 'SET' | 'GET'): LoadRow {
  return {
    name: `ioredis-${command.toLowerCase()}`,
    what: `${CALLER_COUNT} callers in one ioredis, ${command}`,
    atLeast: 0.7,
    loadOn: (path) => (durationMs) =>
      withRedis({ path }, async (client) => {
        const keyOf = (n: number) => `key:${n % KEY_COUNT}`;
        const set: Call = (n) => client.set(keyOf(n), `value:${n}`);
        await Promise.all(Array.from({ length: KEY_COUNT }, (_, n) => set(n)));
        const call: Call = command === 'SET' ? set : (n) => client.get(keyOf(n));
        return await closedLoopRate(Array<Call>(CALLER_COUNT).fill(call), durationMs);
      }),
  };
}

function benchmarkRow(command: string, moreFlags: readonly string[] = []): LoadRow {
  const flags = ['-c', '50', '-P', '16', ...moreFlags];
  return {
    name: command.toLowerCase(),
    what: `redis-benchmark ${flags.join(' ')}, ${command}`,
    atLeast: 0.4,
    loadOn: (path) => {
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
        const args = ['-s', path, ...flags, '-t', command, '-n', String(count), '--csv'];
        const { stdout } = await promisify(execFile)('redis-benchmark', args);
        rate = Number(new RegExp(`^"${command}","([\\d.]+)"`, 'm').exec(stdout)?.[1]);
        if (Number.isNaN(rate)) throw new Error(`redis-benchmark printed no rate: ${stdout}`);
        return rate;
      };
    },
  };
}
